import type { Server } from '@grpc/grpc-js';
import { type ErrorCode, LockstepError } from '@lockstep/contract/errors';
import { WireError } from '@lockstep/contract/wire';
import type { BackendOptions } from './backend.ts';
import type { GrpcMethod } from './go-plugin/messages.ts';
import { PluginCallError } from './go-plugin/plugin-client.ts';
import type { PluginProcessAssignment } from './go-plugin/vault-plugin.ts';
import { createHostServer } from './host-server.ts';
import { pluginCallTimeoutMs, unresponsivePluginTimeoutMs } from './limits.ts';
import { cleanupMethod, setupMethod } from './wire/backend-messages.ts';
import { truncate } from './wire/decode-reply.ts';
import { encodeMap } from './wire/encode-request.ts';

/**
 * Maximum concurrent calls per backend, so that a mount whose server hangs leaves calls for the process's other mounts.
 */
export const concurrentBackendCallsMax = 64;

/** One backend within a plugin process, with the server for its storage. Both end together. */
export class BackendSession {
  readonly #name: string;
  readonly #slot: PluginProcessAssignment;
  readonly #options: BackendOptions;
  readonly #server: Server;
  readonly #ended = Promise.withResolvers<string>();
  readonly #closed = new AbortController();
  readonly #stopWatching: () => void;
  #closing: Promise<void> | undefined;
  #inFlight = 0;

  constructor(name: string, slot: PluginProcessAssignment, options: BackendOptions) {
    this.#name = name;
    this.#slot = slot;
    this.#options = options;
    this.#server = createHostServer(options, this.#closed.signal);
    this.#stopWatching = slot.process.onExit((reason) => {
      this.#end(reason);
      this.#server.forceShutdown();
    });
  }

  get isMultiplexed(): boolean {
    return this.#slot.process.isMultiplexed;
  }

  get ended(): Promise<string> {
    return this.#ended.promise;
  }

  /** Starts the storage server and creates the backend in the plugin. */
  async setUp(signal: AbortSignal): Promise<void> {
    const { backendUuid, config } = this.#options;
    const brokerId = await this.#slot.process.serve(this.#server);
    const { error } = await this.call(setupMethod, { brokerId, config: encodeMap(config), backendUuid }, signal);
    if (error === '') return;
    // The node logs why a plugin does not start, but not the hint, which may quote a stored secret.
    const hint = truncate(this.#slot.process.redact(error));
    throw new LockstepError('failed-precondition', `the plugin "${this.#name}" refused the mount`, { hint });
  }

  /** Calls the plugin. Throws `unavailable` synchronously if it sends nothing. Pass a rejection to `fail`. */
  call<Q, R>(method: GrpcMethod<Q, R>, request: Q, signal: AbortSignal): Promise<R> {
    const { process, instance } = this.#slot;
    if (this.#closed.signal.aborted) throw this.createError('unavailable', String(this.#closed.signal.reason));
    if (signal.aborted) throw this.createError('unavailable', 'was not called, because the request had ended');
    if (this.#inFlight >= concurrentBackendCallsMax || process.isFull)
      throw this.createError('unavailable', 'has too many calls in flight; try again later');
    this.#inFlight += 1;
    const deadline = new AbortController();
    const timer = setTimeout(() => deadline.abort(), pluginCallTimeoutMs);
    return process
      .call(method, request, { signal: AbortSignal.any([signal, deadline.signal]), instance })
      .finally(() => {
        clearTimeout(timer);
        this.#inFlight -= 1;
      });
  }

  /** Throws the failure of a call as a `LockstepError` with `code`. Rethrows any other error. */
  fail(error: unknown, code: ErrorCode = 'unavailable'): never {
    if (error instanceof WireError) throw this.createError(code, 'sent an invalid response', error.message);
    if (error instanceof PluginCallError) throw this.createError(code, 'failed', error.message);
    if (error instanceof LockstepError && error.code === 'unavailable') throw new LockstepError(code, error.message);
    throw error;
  }

  /** @param detail - Text from the plugin. */
  createError(code: ErrorCode, problem: string, detail?: string): LockstepError {
    const suffix = detail === undefined ? '' : `: ${truncate(this.#slot.process.redact(detail))}`;
    return new LockstepError(code, `the plugin "${this.#name}" ${problem}${suffix}`);
  }

  async close(): Promise<void> {
    this.#closing ??= this.#cleanUp();
    await this.#closing;
  }

  async #cleanUp(): Promise<void> {
    const { process, instance } = this.#slot;
    this.#stopWatching();
    this.#end('is closed');
    const signal = AbortSignal.timeout(unresponsivePluginTimeoutMs);
    await process.call(cleanupMethod, {}, { signal, instance }).catch(() => {
      // The SDKs hold a lock on all backends during a cleanup, so one that hangs blocks the whole process.
      if (signal.aborted) process.kill();
    });
    this.#server.forceShutdown();
    if (instance === undefined) await process.stop();
  }

  #end(reason: string): void {
    this.#closed.abort(reason);
    this.#ended.resolve(reason);
  }
}
