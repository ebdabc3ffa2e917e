import { NamespaceId, decodeNamespaceId } from '@lockstep/contract/ids';
import { clusterMounts, internalMountId } from '@lockstep/storage/mounts';
import { listTimeGaps, sumTimeGaps } from '../../../../apply/cluster-time.ts';
import { createGap } from '../../../../apply/inventory/coverage.ts';
import { toUsesFactRecord } from '../../../../apply/inventory/engine.ts';
import { storedUseCodec, type UseLimits, type UsesFact } from '../../../../apply/inventory/facts.generated.ts';
import { allTenants, hostUsesRoot, tenantGapsPrefix, usePrefix } from '../../../../apply/inventory/keys.ts';
import {
  crowdedUseRetentionMs,
  sweptShareFraction,
  useResolutionMs,
  useBatchUnitsMax,
  useLimits,
  useRetentionMs,
} from '../../../../apply/inventory/limits.ts';
import { type CallerUse, getShareFraction } from '../../../../apply/inventory/records.ts';
import type { LogWriter } from '../../../../request/runtime-interfaces.ts';
import { findScope, findTenantId, getTenantId, getRoutingState } from '../../../../request/scope.ts';
import { describeHistory } from './evidence.ts';
import { getLastMs, getUsesState, isDetachedUse, readRecordedUses, resolveUse, type Use } from './read-uses.ts';
import { tryRecordInBatches } from '../../../../background/batches.ts';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import type { Transaction } from '../../../../apply/transaction.ts';
import { reportedJobAttemptsMin } from '../../../../telemetry/limits.ts';
import { findMountedEngine } from '../../../../request/routing/resolve-mount.ts';

/** How long a recorded login keeps the accessor of a deleted secret ID. A CI pipeline may create one for each job. */
const deletedSecretIdRetentionMs = 7 * 86_400_000;
/** Records of hosts in one page of a sweep. Each can have `hostUnits`, but few do. */
const sweptHostsMax = 4;
/** Interval between the leader's scans for uses to remove. */
const useSweepIntervalMs = 6 * 3_600_000;
/** Delay of a node's first scan, which must not compete with its start or a failover. */
const firstUseSweepDelayMs = 10 * 60_000;

/** The placeholder mount ID under which a caller's uses of deleted mounts are merged. */
const deletedMountId = '(deleted)';

/**
 * Removes expired uses, and the records of deleted mounts and namespaces.
 * It scans all keys once in `useSweepIntervalMs`.
 */
export class UseSweeper {
  readonly #runtime: LogWriter & Pick<Runtime, 'jobFailures'>;
  readonly #limits: UseLimits;
  /** The ranges that the current scan has not finished. */
  #ranges: readonly { readonly prefix: string; readonly limit: number; readonly from?: string }[] = [];
  #startedMs: number | undefined;

  constructor(runtime: LogWriter & Pick<Runtime, 'jobFailures'>, limits: UseLimits = useLimits) {
    this.#runtime = runtime;
    this.#limits = limits;
  }

  /**
   * Examines the next page of keys, if a scan is due.
   *
   * @param estimatedNowMs - The approximate cluster time. It decides only whether a scan starts.
   */
  async sweep(estimatedNowMs: number, deadline: number): Promise<void> {
    this.#startedMs ??= estimatedNowMs - useSweepIntervalMs + firstUseSweepDelayMs;
    if (this.#ranges.length === 0 && Math.abs(estimatedNowMs - this.#startedMs) >= useSweepIntervalMs) {
      this.#startedMs = estimatedNowMs;
      this.#ranges = [
        { prefix: usePrefix, limit: useBatchUnitsMax },
        { prefix: hostUsesRoot, limit: sweptHostsMax },
        { prefix: tenantGapsPrefix, limit: useBatchUnitsMax },
      ];
    }
    const [range, ...rest] = this.#ranges;
    if (range === undefined) return;
    const keys = await getUsesState(this.#runtime).keys(range);
    if (keys.length > 0) await this.#removeObsolete(keys, deadline);
    this.#ranges = keys.length < range.limit ? rest : [{ ...range, from: `${keys.at(-1)}\0` }, ...rest];
  }

