import { LockstepError } from '@lockstep/contract/errors';
import { shiftTimeBack } from '@lockstep/contract/cluster-time';
import { encodeTransaction } from '../../../../apply/transaction.ts';
import { toUsesFactRecord } from '../../../../apply/inventory/engine.ts';
import type { StoredUse, UseLimits } from '../../../../apply/inventory/facts.generated.ts';
import { HostRecords } from '../../../../apply/inventory/host-uses.ts';
import { useFlushTimeoutMs, useRepeatWindowMs, useResolutionMs } from '../../../../apply/inventory/limits.ts';
import { isNewerRevision, type PlacedUse, placeUse } from '../../../../apply/inventory/records.ts';
import type { LogWriter } from '../../../../request/runtime-interfaces.ts';
import { getCallerTenant, type QueuedUse } from '../../../../request/inventory/use-queue.ts';
import { getUsesState } from './read-uses.ts';

/** The fact version from which every node stores the oldest version that a caller has read. */
const oldestReadFactVersion = 15;

/**
 * Stores the uses that the state lacks, in one transaction without expectations. Repeating a batch is harmless.
 *
 * @returns The number of uses that it wrote, and those for which the tenant's share has no room.
 * @throws {LockstepError} If the batch may not have been applied.
 */
export async function storeUseBatch(
  runtime: LogWriter,
  batch: readonly QueuedUse[],
  limits: UseLimits,
): Promise<{ readonly written: number; readonly refused: readonly QueuedUse[] }> {
  const { factVersion, restoredIndex } = runtime;
  const state = getUsesState(runtime);
  const hosts = new HostRecords(state);
  const { due = [], refused = [] } = Object.groupBy(batch, (queued) => {
    const item = { caller: queued.caller, tenant: getCallerTenant(queued), use: toRecordedUse(runtime, queued) };
    return classify(hosts.open(item.caller)?.place(item, limits) ?? placeUse(state, item, limits));
  });
  if (due.length === 0) return { written: 0, refused };
  const groups = [...Map.groupBy(due, ({ caller }) => caller.id).values()];
  const callers = groups.map((items) => ({
    caller: items[0]?.caller,
    tenant: items.map(getCallerTenant)[0] ?? '',
    uses: items.map((item) => toRecordedUse(runtime, item)),
  }));
  const facts = [toUsesFactRecord(factVersion, { type: 'usesRecorded', callers, limits })];
  const decidedMs = Math.max(...callers.flatMap(({ uses }) => uses.map(({ lastMs }) => lastMs)));
  const transaction = encodeTransaction({ facts, expects: [], idempotency: undefined, restoredIndex, decidedMs });
  const outcome = await runtime.record(transaction, performance.now() + useFlushTimeoutMs, {
    allowedWhenDiskFull: false,
  });
  if (outcome.kind === 'failed') throw new Error('a batch of uses could not be applied', { cause: outcome.cause });
  if (outcome.kind !== 'applied') throw new LockstepError('unavailable', 'the uses were not stored; try again');
  const positions = outcome.results[0]?.['refused'];
  const late = groups.flat().filter((_, position) => Array.isArray(positions) && positions.includes(position));
  return { written: due.length - late.length, refused: [...refused, ...late] };
}

function classify(placed: PlacedUse | undefined): 'due' | 'known' | 'refused' {
  if (placed === undefined) return 'refused';
  const { use, stored } = placed;
  if (stored === undefined || stored.isRewound || isNewerRevision(use.revision, stored.revision)) return 'due';
  if (use.ttlSeconds > stored.ttlSeconds || use.oldestWrittenMs < stored.oldestWrittenMs) return 'due';
  return use.lastMs - stored.lastMs < useResolutionMs - useRepeatWindowMs ? 'known' : 'due';
}

function toRecordedUse({ time, factVersion }: LogWriter, { use }: QueuedUse): StoredUse {
  // An older member would drop this field, which would make the states differ.
  const oldestWrittenMs = factVersion < oldestReadFactVersion ? 0 : use.oldestWrittenMs;
  return { ...use, oldestWrittenMs, lastMs: shiftTimeBack(use.lastMs, time.offsetMs) };
}
