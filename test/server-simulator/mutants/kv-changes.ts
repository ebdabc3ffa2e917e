import type { ServerMutant } from '../mutant.ts';

// biome-ignore format: a table
const rows = [
  ['rollback-repeats-next-version', 'kv-change/rollback', '/engine-kv/src/write-secret.ts',
    'secretVersionStorageKey(path, version)', 'secretVersionStorageKey(path, version + 1)'],
  ['required-field-not-enforced', 'kv-change/required-field', '/engine-kv/src/required-fields.ts',
    'objection.isBlocking && !isForced', 'false'],
  ['lost-field-forgotten', 'kv-change/check', '/engine-kv/src/required-fields.ts',
    'trimLoss(grown, remaining)', 'undefined'],
  ['refused-move-audited-as-success', 'audited-as-success', '/audit/deferred-responses.ts',
    'isCommitted: false', 'isCommitted: true'],
  ['move-ignores-conflicts', 'kv-change/lost-write', '/engine-kv/src/copy-secrets.ts',
    'events: events.flat(),', "events: events.flat(), ignoresConflicts: 'mutant',"],
] as const;

export const mutants: readonly ServerMutant[] = rows.map(([name, invariant, module, from, to]) => ({
  name,
  invariant,
  workloads: ['kv-changes'],
  patches: [{ module, from, to }],
}));
