// Compares two values of a KV secret, for the CLI and the console.

type Fields<Value> = { readonly [name: string]: Value };

export type FieldChangeKind = 'added' | 'removed' | 'changed' | 'same';

/** Returns the names of the fields that differ: first those of `before`, in their order, and then the added ones. */
export function listChangedFields(before: Fields<unknown>, after: Fields<unknown>): readonly string[] {
  return Object.keys({ ...before, ...after }).filter((name) => classifyFieldChange(before, after, name) !== 'same');
}

/** Says how a field differs. The field must be in at least one of the two values. */
export function classifyFieldChange(before: Fields<unknown>, after: Fields<unknown>, name: string): FieldChangeKind {
  if (!Object.hasOwn(before, name)) return 'added';
  if (!Object.hasOwn(after, name)) return 'removed';
  return JSON.stringify(before[name]) === JSON.stringify(after[name]) ? 'same' : 'changed';
}

export interface MergedEdit<Value> {
  readonly fields: Fields<Value>;
  /** The fields that the other writer changed. */
  readonly theirs: readonly string[];
  /** The fields in which the edit replaces the other writer's change. */
  readonly conflicts: readonly string[];
}

/** Applies the changes from `base` to `edited` to `latest`, which someone else has written meanwhile. */
export function mergeEdit<Value>(base: Fields<Value>, edited: Fields<Value>, latest: Fields<Value>): MergedEdit<Value> {
  const ours = new Set(listChangedFields(base, edited));
  const theirs = listChangedFields(base, latest);
  const fields = Object.fromEntries([
    ...Object.entries(latest).filter(([name]) => !ours.has(name) || Object.hasOwn(edited, name)),
    ...Object.entries(edited).filter(([name]) => ours.has(name)),
  ]);
  const conflicts = listChangedFields(latest, fields).filter((name) => theirs.includes(name));
  return { fields, theirs, conflicts };
}
