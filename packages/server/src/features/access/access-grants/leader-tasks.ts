// Records the ends of requests, and revokes the credentials of ended access grants. Requests already refuse both.
import { accessRequestPrefix, readAccessRequest } from '@lockstep/auth/identity/access-grants/records';
import { identityFacts } from '@lockstep/auth/identity/facts.generated';
import { listLinkedAccessGrants } from '@lockstep/contract/access-grant-links';
import { ReadSet } from '@lockstep/contract/read-set';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { filterYielding } from '@lockstep/contract/work-budget';
import { clusterMounts } from '@lockstep/storage/mounts';
import { buildEventFacts } from '../../../apply/event-facts.ts';
import type { FactRecord } from '../../../apply/transaction.ts';
import type { LeaderTask } from '../../../background/leader-tasks.ts';
import { expirySweepIntervalMs, requestDeadlineMs } from '../../../limits.ts';
import { findEndReason } from '../../../request/access-grants/access-grants.ts';
import { recordInBatches } from '../../../background/batches.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { isNamespaceLive, readScope } from '../../../request/scope.ts';
import { revokeMatching } from '../containment/revoke-matching.ts';
import type { ScanCall } from '../../../background/credential-scans.ts';
import {
  buildChange,
  buildIndexFact,
  openIndexPrefix,
  parseIndexKey,
  revokingIndexPrefix,
  toEnded,
} from './changes.ts';

/** Maximum index entries that one transaction removes. */
const keysPerBatchMax = 256;
/** The leader pauses this many times as long as a round took, so that each task takes about a tenth of its time. */
const pauseFactor = 9;
/**
 * Maximum pause, except before the retry of a failed scan. A round may have been slow only because it waited for a
 * database or the log.
 */
const pauseMsMax = 10_000;

export function createAccessGrantTasks(runtime: Runtime): readonly LeaderTask[] {
  const createTask = (name: string, prefix: string, work: typeof recordEnds): LeaderTask => {
    let last = { endMs: 0, pauseMs: 0, keys: new Set<string>() };
    const run: LeaderTask['run'] = async ({ signal }) => {
      const pausedMs = performance.now() - last.endMs;
      if (pausedMs < Math.min(last.pauseMs, pauseMsMax)) return;
      const keys: string[] = [];
      for await (const key of scanKeys(runtime.state(clusterMounts.token), prefix)) keys.push(key);
      const isRetry = prefix === revokingIndexPrefix && keys.every((key) => last.keys.has(key));
      if (keys.length === 0 || (isRetry && pausedMs < last.pauseMs)) return;
      const now = await runtime.confirmRead(performance.now() + requestDeadlineMs);
      const startMs = performance.now();
      await work(runtime, { now, signal }, keys);
      const endMs = performance.now();
      last = { endMs, pauseMs: pauseFactor * (endMs - startMs), keys: new Set(keys) };
    };
    return { name, intervalMs: expirySweepIntervalMs, run };
  };
  return [
    createTask('the check of open access requests', openIndexPrefix, recordEnds),
    createTask('the scan of ended access grants', revokingIndexPrefix, revokeCredentials),
  ];
}

async function recordEnds(runtime: Runtime, { now }: ScanCall, keys: readonly string[]): Promise<void> {
  const ended = await filterYielding(keys, (key) => buildEndFacts(runtime, key, now).length > 0);
  await recordInBatches(runtime, ended, {
    countMax: keysPerBatchMax,
    decidedMs: now,
    build: (part) => {
      const reads = new ReadSet();
      const facts = runtime.trackReads(reads, () => part.flatMap((key) => buildEndFacts(runtime, key, now)));
      // An end is final, so only a concurrent change of the request itself conflicts.
      return { facts, expects: reads.take<never>([]).filter(({ key }) => key.startsWith(accessRequestPrefix)) };
    },
  });
}

/** Returns no facts while the request of an index entry is open. */
function buildEndFacts(runtime: Runtime, key: string, nowMs: number): readonly FactRecord[] {
  const { factVersion } = runtime;
  const { namespace, id } = parseIndexKey(key);
  if (!isNamespaceLive(runtime, namespace))
    return [
      buildIndexFact(factVersion, { added: [key.replace(openIndexPrefix, revokingIndexPrefix)], removed: [key] }),
    ];
  const scope = readScope(runtime, namespace);
  const mount = scope.mounts.identity;
  const request = readAccessRequest(runtime.state(mount), id);
  const reason = request?.endedMs === 0 ? findEndReason(runtime, namespace, request, nowMs) : undefined;
  if (request === undefined || reason === undefined) return [];
  const ended = toEnded(request, reason, nowMs + runtime.time.offsetMs);
  const { facts, events, parentFacts } = buildChange({ namespace: scope, factVersion }, 'end', ended);
  return [
    ...facts.map((fact) => ({ mount, factVersion, fact: identityFacts.encode(fact) })),
    ...buildEventFacts({ path: 'sys/', accessor: '', namespace }, events, factVersion),
    ...parentFacts,
  ];
}

/** Nothing can derive from an access grant whose end is recorded, so one scan without a failure is enough. */
async function revokeCredentials(runtime: Runtime, call: ScanCall, keys: readonly string[]): Promise<void> {
  const keysById = new Map(keys.map((key) => [parseIndexKey(key).id, key]));
  const { isComplete, failed } = await revokeMatching(runtime, {
    kind: 'temporary',
    call,
    match: ({ links }) => listLinkedAccessGrants(links).flatMap(({ id }) => keysById.get(id) ?? []),
  });
  await recordInBatches(runtime, isComplete ? keys.filter((key) => !failed.has(key)) : [], {
    countMax: keysPerBatchMax,
    build: (removed) => ({ facts: [buildIndexFact(runtime.factVersion, { added: [], removed })] }),
  });
}
