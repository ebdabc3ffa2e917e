import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { createServer } from 'node:net';

export async function freePort(): Promise<number> {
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

export interface StartedServer {
  readonly command: readonly [string, ...string[]];
  readonly ready: string;
  readonly as?: { readonly uid?: number; readonly gid?: number };
}

/** Starts a server and waits for the `ready` text in its output. */
export async function startServer(of: StartedServer): Promise<ServerProcess> {
  let child = await start(of);
  const logs = [child.log];
  let halted: readonly number[] = [];
  const resume = (): void => {
    for (const pid of halted) signalTo(pid, 'SIGCONT');
    halted = [];
  };
  return {
    log: () => logs.map((log) => log()).join(''),
    stop: async (signal = 'SIGTERM') => {
      resume();
      await stop(child.process, signal);
    },
    pause: () => {
      const { pid } = child.process;
      if (pid === undefined || halted.length > 0) return;
      // Stop the parent first, so that it cannot fork more children.
      signalTo(pid, 'SIGSTOP');
      halted = [pid, ...childrenOf(pid)];
      for (const one of halted.slice(1)) signalTo(one, 'SIGSTOP');
    },
    resume,
    crash: async (signal = 'SIGKILL') => {
      await stop(child.process, signal);
      child = await start(of);
      logs.push(child.log);
    },
  };
}

/** Sends a signal, ignoring a process that has already exited. */
function signalTo(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ESRCH')) throw error;
  }
}

function childrenOf(pid: number): readonly number[] {
  const { stdout } = spawnSync('ps', ['-A', '-o', 'pid=,ppid='], { encoding: 'utf8' });
  const rows = stdout.split('\n').map((line) => line.trim().split(/\s+/).map(Number));
  return rows.flatMap(([child, parent]) => (parent === pid && child !== undefined ? [child] : []));
}

async function start(of: StartedServer): Promise<{ readonly process: ChildProcess; readonly log: () => string }> {
  const [program, ...words] = of.command;
  const child = spawn(program, words, { ...of.as, stdio: ['ignore', 'pipe', 'pipe'] });
  const lines: string[] = [];
  await new Promise<void>((resolve, reject) => {
    const read = (chunk: Buffer): void => {
      lines.push(chunk.toString());
      if (lines.join('').includes(of.ready)) resolve();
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
