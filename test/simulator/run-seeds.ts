import { progressReportIntervalMs } from './limits.ts';
import { ResumableSimulationRun } from './long-run.ts';
import { getNodeVersionAndCpu } from './describe-host.ts';
import { type SimulatorCliOptions, buildReproCommand } from './options.ts';
import { simulateSeeds } from './seeds.ts';
import { emptySimulationTotals, type SimulationTotals, addToTotals } from './totals.ts';
import type { SimulationResult } from './simulate.ts';

type Print = (line: string) => void;

/** Simulates a range of seeds, prints the totals and returns the exit code. */
export async function runSeeds(options: SimulatorCliOptions, print: Print): Promise<number> {
  const { json, seed, seeds, resume } = options;
  const startMs = performance.now();
  const elapsedMs = (): number => performance.now() - startMs;
  const run = resume === undefined ? undefined : new ResumableSimulationRun(resume, toRunPlan(options), elapsedMs);
  const remainingSeeds = run?.remainingSeeds() ?? countUp(seed, seed + seeds);
  let totals = run?.record.totals ?? emptySimulationTotals;
  const isStopped = stopOnSignal();
  let lastReportMs = 0;
  const onResult = (result: SimulationResult): boolean => {
    totals = addToTotals(totals, result);
    run?.addResult(result);
    if (!json) printFailure(options, result, print);
    if (elapsedMs() - lastReportMs > progressReportIntervalMs) {
      lastReportMs = elapsedMs();
      run?.save();
      if (!json) print(`${countCompleted(totals)} of ${seeds} seeds, ${seconds(totals)} simulated s`);
    }
    return !isStopped();
  };
  await simulateSeeds({ ...options, remainingSeeds, onResult });
  run?.save();
  const elapsedS = run?.record.elapsedS ?? elapsedMs() / 1000;
  if (json)
    print(
      JSON.stringify({
        ...describeEnvironment(options),
        ...toRunPlan(options),
        ...totals,
        elapsedS,
        speed: computeSpeed(totals, elapsedS),
      }),
    );
  else printTotals(totals, elapsedS, print);
  if (countCompleted(totals) < seeds && !json) print(`stopped after ${countCompleted(totals)} of ${seeds} seeds`);
  return totals.failed.length === 0 && countCompleted(totals) === seeds ? 0 : 1;
}

function toRunPlan({
  seed,
  seeds,
  seconds: each,
  nodes,
}: SimulatorCliOptions): Pick<SimulatorCliOptions, 'seed' | 'seeds' | 'seconds' | 'nodes'> {
  return { seed, seeds, seconds: each, nodes };
}

/** Returns the reproduction command and host details for the JSON report. */
function describeEnvironment({
  seed,
  seeds,
  seconds: each,
  nodes,
  threads,
}: SimulatorCliOptions): Readonly<Record<string, string | number>> {
  const command = `npm run simulate -- --seed ${seed} --seeds ${seeds} --seconds ${each}`;
  return { command: nodes === undefined ? command : `${command} --nodes ${nodes}`, ...getNodeVersionAndCpu(), threads };
}

function* countUp(from: number, until: number): Generator<number> {
  for (let at = from; at < until; at++) yield at;
}

/**
 * Returns a function that reports whether SIGINT or SIGTERM was received, for a graceful stop. Repeating the signal
 * kills the process.
 */
function stopOnSignal(): () => boolean {
  let isStopped = false;
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => (isStopped = true));
  return () => isStopped;
}

function countCompleted({ passed, failed }: SimulationTotals): number {
  return passed + failed.length;
}

function seconds({ simulatedMs }: SimulationTotals): number {
  return Math.round(simulatedMs / 1000);
}

function computeSpeed(totals: SimulationTotals, elapsedS: number): number {
  return Math.round(totals.simulatedMs / 1000 / elapsedS);
}

function printFailure(options: SimulatorCliOptions, { seed, failure, nodes }: SimulationResult, print: Print): void {
  if (failure === undefined) return;
  print(`FAILED seed ${seed} (${nodes} nodes) after ${(failure.atMs / 1000).toFixed(3)} s`);
  print(`  broken: ${failure.rule}`);
  print(`  ${failure.message}`);
  print(`  repeat: ${buildReproCommand({ ...options, seed })}`);
  print(`  shrink: ${buildReproCommand({ ...options, seed }, '--minimise')}`);
}

function printTotals(totals: SimulationTotals, elapsedS: number, print: Print): void {
  const { committed, elections, crashes, snapshotsInstalled, membershipChanges, passed, failed } = totals;
  print(
    `${committed} entries committed, ${elections} elections, ${crashes} crashes, ${snapshotsInstalled} snapshots installed`,
  );
  print(
    `${membershipChanges} changes of membership, ${totals.writesApplied} writes acknowledged, ${totals.writesUnknown} unknown, ${totals.reads} reads`,
  );
  print(
    `${seconds(totals)} simulated s in ${elapsedS.toFixed(1)} s: ${computeSpeed(totals, elapsedS)} simulated seconds a second`,
  );
  print(`${passed} passed, ${failed.length} failed`);
}
