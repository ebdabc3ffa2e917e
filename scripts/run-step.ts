import { type ChildProcess, spawn } from 'node:child_process';

/** Maximum time without output before a progress line is printed. */
const silenceMaxMs = 8_000;
/** Grace period between SIGTERM and SIGKILL. */
const stopGraceMs = 5_000;
/** Maximum number of output lines printed for a failed step. */
const outputLinesMax = 120;

export interface CommandStep {
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly timeoutMs: number;
  readonly env: NodeJS.ProcessEnv;
  /** When to print the step's output: `live` as it arrives, or `onFailure` only if the step fails. */
  readonly output: 'live' | 'onFailure';
}

export type StepResult =
  | { readonly kind: 'exited'; readonly code: number; readonly seconds: string }
  | { readonly kind: 'timed-out'; readonly seconds: string }
  | { readonly kind: 'not-started'; readonly reason: string };

const running = new Set<ChildProcess>();

/** Sends a signal to every running step and its child processes. */
export function signalRunningSteps(signal: NodeJS.Signals): void {
  for (const child of running) signalGroup(child, signal);
}

/** Runs a program in its own process group, which is killed when the program exits. Never rejects. */
export function runStep(step: CommandStep): Promise<StepResult> {
  const startedMs = performance.now();
  const seconds = (): string => ((performance.now() - startedMs) / 1000).toFixed(1);
  const child = spawn(step.command, step.args, { detached: true, stdio: ['ignore', 'pipe', 'pipe'], env: step.env });
  running.add(child);
  const buffered: Buffer[] = [];
  let lastLineMs = startedMs;
  const onOutput = (chunk: Buffer): void => {
    if (step.output === 'onFailure') buffered.push(chunk);
    else process.stdout.write(chunk);
    if (step.output === 'live') lastLineMs = performance.now();
  };
  child.stdout.on('data', onOutput);
  child.stderr.on('data', onOutput);
  const heartbeat = setInterval(() => {
    const isBesideAnother = step.output === 'onFailure' && running.size > 1;
    if (isBesideAnother || performance.now() - lastLineMs < silenceMaxMs) return;
    lastLineMs = performance.now();
    console.log(`      ${step.name} still running, ${seconds()} s`);
  }, 1_000);
  let isTimedOut = false;
  const limit = setTimeout(() => {
    isTimedOut = true;
    signalGroup(child, 'SIGTERM');
    setTimeout(() => signalGroup(child, 'SIGKILL'), stopGraceMs).unref();
  }, step.timeoutMs);
  return new Promise((resolve) => {
    const settle = (result: StepResult): void => {
      clearInterval(heartbeat);
      clearTimeout(limit);
      signalGroup(child, 'SIGKILL');
      running.delete(child);
      if (result.kind !== 'exited' || result.code !== 0) printBuffered(Buffer.concat(buffered).toString());
      resolve(result);
    };
    child.on('error', (error) => settle({ kind: 'not-started', reason: error.message }));
    // Wait for `exit` rather than `close`, which would be delayed by any grandchild process that keeps the output pipe
    // open.
    child.on('exit', (code) => {
      setImmediate(() =>
        settle(
          isTimedOut
            ? { kind: 'timed-out', seconds: seconds() }
            : { kind: 'exited', code: code ?? 1, seconds: seconds() },
        ),
      );
    });
  });
}

function printBuffered(output: string): void {
  const lines = output.trimEnd().split('\n');
  console.log(lines.slice(0, outputLinesMax).join('\n'));
  if (lines.length > outputLinesMax) console.log(`… and ${lines.length - outputLinesMax} more lines`);
}

export function signalGroup(child: ChildProcess, signal: NodeJS.Signals): void {
  if (child.pid === undefined) return;
  try {
    process.kill(-child.pid, signal);
  } catch {
    // The process group has already exited.
  }
}
