import { isObject } from '@lockstep/contract/fields';
import { requestLinesAwaitingResponseMax } from './limits.ts';
import { parseAuditLine, readAuditLines } from './read-trail.ts';

/** Audit log filters. An omitted filter matches everything. */
export interface AuditQuery {
  /** Path of a namespace, whose descendants match too. `root` matches only the root namespace. */
  readonly namespace?: string | undefined;
  /** Pattern for the path within the namespace: `+` matches one segment, and a trailing `*` matches any suffix. */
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
  /** Path of the request's namespace, with a trailing slash. Absent for the root namespace. */
  readonly namespace?: string;
  readonly path: string;
  readonly displayName: string;
  readonly entity: string;
  readonly accessor: string;
  readonly remoteAddress: string;
  readonly requestId: string;
  /**
   * Result of the request. `unknown` means that no response line was found; the request may still have been applied.
   */
  readonly outcome: 'succeeded' | 'refused' | 'unknown';
  readonly error: string;
}

/** Formats an audited request with the field names that the API and the CLI use. */
export function formatAuditedAction(action: AuditedAction): { readonly [name: string]: string } {
  return {
    time: action.time,
    operation: action.operation,
    ...(action.namespace === undefined ? {} : { namespace: action.namespace }),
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
export async function* queryAuditTrail(
  files: readonly string[],
  query: AuditQuery,
  onUnreadable: (file: string, line: number) => void = () => undefined,
): AsyncGenerator<AuditedAction> {
  const matches = createAuditedActionFilter(query);
  const pending = new Map<string, AuditedAction>();
  for (const file of files) {
    let number = 0;
    for await (const { text, fault } of readAuditLines(file)) {
      number++;
      const read = fault === undefined ? parseAuditedAction(text) : undefined;
      if (read === undefined) {
        onUnreadable(file, number);
        continue;
      }
      const { isRequest, action } = read;
      const first = pending.get(action.requestId);
      if (first !== undefined && !isRequest) {
        pending.delete(action.requestId);
        yield { ...action, time: first.time };
      } else if (matches(action)) {
        if (!isRequest) yield action;
        else pending.set(action.requestId, action);
      }
      const [oldest] = pending.size > requestLinesAwaitingResponseMax ? pending.values() : [];
      if (oldest === undefined) continue;
      pending.delete(oldest.requestId);
      yield oldest;
    }
  }
  yield* pending.values();
}

export function createAuditedActionFilter(query: AuditQuery): (action: AuditedAction) => boolean {
  const { operation, accessor, entity, displayName, sinceMs = -Infinity, untilMs = Infinity } = query;
  const path = query.path === undefined ? undefined : compilePathPattern(query.path);
  const names = (query.namespace ?? '').split('/').filter((name) => name !== '');
  const namespace = names.map((name) => `${name}/`).join('');
  return (action) => {
    if (operation !== undefined && action.operation !== operation) return false;
    if (accessor !== undefined && action.accessor !== accessor) return false;
    if (entity !== undefined && action.entity !== entity) return false;
    if (displayName !== undefined && action.displayName !== displayName) return false;
    if (!(action.namespace ?? 'root/').startsWith(namespace)) return false;
    if (path !== undefined && !path.test(action.path)) return false;
    const atMs = Date.parse(action.time);
    return atMs >= sinceMs && atMs < untilMs;
  };
}

function compilePathPattern(path: string): RegExp {
  const isPrefix = path.endsWith('*');
  const segments = (isPrefix ? path.slice(0, -1) : path).split('/');
  const source = segments.map((segment) => (segment === '+' ? '[^/]+' : escapeRegExp(segment))).join('/');
  return new RegExp(`^${source}${isPrefix ? '' : '$'}`, 's');
}

function escapeRegExp(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`);
}

/** Parses a request or response line. Returns undefined if the text is not an audit line. */
export function parseAuditedAction(
  text: string,
): { readonly isRequest: boolean; readonly action: AuditedAction } | undefined {
  const line = parseAuditLine(text);
  if (line === undefined) return undefined;
  const [auth, request] = [asObject(line['auth']), asObject(line['request'])];
  const isRequest = line['type'] === 'request';
  const logged = asString(line['error_detail'] ?? line['error']);
  // Earlier builds logged an error for a list without entries. That is a result, not a refusal.
  const isEmptyList = ['list', 'scan'].includes(asString(request['operation'])) && /^not-found(: )?$/.test(logged);
  const error = isEmptyList ? '' : logged;
  const namespace = asString(asObject(request['namespace'])['path']);
  const action: AuditedAction = {
    time: asString(line['time']),
    operation: asString(request['operation']),
    ...(namespace === '' ? {} : { namespace }),
    path: asString(request['path']),
    displayName: asString(auth['display_name']),
    entity: asString(auth['entity_id']),
    accessor: asString(auth['accessor']),
    remoteAddress: asString(request['remote_address']),
    requestId: asString(request['id']),
    outcome: isRequest ? 'unknown' : error === '' ? 'succeeded' : 'refused',
    error,
  };
  return { isRequest, action };
}

function asObject(value: unknown): { readonly [name: string]: unknown } {
  return isObject(value) ? value : {};
}

function asString(value: unknown): string {
  return typeof value === 'string' ? value : '';
}
