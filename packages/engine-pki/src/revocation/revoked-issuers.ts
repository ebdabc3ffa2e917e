// Revokes the issuers of a mount whose certificates their signer has revoked. `revokeInOtherMounts` asks for that.
import type { Call, Decision } from '@lockstep/contract/engine';
import { getStringArrayField, type JsonObject } from '@lockstep/contract/json';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { addCrlRotation } from '../conditional-read.ts';
import type { PkiFact } from '../facts.generated.ts';
import { type IssuerEntry, loadIssuers } from '../issuers/issuer-chains.ts';
import { caChangeCounterStorageKey } from '../keys.ts';
import { loadRotationDraft } from '../rotation/draft.ts';
import { encodeCertificate } from '../rotation/parent-issuers.ts';
import { hasParentMount } from '../rotation/records.ts';
import { taintIssuer } from '../rotation/taint.ts';

/** Returns the issuers that can still sign, and whose certificate is among `certificates`, as DER in base64. */
export function selectIssuers(all: readonly IssuerEntry[], certificates: readonly string[]): readonly IssuerEntry[] {
  const revoked = new Set(certificates);
  return all.filter((entry) => {
    const { keyId, revokedAtMs } = entry.issuer.record;
    return keyId !== '' && revokedAtMs === undefined && revoked.has(encodeCertificate(entry));
  });
}

/** Answers `delegation/has-issuers`: whether this mount has such issuers. */
export async function reportRevokedIssuers({ state }: Call, data: JsonObject): Promise<Decision<PkiFact>> {
  // One key for each mount keeps a revocation in a large namespace within `keysPerDecisionMax`.
  state.version(caChangeCounterStorageKey);
  const all = await loadIssuers(ignoreConflicts(state, 'the counter changes with each added issuer or key'));
  return { reply: { data: { hasIssuers: selectIssuers(all, getStringArrayField(data, 'certificates')).length > 0 } } };
}

/** Answers `delegation/revoke-issuers`. A mount that rotates then replaces its issuer at once. */
export async function revokeIssuers(call: Call, data: JsonObject): Promise<Decision<PkiFact>> {
  const draft = await loadRotationDraft(call);
  const issuers = selectIssuers(draft.issuers, getStringArrayField(data, 'certificates'));
  if (!draft.config.isEnabled) return decideIssuerRevocations(issuers, call.now);
  for (const entry of issuers) {
    // As in `followParent`, the key's other certificates end too.
    if (hasParentMount(draft.config)) await taintIssuer(draft, entry, 0);
    draft.updateIssuer(entry.id, { mayIssue: false, revokedAtMs: call.now });
    draft.publish('revoke', { issuer_id: entry.id });
  }
  draft.change({ dueMs: call.now });
  return addCrlRotation({ ...(await draft.decide()), reply: {} });
}

export function decideIssuerRevocations(issuers: readonly IssuerEntry[], nowMs: number): Decision<PkiFact> {
  const facts = issuers.map(({ id, issuer: { record } }): PkiFact => {
    return { type: 'issuerUpdated', issuerId: id, issuer: { ...record, mayIssue: false, revokedAtMs: nowMs } };
  });
  return addCrlRotation({ facts, reply: {} });
}
