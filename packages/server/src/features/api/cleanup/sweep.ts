// One round of the leader's cleanup. Each step of a round has two phases:
//
// 1. Prepare. The step scans one page of the state, and writes nothing. All steps prepare concurrently.
// 2. Commit. The step records the facts for that page. The steps commit one at a time.
//
// The phases are separate because the steps share records and cursors. The removal of a token queues its dependents
// for another step, and the search for invalid tokens reads the cursor of the expiry scan. No step commits until all
// have prepared, so none sees a part of this round's changes, and the work that one creates waits for the next round.
// A step that fails in either phase stops no other, and a later round finds its work again.
import { findInvalidatedTokens, type TokenSweepBatch, findExpiredTokens } from '@lockstep/auth/token/sweep-tokens';
import { getTokenNamespace, readTokenRecord } from '@lockstep/auth/token/lookup';
import { rootNamespace } from '@lockstep/contract/ids';
import type { LogWriter, StateReader, MountRouter } from '../../../request/runtime-interfaces.ts';
import { getPausedRollbackMs } from '../../../apply/external-calls.ts';
import { listExpiredIdempotencyKeys } from '../../../apply/idempotency.ts';
import { keysPerExpirySweepMax } from '../../../limits.ts';
import { internalMountId, clusterMounts } from '@lockstep/storage/mounts';
import { getTokenIssuanceGroup, listLapsedIssuanceLimits } from '../../../apply/issuance-limits.ts';
import type { RemovalListener } from './backpressure.ts';
import { recordDependentsPage, sweepTokenChildrenAndLeases } from './sweep-token-dependents.ts';
import { buildVersionHistoryFacts } from '../../../apply/leader-version.ts';
import { type BatchContext, recordInBatches, tryRecordInBatches } from '../../../background/batches.ts';
import { findTenantId, rootScope } from '../../../request/scope.ts';
import { buildMountCleanupBatches, toHostFactRecord, type ConditionalBatch, type SweepCursor } from './sweep-mounts.ts';
import { sweepNamespaces } from './sweep-namespaces.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { isConflict } from '../../../telemetry/job-failures.ts';

/** Maximum number of tokens that one cleanup round checks for a revoked or expired ancestor. */
const tokensScannedPerCleanupMax = 256;

/** The position of a scan that has read no key yet. */
const startOfScan = '';
/** The values of `issuanceLimitSet` that remove a limit. */
const noIssuanceLimit = { allowance: 0, untilMs: 0 } as const;

type SweepRuntime = LogWriter & MountRouter & Pick<Runtime, 'jobFailures'>;
/** The number of storage keys that a step or a round has cleaned up, and whether more work is waiting. */
type Swept = { readonly keys: number; readonly isMore: boolean };
/** The second phase of a step. It records what the first has found, and then advances the step's cursor. */
type Commit = () => Promise<Swept>;

interface Round {
  readonly runtime: SweepRuntime;
  readonly cursor: SweepCursor;
  /** The round's cluster time, and the creation time before which expired tokens must stay. */
  readonly range: { readonly nowMs: number; readonly createdFromMs: number };
  readonly context: BatchContext;
  readonly onRemoved: RemovalListener | undefined;
}

/** The steps of a round, in the order of their commits. `job` names a step in the report of its failure. */
const steps: readonly (readonly [job: string, prepare: (round: Round) => Promise<Commit>])[] = [
  ['the removal of idempotency records', prepareIdempotencyRecords],
  ['the removal of expired tokens', prepareExpiredTokens],
  ['the removal of invalid tokens', prepareInvalidatedTokens],
  ['the cleanup after revoked tokens', prepareDependents],
  ["the cleanup of the root namespace's mounts", prepareMounts],
  ['the removal of lapsed issuance limits', prepareIssuanceLimits],
];

