import { computeBackoffMs } from '@lockstep/contract/backoff';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import { LockstepError } from '@lockstep/contract/errors';
import { pluginCallTimeoutMs, pluginRestartDelayMs, pluginRestartDelayMsMax, pluginStableUptimeMs } from '../limits.ts';
import { createPluginUnavailableError } from './await-plugin.ts';
import type { PluginProtocol } from './handshake.ts';
import { startVaultPluginProcess, type VaultPluginProcess } from './vault-process.ts';

/** Maximum processes for a plugin that needs one per database connection or mount. */
const processesPerPluginMax = 16;

/** The assignment of one instance, a database connection or a mount, to a plugin process. */
export interface PluginProcessAssignment {
  readonly process: VaultPluginProcess;
  /** The instance's `multiplex_id`, or undefined if the process serves only this instance. */
  readonly instance: string | undefined;
}

/** Manages the processes of one Vault plugin on this node. Starts them on demand and restarts them after a crash. */
export class VaultPlugin {
  readonly #file: PluginFile;
  readonly #protocol: PluginProtocol;
  readonly #onFailure: ((reason: string) => void) | undefined;
  readonly #processes = new Set<VaultPluginProcess>();
  /** The most recently started process, if it can accept another instance. Only one process starts at a time. */
  #next: Promise<VaultPluginProcess> | undefined;
  #slotCount = 0;
  #crashCount = 0;
  #backoffUntilMs = 0;
  readonly #closing = new AbortController();

  /** @param onFailure - Called when a process fails to start or crashes. */
  constructor(file: PluginFile, protocol: PluginProtocol, onFailure?: (reason: string) => void) {
    this.#onFailure = onFailure;
    this.#file = file;
    this.#protocol = protocol;
  }

  get name(): string {
    return this.#file.name;
  }

  /**
   * Assigns a process to a new instance, starting one if needed. Rejects with `unavailable` during a crash loop, or
   * with the startup error.
   *
   * @param signal - If it aborts, the start continues, and the next caller gets the process.
   */
  async acquireSlot(signal?: AbortSignal): Promise<PluginProcessAssignment> {
    this.#next ??= this.#start();
    const next = this.#next;
    const process = await next.catch((error: unknown) => {
      if (this.#next === next) this.#next = undefined;
      throw error;
    });
    if (signal?.aborted === true) throw createPluginUnavailableError(this.name, 'did not start in time');
    if (process.isMultiplexed) {
      this.#slotCount += 1;
      return { process, instance: `lockstep-${this.#slotCount}` };
    }
    // This process can serve only one instance. If another caller has already claimed it, start a new process.
    if (this.#next !== next) return await this.acquireSlot(signal);
    this.#next = undefined;
    return { process, instance: undefined };
  }

  async close(): Promise<void> {
    const running = [...this.#processes].map((process) => process.stop());
    // Kill all processes, including those that are busy or still starting.
    this.#closing.abort();
    await this.#next?.catch(() => undefined);
    await Promise.all(running);
  }

  async #start(): Promise<VaultPluginProcess> {
    if (this.#processes.size >= processesPerPluginMax)
      throw createPluginUnavailableError(
        this.name,
        `has ${processesPerPluginMax} processes already, one for each connection or mount`,
      );
    // A refused call is not a crash. If it extended the backoff, frequent calls would prevent every restart.
    await this.#waitForBackoff();
    try {
      return this.#monitor(await startVaultPluginProcess(this.#file, this.#protocol, this.#closing.signal));
    } catch (error) {
      const { code, message } =
        error instanceof LockstepError ? error : createPluginUnavailableError(this.name, "can't be started");
      this.#reportFailure(code === 'unavailable' ? omitPluginOutput(message) : message);
      // Do not apply the restart backoff if the plugin file failed verification. The plugin can then start as soon as
      // the file is fixed.
      if (code === 'unavailable') this.#recordCrash();
      throw error;
    }
  }

  #monitor(process: VaultPluginProcess): VaultPluginProcess {
    const startedMs = performance.now();
    this.#processes.add(process);
    const next = this.#next;
    void process.ended.then((reason) => {
      this.#processes.delete(process);
      if (this.#next === next) this.#next = undefined;
      if (process.isStopping) return;
      this.#reportFailure(`the plugin "${this.name}" ${omitPluginOutput(reason)}`);
      if (performance.now() - startedMs > pluginStableUptimeMs) this.#crashCount = 0;
      this.#recordCrash();
    });
    return process;
  }

  #reportFailure(reason: string): void {
    if (!this.#closing.signal.aborted) this.#onFailure?.(reason);
  }

  #recordCrash(): void {
    const pauseMs = computeBackoffMs(this.#crashCount, pluginRestartDelayMs, pluginRestartDelayMsMax);
    this.#crashCount += 1;
    this.#backoffUntilMs = performance.now() + pauseMs;
  }

  /** Waits out a short restart backoff. Throws `unavailable` immediately during a long one. */
  async #waitForBackoff(): Promise<void> {
    if (this.#closing.signal.aborted) throw createPluginUnavailableError(this.name, 'is closed');
    const remainingMs = this.#backoffUntilMs - performance.now();
    if (remainingMs <= 0) return;
    if (remainingMs > pluginCallTimeoutMs / 10)
      throw createPluginUnavailableError(
        this.name,
        `exited ${this.#crashCount} times in a row, and restarts in ${Math.ceil(remainingMs / 1_000)} s`,
      );
    await new Promise((resolve) => {
      setTimeout(resolve, remainingMs);
    });
  }
}

/** Removes the plugin's output, which follows the first colon of a failure's reason and may contain passwords. */
function omitPluginOutput(reason: string): string {
  return reason.replace(/:.*/s, '');
}
