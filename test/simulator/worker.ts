import { parentPort, workerData } from 'node:worker_threads';
import { loadMutant, getMutant } from './load-mutant.ts';
import type { SimulationOptions } from './simulate.ts';

/** Input of a worker thread, which simulates the seeds sent to it, optionally with a mutant. */
export interface SimulationWorkerInput {
  readonly mutant: string | undefined;
}

const { mutant } = workerData as SimulationWorkerInput;
if (mutant !== undefined) loadMutant(getMutant(mutant));
// Import after `loadMutant`, so that the mutant's edits apply.
const { simulate } = await import('./simulate.ts');
parentPort?.on('message', (options: SimulationOptions) => parentPort?.postMessage(simulate(options)));
