import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { nodeJsArguments, nodeJsEnvironment } from '@lockstep/dev-cluster/runtime-options';
import type { IpcResponse } from './ipc.ts';
import type { RaftLoadStats, BenchCommand, BenchNodeStats } from './protocol.ts';

/** Time to wait for a child's response before failing the benchmark. */
const responseTimeoutMs = 120_000;

interface PendingRequest {
  readonly resolve: (response: unknown) => void;
  readonly reject: (error: Error) => void;
  readonly timer: NodeJS.Timeout;
}

/** A benchmark child process, controlled over IPC. */
export class BenchProcess {
  readonly name: string;
  readonly #process: ChildProcess;
  readonly #pending = new Map<number, PendingRequest>();
  readonly #exited: Promise<void>;
  #nextId = 1;

  constructor(name: string, program: string, args: readonly string[]) {
    this.name = name;
    this.#process = fork(fileURLToPath(new URL(program, import.meta.url)), args, {
      stdio: ['ignore', 2, 2, 'ipc'],
      // Use the same runtime flags and environment as a production node.
      execArgv: [...process.execArgv, ...nodeJsArguments],
      env: { ...process.env, ...nodeJsEnvironment },
    });
    this.#process.on('message', (text) => {
      if (typeof text === 'string') this.#handleResponse(JSON.parse(text));
    });
    this.#exited = new Promise((resolve) => {
      this.#process.once('exit', () => {
        for (const [id] of this.#pending) this.#handleResponse({ id, error: 'the process exited' });
        resolve();
      });
    });
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  async request(command: BenchCommand): Promise<unknown> {
    const id = this.#nextId++;
    return await new Promise((resolve, reject) => {
      const timer = setTimeout(
        () => this.#handleResponse({ id, error: `no response to ${command.kind} within ${responseTimeoutMs} ms` }),
        responseTimeoutMs,
      );
      this.#pending.set(id, { resolve, reject, timer });
      this.#process.send(JSON.stringify({ id, question: command }), (error) => {
        if (error !== null) this.#handleResponse({ id, error: error.message });
      });
    });
  }

  async usage(): Promise<BenchNodeStats> {
    const usage: BenchNodeStats = JSON.parse(JSON.stringify(await this.request({ kind: 'usage' })));
    return usage;
  }

  async endLoad(): Promise<RaftLoadStats> {
    const stats: RaftLoadStats = JSON.parse(JSON.stringify(await this.request({ kind: 'end-load' })));
    return stats;
  }

  async kill(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#exited;
  }

  #handleResponse({ id, answer: response, error }: IpcResponse): void {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    this.#pending.delete(id);
    clearTimeout(pending.timer);
    if (error === undefined) pending.resolve(response);
    else pending.reject(new Error(`${this.name}: ${error}`));
  }
}