  async #removeObsolete(page: readonly string[], deadline: number): Promise<void> {
    const runtime = this.#runtime;
    const nowMs = await runtime.confirmRead(deadline);
    const build = (keys: readonly string[]): Pick<Transaction, 'facts' | 'expects'> => this.#buildRemoval(keys, nowMs);
    let keys = page;
    // The next scan is hours away, so retry now, until the attempts suffice for the failure to be reported.
    for (let attempt = 0; keys.length > 0 && attempt < reportedJobAttemptsMin; attempt++) {
      const errors = await tryRecordInBatches(runtime, keys, { build, decidedMs: nowMs, deadline });
      for (const [key, error] of errors) runtime.jobFailures.add('the removal of a recorded use', error, key);
      keys = [...errors.keys()];
    }
  }

  #buildRemoval(page: readonly string[], nowMs: number): Pick<Transaction, 'facts' | 'expects'> {
    const runtime = this.#runtime;
    const stableMs = nowMs - sumTimeGaps(listTimeGaps(runtime.state(internalMountId), nowMs));
    const state = getUsesState(runtime);
    const shortened = new Set<string>();
    const keys: string[] = [];
    // The uses that take the place of those at `keys`.
    const kept: CallerUse[] = [];
    for (const key of page.filter((one) => state.version(one) > 0)) {
      if (key.startsWith(tenantGapsPrefix)) {
        if (isOfDeletedTenant(runtime, key)) keys.push(key);
        continue;
      }
      const before = readRecordedUses(state, key);
      const after = before.map((recorded) => this.#sweepUse(recorded, stableMs, shortened));
      if (after.every((recorded, at) => recorded === before[at])) continue;
      keys.push(key);
      kept.push(...after.filter((recorded) => recorded !== undefined));
    }
    if (keys.length === 0) return { facts: [], expects: [] };
    const gap = createGap('share-full', 0, stableMs - crowdedUseRetentionMs);
    const gaps = [...shortened].map((tenant) => ({ tenant, gap }));
    const facts: UsesFact[] = [{ type: 'usesRemoved', keys }];
    // These uses replace at least as many records, so a full share must not refuse them.
    const limits = { ...this.#limits, shareUnits: Number.MAX_SAFE_INTEGER };
    // A caller can be much larger than its uses, so the fact names it once.
    const callers = [...Map.groupBy(kept, ({ caller }) => caller.id).values()].map((items) => ({
      caller: items[0]?.caller,
      tenant: items[0]?.tenant ?? '',
      uses: items.map(({ use }) => ({ ...use, lastMs: getLastMs(runtime, use), isRewound: false })),
    }));
    if (callers.length > 0) facts.push({ type: 'usesRecorded', callers, limits });
    if (gaps.length > 0)
      facts.push({ type: 'coverageReported', ...describeHistory(runtime), progress: undefined, members: [], gaps });
    const expects = keys.map(
      (key) => ({ kind: 'unchanged', mount: clusterMounts.uses, key, version: state.version(key) }) as const,
    );
    const records = facts.map((fact) => toUsesFactRecord(runtime.factVersion, fact));
    return { facts: records, expects };
  }

  /**
   * Returns `recorded` itself if it stays, the use that replaces it, or undefined if it is removed.
   *
   * @param shortened - Receives the tenants that lose a use before the end of its normal retention.
   */
  #sweepUse(recorded: CallerUse, stableMs: number, shortened: Set<string>): CallerUse | undefined {
    const runtime = this.#runtime;
    const use = resolveUse(runtime, recorded);
    if (use === undefined) {
      const merged = mergeDetachedUse(runtime, recorded, stableMs);
      return merged !== undefined && recorded.use.mount === deletedMountId ? recorded : merged;
    }
    const ageMs = stableMs - use.lastMs - useResolutionMs;
    if (ageMs > useRetentionMs) return undefined;
    const tenant = findTenantId(runtime, NamespaceId(use.caller.namespace));
    const isCrowded = getShareFraction(getUsesState(runtime), tenant, this.#limits) > sweptShareFraction;
    if (isCrowded && ageMs > crowdedUseRetentionMs) {
      shortened.add(tenant).add(getTenantId(use.scope));
      return undefined;
    }
    if (!isLoginWithDeletedSecretId(runtime, use, stableMs)) return recorded;
    return { ...recorded, use: { ...recorded.use, detail: '' } };
  }
}

function isOfDeletedTenant(runtime: LogWriter, gapsKey: string): boolean {
  const tenant = gapsKey.slice(tenantGapsPrefix.length);
  return tenant !== allTenants && findScope(runtime, NamespaceId(tenant)) === undefined;
}

function isLoginWithDeletedSecretId(runtime: LogWriter, use: Use, stableMs: number): boolean {
  if (use.mount === undefined || use.credentialAccessor === '') return false;
  if (stableMs - use.lastMs < deletedSecretIdRetentionMs) return false;
  const engine = findMountedEngine(getRoutingState(runtime, use.scope.mounts), use.mount)?.engine;
  return engine?.inventory?.hasAccessor?.(runtime.state(use.mount), use.caller.role, use.credentialAccessor) !== true;
}

/** Returns the use that replaces one of a deleted mount, so that a containment knows that its lists are incomplete. */
function mergeDetachedUse(runtime: LogWriter, recorded: CallerUse, stableMs: number): CallerUse | undefined {
  const { caller, tenant } = recorded;
  const { lastMs } = recorded.use;
  if (!isDetachedUse(runtime, recorded) || stableMs - lastMs - useResolutionMs > useRetentionMs) return undefined;
  // The caller of a deleted namespace stays while a principal from which it derives can be contained.
  const namespace = [
    ...[caller, ...caller.linkedEntities].map((one) => NamespaceId(one.namespace)),
    ...caller.tokenSeries.map((series) => decodeNamespaceId(series.slice(0, series.indexOf('.')))),
  ].find((id) => findScope(runtime, id) !== undefined);
  if (namespace === undefined) return undefined;
  const place = { namespace, mount: deletedMountId, isMerged: true };
  return { caller, tenant, use: { ...storedUseCodec.initial, ...place, capability: 'read', lastMs } };
}
