import { parentPort, workerData } from 'node:worker_threads';
import { loadMutant, getMutant } from './load-mutant.ts';
import type { SimulationOptions } from './simulate.ts';
import { InvariantViolation } from './violation.ts';

/** Input of a worker thread, which runs one scenario or simulates the seeds sent to it, optionally with a mutant. */
export interface SimulationWorkerInput {
  readonly mutant: string | undefined;
  readonly scenario: string | undefined;
}

const { mutant, scenario } = workerData as SimulationWorkerInput;
if (mutant !== undefined) loadMutant(getMutant(mutant));
// Import after `loadMutant`, so that the mutant's edits apply.
if (scenario === undefined) {
  const { simulate } = await import('./simulate.ts');
  parentPort?.on('message', (options: SimulationOptions) => parentPort?.postMessage(simulate(options)));
} else {
  const { leaseScenarios } = await import('./scenarios/leases.ts');
  parentPort?.postMessage(catchViolation(() => leaseScenarios[scenario]?.()));
}

function catchViolation(run: () => void): string | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    if (error instanceof Error && error.name === InvariantViolation.name) return String(Object(error).rule);
    throw error;
  }
}
