import type { AuditActionsPage } from '@lockstep/audit/newest-actions';
import type { AuditedAction } from '@lockstep/audit/query-trail';

export interface MergedAuditPage<Node> {
  /** Matching audited requests, newest first. Those of one node stay in the order of its log. */
  readonly actions: readonly { readonly node: Node; readonly action: AuditedAction }[];
  /** The pagination cursor of each node that may have more matches. */
  readonly next: readonly { readonly node: Node; readonly cursor: string }[];
}

/**
 * Merges the nodes' audit search results, newest first, up to `limit` results. If a node has not searched its whole
 * log, results older than the point that it reached are left for the next page. That node may still have matches that
 * sort before them.
 */
export function mergeAuditPages<Node>(
  pages: readonly { readonly node: Node; readonly page: AuditActionsPage }[],
  limit: number,
): MergedAuditPage<Node> {
  const sources = pages.map((source) => ({ ...source, taken: 0 }));
  const getNextTimeMs = ({ page, taken }: (typeof sources)[number]): number => {
    const action = page.actions[taken];
    if (action !== undefined) return Date.parse(action.time) || 0;
    return page.next === undefined ? -1 : page.reachedMs;
  };
  const actions: { readonly node: Node; readonly action: AuditedAction }[] = [];
  while (actions.length < limit) {
    const [newest] = sources.toSorted((a, b) => getNextTimeMs(b) - getNextTimeMs(a));
    const action = newest?.page.actions[newest.taken];
    if (newest === undefined || action === undefined) break;
    actions.push({ node: newest.node, action });
    newest.taken++;
  }
  const next = sources.flatMap(({ node, page, taken }) => {
    const cursor = page.cursors[taken] ?? page.next;
    return cursor === undefined ? [] : [{ node, cursor }];
  });
  return { actions, next };
}
