import type { PluginFile } from '@lockstep/contract/plugin-file';
import { LockstepError } from '@lockstep/contract/errors';
import { callDeadlineMs, processesMax, restartAfterMs, restartAfterMsMax, soundAfterMs } from '../limits.ts';
import { unavailable } from '../within.ts';
import { startVaultProcess, type VaultProcess } from './vault-process.ts';

/** The assignment of one database connection to a plugin process. */
export interface Seat {
  readonly process: VaultProcess;
  /** The connection's `multiplex_id`, or undefined if the process serves only this connection. */
  readonly instance: string | undefined;
}

/** Manages the processes of one Vault plugin on this node. Starts them on demand and restarts them after a crash. */
export class VaultPlugin {
  readonly #file: PluginFile;
  readonly #processes = new Set<VaultProcess>();
  /** The most recently started process, if it can accept another connection. */
  #next: Promise<VaultProcess> | undefined;
  #starting = 0;
  #seats = 0;
  #deaths = 0;
  #restUntilMs = 0;
  readonly #closing = new AbortController();

  constructor(file: PluginFile) {
    this.#file = file;
  }

  get name(): string {
    return this.#file.name;
  }

  /**
   * Assigns a process to a new connection, starting one if needed. Rejects with `unavailable` during a crash loop, or
   * with the startup error.
   */
  async takeSeat(): Promise<Seat> {
    this.#next ??= this.#start();
    const next = this.#next;
    const process = await next.catch((error: unknown) => {
      if (this.#next === next) this.#next = undefined;
      throw error;
    });
    if (process.isMultiplexed) {
      this.#seats += 1;
      return { process, instance: `lockstep-${this.#seats}` };
    }
    // Without multiplexing, the first waiter gets the process and the others start their own.
    if (this.#next !== next) return await this.takeSeat();
    this.#next = undefined;
    return { process, instance: undefined };
  }

  async close(): Promise<void> {
    const running = [...this.#processes].map((process) => process.end());
    // Kill all processes, including those that are busy or still starting.
    this.#closing.abort();
    await this.#next?.catch(() => undefined);
    await Promise.all(running);
  }

  async #start(): Promise<VaultProcess> {
    try {
      if (this.#processes.size + this.#starting >= processesMax)
        throw unavailable(this.name, `has ${processesMax} processes already, one for each connection`);
      this.#starting += 1;
      try {
        await this.#rest();
        return this.#watched(await startVaultProcess(this.#file, this.#closing.signal));
      } finally {
        this.#starting -= 1;
      }
    } catch (error) {
      // A file verification error does not count as a crash, so a corrected file works immediately.
      if (!(error instanceof LockstepError) || error.code === 'unavailable') this.#mourn();
      throw error;
    }
  }

  #watched(process: VaultProcess): VaultProcess {
    const startedMs = performance.now();
    this.#processes.add(process);
    const next = this.#next;
    void process.ended.then(() => {
      this.#processes.delete(process);
      if (this.#next === next) this.#next = undefined;
      if (process.isEnding) return;
      if (performance.now() - startedMs > soundAfterMs) this.#deaths = 0;
      this.#mourn();
    });
    return process;
  }

  #mourn(): void {
    const pauseMs = Math.min(restartAfterMs * 2 ** this.#deaths, restartAfterMsMax);
    this.#deaths += 1;
    this.#restUntilMs = performance.now() + pauseMs;
  }

  /** Waits out a short restart backoff. Throws `unavailable` immediately during a long one. */
  async #rest(): Promise<void> {
    if (this.#closing.signal.aborted) throw unavailable(this.name, 'is closed');
    const restMs = this.#restUntilMs - performance.now();
    if (restMs <= 0) return;
    if (restMs > callDeadlineMs / 10)
      throw unavailable(
        this.name,
        `exited ${this.#deaths} times in a row, and restarts in ${Math.ceil(restMs / 1_000)} s`,
      );
    await new Promise((resolve) => {
      setTimeout(resolve, restMs);
    });
  }
}
