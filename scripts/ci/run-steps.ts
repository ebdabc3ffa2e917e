import { constants } from 'node:os';
import { executeStep, type Execution, type FileCost, type Outcome } from './execute-step.ts';
import { buildStepEnvironment, findMissingPrerequisites } from './prerequisites.ts';
import { readResults, saveResult } from './results.ts';
import type { Step } from './step.ts';
import { listWrittenFiles, readWorkingTree } from './working-tree.ts';

const costliestFilesMax = 10;

interface RunOptions {
  readonly resultsFolder: string;
  /** The number of steps that may run at once. */
  readonly jobs: number;
  /** The steps that run even if they have passed on this tree. */
  readonly repeated: readonly Step[];
}

/** Runs steps in the current directory, and returns the exit code. A step that cannot run counts as one failure. */
export async function runSteps(steps: readonly Step[], { resultsFolder, jobs, repeated }: RunOptions): Promise<number> {
  const signal = abortOnSignal();
  const tree = readWorkingTree(process.cwd()).hash;
  const outcomes = new Map<string, Outcome>();
  for (const step of steps) {
    const latest = repeated.includes(step) ? undefined : readResults(resultsFolder, tree, step).at(-1);
    if (latest?.failed !== 0) continue;
    console.log(`== ${step.name}: already passed on this tree`);
    outcomes.set(step.name, latest);
  }
  const listPending = (): readonly Step[] => steps.filter(({ name }) => !outcomes.has(name));
  const fail = (name: string, excerpt: string): void => void outcomes.set(name, { passed: 0, failed: 1, excerpt });
  for (const [name, reason] of findMissingPrerequisites(listPending())) {
    console.log(`== ${name}: not run: ${reason}`);
    fail(name, `not run: ${reason}`);
  }
  const costs: FileCost[] = [];
  await schedule(listPending(), jobs, async (step) => {
    if (signal.aborted) return;
    try {
      const outcome = await runAndRecord(step, resultsFolder, signal);
      if (outcome !== undefined) outcomes.set(step.name, outcome);
      costs.push(...(outcome?.files ?? []));
    } catch (error) {
      fail(step.name, String(error));
    }
  });
  for (const { name } of listPending()) fail(name, 'not run: interrupted');
  const finalTree = readWorkingTree(process.cwd()).hash;
  const passed = steps.filter((step) => !repeated.includes(step) && outcomes.get(step.name)?.failed === 0);
  if (passed.some((step) => readResults(resultsFolder, finalTree, step).at(-1)?.failed !== 0))
    fail('working tree', 'the files changed, so some results do not apply to this tree; repeat the command');
  printCostliestFiles(costs);
  const code = printTotals(outcomes) ? 0 : 1;
  return signal.aborted ? Number(signal.reason) : code;
}

/** Returns a signal whose reason is the exit code. */
function abortOnSignal(): AbortSignal {
  const controller = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(name, () => controller.abort(128 + constants.signals[name]));
  process.stdout.on('error', () => controller.abort(128 + constants.signals.SIGPIPE));
  return controller.signal;
}

async function schedule(steps: readonly Step[], jobs: number, run: (step: Step) => Promise<void>): Promise<void> {
  const running = new Set<Promise<void>>();
  for (const step of steps) {
    const isAlone = step.isAlone === true || step.buildsRelease === true;
    const runningMax = isAlone ? 1 : jobs;
    while (running.size >= runningMax) await Promise.race(running);
    const done: Promise<void> = run(step).finally(() => running.delete(done));
    running.add(done);
    if (isAlone) await done;
  }
  await Promise.all(running);
}

/** Runs a step, and stores its result unless the files changed meanwhile. Returns undefined if it was interrupted. */
async function runAndRecord(step: Step, folder: string, signal: AbortSignal): Promise<Execution | undefined> {
  const { name, command } = step;
  const before = readWorkingTree(process.cwd());
  const seed = String(Number.parseInt(before.hash.slice(0, 7), 16));
  console.log(`== ${name}: ${command.replaceAll('$SEED', seed)}`);
  const startedMs = performance.now();
  const { files, cpuSeconds, ...outcome } = await executeStep(
    step,
    { ...buildStepEnvironment(step), SEED: seed },
    signal,
  );
  if (signal.aborted) return undefined;
  const seconds = Math.round((performance.now() - startedMs) / 1000);
  console.log(
    `== ${name}: ${outcome.passed} passed, ${outcome.failed} failed, ${seconds} s, ${Math.round(cpuSeconds)} CPU s`,
  );
  const after = readWorkingTree(process.cwd());
  const written = listWrittenFiles(before, after);
  const isRestored = (file: string): boolean => step.buildsRelease === true && file.endsWith('/package.json');
  const run = { tree: before.hash, step: name, command, finishedMs: Date.now(), seconds };
  if (after.hash === before.hash && written.every(isRestored))
    saveResult(folder, { ...run, ...outcome, explanation: '' });
  else console.log(`== ${name}: the result is not stored, because files changed: ${written.slice(0, 5).join(', ')}`);
  return { ...outcome, cpuSeconds, files };
}

function printCostliestFiles(costs: readonly FileCost[]): void {
  if (costs.length > 0) console.log('== costliest files');
  for (const { file, cpuSeconds } of costs.toSorted((a, b) => b.cpuSeconds - a.cpuSeconds).slice(0, costliestFilesMax))
    console.log(`${cpuSeconds.toFixed(1).padStart(7)} CPU s  ${file}`);
}

/** Repeats the failures, because a CI service may show only the end of the output. Reports whether the run passed. */
function printTotals(outcomes: ReadonlyMap<string, Outcome>): boolean {
  const sum = (key: 'passed' | 'failed'): number =>
    [...outcomes.values()].reduce((total, each) => total + each[key], 0);
  if (sum('failed') > 0) console.log('== failures');
  for (const [name, { failed, excerpt }] of outcomes) if (failed > 0) console.log(excerpt.replace(/^/gm, `${name}: `));
  console.log(`${sum('passed')} passed, ${sum('failed')} failed`);
  return sum('failed') === 0 && sum('passed') > 0;
}
