// The seed that last detected each mutant of a simulator. A change of the source can outdate it, so it is only a hint.
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

type Simulator = 'simulator' | 'server-simulator';

const getFile = (simulator: Simulator): string => join(import.meta.dirname, '..', simulator, 'mutant-seeds.json');

/** Returns the stored seeds, by the name of the mutant. */
export function readMutantSeeds(simulator: Simulator): { readonly [mutant: string]: number } {
  return JSON.parse(readFileSync(getFile(simulator), 'utf8'));
}

/** Stores the seed of one mutant, or removes it if it is undefined. Also removes the seeds of deleted mutants. */
export function storeMutantSeed(
  simulator: Simulator,
  mutants: readonly { readonly name: string }[],
  mutant: string,
  seed: number | undefined,
): void {
  const seeds = { ...readMutantSeeds(simulator), [mutant]: seed };
  const draft = `${getFile(simulator)}.${process.pid}`;
  writeFileSync(draft, `${JSON.stringify(seeds, mutants.map(({ name }) => name).toSorted(), 2)}\n`);
  renameSync(draft, getFile(simulator));
}