export function newSweepCursor(): SweepCursor {
  return {
    restoredIndex: 0,
    createdFromMs: 0,
    expired: startOfScan,
    allTokens: startOfScan,
    dependents: undefined,
    closing: new Map(),
    moved: new Map(),
    namespaces: startOfScan,
  };
}

/**
 * Runs one cleanup round. Removes a limited number of expired idempotency records and invalid tokens, and cleans up
 * after revoked tokens, disabled mounts and deleted namespaces. Also adds this build to the version history if it is
 * missing. A step or namespace that fails is reported in `runtime.jobFailures`, and the others continue.
 *
 * @returns The number of storage keys cleaned up, and whether more remain.
 * @throws {LockstepError} If no leader is available.
 */
export async function sweepExpiredRecords(
  runtime: SweepRuntime,
  deadline: number,
  cursor: SweepCursor = newSweepCursor(),
  onRemoved?: RemovalListener,
): Promise<Swept> {
  const now = await runtime.confirmRead(deadline);
  const { restoredIndex } = runtime;
  // Removing a token revokes its leases, so a token that may have lost a renewal must stay.
  const createdFromMs = getPausedRollbackMs(runtime);
  // A restore, or the end of a pause, can put work before the positions that the scans have reached.
  if (cursor.restoredIndex !== restoredIndex || cursor.createdFromMs !== createdFromMs)
    Object.assign(cursor, newSweepCursor(), { restoredIndex, createdFromMs });
  const context = { decidedMs: now, deadline };
  const round = { runtime, cursor, range: { nowMs: now, createdFromMs }, context, onRemoved };

  // Prepare. A step's error stays in its promise until the loop below reports it under the step's name.
  const prepared = steps.map(([job, prepare]) => ({ job, preparation: prepare(round) }));
  await Promise.allSettled(prepared.map(({ preparation }) => preparation));

  // Commit.
  let keys = 0;
  let isMore = false;
  for (const { job, preparation } of prepared) {
    const swept = await runtime.jobFailures.attempt(job, async () => {
      const commit = await preparation;
      return await commit();
    });
    keys += swept?.keys ?? 0;
    isMore ||= swept?.isMore === true;
  }

  const record = (batches: readonly ConditionalBatch[]): Promise<number> => recordBatches(round, batches);
  const namespaceKeys = await sweepNamespaces(runtime, { cursor, now, record });
  // Request another round if this one cleaned up a mount or a namespace, because its next step may now be possible.
  return { keys: keys + namespaceKeys, isMore: isMore || namespaceKeys > 0 };
}

async function prepareIdempotencyRecords({ runtime, range, context }: Round): Promise<Commit> {
  const expired = await listExpiredIdempotencyKeys(runtime.state(internalMountId), range.nowMs, keysPerExpirySweepMax);
  return async () => {
    await recordInBatches(runtime, expired, {
      ...context,
      build: (dueKeys) => ({ facts: [toHostFactRecord(runtime, { type: 'idempotencyRecordsExpired', dueKeys })] }),
    });
    return { keys: expired.length, isMore: expired.length === keysPerExpirySweepMax };
  };
}

async function prepareExpiredTokens(round: Round): Promise<Commit> {
  const { runtime, cursor, range, onRemoved } = round;
  const state = runtime.state(clusterMounts.token);
  const expired = await findExpiredTokens(state, { ...range, from: cursor.expired, limit: keysPerExpirySweepMax });
  const expiredByGroup = groupByIssuanceGroup(runtime, expired.ids);
  return async () => {
    await removeTokens(round, expired);
    cursor.expired = expired.next;
    for (const [group, { length }] of expiredByGroup) onRemoved?.(group, length, expired.lagMs);
    return { keys: expired.facts.length, isMore: expired.isFull };
  };
}

