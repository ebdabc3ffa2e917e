// Keeps the issuers without which the trust in a compromised key would not end.
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { mapYielding } from '@lockstep/contract/work-budget';
import { hasSameSubjectAndKey, type IssuerEntry } from '../issuers/issuer-chains.ts';
import { isRoot } from '../issuers/trust-anchors.ts';
import { delegationPrefix } from '../keys.ts';
import { readParentRevocation } from './parent-issuers.ts';
import { readRotationConfig, readRotationState } from './records.ts';

/** Throws `failed-precondition` if rotation still needs one of the issuers that an operator wants to delete. */
export async function requireDeletableIssuers(
  call: Call,
  deleted: readonly IssuerEntry[],
  kept: readonly IssuerEntry[],
): Promise<void> {
  const { stableMs } = call.cluster.time();
  const unexpired = deleted.filter(({ issuer }) => issuer.certificate.notAfterMs > stableMs);
  await mapYielding(unexpired, async (entry) => {
    const reason = await findReasonToKeep(call, entry, kept);
    if (reason !== undefined) throw new LockstepError('failed-precondition', `issuer ${entry.id} ${reason}`);
  });
}

async function findReasonToKeep(
  call: Call,
  entry: IssuerEntry,
  kept: readonly IssuerEntry[],
): Promise<string | undefined> {
  const { keyId, revokedAtMs, trust } = entry.issuer.record;
  // Children never receive a root that is not trusted.
  if (trust === 'none' && keyId === '' && revokedAtMs === undefined) return undefined;
  if ((await call.state.keys({ prefix: delegationPrefix, limit: 1 })).length > 0)
    return 'has not expired, and child mounts would keep trusting it if it were deleted; taint or revoke it instead, or delete the delegations first';
  if (revokedAtMs !== undefined) {
    const config = readRotationConfig(call.state);
    const isPending =
      config.isEnabled && keyId !== '' && (await readParentRevocation(call, config, entry)) === 'possible';
    return isPending ? `is not yet revoked in "${config.parent}"; try again in a minute` : undefined;
  }
  const { taints, retirements } = readRotationState(call.state);
  if (taints.some(({ issuerId }) => issuerId === entry.id))
    return `is tainted, and must be revoked before it is deleted; wait, or write issuer/${entry.id}/revoke`;
  const isCrossCertificate =
    keyId === '' &&
    retirements.some(({ issuerId }) => issuerId === entry.id) &&
    kept.some((root) => root.issuer.record.keyId !== '' && hasSameSubjectAndKey(root, entry) && isRoot(root));
  return isCrossCertificate
    ? "is a cross certificate, by which a taint finds the root that signed it; to leave it out of chains, set the new root's manual_chain"
    : undefined;
}
