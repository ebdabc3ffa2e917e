import { LockstepError } from '@lockstep/contract/errors';
import { getMountNamespace, type MountId } from '@lockstep/contract/ids';
import { withoutWorkBudget } from '@lockstep/contract/work-budget';
import { systemLeaseTtlSeconds } from '@lockstep/engine-system/limits';
import { internalMountId } from '@lockstep/storage/mounts';
import { listPluginMountIds } from '../../../apply/plugins/mount-index.ts';
import { readScope } from '../../../request/scope.ts';
import { findTenant } from '../scheduler/find-tenant.ts';
import { type InstanceAnswer, type InstanceCall, NotLeaderError } from './instance-calls.ts';
import { type InstanceStatus, MountSupervisor, type SupervisorOptions } from './mount-supervisor.ts';
import { tryBackend } from './open-backend.ts';
import { checkExistence, handleOnInstance } from './plugin-instance.ts';
import type { PluginMount } from './plugin-mount.ts';
import { createSystemView } from './system-view.ts';

/**
 * Maximum instances that the leader starts at once on its own, and maximum trial starts. A start hashes a large file.
 */
const concurrentStartsMax = 4;
/** Maximum trial starts of one tenant. */
const concurrentTrialsPerTenantMax = 2;

/** The plugin instances that this node runs. Only the leader has any. */
export class PluginInstances {
  readonly #options: SupervisorOptions;
  readonly #supervisors = new Map<MountId, MountSupervisor>();
  /** The trial starts in progress, each with its tenant. */
  readonly #trials = new Map<Promise<void>, string | undefined>();
  readonly #closing = new AbortController();

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  /**
   * Serves a call of this node or another. The caller has confirmed a read, but this node may not have applied as much.
   *
   * @param deadline - When the caller stops waiting, on the `performance.now()` clock.
   * @throws {NotLeaderError} If this node does not run the plugins.
   */
  serve(call: InstanceCall, deadline: number): Promise<InstanceAnswer> {
    // An instance outlives the request that starts it.
    return this.#options.runtime.withoutTracking(() => withoutWorkBudget(() => this.#serve(call, deadline)));
  }

  /**
   * Starts and stops instances as the state requires. Call it every second. Without plugin mounts, it reads one key.
   */
  reconcile(): void {
    const { runtime, findOwner } = this.#options;
    if (this.#closing.signal.aborted) return;
    const mounted = new Set(findOwner() === undefined ? [] : listPluginMountIds(runtime.state(internalMountId)));
    for (const id of mounted) this.#getSupervisor(id);
    let changing = [...this.#supervisors.values()].filter(({ isChanging }) => isChanging).length;
    for (const [id, supervisor] of this.#supervisors) {
      if (supervisor.isChanging) continue;
      supervisor.reconcile(changing < concurrentStartsMax);
      changing += Number(supervisor.isChanging);
      if (supervisor.isIdle && !mounted.has(id)) this.#supervisors.delete(id);
    }
  }

  getStatus(mount: PluginMount): InstanceStatus {
    return this.#getSupervisor(mount.view.id).getStatus(mount);
  }

  async close(): Promise<void> {
    this.#closing.abort(new NotLeaderError());
    await Promise.allSettled([...this.#trials.keys(), ...[...this.#supervisors.values()].map((one) => one.close())]);
  }

  async #serve(call: InstanceCall, deadline: number): Promise<InstanceAnswer> {
    const { runtime, findOwner } = this.#options;
    if (findOwner() === undefined) throw new NotLeaderError();
    // A deposed leader that has not noticed yet must not answer from its caches.
    await runtime.confirmRead(deadline);
    if (findOwner() === undefined || this.#closing.signal.aborted) throw new NotLeaderError();
    if (call.kind === 'try') return await this.#try(call).then(() => ({ kind: 'empty' }));
    const supervisor = this.#getSupervisor(call.mount);
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(createStartTimeoutError()), deadline - performance.now());
    try {
      if (call.kind === 'start') return await supervisor.start(timeout.signal).then(() => ({ kind: 'empty' }));
      const { request } = call;
      return await supervisor.use(request, timeout.signal, (instance) =>
        call.kind === 'handle' ? handleOnInstance(instance, request, deadline) : checkExistence(instance, request),
      );
    } finally {
      clearTimeout(timer);
    }
  }

  async #try({ mount: id, settings }: InstanceCall & { readonly kind: 'try' }): Promise<void> {
    const { runtime, catalog } = this.#options;
    const tenant = findTenant(runtime, id);
    const own = [...this.#trials.values()].filter((other) => tenant !== undefined && other === tenant);
    if (this.#trials.size >= concurrentStartsMax || own.length >= concurrentTrialsPerTenantMax)
      throw new LockstepError('rate-limited', 'too many plugins are starting; nothing was changed, try again shortly');
    const view = { id, defaultLeaseTtlSeconds: systemLeaseTtlSeconds, maxLeaseTtlSeconds: systemLeaseTtlSeconds };
    const system = createSystemView(runtime, { scope: readScope(runtime, getMountNamespace(id)), view });
    const file = catalog.requireBackendFile(settings.class, settings.plugin);
    const trial = tryBackend(file, settings, system, this.#closing.signal);
    this.#trials.set(trial, tenant);
    try {
      await trial;
    } catch (cause) {
      if (!(cause instanceof LockstepError) || cause instanceof NotLeaderError) throw cause;
      throw new LockstepError('failed-precondition', `${cause.message}; nothing was changed`, {
        cause,
        hint: cause.hint ?? 'the leader must be able to start the plugin; see lockstep plugin check',
      });
    } finally {
      this.#trials.delete(trial);
    }
  }

  #getSupervisor(id: MountId): MountSupervisor {
    return this.#supervisors.get(id) ?? this.#addSupervisor(id);
  }

  #addSupervisor(id: MountId): MountSupervisor {
    const supervisor = new MountSupervisor(this.#options, id);
    this.#supervisors.set(id, supervisor);
    return supervisor;
  }
}

function createStartTimeoutError(): LockstepError {
  return new LockstepError('deadline-exceeded', 'the plugin did not start in time; see sys/plugins/status');
}
