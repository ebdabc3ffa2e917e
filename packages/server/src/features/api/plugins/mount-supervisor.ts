import { setTimeout } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { computeBackoffMs } from '@lockstep/contract/backoff';
import { LockstepError } from '@lockstep/contract/errors';
import type { MountId } from '@lockstep/contract/ids';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import { createLruCache } from '@lockstep/net/lru-cache';
import { untilAborted } from '@lockstep/contract/until-aborted';
import {
  pluginCallTimeoutMs,
  pluginRestartDelayMs,
  pluginRestartDelayMsMax,
  pluginStableUptimeMs,
} from '@lockstep/plugin-host/limits';
import type { MountOwner } from '../../../apply/plugins/facts.generated.ts';
import { readRunningPlugin } from '../../../apply/plugins/records.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { type Logger, toErrorLogFields } from '../../../telemetry/log.ts';
import { type BackendSettings, buildInternalRequest, type InstanceRequest, NotLeaderError } from './instance-calls.ts';
import { InstanceStorage } from './instance-storage.ts';
import { leaderRetryDelayMs } from './limits.ts';
import { type BackendProcess, startBackend, tryBackend } from './open-backend.ts';
import type { PluginCatalog } from './plugin-catalog.ts';
import { handleOnInstance, type PluginInstance } from './plugin-instance.ts';
import { findPluginMount, findStopReason, getFullPath, type PluginMount } from './plugin-mount.ts';
import { createSystemView } from './system-view.ts';

/** Requests in flight at which an instance refuses those without a token, so that they cannot keep out all others. */
const publicRequestsInFlightMax = 48;
/** Requests in flight at which an instance serves only revocations. A backend accepts 64 calls. */
const clientRequestsInFlightMax = 60;
/** Interval between `rollback` requests, as in Vault. */
const rollbackIntervalMs = 60_000;
/** Time for the requests in flight to finish before an upgrade stops their instance. New requests wait meanwhile. */
const upgradeDrainMs = 15_000;
/**
 * Time for the requests in flight to finish before any other stop.
 * Their writes fail once a successor has claimed the mount.
 */
const deposedDrainMs = 3_000;
/** Time after which an instance that was started only for revocations is stopped. */
const idleRevocationInstanceMs = 5_000;
/** Revocations that an instance remembers. Each is needed only until the deletion of its lease is recorded. */
const rememberedRevocationsMax = 2_000;

export interface SupervisorOptions {
  readonly runtime: Runtime;
  readonly catalog: PluginCatalog;
  readonly log: Logger;
  /** Returns this node and its term while it should run plugins. */
  readonly findOwner: () => MountOwner | undefined;
}

export interface InstanceStatus {
  readonly state: 'running' | 'starting' | 'stopped' | 'failed';
  /** Why the instance is not running, or what failed in a running one. Empty if all is well. */
  readonly reason: string;
}

interface Running extends BackendProcess {
  readonly storage: InstanceStorage;
  readonly revocations: PluginInstance['revocations'];
  readonly term: number;
  /** The result of `getRevision` with which the instance started. */
  readonly revision: string;
  readonly startedMs: number;
  readonly inFlight: Set<Promise<unknown>>;
  hasEnded: boolean;
  lastUsedMs: number;
  /** In log time. Infinite while a `rollback` request is in flight. */
  nextRollbackMs: number;
  /** The failures of the plugin's initialization and of its last `rollback` request, or empty strings. */
  readonly initializeError: string;
  rollbackError: string;
}

/** Runs the instance of one mount. It never has two: an instance stops before the next one claims the mount. */
export class MountSupervisor {
  readonly #options: SupervisorOptions;
  readonly #id: MountId;
  readonly #closing = new AbortController();
  #running: Running | undefined;
  /** The start, replacement or stop in progress. It never rejects. */
  #change: Promise<void> | undefined;
  #failure:
    | {
        readonly revision: string;
        readonly message: string;
        readonly reason: string;
        readonly count: number;
        readonly retryMs: number;
      }
    | undefined;

  constructor(options: SupervisorOptions, id: MountId) {
    this.#options = options;
    this.#id = id;
  }