async function prepareInvalidatedTokens(round: Round): Promise<Commit> {
  const { runtime, cursor, range } = round;
  // After a promotion, a marked lease ends at once, so even a limited-use token stays during the pause.
  const sparesLimitedUse = runtime.rollback.isPromotion && range.createdFromMs > 0;
  const dead = await findInvalidatedTokens(runtime.state(clusterMounts.token), {
    ...range,
    from: cursor.allTokens,
    limit: tokensScannedPerCleanupMax,
    rollbackMs: sparesLimitedUse ? 0 : runtime.rollback.timeMs,
    expiryCursor: cursor.expired,
  });
  // Advance the token scan even if its batch fails. The next full scan finds any tokens that were missed.
  cursor.allTokens = dead.next;
  return async () => {
    await removeTokens(round, dead);
    return { keys: dead.facts.length, isMore: false };
  };
}

async function prepareDependents({ runtime, cursor, context }: Round): Promise<Commit> {
  const page = await sweepTokenChildrenAndLeases(runtime, cursor.dependents);
  return async () => {
    const { keys, next } = await recordDependentsPage(runtime, page, context);
    cursor.dependents = next;
    return { keys, isMore: next !== undefined || page.hasQueuedMore || keys >= keysPerExpirySweepMax };
  };
}

async function prepareMounts(round: Round): Promise<Commit> {
  const { runtime, cursor, range } = round;
  const mounts = await buildMountCleanupBatches(runtime, rootScope, { cursor, now: range.nowMs });
  const facts = buildVersionHistoryFacts(runtime.state(clusterMounts.system), runtime.factVersion);
  return async () => ({
    keys: await recordBatches(round, [...mounts, { facts, expects: [], keys: 0 }]),
    isMore: mounts.some(({ keys }) => keys > 0),
  });
}

/** A leader lifts only the limits that it has set. Those of a former leader or a restored backup lapse instead. */
async function prepareIssuanceLimits(round: Round): Promise<Commit> {
  const { runtime, range } = round;
  const lapsed = await listLapsedIssuanceLimits(runtime.state(internalMountId), range.nowMs, keysPerExpirySweepMax);
  const batches = lapsed.map(
    ({ group, key, version }): ConditionalBatch => ({
      facts: [toHostFactRecord(runtime, { type: 'issuanceLimitSet', group, ...noIssuanceLimit })],
      expects: [{ kind: 'unchanged', mount: internalMountId, key, version }],
      keys: 1,
    }),
  );
  return async () => ({ keys: await recordBatches(round, batches), isMore: false });
}

function groupByIssuanceGroup(
  runtime: StateReader,
  tokenIds: readonly string[],
): ReadonlyMap<string, readonly string[]> {
  return Map.groupBy(tokenIds, (id) => {
    const token = readTokenRecord(runtime.state(clusterMounts.token), id);
    return getTokenIssuanceGroup(token === undefined ? rootNamespace : findTenantId(runtime, getTokenNamespace(token)));
  });
}

/** Records each batch in its own transaction. Returns the number of keys that the applied batches cleaned up. */
async function recordBatches({ runtime, context }: Round, batches: readonly ConditionalBatch[]): Promise<number> {
  const errors = await tryRecordInBatches(runtime, batches, {
    ...context,
    countMax: 1,
    build: ([one]) => one ?? { facts: [] },
  });
  const applied = batches.filter((batch) => !errors.has(batch));
  for (const { passed } of applied) passed?.();
  // After a conflict, the next round retries the batch.
  for (const error of errors.values()) if (!isConflict(error)) throw error;
  return applied.reduce((sum, { facts, keys }) => sum + (facts.length > 0 ? keys : 0), 0);
}

async function removeTokens({ runtime, context }: Round, { facts, expects }: TokenSweepBatch): Promise<void> {
  const mount = clusterMounts.token;
  await recordInBatches(runtime, [...facts.entries()], {
    ...context,
    build: (part) => ({
      facts: part.map(([, fact]) => ({ mount, factVersion: runtime.factVersion, fact })),
      expects: part.flatMap(([at]) => expects[at] ?? []).map((expect) => ({ ...expect, mount })),
    }),
  });
}
