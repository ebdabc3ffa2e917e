import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { registerExitCleanup } from '../../support/exit-cleanup.ts';

export interface MachineOptions {
  readonly name: string;
  readonly folder: string;
  readonly ports: { readonly http: number; readonly grpc: number; readonly peer: number };
  readonly env: NodeJS.ProcessEnv;
}

/** A simulated machine: a folder that serves as its file system, and the Lockstep service that runs on it. */
export class Machine {
  readonly name: string;
  readonly folder: string;
  readonly ports: MachineOptions['ports'];
  readonly address: string;
  /** The test folder that replaces /opt/lockstep. A change takes effect when the service next starts. */
  installation = '';
  /** Descriptions of unexpected exits: the service exited on its own, or with a nonzero code after SIGTERM. */
  readonly badExits: string[] = [];
  readonly #env: NodeJS.ProcessEnv;
  #child: ChildProcess | undefined;
  #unregister: () => void = () => undefined;

  constructor({ name, folder, ports, env }: MachineOptions) {
    this.name = name;
    this.folder = folder;
    this.ports = ports;
    this.address = `https://127.0.0.1:${ports.http}`;
    this.#env = env;
    for (const path of ['/etc/lockstep', '/var/lib/lockstep', '/var/log/lockstep'])
      mkdirSync(this.localize(path), { recursive: true, mode: 0o700 });
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** The lines that the service has logged since its first start. */
  get journal(): readonly string[] {
    const file = join(this.folder, 'journal');
    return existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  }

  /** Replaces Lockstep's standard directories in `text` with this machine's. */
  localize(text: string): string {
    return text
      .replaceAll(/\/(?:etc|var\/lib|var\/log)\/lockstep\b/g, (path) => this.folder + path)
      .replaceAll('/opt/lockstep', this.installation);
  }

  /** Runs the `ExecStart` command of the packaged systemd unit. */
  start(): void {
    assert(this.#child === undefined, `${this.name} is already running`);
    const unit = readFileSync(join(this.installation, 'deploy/systemd/lockstep.service'), 'utf8');
    const script = /^ExecStart=\/bin\/sh -c '(.*)'$/m.exec(unit)?.[1] ?? assert.fail('the unit has no ExecStart');
    // The simulated machines share one host name.
    const env = { ...this.#env, LOCKSTEP_SERVER_OPTIONS: `--node ${this.name}` };
    const journal = openSync(join(this.folder, 'journal'), 'a');
    const child = spawn('/bin/sh', ['-c', this.localize(script.replaceAll('$$', () => '$'))], {
      env,
      stdio: ['ignore', journal, journal],
    });
    closeSync(journal);
    this.#child = child;
    this.#unregister = registerExitCleanup(() => child.kill('SIGKILL'));
    child.once('exit', (code, signal) => {
      this.#unregister();
      if (this.#child !== child) return;
      this.#child = undefined;
      this.badExits.push(`${this.name} exited by itself with ${code ?? signal}`);
    });
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    this.#child = undefined;
    child.kill(signal);
    const [code] = await once(child, 'exit');
    if (signal === 'SIGTERM' && code !== 0) this.badExits.push(`${this.name} exited with ${code} on SIGTERM`);
  }

  /** Sends SIGHUP, as `systemctl reload` does. */
  reload(): void {
    this.#child?.kill('SIGHUP');
  }
}
