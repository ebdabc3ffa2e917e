// Ends the trust in a compromised key. Its issuers are replaced first, and revoked after a grace period.
import { filterYielding } from '@lockstep/contract/work-budget';
import { isIssuedBy } from '@lockstep/x509/parse-certificate';
import { isSameKey } from '@lockstep/x509/public-key';
import { findParentIssuers, type IssuerEntry } from '../issuers/issuer-chains.ts';
import { buildCaRevocationFact } from '../issuers/revoke-issuer.ts';
import { isRoot } from '../issuers/trust-anchors.ts';
import type { RotationDraft } from './draft.ts';
import { hasParentMount } from './records.ts';
import { findTaint, type Taint } from './state.ts';

/**
 * Marks the issuers with the key of `compromised`. If it is a root, also marks the roots that have cross-signed it: a
 * verifier that trusts them would still accept the key. A repeated call can only shorten the grace period.
 */
export async function taintIssuer(draft: RotationDraft, compromised: IssuerEntry, graceSeconds: number): Promise<void> {
  const { now } = draft.call;
  const { stableMs } = draft.call.cluster.time();
  const found = new Map([[compromised.id, compromised]]);
  for (const entry of found.values()) {
    const twins = listIssuersOfKey(draft, entry);
    for (const twin of twins) if (twin.issuer.record.keyId !== '') found.set(twin.id, twin);
    if (!isRoot(entry)) continue;
    for (const cross of twins.filter((twin) => !isRoot(twin) && twin.issuer.certificate.notAfterMs > stableMs))
      for (const signer of await findParentIssuers(cross, draft.issuers))
        if (isRoot(signer) && signer.issuer.record.keyId !== '') found.set(signer.id, signer);
  }
  for (const { id, issuer } of found.values()) {
    if (issuer.record.revokedAtMs !== undefined && id !== compromised.id) continue;
    const before = findTaint(draft.progress, id);
    const taint: Taint =
      before?.stage === 'replaced'
        ? { ...before, revokeAtMs: Math.min(now + graceSeconds * 1000, before.revokeAtMs) }
        : {
            stage: 'awaiting-replacement',
            issuerId: id,
            graceSeconds: Math.min(graceSeconds, before?.graceSeconds ?? Infinity),
          };
    draft.change({ taints: [...draft.progress.taints.filter((other) => other !== before), taint] });
    if (before === undefined) draft.publish('taint', { issuer_id: id });
  }
}

const listIssuersOfKey = (draft: RotationDraft, { issuer: { certificate } }: IssuerEntry): readonly IssuerEntry[] =>
  draft.issuers.filter(({ issuer }) => isSameKey(issuer.certificate.publicKey, certificate.publicKey));

/** Taints the issuers that were added for a key after its taint. */
export function taintAddedIssuers(draft: RotationDraft): void {
  for (const taint of draft.progress.taints) {
    const keyId = draft.find(taint.issuerId)?.issuer.record.keyId;
    const added = draft.issuers.filter(
      ({ id, issuer: { record } }) =>
        record.keyId === keyId && record.revokedAtMs === undefined && findTaint(draft.progress, id) === undefined,
    );
    draft.change({ taints: [...draft.progress.taints, ...added.map(({ id }) => ({ ...taint, issuerId: id }))] });
  }
}

/**
 * Starts the grace period of each tainted issuer that has been replaced.
 * The default issuer signs until it has a successor.
 */
export function startGracePeriods(draft: RotationDraft): void {
  const taints = draft.progress.taints
    .filter(({ issuerId }) => draft.find(issuerId) !== undefined)
    .map((taint): Taint => {
      if (taint.issuerId === draft.current?.id) return taint;
      // This shows the taint in the issuer's `usage`, and conflicts with the requests that are signing with it.
      if (draft.find(taint.issuerId)?.issuer.record.mayIssue === true)
        draft.updateIssuer(taint.issuerId, { mayIssue: false });
      if (taint.stage === 'replaced') return taint;
      return { stage: 'replaced', issuerId: taint.issuerId, revokeAtMs: draft.call.now + taint.graceSeconds * 1000 };
    });
  draft.change({ taints });
}

/** Revokes the tainted issuers whose grace period has ended. They keep signing CRLs and OCSP responses. */
export async function revokeTaintedIssuers(draft: RotationDraft): Promise<void> {
  const { call } = draft;
  const due = draft.progress.taints.filter((taint) => taint.stage === 'replaced' && taint.revokeAtMs <= call.now);
  for (const taint of due) {
    const entry = draft.find(taint.issuerId);
    // If this fails, the taint stays and the request is repeated.
    if (entry !== undefined) await revokeIssuer(draft, entry);
    draft.change({ taints: draft.progress.taints.filter((other) => other !== taint) });
  }
}

export async function revokeIssuer(draft: RotationDraft, entry: IssuerEntry): Promise<void> {
  await revokeInMount(draft, entry);
  if (hasParentMount(draft.config) && !isRoot(entry)) await draft.revokeAtParent(entry);
}

async function revokeInMount(draft: RotationDraft, entry: IssuerEntry): Promise<void> {
  const { record, certificate } = entry.issuer;
  const twins = listIssuersOfKey(draft, entry).filter((twin) => !isRoot(twin));
  for (const twin of twins) {
    const signer = (await findParentIssuers(twin, draft.issuers)).find(({ issuer }) => issuer.record.keyId !== '');
    if (signer !== undefined) draft.record(buildCaRevocationFact(signer.id, twin.issuer.certificate));
  }
  // Remove the cross certificates for and by the key, so that no chain leads through it.
  const crossCertificates = await filterYielding(
    draft.issuers,
    (other) =>
      other.id !== entry.id &&
      other.issuer.record.keyId === '' &&
      (twins.includes(other) || isIssuedBy(other.issuer.certificate, certificate)),
  );
  for (const { id } of crossCertificates) draft.deleteIssuer(id);
  if (record.revokedAtMs !== undefined) return;
  draft.updateIssuer(entry.id, { mayIssue: false, revokedAtMs: draft.call.now });
  draft.publish('revoke', { issuer_id: entry.id });
}
