import type { Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isBatchToken } from './batch-token.ts';
import type { TokenFact } from './facts.generated.ts';
import type { Token } from './lookup.ts';

/** Revokes a token and all its descendants atomically, or only the token if `orphansChildren` is set. */
export function revokeToken(
  token: Token | undefined,
  options: { readonly orphansChildren: boolean },
  /** Warning to return if the token does not exist. */
  warning?: string,
): Decision<TokenFact> {
  // Revocation is idempotent, so that a retried request does not fail.
  if (token === undefined) return { reply: warning === undefined ? {} : { warnings: [warning] } };
  if (isBatchToken(token)) throw new LockstepError('invalid-input', 'batch tokens cannot be revoked');
  const facts = [{ type: 'tokenRevoked', id: token.id, orphansChildren: options.orphansChildren }] as const;
  if (options.orphansChildren) return { facts, reply: {} };
  return {
    facts,
    ignoresConflicts: 'the holder must not delay the revocation by using or renewing the token',
    reply: {},
  };
}
