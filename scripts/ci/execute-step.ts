import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { signalGroup } from '../run-step.ts';
import type { Result } from './results.ts';
import type { Step } from './step.ts';

export type Outcome = Pick<Result, 'passed' | 'failed' | 'excerpt'>;

/** The wall time of one test file, while other files ran. */
export interface FileDuration {
  readonly file: string;
  readonly seconds: number;
}

export type Execution = Outcome & { readonly files: readonly FileDuration[] };

/** Time that a step's processes have to clean up after SIGTERM. */
const stopGraceMs = 20_000;
const excerptLinesMax = 40;
const excerptColumnsMax = 200;

/** Runs a step in its own process group, and prints its output. `signal` or the time limit stops the whole group. */
export async function executeStep(step: Step, env: NodeJS.ProcessEnv, signal: AbortSignal): Promise<Execution> {
  const child = spawn('/bin/sh', ['-c', step.command], { detached: true, stdio: ['ignore', 'pipe', 'pipe'], env });
  const lines: string[] = [];
  for (const input of [child.stdout, child.stderr])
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
      child.stdout.destroy();
      child.stderr.destroy();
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
  return { ...countTests(lines, code === 0 && failure === undefined), files: readFileDurations(lines) };
}

/** Reads the line that `unit-tests.ts` prints for each file. */
function readFileDurations(lines: readonly string[]): readonly FileDuration[] {
  return lines.flatMap((line) => {
    const [, file, seconds] = /^(?:ok|FAIL) +(\S+\.test\.ts) .*, ([\d.]+) s$/.exec(line) ?? [];
    return file === undefined ? [] : { file, seconds: Number(seconds) };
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
