import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { signalGroup } from '../run-step.ts';
import type { Result } from './results.ts';
import type { Step } from './step.ts';

export type Outcome = Pick<Result, 'passed' | 'failed' | 'excerpt'>;

/** The CPU time of one test file. */
export interface FileCost {
  readonly file: string;
  readonly cpuSeconds: number;
}

export type Execution = Outcome & { readonly cpuSeconds: number; readonly files: readonly FileCost[] };

/** Runs the command `$0`, and writes the CPU time of its processes to descriptor 3. */
const timedScript = '/bin/sh -c "$0" 3>&-; status=$?; times >&3; exit $status';
/** Time that a step's processes have to clean up after SIGTERM. */
const stopGraceMs = 20_000;
const excerptLinesMax = 40;
const excerptColumnsMax = 200;

/** Runs a step in its own process group, and prints its output. `signal` or the time limit stops the whole group. */
export async function executeStep(step: Step, env: NodeJS.ProcessEnv, signal: AbortSignal): Promise<Execution> {
  const child = spawn('/bin/sh', ['-c', timedScript, step.command], {
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    env,
  });
  const outputs = [child.stdout, child.stderr].filter((output) => output !== null);
  let times = '';
  child.stdio[3]?.on('data', (chunk) => (times += chunk));
  const lines: string[] = [];
  for (const input of outputs)
    createInterface({ input }).on('line', (line) => {
      lines.push(line);
      console.log(`${step.name}: ${line}`);
    });
  let grace: NodeJS.Timeout | undefined;
  const stop = (): void => {
    if (grace !== undefined) return;
    signalGroup(child, 'SIGTERM');
    grace = setTimeout(() => {
      signalGroup(child, 'SIGKILL');
      // A process outside the group can keep the pipes open.
      for (const output of outputs) output.destroy();
    }, stopGraceMs);
  };
  let failure: string | undefined;
  const limit = setTimeout(() => {
    failure = `stopped at the time limit of ${step.limitMinutes} min`;
    stop();
  }, step.limitMinutes * 60_000);
  signal.addEventListener('abort', stop);
  child.on('exit', stop).on('error', (error) => (failure = error.message));
  const code = await new Promise((resolve) => child.on('close', resolve));
  signal.removeEventListener('abort', stop);
  clearTimeout(limit);
  clearTimeout(grace);
  signalGroup(child, 'SIGKILL');
  if (failure !== undefined) lines.push(`FAIL  ${failure}`);
  const outcome = countTests(lines, code === 0 && failure === undefined);
  return { ...outcome, cpuSeconds: sumTimes(times), files: readFileCosts(lines) };
}

/** Adds the figures that the shell's `times` prints, such as `1m2.50s`. */
function sumTimes(text: string): number {
  const figures = [...text.matchAll(/(\d+)m([\d.]+)s/g)];
  return figures.reduce((sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds), 0);
}

/** Reads the line that `unit-tests.ts` prints for each file. */
function readFileCosts(lines: readonly string[]): readonly FileCost[] {
  return lines.flatMap((line) => {
    const [, file, seconds] = /^(?:ok|FAIL) +(\S+\.test\.ts) .*, ([\d.]+) CPU s$/.exec(line) ?? [];
    return file === undefined ? [] : { file, cpuSeconds: Number(seconds) };
  });
}

/**
 * Reads the last `N passed, N failed` line. Without one, the step counts as one test. A skipped test counts as failed
 * unless it is marked as allowed, and so does a step that ran no test.
 */
export function countTests(lines: readonly string[], hasSucceeded: boolean): Outcome {
  const totals = lines.map((line) => /^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$/.exec(line)).findLast(Boolean);
  const passed = Number(totals?.[1] ?? (hasSucceeded ? 1 : 0));
  const allowed = lines.filter((line) => line.startsWith('skipped (allowed)  ')).length;
  const reported = Number(totals?.[2] ?? 0) + Math.max(0, Number(totals?.[3] ?? 0) - allowed);
  const failed = Math.max(reported, hasSucceeded && passed > 0 ? 0 : 1);
  return { passed, failed, excerpt: failed === 0 ? '' : extractFailures(lines) };
}

/** Returns each failure with the first line of its message, or else the end of the output. */
function extractFailures(lines: readonly string[]): string {
  const isFailure = (line = ''): boolean => /^ *FAIL(?! {2}.* passed, )|^skipped {2}/.test(line);
  const found = lines.filter((line, at) => isFailure(line) || (/^ {8}/.test(line) && isFailure(lines[at - 1])));
  const excerpt = found.length > 0 ? found.slice(0, excerptLinesMax) : lines.slice(-10);
  return excerpt.map((line) => line.slice(0, excerptColumnsMax)).join('\n');
}
