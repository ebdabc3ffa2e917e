import type { SourcePatch } from '../support/patch-sources.ts';
import { loadFolder } from './load-folder.ts';

/** A deliberate bug that a search must detect. */
export interface ServerMutant {
  readonly name: string;
  /** A prefix of the violation's name. */
  readonly invariant: string;
  /** The workloads with which the search for it runs. */
  readonly workloads: readonly string[];
  readonly patches: readonly SourcePatch[];
}

type PatchRow = readonly [module: string, from: string, to: string];
/** Each file of `mutants` exports a table of these as `mutants`. Commas separate the workloads. */
export type MutantRow = readonly [name: string, workloads: string, invariant: string, ...patches: PatchRow[]];

export function loadMutants(): readonly ServerMutant[] {
  const rows = loadFolder<{ mutants: readonly MutantRow[] }>('mutants').flatMap(([, { mutants }]) => mutants);
  return rows.map(([name, workloads, invariant, ...changes]) => {
    const patches = changes.map(([module, from, to]) => ({ module, from, to }));
    return { name, invariant, workloads: workloads.split(','), patches };
  });
}
