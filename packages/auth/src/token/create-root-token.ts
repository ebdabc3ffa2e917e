import type { Secret } from '@lockstep/contract/secret';
import { drawAccessor, drawToken } from './draw-token.ts';
import { plainToken } from './facts.ts';
import { tokenFacts } from './facts.generated.ts';
import { saltBytes } from './limits.ts';
import { tokenId } from './token-id.ts';

/**
 * Creates a non-expiring root token during cluster initialization.
 *
 * @returns The token and the facts to record, starting with a new salt if none was supplied. This is the only copy of
 * the token: display it once, then wipe it.
 */
export function createRootToken(made: {
  readonly random: (size: number) => Buffer;
  readonly nowMs: number;
  readonly salt?: Uint8Array;
  /** Token value; generated if omitted. */
  readonly token?: Secret;
}): { readonly token: Secret; readonly facts: readonly Buffer[] } {
  const { random, nowMs } = made;
  const salt = made.salt ?? random(saltBytes);
  const token = made.token?.copy() ?? drawToken(random);
  const issued = tokenFacts.encode({
    type: 'tokenIssued',
    id: tokenId(salt, token),
    accessor: drawAccessor(random),
    policies: ['root'],
    displayName: 'root',
    meta: [],
    createdMs: nowMs,
    expiresMs: 0,
    ttlSeconds: 0,
    explicitMaxTtlSeconds: 0,
    periodSeconds: 0,
    numUses: 0,
    isRenewable: false,
    path: 'auth/token/root',
    parentId: '',
    parentAccessor: '',
    depth: 0,
    ...plainToken,
  });
  return {
    token,
    facts: made.salt === undefined ? [tokenFacts.encode({ type: 'tokenSaltGenerated', salt }), issued] : [issued],
  };
}
