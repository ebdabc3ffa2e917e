import type { DelegationClient, ParentFact } from '@lockstep/contract/delegation';
import type { Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { PkiFact } from '../facts.generated.ts';

/** Maximum size of the other mounts' facts, so that none can make a revocation too large to commit. */
const otherFactBytesMax = 256 * 1024;

export interface RevokingDecision extends Decision<PkiFact> {
  /** The certificates that `parentFacts` revoke, as DER in base64. `withRevocationEffects` passes them on. */
  readonly revokedAtParent?: readonly string[];
}

/**
 * Returns the facts with which the namespace's other PKI mounts revoke their issuers that have one of `certificates`.
 * A mount does not know which others hold a CA, so it asks each. Skips a mount that fails or exceeds the limit, because
 * none may prevent a revocation. A mount answers from its stored state, so call this only once for a transaction.
 *
 * @param certificates - CA certificates that their signer revokes in the same transaction, as DER in base64.
 */
export async function revokeInOtherMounts(
  delegation: DelegationClient,
  certificates: readonly string[],
): Promise<readonly ParentFact[]> {
  const data = { certificates };
  let remainingBytes = otherFactBytesMax;
  const byMount = await mapYielding(delegation.listPeers(), async (path) => {
    try {
      const answer = await delegation.send(path, { operation: 'read', path: 'delegation/has-issuers', data });
      if (answer.data['hasIssuers'] !== true) return [];
      const { facts } = await delegation.send(path, { operation: 'write', path: 'delegation/revoke-issuers', data });
      const bytes = facts.reduce((sum, { fact }) => sum + fact.length, 0);
      if (bytes > remainingBytes) return [];
      remainingBytes -= bytes;
      return facts;
    } catch (error) {
      if (error instanceof LockstepError) return [];
      throw error;
    }
  });
  return byMount.flat();
}
