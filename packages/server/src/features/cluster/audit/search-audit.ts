import { existsSync } from 'node:fs';
import {
  type AuditActionsPage,
  listNewestAuditedActions,
  type AuditPageQuery,
  readAuditLogStartTime,
} from '@lockstep/audit/newest-actions';
import { unauthenticatedFileSuffix } from '@lockstep/audit/unauthenticated-log';
import { type ErrorCode, LockstepError } from '@lockstep/contract/errors';
import { auditSearchTimeoutMs } from '../../../limits.ts';
import { mergeAuditPages } from './merge-pages.ts';

/** Maximum characters of results in one node's page of an audit search, so that the page fits in a peer message. */
const auditSearchPageCharsMax = 500_000;
/** Maximum characters of a path or error in the results of an audit search. */
const auditSearchTextLengthMax = 8_192;

export interface AuditFileSearchParams {
  /** The path of the device's main log. */
  readonly path: string;
  /** Like `query.headTimesMs`, for the unauthenticated log. */
  readonly unauthenticatedHeadTimesMs: readonly number[];
  readonly query: Omit<AuditPageQuery, 'signal'>;
}

/**
 * Result of an audit search. Errors are returned as values, because a worker thread passes on only an error's message.
 */
export type AuditSearchResult =
  | { readonly kind: 'page'; readonly page: AuditActionsPage; readonly logStartTime: string }
  | { readonly kind: 'refused'; readonly code: ErrorCode; readonly message: string };

/** Returns one page of matching requests. Runs in a worker thread because it reads many lines. */
export async function searchAudit(params: AuditFileSearchParams): Promise<AuditSearchResult> {
  const signal = AbortSignal.timeout(auditSearchTimeoutMs);
  try {
    const page = limitPageSize(await searchLogs(params, signal));
    // Retention may delete the oldest file at any time. The start is then reported as unknown.
    return { kind: 'page', page, logStartTime: await readAuditLogStartTime(params.path).catch(() => '') };
  } catch (error) {
    if (error instanceof LockstepError) return { kind: 'refused', code: error.code, message: error.message };
    if (!signal.aborted) throw error;
    const message = 'the audit search timed out: narrow the query, or run lockstep audit query on the files';
    return { kind: 'refused', code: 'deadline-exceeded', message };
  }
}

/**
 * Searches both logs of a device. The cursor is `MAIN_UNAUTHENTICATED`, with an empty part for a log that has no more
 * matches.
 */
async function searchLogs(
  { path, query, unauthenticatedHeadTimesMs }: AuditFileSearchParams,
  signal: AbortSignal,
): Promise<AuditActionsPage> {
  const [mainAfter, otherAfter = ''] = query.after?.split('_') ?? [];
  const otherPath = path + unauthenticatedFileSuffix;
  const searchOther = async (after: string | undefined): Promise<AuditActionsPage> => {
    // Only the lines of the main log name a token or a workload.
    if (after === '' || (query.accessor ?? query.entity ?? query.spiffeId ?? query.host) !== undefined) return lastPage;
    if (!existsSync(otherPath))
      return { ...lastPage, gaps: unauthenticatedHeadTimesMs.length === 0 ? [] : [{ from: '', to: '' }] };
    return await listNewestAuditedActions(otherPath, {
      ...query,
      after,
      headTimesMs: unauthenticatedHeadTimesMs,
      signal,
    });
  };
  const main =
    mainAfter === '' ? lastPage : await listNewestAuditedActions(path, { ...query, after: mainAfter, signal });
  const other = await searchOther(query.after === undefined ? undefined : otherAfter);
  const logs = [main, other].map((page) => ({ page, taken: 0 }));
  const { actions, next } = mergeAuditPages(
    logs.map((log) => ({ node: log, page: log.page })),
    query.limit,
  );
  const formatCursor = (): string => logs.map(({ page, taken }) => page.cursors[taken] ?? page.next ?? '').join('_');
  const cursors: string[] = [];
  for (const { node: log } of actions) {
    cursors.push(formatCursor());
    log.taken++;
  }
  const reachedMs = next.map(
    ({ node: { page, taken } }) => Date.parse(page.actions[taken]?.time ?? '') || page.reachedMs,
  );
  return {
    actions: actions.map(({ action }) => action),
    cursors,
    reachedMs: Math.max(0, ...reachedMs),
    next: next.length === 0 ? undefined : formatCursor(),
    gaps: [...(main.gaps ?? []), ...(other.gaps ?? []).map((gap) => ({ ...gap, log: 'unauthenticated' }) as const)],
  };
}

const lastPage: AuditActionsPage = { actions: [], cursors: [], reachedMs: 0, next: undefined };

/** Truncates long paths and errors, and moves the results that exceed the page's size limit to the next page. */
function limitPageSize(page: AuditActionsPage): AuditActionsPage {
  const actions = page.actions.map((action) => ({
    ...action,
    path: action.path.slice(0, auditSearchTextLengthMax),
    error: action.error.slice(0, auditSearchTextLengthMax),
  }));
  let chars = 0;
  for (const [index, action] of actions.entries()) {
    chars += JSON.stringify(action).length;
    if (index > 0 && chars > auditSearchPageCharsMax)
      return {
        ...page,
        actions: actions.slice(0, index),
        cursors: page.cursors.slice(0, index),
        reachedMs: Date.parse(action.time),
        next: page.cursors[index],
      };
  }
  return { ...page, actions };
}
