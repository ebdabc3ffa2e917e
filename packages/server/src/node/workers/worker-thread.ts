import { Worker } from 'node:worker_threads';
import { LockstepError } from '@lockstep/contract/errors';
import type { Keyring } from '@lockstep/seal/keyring';
import type { ReplicaLink } from '@lockstep/storage/replica-link';
import { listenerShutdownGraceMs } from '../../listeners/limits.ts';
import { type LogFields, toErrorLogFields } from '../../telemetry/log.ts';
import type { ApiListenerSettings } from '../api-listeners.ts';
import { createMainThreadMethods, type MainThreadComponents } from './main-thread-methods.ts';
import type { MainThreadMethods, NodeStatus, WorkerMethods, WorkerSettings } from './protocol.ts';
import { RelayServer } from './relay-server.ts';
import { ThreadChannel } from './thread-channel.ts';
import { inventoryFeature } from '../../features/access/inventory/feature.ts';

/** Timeout for a worker to load its modules and listen. It takes about a second on an idle machine. */
const workerStartTimeoutMs = 120_000;
/**
 * Time for a worker to drop its keys, switch databases or, beyond the listeners' grace period, stop. The node waits for
 * these steps, so a slower worker is terminated.
 */
const workerStepTimeoutMs = 5_000;
/**
 * Number of consecutive checks (30 s) after which an unresponsive worker is terminated. Checks are counted instead of
 * time, so that a paused process keeps its workers.
 */
const workerMissedChecksMax = 300;
/** Maximum size of the state changes that a worker has not processed. Beyond it, the worker is terminated. */
const workerBacklogBytesMax = 256 * 1024 * 1024;

/**
 * The main thread's handle on one request worker. It sends the worker keys and state, and terminates it if it stalls.
 */
export class WorkerThread {
  /** Resolves when the thread has exited, with the reason as log fields. */
  readonly exited: Promise<LogFields>;
  readonly #components: MainThreadComponents;
  readonly #worker: Worker;
  readonly #channel: ThreadChannel<WorkerMethods>;
  #sentKeyring: Keyring | undefined;
  #sentStatus = '';
  #droppingKeys: Promise<void> | undefined;
  #isListening = false;
  #mayHaveUses = false;
  /** Number of checks, and bytes of state changes, since the unanswered ping was sent. */
  #unanswered: { checks: number; bytes: number } | undefined;
  #exitReason: LogFields | undefined;

