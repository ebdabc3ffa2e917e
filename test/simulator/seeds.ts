import { Worker } from 'node:worker_threads';
import type { FaultAndLoadOverrides } from './simplify.ts';
import type { SimulationOptions, SimulationResult } from './simulate.ts';
import type { SimulationWorkerInput } from './worker.ts';

export interface SimulateSeedsOptions {
  /** Seeds to simulate, in order. */
  readonly remainingSeeds: Iterator<number>;
  readonly seconds: number;
  readonly nodes: number | undefined;
  readonly simplified?: FaultAndLoadOverrides;
  readonly mutant: string | undefined;
  /** Number of worker threads. Does not affect the results. */
  readonly threads: number;
  /** Called with each result. Return false to start no further seeds. */
  readonly onResult: (result: SimulationResult) => boolean;
}

/** Simulates seeds on worker threads. Rejects if a worker fails. */
export async function simulateSeeds(options: SimulateSeedsOptions): Promise<void> {
  let isStopped = false;
  const nextSeed = (): number | undefined => {
    const next = isStopped ? undefined : options.remainingSeeds.next();
    return next === undefined || next.done === true ? undefined : next.value;
  };
  const threads = Array.from({ length: options.threads }, () =>
    simulateOnThread(options, nextSeed, () => {
      isStopped = true;
    }),
  );
  await Promise.all(threads);
}

function simulateOnThread(
  options: SimulateSeedsOptions,
  nextSeed: () => number | undefined,
  stop: () => void,
): Promise<void> {
  const { seconds, nodes, simplified, mutant, onResult } = options;
  const workerData: SimulationWorkerInput = { mutant };
  const first = nextSeed();
  if (first === undefined) return Promise.resolve();
  const worker = new Worker(new URL('./worker.ts', import.meta.url), { workerData });
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const begin = (seed: number | undefined): void => {
    if (seed === undefined) {
      void worker.terminate().then(() => resolve(), reject);
      return;
    }
    const run: SimulationOptions = {
      seed,
      seconds,
      ...(nodes === undefined ? {} : { nodes }),
      ...(simplified === undefined ? {} : { simplified }),
    };
    worker.postMessage(run);
  };
  worker.on('message', (result: SimulationResult) => {
    if (!onResult(result)) stop();
    begin(nextSeed());
  });
  worker.on('error', (error) => {
    stop();
    reject(error);
  });
  begin(first);
  return promise;
}
