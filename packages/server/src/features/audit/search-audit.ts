import { type ActionsPage, newestActions, type PageQuery } from '@lockstep/audit/newest-actions';
import { type ErrorCode, LockstepError } from '@lockstep/contract/errors';
import { auditSearchMs } from '../../limits.ts';

export interface AuditSearch {
  readonly path: string;
  readonly query: Omit<PageQuery, 'signal'>;
}

/** Refusals as data: what a worker thread throws arrives as mere text. */
export type SearchAnswer =
  | { readonly kind: 'page'; readonly page: ActionsPage }
  | { readonly kind: 'refused'; readonly code: ErrorCode; readonly message: string };

/** Runs in a worker thread, since it reads many lines. */
export async function searchAudit({ path, query }: AuditSearch): Promise<SearchAnswer> {
  const signal = AbortSignal.timeout(auditSearchMs);
  try {
    return { kind: 'page', page: await newestActions(path, { ...query, signal }) };
  } catch (error) {
    if (error instanceof LockstepError) return { kind: 'refused', code: error.code, message: error.message };
    if (!signal.aborted) throw error;
    const message = 'the audit files took too long to search: ask for less, or run lockstep audit query on them';
    return { kind: 'refused', code: 'deadline-exceeded', message };
  }
}
