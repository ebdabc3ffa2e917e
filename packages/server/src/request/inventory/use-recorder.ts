import type { IssuedToken } from '@lockstep/auth/token/facts.generated';
import type { SecretRevision } from '@lockstep/contract/secret-revision';
import { mountsKey } from '@lockstep/engine-system/keys';
import { createGap, type GapReason } from '../../apply/inventory/coverage.ts';
import type { UseCaller } from '../../apply/inventory/facts.generated.ts';
import { useRepeatWindowMs } from '../../apply/inventory/limits.ts';
import { countCallerUnits, countUnits, countUseUnits, isNewerRevision } from '../../apply/inventory/records.ts';
import { requestDeadlineMsMax } from '../../limits.ts';
import type { MountRouter } from '../runtime-interfaces.ts';
import { getRoutingState, getTenantId, type Scope } from '../scope.ts';
import { identifyCaller } from './identify-caller.ts';
import { copyText, type ObservedUse, toStoredUse } from './observed-use.ts';
import type { UseQueue } from './use-queue.ts';

/** Units of recent uses that a thread remembers: those of 10,000 workloads with ten paths each, in about 30 MB. */
const recentUseUnitsMax = 150_000;

/** The part of a `Runtime` that records uses. */
export interface UseObserver {
  readonly uses: UseRecorder;
}

interface RecentCaller {
  readonly caller: UseCaller;
  readonly units: number;
  /** The caller's recent uses by namespace, and then by path and detail. */
  readonly namespaces: Map<string, { readonly mountsVersion: number; readonly paths: Map<string, RecentUse> }>;
}

interface RecentUse {
  readonly capability: string;
  readonly flags: number;
  revision: SecretRevision | undefined;
  oldest: SecretRevision | undefined;
  roleVersion: number | undefined;
  /** Another use of the same path. */
  readonly next: RecentUse | undefined;
}

/**
 * Queues the uses of one thread, and ignores their repetitions for up to `useRepeatWindowMs`. A repetition costs only a
 * few map lookups. Forgetting a use is always safe, because the node compares each queued use with the state.
 */
export class UseRecorder {
  readonly queue: UseQueue;
  readonly #runtime: MountRouter;
  #byToken = new Map<
    string,
    { readonly accessor: string; readonly createdMs: number; readonly recent: RecentCaller }
  >();
  #byCaller = new Map<string, RecentCaller>();
  #units = 0;
  /** Time of the oldest remembered use. */
  #sinceMs = 0;
  #restoredIndex = 0;

  constructor(runtime: MountRouter, queue: UseQueue) {
    this.#runtime = runtime;
    this.queue = queue;
  }

  /**
   * Records a use in the background.
   *
   * @param mountsVersion - Version of the namespace's mount table, if the caller has read it already.
   */
  record(observed: ObservedUse, mountsVersion: number = this.#readMountsVersion(observed.scope)): void {
    const { scope, target, capability, detail, revision, roleVersion } = observed;
    this.#expire(observed.nowMs);
    const recent = this.#findCaller(observed);
    let namespace = recent.namespaces.get(scope.id);
    // After a change of the mount table, a path may belong to another mount.
    if (namespace?.mountsVersion !== mountsVersion) {
      namespace = { mountsVersion, paths: new Map() };
      recent.namespaces.set(scope.id, namespace);
    }
    const key = detail === undefined ? target.path : `${detail} ${target.path}`;
    const flags = (observed.usedSudo ? 1 : 0) + (observed.isMissing ? 2 : 0) + (observed.isMerged ? 4 : 0);
    const first = namespace.paths.get(key);
    let known = first;
    while (known !== undefined && (known.capability !== capability || known.flags !== flags)) known = known.next;
    const isNewer = isNewerRevision(revision, known?.revision);
    const isOlder =
      revision !== undefined && known?.oldest !== undefined && revision.writtenMs < known.oldest.writtenMs;
    if (known !== undefined && known.roleVersion === roleVersion && !isNewer && !isOlder) return;
    const use = toStoredUse(this.#runtime, observed);
    this.queue.add({
      caller: recent.caller,
      tenant: getTenantId(scope),
      use,
      units: recent.units + countUseUnits(use) - 1,
    });
    if (known === undefined)
      namespace.paths.set(copyText(key), { capability, flags, revision, oldest: revision, roleVersion, next: first });
    else Object.assign(known, { roleVersion }, isNewer && { revision }, isOlder && { oldest: revision });
    this.#units += countUnits(key.length);
  }

  /** Records that uses of a namespace's tenant are unknown around the cluster time `nowMs`. */
  recordGap(scope: Scope, reason: GapReason, nowMs: number): void {
    const fromMs = nowMs + this.#runtime.time.offsetMs;
    this.queue.addGap({ tenant: getTenantId(scope), gap: createGap(reason, fromMs, fromMs + useRepeatWindowMs) });
  }

  /** Forgets the recent uses. */
  clear(): void {
    this.#byToken = new Map();
    this.#byCaller = new Map();
    this.#units = 0;
  }

  #expire(nowMs: number): void {
    const { restoredIndex } = this.#runtime;
    const ageMs = nowMs - this.#sinceMs;
    // A slow request can be up to one deadline behind. An even earlier time means that the cluster time was set back.
    const isCurrent = ageMs < useRepeatWindowMs && ageMs > -requestDeadlineMsMax;
    if (isCurrent && restoredIndex === this.#restoredIndex && this.#units < recentUseUnitsMax) {
      if (ageMs < 0) this.#sinceMs = nowMs;
      return;
    }
    this.clear();
    this.#sinceMs = nowMs;
    this.#restoredIndex = restoredIndex;
  }

  #findCaller({ token, capability }: ObservedUse): RecentCaller {
    const { id, accessor, createdMs } = token;
    const cached = this.#byToken.get(id);
    // An operator can create a token with the value, and so the ID, of a revoked one.
    if (cached?.accessor === accessor && cached.createdMs === createdMs) return cached.recent;
    const recent = this.#identify(token);
    // A webhook has no token, and a new token may never reach this thread.
    if (id === '' || capability === 'login') return recent;
    this.#byToken.set(id, { accessor, createdMs, recent });
    this.#units += 1;
    return recent;
  }

  #identify(token: IssuedToken): RecentCaller {
    const caller = identifyCaller(token);
    const known = this.#byCaller.get(caller.id);
    if (known !== undefined) return known;
    const recent = { caller, units: countCallerUnits(caller), namespaces: new Map() };
    this.#byCaller.set(caller.id, recent);
    // The caller's maps take about as much memory as two uses.
    this.#units += recent.units + 2;
    return recent;
  }

  #readMountsVersion({ mounts }: Scope): number {
    return getRoutingState(this.#runtime, mounts).version(mountsKey);
  }
}
