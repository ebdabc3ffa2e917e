import type { JsonObject } from '@lockstep/contract/json';
import { pluginCallTimeoutMs, unresponsivePluginTimeoutMs } from '@lockstep/plugin-host/limits';
import type { GrpcMethod } from '@lockstep/plugin-host/go-plugin/messages';
import { closeDatabaseMethod, encodeStruct, initializeMethod } from './messages.ts';
import type { PluginProcessAssignment, VaultPlugin } from '@lockstep/plugin-host/go-plugin/vault-plugin';

/** One initialized database connection within a Vault plugin process. */
export class VaultPluginSession {
  readonly #slot: PluginProcessAssignment;
  #inFlight = 0;
  #isClosed = false;

  private constructor(slot: PluginProcessAssignment) {
    this.#slot = slot;
  }

  /**
   * Initializes a connection. The plugin logs in immediately if `isVerified` is set, and otherwise on the first call.
   * Without `signal`, the initialization has a timeout of its own, which begins when the process has started.
   */
  static async open(
    plugin: VaultPlugin,
    config: JsonObject,
    { isVerified, signal }: { readonly isVerified: boolean; readonly signal?: AbortSignal },
  ): Promise<VaultPluginSession> {
    const session = new VaultPluginSession(await plugin.acquireSlot(signal));
    const deadline = signal ?? AbortSignal.timeout(pluginCallTimeoutMs);
    try {
      await session.call(initializeMethod, { config: encodeStruct(config), isVerified }, deadline);
      return session;
    } catch (error) {
      session.close();
      throw error;
    }
  }

  async call<Q, R>(method: GrpcMethod<Q, R>, request: Q, signal: AbortSignal): Promise<R> {
    const { process, instance } = this.#slot;
    this.#inFlight += 1;
    try {
      return await process.call(method, request, { signal, instance });
    } finally {
      this.#inFlight -= 1;
      if (this.#isClosed && this.#inFlight === 0) this.#release();
    }
  }

  /** Closes the session after the calls in flight finish. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#inFlight === 0) this.#release();
  }

  /** Closes the connection, or stops its dedicated process, in the background. */
  #release(): void {
    const { process, instance } = this.#slot;
    const signal = AbortSignal.timeout(unresponsivePluginTimeoutMs);
    const released =
      instance === undefined ? process.stop() : process.call(closeDatabaseMethod, {}, { signal, instance });
    // Ignore failures: the process may have exited already.
    released.catch(() => undefined);
  }
}
