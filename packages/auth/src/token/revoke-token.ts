import type { Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isBatch } from './batch-token.ts';
import type { TokenFact } from './facts.generated.ts';
import type { Token } from './lookup.ts';

/** Ends a token and all its descendants at once, on every node, or with `releasesChildren` the token alone. */
export function revokeToken(
  token: Token | undefined,
  how: { readonly orphansChildren: boolean },
  /** What the caller is told of one that is gone: nothing, unless given. */
  warning?: string,
): Decision<TokenFact> {
  // What is gone is revoked: whoever repeats a request that was answered late must not be told that it failed.
  if (token === undefined) return { reply: warning === undefined ? {} : { warnings: [warning] } };
  if (isBatch(token)) throw new LockstepError('invalid-input', 'batch tokens cannot be revoked');
  return { facts: [{ type: 'tokenRevoked', id: token.id, orphansChildren: how.orphansChildren }], reply: {} };
}
