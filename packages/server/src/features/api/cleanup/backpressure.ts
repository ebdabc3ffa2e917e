import { LockstepError } from '@lockstep/contract/errors';
import { NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { getSiblingMounts, internalMountId } from '@lockstep/storage/mounts';
import { hostFacts, type IssuanceLimitSet } from '../../../apply/facts.generated.ts';
import { isTokenIssuanceGroup, listIssuanceLimits } from '../../../apply/issuance-limits.ts';
import { expirySweepTimeoutMs } from '../../../limits.ts';
import type { LogWriter, StateReader } from '../../../request/runtime-interfaces.ts';
import { findMountedEngine } from '../../../request/routing/resolve-mount.ts';
import { findScope } from '../../../request/scope.ts';
import type { Logger } from '../../../telemetry/log.ts';
import { type BatchWriter, recordInBatches } from '../../../background/batches.ts';

/** Delay of expiry above which issuance is limited to the removal rate. Long enough to absorb a burst or a failover. */
const expiryLagMsMax = 60_000;

/** Called after expired credentials of one issuance group were removed, the oldest `lagMs` after it was due. */
export type RemovalListener = (group: string, count: number, lagMs: number) => void;

/** Number of one-second intervals that are remembered for each group. */
const intervalsKept = 10;
/** Number of those intervals with late removals that start a limit. A short backlog, as after a restart, has fewer. */
const lateIntervalsMin = 5;
/** Share of the removal rate that may be issued. The remainder reduces the backlog. */
const issuedShare = 0.8;
/** Lifetime of a limit. A limit lapses by itself if its leader is lost. */
const limitLifetimeMs = 3_000;
/** Maximum number of stored limits that one diagnosis reads. */
const listedLimitsMax = 1_000;

/**
 * Derives issuance limits from the rate at which overdue credentials are removed. The limit follows that rate, so a
 * large backlog that drains quickly, as after an outage or a mass revocation, refuses no ordinary traffic.
 */
export class RemovalRateTracker {
  /** Late removals by group and interval, newest first. */
  readonly #counts = new Map<string, number[]>();

  readonly recordRemoval: RemovalListener = (group, count, lagMs) => {
    if (lagMs <= expiryLagMsMax || count === 0) return;
    const [current = 0, ...earlier] = this.#counts.get(group) ?? [];
    this.#counts.set(group, [current + count, ...earlier]);
  };

  /** Ends a one-second interval. Returns the credentials that each lagging group may issue in the next one. */
  endInterval(): ReadonlyMap<string, number> {
    const allowances = new Map<string, number>();
    for (const [group, counts] of this.#counts) {
      const late = counts.filter((count) => count > 0);
      if (late.length === 0) this.#counts.delete(group);
      else this.#counts.set(group, [0, ...counts].slice(0, intervalsKept));
      const isRecent = counts.slice(0, 2).some((count) => count > 0);
      if (late.length < lateIntervalsMin || !isRecent) continue;
      const perSecond = late.reduce((sum, count) => sum + count) / counts.length;
      allowances.set(group, Math.max(1, Math.floor(perSecond * issuedShare)));
    }
    return exemptLightTokenGroups(allowances);
  }
}

/**
 * Removes the token groups whose allowance is below the mean. All tokens expire through one index, so the backlog of
 * one tenant makes the removals of every other tenant late too.
 */
function exemptLightTokenGroups(allowances: ReadonlyMap<string, number>): ReadonlyMap<string, number> {
  const tokenGroups = [...allowances].filter(([group]) => isTokenIssuanceGroup(group));
  const mean = tokenGroups.reduce((sum, [, allowance]) => sum + allowance, 0) / tokenGroups.length;
  return new Map([...allowances].filter(([group, allowance]) => !isTokenIssuanceGroup(group) || allowance >= mean));
}

type BackpressureRuntime = BatchWriter & Pick<LogWriter, 'confirmRead' | 'factVersion' | 'state'>;

/** Records issuance limits on the leader, so that an expiry backlog cannot grow without bound. */
export class ExpiryBackpressure {
  readonly removals: RemovalRateTracker = new RemovalRateTracker();
  readonly #runtime: BackpressureRuntime;
  readonly #log: Logger;
  #limited: ReadonlySet<string> = new Set();

  constructor(runtime: BackpressureRuntime, log: Logger) {
    this.#runtime = runtime;
    this.#log = log;
  }

  /** Sets the limits for the next second, and removes those of groups that have caught up. Call once a second. */
  async updateLimits(): Promise<void> {
    const allowances = this.removals.endInterval();
    const lifted = [...this.#limited].filter((group) => !allowances.has(group));
    if (allowances.size + lifted.length === 0) return;
    const deadline = performance.now() + expirySweepTimeoutMs;
    try {
      const untilMs = (await this.#runtime.confirmRead(deadline)) + limitLifetimeMs;
      const { factVersion } = this.#runtime;
      const limits: readonly IssuanceLimitSet[] = [
        ...[...allowances].map(([group, allowance]) => ({ group, allowance, untilMs })),
        ...lifted.map((group) => ({ group, allowance: 0, untilMs: 0 })),
      ];
      const facts = limits.map((limit) => ({
        mount: internalMountId,
        factVersion,
        fact: hostFacts.encode({ type: 'issuanceLimitSet', ...limit }),
      }));
      await recordInBatches(this.#runtime, facts, { deadline, build: (part) => ({ facts: part }) });
    } catch (error) {
      // Errors such as a lost leader or quorum are expected. The next interval tries again.
      if (error instanceof LockstepError) return;
      throw error;
    }
    for (const [group, allowance] of allowances)
      if (!this.#limited.has(group))
        this.#log.warn('issuance-limited', { ...describeGroup(this.#runtime, group), per_second: allowance });
    for (const group of lifted) this.#log.info('issuance-limit-removed', describeGroup(this.#runtime, group));
    this.#limited = new Set(allowances.keys());
  }
}

/** Describes the groups whose issuance is limited, with the fields of the `issuance-limited` log event. */
export async function listLimitedGroups(
  runtime: Pick<StateReader, 'state'>,
  nowMs: number,
): Promise<readonly JsonObject[]> {
  const limits = await listIssuanceLimits(runtime.state(internalMountId), nowMs, listedLimitsMax);
  return limits.map(({ group, allowance }) => ({ ...describeGroup(runtime, group), per_second: allowance }));
}

/** Returns the log fields of a group. Operators know mounts and namespaces by path, not by the ids in `group`. */
function describeGroup(runtime: Pick<StateReader, 'state'>, group: string): { readonly [name: string]: string } {
  const [id = '', ...rest] = group.split('/');
  const name = rest.join('/');
  if (isTokenIssuanceGroup(group)) {
    const tenant = findScope(runtime, name === '' ? rootNamespace : NamespaceId(name));
    return { kind: 'tokens', mount: `${tenant?.path ?? `${name}/`}auth/token/` };
  }
  const view = findMountedEngine(runtime.state(getSiblingMounts(id).system), id)?.view;
  const mount = view === undefined ? id : `${findScope(runtime, view.namespace)?.path ?? ''}${view.path}`;
  return { kind: 'leases', mount, ...(name === '' ? {} : { connection: name }) };
}
