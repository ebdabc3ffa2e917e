import type { SourcePatch } from '../support/patch-sources.ts';
import { loadFolder } from './load-folder.ts';

/** A deliberate bug that a search must detect. Each file of `mutants` exports some as `mutants`. */
export interface ServerMutant {
  readonly name: string;
  /** A prefix of the violation's name. */
  readonly invariant: string;
  /** The workloads with which the search for it runs. */
  readonly workloads: readonly string[];
  readonly patches: readonly SourcePatch[];
}

export async function loadMutants(): Promise<readonly ServerMutant[]> {
  return (await loadFolder<{ mutants: readonly ServerMutant[] }>('mutants')).flatMap(([, { mutants }]) => mutants);
}
