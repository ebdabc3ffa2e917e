// A report evaluates the real ACL with a cache of its own. It yields every few milliseconds, so it is not a snapshot.
// There is no stored index by policy, so a report decrypts each entity, caller and token of the namespace.
import type { Evidence, Report } from '@lockstep/reports/access-reports';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { renewWorkBudget, yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { requestDeadlineMs } from '../../../../limits.ts';
import { createClientDisconnectedError } from '../../../../offload/client-disconnected.ts';
import { createAclCache } from '../../../../request/services/review-grant.ts';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import { getCallScope, getTenantId } from '../../../../request/scope.ts';
import type { TenantQueryQueues } from '../../../../background/query-queue.ts';
import type { Gap } from '../../../../apply/inventory/facts.generated.ts';
import { type FlushMembers, readEvidence, type UseEvidence } from '../uses/evidence.ts';
import { formatTime, type ReportContext } from './context.ts';
import type { PageRange } from './pages.ts';
import { Visibility } from './visibility.ts';
import { AccessGraph } from '../graph/access-graph.ts';

/** Maximum number of gaps that a report lists. It counts the rest. */
const gapsPerReportMax = 100;
/**
 * Maximum length of the names and values in a response, which is serialized without yielding.
 * Each rule repeats its groups.
 */
const reportLengthMax = 8 * 1024 * 1024;
/** Default period of `unused`, unless the record is shorter. */
const unusedPeriodMsDefault = 90 * 86_400_000;
/**
 * Age below which an object is too new to be reported as unused, unless the client chose the period.
 * It covers monthly jobs.
 */
const newObjectAgeMsMax = 31 * 86_400_000;

export interface ReportDependencies {
  readonly runtime: Runtime;
  readonly flushMembers: FlushMembers;
  readonly queues: TenantQueryQueues;
  /** `unused` reads the whole record and runs routinely, so it must not delay the other reports. */
  readonly unusedQueues: TenantQueryQueues;
}

interface ReportJob {
  /** The route's path, on which the client may have `sudo`. */
  readonly path: string;
  /** `since` is in seconds. 0 selects the whole record. */
  readonly fields: PageRange & { readonly since: number | undefined };
  readonly build: (context: ReportContext) => Promise<JsonObject>;
  /** True to show `build` the whole namespace, whatever the client may see. It must then choose what to return. */
  readonly showsNamespace?: boolean;
}

/**
 * Builds a report in its tenant's turn, and adds the evidence. A report records nothing, so its reads are not tracked.
 * The work budget applies to each of its steps, and the request's deadline to their sum.
 */
export function runReport(dependencies: ReportDependencies, call: Call, job: ReportJob): Promise<Report> {
  return dependencies.runtime.withoutTracking(() => buildInTurn(dependencies, call, job));
}

async function buildInTurn(
  { runtime, flushMembers, queues, unusedQueues }: ReportDependencies,
  call: Call,
  { path, fields, build, showsNamespace }: ReportJob,
): Promise<Report> {
  const scope = getCallScope(call);
  const pace = createPacer(call.signal);
  const flush = await flushMembers();
  const record = readEvidence(runtime, scope, flush, { withDescendants: true });
  const { since } = fields;
  const earliestMs = since === undefined && path === 'sys/access/unused' ? flush.nowMs - unusedPeriodMsDefault : 0;
  const startMs = since ? Math.max(0, flush.nowMs - since * 1_000) : Math.max(record.startMs, earliestMs);
  const newAfterMs = since ? startMs : Math.max(startMs, flush.nowMs - newObjectAgeMsMax);
  const subjectGaps: Gap[] = [];
  const visibility = new Visibility(runtime, call, path, showsNamespace);
  const { restriction } = visibility;
  const notes = new Set(restriction === undefined ? [] : [restriction]);
  const current = { state: runtime.state.bind(runtime), acls: createAclCache() };
  const context = {
    runtime,
    call,
    scope,
    current,
    graph: new AccessGraph(runtime, call, pace),
    visibility,
    range: fields,
    startMs,
    newAfterMs,
    evidence: formatEvidence(record, startMs, flush.nowMs),
    subjectGaps,
    notes,
    pace,
  };
  const queue = path === 'sys/access/unused' ? unusedQueues : queues;
  const body = await queue.run(getTenantId(scope), () => build({ ...context, targets: new Map() }));
  requireBoundedLength(body);
  const evidence = formatEvidence({ ...record, gaps: [...record.gaps, ...subjectGaps] }, startMs, flush.nowMs);
  return { ...body, evidence, is_restricted: restriction !== undefined, notes: [...notes] };
}

function requireBoundedLength(body: JsonObject): void {
  let length = 0;
  JSON.stringify(body, (name, value: unknown) => {
    length += name.length + (typeof value === 'string' ? value.length : 1);
    if (length > reportLengthMax)
      throw new LockstepError('too-large', `the report exceeds ${reportLengthMax} characters; lower limit`);
    return typeof value === 'string' ? undefined : value;
  });
}

function createPacer(signal: AbortSignal): () => Promise<void> {
  const pacer = { yieldedAtMs: performance.now() };
  const deadline = pacer.yieldedAtMs + requestDeadlineMs;
  return () => {
    if (signal.aborted) throw createClientDisconnectedError();
    if (pacer.yieldedAtMs > deadline)
      throw new LockstepError(
        'deadline-exceeded',
        'the report did not finish in time; try a smaller namespace or a less busy node',
      );
    renewWorkBudget();
    return yieldIfTimeSliceElapsed(pacer);
  };
}

function formatEvidence(record: UseEvidence, startMs: number, endMs: number): Evidence {
  const gaps = [
    { fromMs: startMs, toMs: record.startMs, reason: 'before-record' },
    ...record.gaps.filter(({ toMs }) => toMs > record.startMs),
  ].filter(({ toMs }) => toMs > startMs);
  return {
    period_start: formatTime(startMs),
    period_end: formatTime(endMs),
    record_start: formatTime(record.startMs),
    gaps: gaps.slice(-gapsPerReportMax).map(({ fromMs, toMs, reason }) => ({
      start: formatTime(Math.max(fromMs, startMs)),
      end: formatTime(toMs),
      reason,
    })),
    gap_count: gaps.length,
    is_complete: gaps.length === 0,
  };
}
