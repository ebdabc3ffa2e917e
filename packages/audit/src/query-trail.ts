import { isObject } from '@lockstep/contract/fields';
import { unansweredKept } from './limits.ts';
import { chainedLine, linesOf } from './read-trail.ts';

/** Audit log filters. An omitted filter matches everything. */
export interface TrailQuery {
  /** Path pattern in policy syntax: `+` matches one segment, and a trailing `*` matches any suffix. */
  readonly path?: string | undefined;
  readonly operation?: string | undefined;
  /** Token accessor as it appears in the audit log: `hmac-sha256:…`. */
  readonly accessor?: string | undefined;
  readonly entity?: string | undefined;
  readonly displayName?: string | undefined;
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
}

/** Summary of one audited request and its outcome. */
export interface AuditedAction {
  /** Timestamp of the request line if available, otherwise of the response line. */
  readonly time: string;
  readonly operation: string;
  readonly path: string;
  readonly displayName: string;
  readonly entity: string;
  readonly accessor: string;
  readonly remoteAddress: string;
  readonly requestId: string;
  /**
   * Result of the request. `unanswered` means that no response line was found; the request may still have been applied.
   */
  readonly outcome: 'answered' | 'refused' | 'unanswered';
  readonly error: string;
}

/** Converts an action to the field names used by the API and the CLI. */
export function actionFields(action: AuditedAction): { readonly [name: string]: string } {
  return {
    time: action.time,
    operation: action.operation,
    path: action.path,
    display_name: action.displayName,
    entity_id: action.entity,
    accessor: action.accessor,
    remote_address: action.remoteAddress,
    request_id: action.requestId,
    outcome: action.outcome,
    error: action.error,
  };
}

/**
 * Yields each request that matches `query` once, in the order of the responses.
 *
 * @param files - Audit files, oldest first.
 * @param onUnreadable - Called for each line that is not a valid audit line.
 */
export async function* queryTrail(
  files: readonly string[],
  query: TrailQuery,
  onUnreadable: (file: string, line: number) => void = () => undefined,
): AsyncGenerator<AuditedAction> {
  const fits = fitting(query);
  const begun = new Map<string, AuditedAction>();
  for (const file of files) {
    let number = 0;
    for await (const { text, fault } of linesOf(file)) {
      number++;
      const read = fault === undefined ? actionIn(text) : undefined;
      if (read === undefined) {
        onUnreadable(file, number);
        continue;
      }
      const { isRequest, action } = read;
      const first = begun.get(action.requestId);
      if (first !== undefined && !isRequest) {
        begun.delete(action.requestId);
        yield { ...action, time: first.time };
      } else if (fits(action)) {
        if (!isRequest) yield action;
        else begun.set(action.requestId, action);
      }
      const [oldest] = begun.size > unansweredKept ? begun.values() : [];
      if (oldest === undefined) continue;
      begun.delete(oldest.requestId);
      yield oldest;
    }
  }
  yield* begun.values();
}

export function fitting(query: TrailQuery): (action: AuditedAction) => boolean {
  const { operation, accessor, entity, displayName, sinceMs = -Infinity, untilMs = Infinity } = query;
  const path = query.path === undefined ? undefined : patternOf(query.path);
  return (action) => {
    if (operation !== undefined && action.operation !== operation) return false;
    if (accessor !== undefined && action.accessor !== accessor) return false;
    if (entity !== undefined && action.entity !== entity) return false;
    if (displayName !== undefined && action.displayName !== displayName) return false;
    if (path !== undefined && !path.test(action.path)) return false;
    const atMs = Date.parse(action.time);
    return atMs >= sinceMs && atMs < untilMs;
  };
}

function patternOf(path: string): RegExp {
  const isPrefix = path.endsWith('*');
  const segments = (isPrefix ? path.slice(0, -1) : path).split('/');
  const source = segments.map((segment) => (segment === '+' ? '[^/]+' : literally(segment))).join('/');
  return new RegExp(`^${source}${isPrefix ? '' : '$'}`, 's');
}

function literally(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`);
}

/** Parses a request or response line. Returns undefined if the text is not an audit line. */
export function actionIn(text: string): { readonly isRequest: boolean; readonly action: AuditedAction } | undefined {
  const line = chainedLine(text);
  if (line === undefined) return undefined;
  const [auth, request] = [membersOf(line['auth']), membersOf(line['request'])];
  const isRequest = line['type'] === 'request';
  const error = textOf(line['error']);
  const action: AuditedAction = {
    time: textOf(line['time']),
    operation: textOf(request['operation']),
    path: textOf(request['path']),
    displayName: textOf(auth['display_name']),
    entity: textOf(auth['entity_id']),
    accessor: textOf(auth['accessor']),
    remoteAddress: textOf(request['remote_address']),
    requestId: textOf(request['id']),
    outcome: isRequest ? 'unanswered' : error === '' ? 'answered' : 'refused',
    error,
  };
  return { isRequest, action };
}

function membersOf(value: unknown): { readonly [name: string]: unknown } {
  return isObject(value) ? value : {};
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}