  get isChanging(): boolean {
    return this.#change !== undefined;
  }

  get isIdle(): boolean {
    return this.#change === undefined && this.#running === undefined;
  }

  getStatus(mount: PluginMount): InstanceStatus {
    const stop = findStopReason(this.#options.runtime, mount);
    if (stop !== undefined) return { state: 'stopped', reason: stop.message };
    const revision = this.#getRevision(mount);
    const failure = this.#failure?.revision === revision ? this.#failure.reason : '';
    const running = this.#findUsable();
    if (running === undefined) return { state: failure === '' ? 'starting' : 'failed', reason: failure };
    if (running.revision === revision || failure === '')
      return { state: 'running', reason: running.initializeError || running.rollbackError };
    return { state: 'running', reason: `the previous instance still runs, because ${failure}` };
  }

  /** Runs `work` on the mount's instance. Waits while the instance starts or is replaced. */
  async use<T>(
    request: Pick<InstanceRequest, 'operation' | 'access'>,
    signal: AbortSignal,
    work: (instance: PluginInstance) => Promise<T>,
  ): Promise<T> {
    const isRevocation = request.operation === 'revoke';
    const inFlightMax = request.access === 'public' ? publicRequestsInFlightMax : clientRequestsInFlightMax;
    for (;;) {
      const mount = this.#requireMount(isRevocation);
      const running = this.#findUsable();
      if (!isRevocation && (running?.inFlight.size ?? 0) >= inFlightMax)
        throw new LockstepError('unavailable', `the plugin at "${mount.view.path}" has too many requests in flight`);
      if (running !== undefined)
        return await this.#track(running, work({ ...running, runtime: this.#options.runtime, mount }));
      if (this.#change === undefined) this.#requireNoBackoff(mount);
      await untilAborted(this.#change ?? this.#begin(() => this.#replace(isRevocation)), signal);
    }
  }

  /** Resolves once the instance has the mount's current settings. Tries a start even during a backoff. */
  async start(signal: AbortSignal): Promise<void> {
    for (let hasTried = false; ;) {
      const mount = this.#requireMount(false);
      if (this.#findUsable()?.revision === this.#getRevision(mount)) return;
      if (hasTried && this.#change === undefined) this.#requireNoBackoff(mount);
      hasTried ||= this.#change === undefined;
      await untilAborted(this.#change ?? this.#begin(() => this.#replace(false)), signal);
    }
  }

  /** Starts, replaces or stops the instance as the state requires, and sends the periodic `rollback` request. */
  reconcile(mayStart: boolean): void {
    if (this.#change !== undefined) return;
    const { runtime, findOwner } = this.#options;
    const mount = findOwner() && findPluginMount(runtime, this.#id);
    const stop = mount && findStopReason(runtime, mount);
    const running = this.#findUsable();
    if (mount === undefined || stop !== undefined) {
      const isInUse =
        running !== undefined &&
        (running.inFlight.size > 0 || performance.now() < running.lastUsedMs + idleRevocationInstanceMs);
      if (this.#running !== undefined && !(isInUse && stop?.allowsRevocation === true))
        void this.#begin(() => this.#stop(deposedDrainMs));
      return;
    }
    if (running?.revision !== this.#getRevision(mount) && mayStart && !this.#isInBackoff(mount))
      return void this.#begin(() => this.#replace(false));
    if (running !== undefined && runtime.estimateNowMs(0) + runtime.time.offsetMs >= running.nextRollbackMs)
      this.#rollBack(running, mount);
  }

  /** Stops the instance. The supervisor must not be used afterwards. */
  async close(): Promise<void> {
    this.#closing.abort(new NotLeaderError());
    await this.#change;
    await this.#stop(deposedDrainMs);
  }

  #requireMount(isRevocation: boolean): PluginMount {
    const { runtime, findOwner } = this.#options;
    if (findOwner() === undefined || this.#closing.signal.aborted) throw new NotLeaderError();
    const mount = findPluginMount(runtime, this.#id);
    if (mount === undefined) throw new LockstepError('not-found', 'the mount was disabled');
    const stop = findStopReason(runtime, mount);
    if (stop === undefined || (isRevocation && stop.allowsRevocation)) return mount;
    throw new LockstepError('failed-precondition', `the plugin at "${mount.view.path}" is stopped: ${stop.message}`);
  }

  #findUsable(): Running | undefined {
    const running = this.#running;
    const isUsable =
      running?.hasEnded === false && running.term === this.#options.findOwner()?.term && running.storage.isCurrent;
    return isUsable ? running : undefined;
  }

  /**
   * Changes when the instance must be replaced. As in Vault, registering the same version again does not replace it.
   */
  #getRevision({ class: engineClass, plugin, view }: PluginMount): string {
    const reloads = this.#options.catalog.findBackendFile(engineClass, plugin)?.reloads ?? 0;
    return JSON.stringify([plugin.version, plugin.reloads, reloads, view.options]);
  }

  #isInBackoff(mount: PluginMount): boolean {
    return this.#failure?.revision === this.#getRevision(mount) && performance.now() < this.#failure.retryMs;
  }

  #requireNoBackoff(mount: PluginMount): void {
    if (this.#isInBackoff(mount))
      throw new LockstepError(
        'unavailable',
        `the plugin at "${mount.view.path}" is not running: ${this.#failure?.message}`,
      );
  }

  #begin(change: () => Promise<void>): Promise<void> {
    this.#change = change()
      .catch(async (error: unknown) => {
        if (!(error instanceof LockstepError)) this.#options.log.error('plugin-fault', toErrorLogFields(error));
        // The node has lost its leadership or quorum. Do not try again in a tight loop.
        await setTimeout(leaderRetryDelayMs);
      })
      .finally(() => {
        this.#change = undefined;
      });
    return this.#change;
  }

  async #replace(isRevocation: boolean): Promise<void> {
    const { runtime, catalog } = this.#options;
    await untilAborted(runtime.confirmRead(performance.now() + requestDeadlineMs), this.#closing.signal);
    const mount = this.#requireMount(isRevocation);
    const revision = this.#getRevision(mount);
    const settings = { class: mount.class, plugin: mount.plugin, options: mount.view.options };
    try {
      const file = catalog.requireBackendFile(mount.class, mount.plugin);
      const isUpgrade = this.#findUsable() !== undefined;
      // The old instance keeps serving unless the new binary is known to start.
      if (isUpgrade) await tryBackend(file, settings, createSystemView(runtime, mount), this.#closing.signal);
      await this.#stop(isUpgrade ? upgradeDrainMs : deposedDrainMs);
      this.#running = await this.#startInstance(mount, { file, settings, revision });
    } catch (error) {
      if (this.#options.findOwner() === undefined || this.#closing.signal.aborted) throw new NotLeaderError();
      this.#recordFailure(
        mount,
        revision,
        error instanceof LockstepError ? error : { message: 'internal error; see the log' },
      );
      if (!(error instanceof LockstepError)) throw error;
    }
  }

  async #startInstance(
    mount: PluginMount,
    {
      file,
      settings,
      revision,
    }: { readonly file: PluginFile; readonly settings: BackendSettings; readonly revision: string },
  ): Promise<Running> {
    const { runtime, log, findOwner } = this.#options;
    const { signal } = this.#closing;
    const owner = findOwner();
    if (owner === undefined) throw new NotLeaderError();
    const storage = await untilAborted(InstanceStorage.claim(runtime, this.#id, owner), signal);
    const options = { backendUuid: mount.plugin.backendUuid, storage, system: createSystemView(runtime, mount) };
    const { backend, stop } = await startBackend(file, settings, options, signal);
    const { unauthenticated: publicPaths, root: sudoPaths } = backend.specialPaths;
    const started = {
      version: mount.plugin.version || backend.version.slice(0, 64),
      sha256: file.sha256,
      publicPaths,
      sudoPaths,
    };
    try {
      if (!isDeepStrictEqual({ ...readRunningPlugin(runtime.state(this.#id)) }, started))
        await untilAborted(storage.record({ type: 'instanceStarted', ...started }), signal);
    } catch (error) {
      await stop();
      throw error;
    }
    // As in Vault, the mount stays in service, so that an operator can correct the configuration that made this fail.
    const initializeError = await backend
      .initialize(AbortSignal.any([signal, AbortSignal.timeout(pluginCallTimeoutMs)]))
      .then(
        () => '',
        (error: unknown) =>
          `its initialization failed: ${error instanceof LockstepError ? error.message : 'internal error'}`,
      );
    // Only the status has the error, because the plugin's text may quote a secret.
    if (initializeError !== '' && !signal.aborted)
      log.warn('plugin-failed', { mount: getFullPath(mount), plugin: file.name, reason: 'its initialization failed' });
    const nowMs = performance.now();
    const times = { startedMs: nowMs, lastUsedMs: nowMs, nextRollbackMs: 0 };
    const running: Running = {
      backend,
      stop,
      storage,
      revocations: createLruCache(rememberedRevocationsMax),
      term: owner.term,
      revision,
      ...times,
      inFlight: new Set(),
      hasEnded: false,
      initializeError,
      rollbackError: '',
    };
    void backend.ended.then((reason) => this.#handleEnd(running, mount, reason));
    log.info('plugin-started', { mount: getFullPath(mount), plugin: file.name, version: started.version });
    return running;
  }

  #handleEnd(running: Running, mount: PluginMount, reason: string): void {
    running.hasEnded = true;
    if (this.#running !== running) return;
    if (performance.now() - running.startedMs > pluginStableUptimeMs) this.#failure = undefined;
    this.#recordFailure(mount, running.revision, { message: reason }, true);
  }

  /** The hint is the plugin's own text, which may quote a secret. Only the status has it. */
  #recordFailure(
    mount: PluginMount,
    revision: string,
    { message, hint }: { readonly message: string; readonly hint?: string | undefined },
    hasRun = false,
  ): void {
    const count = this.#failure?.revision === revision ? this.#failure.count + 1 : 1;
    // An instance that has run restarts at once after its first crash.
    const delayMs =
      hasRun && count === 1 ? 0 : computeBackoffMs(count - 1, pluginRestartDelayMs, pluginRestartDelayMsMax);
    this.#failure = {
      revision,
      message,
      reason: hint === undefined ? message : `${message}: ${hint}`,
      count,
      retryMs: performance.now() + delayMs,
    };
    this.#options.log.warn('plugin-failed', { mount: getFullPath(mount), plugin: mount.plugin.name, reason: message });
  }

  async #stop(drainMs: number): Promise<void> {
    const running = this.#running;
    if (running === undefined) return;
    this.#running = undefined;
    if (!running.hasEnded) this.#failure = undefined;
    await untilAborted(Promise.allSettled(running.inFlight), AbortSignal.timeout(drainMs)).catch(() => undefined);
    await running.stop();
  }

  async #track<T>(running: Running, work: Promise<T>): Promise<T> {
    running.inFlight.add(work);
    try {
      return await work;
    } finally {
      running.inFlight.delete(work);
      running.lastUsedMs = performance.now();
    }
  }

  /** Lets the plugin undo the operations whose WAL entries remain, and run its periodic work. */
  #rollBack(running: Running, mount: PluginMount): void {
    const { runtime, log } = this.#options;
    const nextMs = runtime.estimateNowMs(0) + runtime.time.offsetMs + rollbackIntervalMs;
    running.nextRollbackMs = Number.POSITIVE_INFINITY;
    const sent = handleOnInstance({ ...running, runtime, mount }, buildInternalRequest('rollback', ''), 0);
    void this.#track(running, sent)
      .then(
        (answer) => (answer.kind === 'error' && answer.reason !== 'unsupported' ? answer.message : undefined),
        () => 'the plugin did not answer',
      )
      .then((error) => {
        running.nextRollbackMs = nextMs;
        if (error !== undefined && this.#running === running)
          log.warn('plugin-rollback-failed', { mount: getFullPath(mount) });
        running.rollbackError = error === undefined ? '' : `its periodic work failed: ${error}`;
      });
  }
}
