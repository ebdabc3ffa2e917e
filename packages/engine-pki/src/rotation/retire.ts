// Deletes the issuers that rotation has added or replaced, and their keys.
import { planCaDeletion, type UnusedCa } from '@lockstep/x509/ca-time';
import { caKeyStorageKey } from '../keys.ts';
import type { RotationDraft } from './draft.ts';
import { isMisdatedIssuer } from './records.ts';
import type { Retirement } from './state.ts';
import { revokeIssuer } from './taint.ts';

export async function retireIssuers(draft: RotationDraft): Promise<void> {
  const { deletable } = planRetirements(draft);
  const misdated = deletable.filter(({ isMisdated }) => isMisdated);
  deleteRetired(
    draft,
    deletable.filter(({ isMisdated }) => !isMisdated),
  );
  // The certificates of a misdated CA would become valid later, when it can no longer sign a CRL.
  for (const { issuerId, keyId } of misdated) {
    const entry = draft.find(issuerId);
    if (entry !== undefined && keyId !== undefined) await revokeIssuer(draft, entry);
  }
  deleteRetired(draft, misdated);
}

export function planRetirements(draft: RotationDraft): ReturnType<typeof planCaDeletion<Retirement & UnusedCa>> {
  const { call, config, current, progress } = draft;
  const unused = progress.retirements
    .filter(({ issuerId }) => issuerId !== current?.id)
    .map((retirement) => {
      const entry = draft.find(retirement.issuerId);
      // A CA from an operator or an external CA stays until it expires.
      const isOwn =
        config.parent !== 'external' && (retirement.keyId === undefined || entry?.issuer.record.rotationStartMs !== 0);
      const isMisdated = isOwn && entry !== undefined && isMisdatedIssuer(call, entry);
      return { ...retirement, endMs: retirement.notAfterMs, isMisdated };
    });
  return planCaDeletion(call, unused, config.ttlSeconds * 1000);
}

function deleteRetired(draft: RotationDraft, due: readonly Retirement[]): void {
  for (const { issuerId } of due) draft.deleteIssuer(issuerId);
  for (const { issuerId, keyId } of due) {
    if (keyId === undefined) continue;
    draft.deleteUnusedKey(keyId);
    draft.publish('retire', { issuer_id: issuerId });
  }
  // The entry of an issuer that an operator has deleted is needed only to delete its key.
  const isNeeded = ({ issuerId, keyId }: Retirement): boolean =>
    draft.find(issuerId) !== undefined ||
    (keyId !== undefined && draft.call.state.get(caKeyStorageKey(keyId)) !== undefined);
  const deletedIds = new Set(due.map(({ issuerId }) => issuerId));
  draft.change({
    retirements: draft.progress.retirements.filter((one) => !deletedIds.has(one.issuerId) && isNeeded(one)),
  });
}
