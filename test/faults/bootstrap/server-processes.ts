import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { repositoryRoot } from '../../../scripts/source-tree.ts';

const program = join(repositoryRoot, 'scripts/bundle/cli.cjs');

/** Runs `lockstep server -f cluster.yaml` processes in a shared directory. */
export class ServerProcesses {
  /** Combined log lines of all nodes. */
  readonly log: string[] = [];
  /** Log substrings that each trigger one crash: the first node to log one is killed and restarted. */
  readonly killAt: Set<string> = new Set();
  readonly #running = new Map<string, ChildProcess>();
  readonly #options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv };

  constructor(folder: string, env: NodeJS.ProcessEnv) {
    this.#options = {
      cwd: folder,
      env: { ...env, HOME: folder, LOCKSTEP_REQUEST_WORKERS: process.env['LOCKSTEP_REQUEST_WORKERS'] },
    };
  }

  start(name: string): void {
    const child = spawn(process.execPath, [program, 'server', '-f', 'cluster.yaml', '--node', name], this.#options);
    this.#running.set(name, child);
    createInterface(child.stderr).on('line', (line) => {
      this.log.push(line);
      const step = [...this.killAt].find((text) => line.includes(text));
      if (step === undefined || child.killed) return;
      this.killAt.delete(step);
      console.log(`killed ${name} at ${step}`);
      child.once('exit', () => this.#running.has(name) && this.start(name)).kill('SIGKILL');
    });
  }

  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const children = [...this.#running.values()];
    this.#running.clear();
    await Promise.all(children.filter((child) => child.kill(signal)).map((child) => once(child, 'close')));
  }

  /** Runs a Lockstep CLI command and returns its exit code and output. */
  lockstep(command: string, env: NodeJS.ProcessEnv): Promise<readonly [code: unknown, output: string]> {
    const options = { ...this.#options, env: { ...this.#options.env, ...env } };
    return new Promise((resolve) => {
      execFile(process.execPath, [program, ...command.split(' ')], options, (error, out, err) =>
        resolve([error === null ? 0 : error.code, out + err]),
      );
    });
  }
}
