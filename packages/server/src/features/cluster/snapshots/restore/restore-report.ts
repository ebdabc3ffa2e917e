import type { RestoreOutcome } from '@lockstep/contract/restore-rule';

/** Maximum paths that one warning of a restore names. */
const reportedPathsMax = 100;

const explanations: { readonly [Outcome in RestoreOutcome]: string } = {
  kept: 'these keep their current passwords, keys or bindings, which have changed since the snapshot',
  'without-credentials':
    'these were deleted after the snapshot, and return without their passwords, secret IDs or client secrets',
  suspended: 'these were deleted after the snapshot, and refuse logins until you write them again',
  regranted: 'these regain policies or group memberships that were removed after the snapshot',
};

/** Collects the records that a restore does not return as they were saved. */
export class RestoreReport {
  readonly #byOutcome = new Map<RestoreOutcome, { readonly paths: string[]; count: number }>();

  add(outcome: RestoreOutcome, path: string): void {
    const entry = this.#byOutcome.get(outcome) ?? { paths: [], count: 0 };
    this.#byOutcome.set(outcome, entry);
    if (entry.count++ < reportedPathsMax) entry.paths.push(path);
  }

  listWarnings(): readonly string[] {
    return [...this.#byOutcome].map(([outcome, { paths, count }]) => {
      const more = count > paths.length ? ` and ${count - paths.length} more` : '';
      return `${explanations[outcome]}: ${paths.join(', ')}${more}`;
    });
  }
}
