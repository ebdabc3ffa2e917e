import { closeSync, openSync, writeSync } from 'node:fs';
import { LockstepError } from '@lockstep/contract/errors';
import { loadMutant, getMutant } from './load-mutant.ts';
import { minimiseFailure } from './minimise.ts';
import { type SimulatorCliOptions, buildReproCommand } from './options.ts';
import type { SimulationOptions } from './simulate.ts';

/** Runs one seed in this thread to trace or minimize it. Returns the exit code. */
export async function runSingleSeed(options: SimulatorCliOptions, print: (line: string) => void): Promise<number> {
  const { mutant } = options;
  if (mutant !== undefined) loadMutant(getMutant(mutant));
  // Import after `loadMutant`, so that the mutant's edits apply.
  const { simulate, getFaultAndLoadConfig } = await import('./simulate.ts');
  if (options.mode === 'minimise') {
    const minimal = minimiseFailure(toSimulationOptions(options), {
      simulate,
      getSwarmConfig: getFaultAndLoadConfig,
      print,
    });
    if (minimal === undefined) {
      print(`seed ${options.seed} does not fail`);
      return 1;
    }
    print(
      `repeat: ${buildReproCommand({ ...options, ...minimal, seconds: minimal.seconds ?? options.seconds, nodes: minimal.nodes })}`,
    );
    return 0;
  }
  const lines: string[] = [];
  const watch = (line: string): void => {
    lines.push(line);
    if (lines.length > options.lines) lines.shift();
  };
  const { stateTrace } = options;
  const file = stateTrace === undefined ? undefined : openTraceFile(stateTrace);
  const traceOptions = file === undefined ? {} : { stateTrace: (line: string) => void writeSync(file, `${line}\n`) };
  const result = simulate({ ...toSimulationOptions(options), watch, ...traceOptions });
  if (file !== undefined) closeSync(file);
  if (options.mode === 'trace') for (const line of lines) print(line);
  print(JSON.stringify(result, undefined, 2));
  print(result.failure === undefined ? '1 passed, 0 failed' : '0 passed, 1 failed');
  return result.failure === undefined ? 0 : 1;
}

function openTraceFile(stateTrace: string): number {
  try {
    return openSync(stateTrace, 'w');
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new LockstepError('invalid-input', `--state-trace: ${stateTrace} can't be written: ${reason}`, { cause });
  }
}

type Run = Pick<SimulationOptions, 'seed' | 'seconds'> & Required<Pick<SimulationOptions, 'simplified'>>;

function toSimulationOptions({
  seed,
  seconds,
  nodes,
  simplified,
}: SimulatorCliOptions): Run & Pick<SimulationOptions, 'nodes'> {
  return { seed, seconds, simplified, ...(nodes === undefined ? {} : { nodes }) };
}
