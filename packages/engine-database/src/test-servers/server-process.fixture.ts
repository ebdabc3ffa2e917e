import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { createServer } from 'node:net';

export async function findFreePort(): Promise<number> {
  const probe = createServer();
  await new Promise<void>((resolve) => {
    probe.listen(0, '127.0.0.1', resolve);
  });
  const address = probe.address();
  await new Promise((resolve) => {
    probe.close(resolve);
  });
  if (address === null || typeof address === 'string') throw new Error('no port was assigned');
  return address.port;
}

export function isInstalled(program: string): boolean {
  return spawnSync(program, ['--version'], { stdio: 'ignore' }).status === 0;
}

export interface ServerProcess {
  readonly log: () => string;
  readonly stop: (signal?: NodeJS.Signals) => Promise<void>;
  /** Suspends the server and its child processes. Their connections stay open. */
  readonly pause: () => void;
  readonly resume: () => void;
  /** Kills the server without a clean shutdown and restarts it. */
  readonly crash: (signal?: NodeJS.Signals) => Promise<void>;
}

export interface ServerProcessOptions {
  readonly command: readonly [string, ...string[]];
  readonly ready: string;
  readonly as?: { readonly uid?: number; readonly gid?: number };
}

/** Starts a server and waits for the `ready` text in its output. */
export async function startServer(options: ServerProcessOptions): Promise<ServerProcess> {
  let child = await start(options);
  const logs = [child.log];
  let pausedPids: readonly number[] = [];
  const resume = (): void => {
    for (const pid of pausedPids) sendSignal(pid, 'SIGCONT');
    pausedPids = [];
  };
  return {
    log: () => logs.map((log) => log()).join(''),
    stop: async (signal = 'SIGTERM') => {
      resume();
      await stop(child.process, signal);
    },
    pause: () => {
      const { pid } = child.process;
      if (pid === undefined || pausedPids.length > 0) return;
      // Stop the parent first, so that it cannot fork more children.
      sendSignal(pid, 'SIGSTOP');
      pausedPids = [pid, ...listChildPids(pid)];
      for (const childPid of pausedPids.slice(1)) sendSignal(childPid, 'SIGSTOP');
    },
    resume,
    crash: async (signal = 'SIGKILL') => {
      await stop(child.process, signal);
      child = await start(options);
      logs.push(child.log);
    },
  };
}

/** Sends a signal, ignoring a process that has already exited. */
function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ESRCH')) throw error;
  }
}

function listChildPids(pid: number): readonly number[] {
  const { stdout } = spawnSync('ps', ['-A', '-o', 'pid=,ppid='], { encoding: 'utf8' });
  const rows = stdout.split('\n').map((line) => line.trim().split(/\s+/).map(Number));
  return rows.flatMap(([child, parent]) => (parent === pid && child !== undefined ? [child] : []));
}

async function start(
  options: ServerProcessOptions,
): Promise<{ readonly process: ChildProcess; readonly log: () => string }> {
  const [program, ...args] = options.command;
  const child = spawn(program, args, { ...options.as, stdio: ['ignore', 'pipe', 'pipe'] });
  const lines: string[] = [];
  await new Promise<void>((resolve, reject) => {
    let isReady = false;
    const read = (chunk: Buffer): void => {
      lines.push(chunk.toString());
      isReady ||= lines.join('').includes(options.ready);
      if (isReady) resolve();
    };
    child.stdout.on('data', read);
    child.stderr.on('data', read);
    child.on('error', reject);
    child.on('exit', () => reject(new Error(`${program} exited: ${lines.join('')}`)));
  });
  return { process: child, log: () => lines.join('') };
}

async function stop(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  await new Promise((resolve) => {
    child.on('exit', resolve);
    child.kill(signal);
  });
}