  constructor(components: MainThreadComponents, settings: WorkerSettings) {
    const { node, hooks } = components;
    this.#components = components;
    this.#worker = new Worker(new URL('./main.ts', import.meta.url), { workerData: settings });
    this.#channel = new ThreadChannel({
      port: this.#worker,
      // A batch may hold values that are encrypted with a new key, so it must hold that key too.
      beforeSend: () => this.#sendKeyring(),
      onFault: (error) => this.#terminate(toErrorLogFields(error)),
    });
    const relay = new RelayServer({
      worker: this.#channel,
      handle: hooks.handle,
      describe: ({ token }) => ({
        appliedIndex: hooks.appliedIndex(),
        hasSourceVaultToken: token !== undefined && node.runtime.features.externalTokens.wasValid(token),
      }),
      onFault: (error) => hooks.onFault(error, ''),
    });
    const exit = new AbortController();
    this.#channel.serve<MainThreadMethods>({ ...relay.methods, ...createMainThreadMethods(components, exit.signal) });
    this.#worker.on('error', (error) => (this.#exitReason ??= toErrorLogFields(error)));
    this.exited = new Promise((resolve) =>
      this.#worker.once('exit', (code) => {
        this.#channel.close();
        relay.close();
        exit.abort();
        if (this.#mayHaveUses) node.features.use(inventoryFeature).useWriter.noteLostWorker();
        resolve(this.#exitReason ?? { error: `it exited with code ${code}` });
      }),
    );
  }

  /** Starts the worker's listeners. If that fails, rejects after the thread has exited. */
  async listen(settings: ApiListenerSettings): Promise<void> {
    const timer = setTimeout(() => this.#terminate({ error: 'it did not start in time' }), workerStartTimeoutMs);
    try {
      await this.#channel.call('listen', settings);
      this.#isListening = true;
      this.#mayHaveUses = true;
    } catch (cause) {
      const hasExited = this.#channel.isClosed;
      this.#terminate(toErrorLogFields(cause));
      const { error } = await this.exited;
      throw hasExited ? new LockstepError('internal', `a request worker failed to start: ${error}`) : cause;
    } finally {
      clearTimeout(timer);
    }
  }

  get isListening(): boolean {
    return this.#isListening && !this.#channel.isClosed;
  }

  get replicaLink(): ReplicaLink {
    return {
      hasExited: () => this.#worker.threadId === -1,
      open: (path) => this.#require('open the state', this.#channel.call('openState', path)),
      activate: (position) => this.#require('switch databases', this.#channel.call('activateState', position)),
      apply: (writes) => {
        this.#channel.notify('applyWrites', writes);
        if (this.#unanswered !== undefined)
          this.#unanswered.bytes += writes.keys.reduce((sum, key) => sum + key.length, writes.values.length);
      },
    };
  }

  setCertificate(change: Parameters<WorkerMethods['setCertificate']>[0]): void {
    this.#channel.notify('setCertificate', change);
  }

  /**
   * Sends the keyring and the status if they have changed.
   *
   * @param statusJson - `status` as JSON, for comparison.
   * @returns While the worker may still have the keys of a sealed node, a promise that resolves once it has none.
   */
  update(status: NodeStatus, statusJson: string): Promise<void> | undefined {
    this.#sendKeyring();
    if (statusJson !== this.#sentStatus) this.#channel.notify('setStatus', status);
    this.#sentStatus = statusJson;
    return this.#droppingKeys;
  }

  /** Terminates the worker if it is unresponsive or too far behind. Call it every `workerCheckIntervalMs`. */
  check(): void {
    if (!this.isListening) return;
    if (this.#unanswered === undefined) {
      this.#unanswered = { checks: 0, bytes: 0 };
      const onSettled = (): undefined => (this.#unanswered = undefined);
      this.#channel.call('ping', undefined).then(onSettled, onSettled);
    } else if (++this.#unanswered.checks > workerMissedChecksMax) this.#terminate({ error: 'it stopped responding' });
    else if (this.#unanswered.bytes > workerBacklogBytesMax)
      this.#terminate({ error: 'it fell too far behind the state' });
  }

  /** Probes the worker's pipeline. A worker that is starting or has exited passes, because it gets no requests. */
  readonly probe = async (): Promise<boolean> =>
    !this.isListening || (await this.#channel.call('probe', undefined).catch(() => true));

  /** Moves the worker's uses to the main thread's queue. If that fails, resolves once the thread has exited. */
  async collectUses(): Promise<void> {
    if (!this.#mayHaveUses) return;
    try {
      this.#components.node.runtime.uses.queue.addAll(await this.#channel.call('takeUses', undefined));
    } catch (error) {
      this.#terminate(toErrorLogFields(error));
      await this.exited;
    }
  }

  /** Lets the worker finish its requests, and resolves when the thread has exited. */
  async close(): Promise<void> {
    const timeoutMs = listenerShutdownGraceMs + workerStepTimeoutMs;
    if (this.isListening) await this.#require('stop', this.#channel.call('close', undefined), timeoutMs);
    await this.#require('send its uses', this.collectUses());
    this.#mayHaveUses = false;
    this.#terminate({});
    await this.exited;
  }

  #sendKeyring(): void {
    const { sealController } = this.#components.node;
    const { state } = sealController.barrier;
    const keyring = state.state === 'sealed' || sealController.isSealed ? undefined : state.keyring;
    // A terminated worker gets no keys, but has its old ones until it has exited.
    if (keyring === this.#sentKeyring || (keyring !== undefined && this.#channel.isClosed)) return;
    this.#sentKeyring = keyring;
    if (keyring === undefined) {
      const dropping = this.#require('drop its keys', this.#channel.call('setKeyring', undefined)).then(() => {
        if (this.#droppingKeys === dropping) this.#droppingKeys = undefined;
      });
      this.#droppingKeys = dropping;
      return;
    }
    // Move the buffer instead of copying it, so that no plaintext copy is left behind.
    const encoded = keyring.encode().reveal();
    const transfer = encoded.buffer instanceof ArrayBuffer ? [encoded.buffer] : [];
    this.#channel
      .call('setKeyring', { clusterId: keyring.clusterId, encoded }, transfer)
      .catch((error: unknown) => this.#terminate(toErrorLogFields(error)));
  }

  /** Resolves when the worker has completed a step. If the step fails or is late, resolves after terminating it. */
  async #require(description: string, step: Promise<void>, timeoutMs = workerStepTimeoutMs): Promise<void> {
    const timer = setTimeout(() => this.#terminate({ error: `it did not ${description} in time` }), timeoutMs);
    try {
      await step;
    } catch (error) {
      this.#terminate(toErrorLogFields(error));
      await this.exited;
    } finally {
      clearTimeout(timer);
    }
  }

  #terminate(reason: LogFields): void {
    this.#exitReason ??= reason;
    // Close the channel first. The thread runs until it is interrupted, and must not act on a later message after a
    // lost one.
    this.#channel.close();
    void this.#worker.terminate();
  }
}
