import type { SourcePatch } from '../support/patch-sources.ts';
import { loadFolder } from './load-folder.ts';

/** A deliberate bug that a search must detect. */
export interface ServerMutant {
  readonly name: string;
  /** A prefix of the violation's name. */
  readonly invariant: string;
  /** The workloads with which the search for it runs. */
  readonly workloads: readonly string[];
  /** The kind of seed that the search tries; see `classifySeed`. */
  readonly seedKind: string;
  readonly patches: readonly SourcePatch[];
}

/** Replaces `from` in the module whose path ends with `module`. In `to`, `$&` stands for the replaced text. */
type PatchRow = readonly [module: string, from: string, to: string];
/** Each file of `mutants` exports a table of these as `mutants`. `search` has the form `WORKLOAD,…[@SEED-KIND]`. */
export type MutantRow = readonly [name: string, search: string, invariant: string, ...patches: PatchRow[]];

export function loadMutants(): readonly ServerMutant[] {
  const rows = loadFolder<{ mutants: readonly MutantRow[] }>('mutants').flatMap(([, { mutants }]) => mutants);
  return rows.map(([name, search, invariant, ...changes]) => {
    const [workloads = '', seedKind = 'short'] = search.split('@');
    const patches = changes.map(([module, from, to]) => ({ module, from, to }));
    return { name, invariant, workloads: workloads.split(','), seedKind, patches };
  });
}
