// The *lost entry* is an item in a service's list of revisions that stands for all revisions that a rollback has lost.
// It answers two questions, and neither answer changes the other:
//
// - May a host keep a revision with an unknown ID? It may while the entry is *open*. The entry has the versions that
//   such a revision may contain, and the deletion of one closes it.
// - Is the last good revision of the restored state still the last good one? The entry's {@link Confirmation} says so.
//
// The entry is stored as a `Revision`, and only this file interprets its fields.
import { type Revision, revisionCodec, type RevisionSecret } from '../../../../apply/services/facts.generated.ts';
import { classifySecret, computeDigest, isDeletionOutdated, type RolloutContext } from './revisions.ts';

/** The ID of the entry. Other IDs are hexadecimal. */
export const lostId = 'lost';

/**
 * What the hosts have shown about the restored revisions since the rollback.
 *
 * - `unknown`: nothing.
 * - `matched`: a host runs the newest revision, and none is known to run a lost one.
 * - `disputed`: a host runs a lost revision, or has received a restored one that it would later appear to match.
 * - `passed`: a host has passed a trial. This is final, and nothing else ends `disputed`.
 */
export type Confirmation = 'unknown' | 'matched' | 'disputed' | 'passed';

const confirmationFields = {
  unknown: { isGood: true, version: 0 },
  disputed: { isGood: true, version: 1 },
  matched: { isGood: false, version: 1 },
  passed: { isGood: false, version: 0 },
} as const satisfies Record<Confirmation, Partial<Revision>>;

export function createLostEntry(versions: readonly RevisionSecret[]): Revision {
  const secrets = selectDistinctVersions(versions);
  return { ...revisionCodec.initial, ...confirmationFields.unknown, id: lostId, hasPassed: true, secrets };
}

export function getConfirmation({ isGood, version }: Revision): Confirmation {
  if (isGood) return version === 0 ? 'unknown' : 'disputed';
  return version === 0 ? 'passed' : 'matched';
}

export function withConfirmation(entry: Revision, confirmation: Confirmation): Revision {
  return { ...entry, ...confirmationFields[confirmation] };
}

export const isOpen = (entry: Revision): boolean => entry.hasPassed;

/** Adds the versions of a revision that a host may run after its ID has become unknown. */
export function withVersions(context: RolloutContext, entry: Revision, { secrets }: Revision): Revision {
  if (!isOpen(entry) || secrets.length === 0) return entry;
  // Without this, the entry would grow with each write.
  const kept = entry.secrets.filter(
    (one) => classifySecret(context, one) !== 'pruned' || !secrets.some(({ path }) => path === one.path),
  );
  return { ...entry, secrets: selectDistinctVersions([...kept, ...secrets]) };
}

/**
 * Closes the entry if one of its versions is withdrawn. That returns hosts to the restored values of all other secrets,
 * so a version whose deletion is outdated is only dropped: hosts have left it already, or would keep its value anyway.
 */
export function withDeletions(context: RolloutContext, entry: Revision): Revision {
  const withdrawn = entry.secrets.filter((secret) => classifySecret(context, secret) === 'withdrawn');
  if (withdrawn.some((secret) => !isDeletionOutdated(context, secret)))
    return { ...entry, hasPassed: false, secrets: [] };
  return { ...entry, secrets: entry.secrets.filter((secret) => !withdrawn.includes(secret)) };
}

/** Omits missing secrets, whose first write says nothing against a lost revision. */
function selectDistinctVersions(secrets: readonly RevisionSecret[]): readonly RevisionSecret[] {
  const existing = secrets.filter(({ version }) => version > 0);
  return [...new Map(existing.map((secret) => [computeDigest(secret), secret])).values()];
}
