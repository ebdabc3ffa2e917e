import { requireCidr } from '@lockstep/contract/cidr';
import { errorTable, fieldError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { isAddressInCidrs } from '@lockstep/net/cidr';
import { requestLinesAwaitingResponseMax } from './limits.ts';
import { parseAuditLine, parseHashChainLink, readAuditTrail, readFirstHashChainLink } from './read-trail.ts';
import { type AuditGap, findAuditGap } from './search-gaps.ts';

export const auditOutcomes = ['succeeded', 'refused', 'unknown'] as const;

/** Audit log filters. An omitted filter matches everything. */
export interface AuditQuery {
  /**
   * Restricts the search to what the administrator of this namespace may see: the requests in it and its descendants,
   * without accessors and HMACs. It is an ID, because a deleted namespace may have had the same path.
   */
  readonly tenantId?: string | undefined;
  /** Path of a namespace, whose descendants match too. `root` matches only the root namespace. */
  readonly namespace?: string | undefined;
  /**
   * Pattern for the path: `+` matches one segment, and a trailing `*` matches any suffix. It may start with the
   * request's namespace. The short form of a KV path, such as `secret/web`, matches `secret/data/web`,
   * `secret/metadata/web` and so on.
   */
  readonly path?: string | undefined;
  /** `write` matches both `create` and `update`. */
  readonly operation?: string | undefined;
  /** Token accessor as it appears in the audit log: `hmac-sha256:…`. */
  readonly accessor?: string | undefined;
  readonly entity?: string | undefined;
  readonly displayName?: string | undefined;
  readonly role?: string | undefined;
  readonly user?: string | undefined;
  readonly spiffeId?: string | undefined;
  /** The name of a host, or of the entity that minted the client's SVID. */
  readonly host?: string | undefined;
  readonly outcome?: string | undefined;
  /** An IP address or a CIDR block. */
  readonly remoteAddress?: string | undefined;
  readonly requestId?: string | undefined;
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
  /** The version of the secret or definition that a delivery has sent. */
  readonly version?: string;
  readonly displayName: string;
  /** The role and user of the caller's token, or of a login. Empty if there is none. */
  readonly role: string;
  readonly user: string;
  /** See `AuditedWorkload`. */
  readonly spiffeId?: string;
  readonly host?: string;
  readonly entity: string;
  readonly accessor: string;
  readonly remoteAddress: string;
  readonly requestId: string;
  /**
   * Result of the request. `unknown` means that it may have been applied: no response line was found, or its error
   * does not rule that out.
   */
  readonly outcome: (typeof auditOutcomes)[number];
  readonly error: string;
}

/** Formats an audited request with the field names that the API and the CLI use. */
export function formatAuditedAction(action: AuditedAction): { readonly [name: string]: string } {
  return {
    time: action.time,
    operation: action.operation,
    ...(action.namespace === undefined ? {} : { namespace: action.namespace }),
    path: action.path,
    ...(action.version === undefined ? {} : { version: action.version }),
    display_name: action.displayName,
    role: action.role,
    user: action.user,
    ...(action.spiffeId === undefined ? {} : { spiffe_id: action.spiffeId }),
    ...(action.host === undefined ? {} : { host: action.host }),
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
 * Each of `listParts` counts as a request.
 *
 * @param files - Audit files, in the order of `sortFilesOldestFirst`.
 * @param onUnreadable - Called for each line that is not a valid audit line.
 * @param onGap - Called if lines of the queried period are missing before a file.
 */
export async function* queryAuditTrail(
  files: readonly string[],
  query: AuditQuery,
  onUnreadable: (file: string, line: number) => void = () => undefined,
  onGap: (gap: AuditGap) => void = () => undefined,
): AsyncGenerator<AuditedAction> {
  const main: string[] = [];
  const unauthenticated: string[] = [];
  for (const file of files)
    ((await readFirstHashChainLink(file)).isUnauthenticated ? unauthenticated : main).push(file);
  yield* mergeByTime(
    queryLog(unauthenticated, query, onUnreadable, (gap) => onGap({ ...gap, log: 'unauthenticated' })),
    queryLog(main, query, onUnreadable, onGap),
  );
}

async function* mergeByTime(
  first: AsyncGenerator<AuditedAction>,
  second: AsyncGenerator<AuditedAction>,
): AsyncGenerator<AuditedAction> {
  try {
    let next = await first.next();
    for await (const action of second) {
      for (; next.done !== true && next.value.time <= action.time; next = await first.next()) yield next.value;
      yield action;
    }
    if (next.done !== true) yield next.value;
    yield* first;
  } finally {
    await first.return(undefined);
  }
}

/** Like {@link queryAuditTrail}, for the files of one log. */
async function* queryLog(
  files: readonly string[],
  query: AuditQuery,
  onUnreadable: (file: string, line: number) => void,
  onGap: (gap: AuditGap) => void,
): AsyncGenerator<AuditedAction> {
  const select = createAuditedActionSelector(query);
  const pending = new Map<string, AuditedAction>();
  let last = { file: '', text: '' };
  for await (const { text, fault, file, line } of readAuditTrail(files)) {
    const read = fault === undefined ? parseAuditedAction(text) : undefined;
    if (read === undefined) {
      onUnreadable(file, line);
      continue;
    }
    const first = file === last.file ? undefined : parseHashChainLink(text);
    const gap = first && findAuditGap(parseHashChainLink(last.text), first, query);
    if (gap !== undefined) onGap(gap);
    last = { file, text };
    const { requestId } = read.action;
    const { time } = pending.get(requestId) ?? read.action;
    pending.delete(requestId);
    const match = select({ ...read, action: { ...read.action, time } });
    if (match !== undefined && read.isRequest) pending.set(requestId, match);
    else if (match !== undefined) yield match;
    yield* listParts(read).flatMap((one) => select(one) ?? []);
    const [oldest] = pending.size > requestLinesAwaitingResponseMax ? pending.values() : [];
    if (oldest === undefined) continue;
    pending.delete(oldest.requestId);
    yield oldest;
  }
  yield* pending.values();
}

/**
 * Returns a function that returns a line's action if it matches `query`, as the searcher may see it.
 *
 * @throws {LockstepError} `invalid-input` if the outcome or the address is invalid.
 */
export function createAuditedActionSelector(query: AuditQuery): (line: ParsedAuditLine) => AuditedAction | undefined {
  const { tenantId, accessor } = query;
  const matches = createFilter(query);
  return ({ action, namespaceIds, kvMount, isInMainLog }) => {
    if (isInMainLog === true) return undefined;
    if (tenantId !== undefined && !namespaceIds.includes(tenantId)) return undefined;
    if (accessor !== undefined && action.accessor !== accessor) return undefined;
    // Redact before matching. Otherwise a path pattern would reveal an HMAC digit by digit.
    const visible = tenantId === undefined ? action : redact(action);
    return matches(visible, kvMount) ? visible : undefined;
  };
}

/** Removes all HMACs. A tenant can get any text hashed into a path, and all namespaces share the HMAC key. */
function redact(action: AuditedAction): AuditedAction {
  const fields = Object.entries(action).map(([name, text]) => [
    name,
    text.replaceAll(/(?<=hmac-sha256:)[\da-f]+/g, '…'),
  ]);
  return { ...action, ...Object.fromEntries(fields), accessor: '' };
}

const exactFilters = ['entity', 'displayName', 'role', 'user', 'spiffeId', 'outcome', 'requestId'] as const;

type ActionFilter = (action: AuditedAction, kvMount: string | undefined) => boolean;

function createFilter(query: AuditQuery): ActionFilter {
  const { operation, outcome, remoteAddress, sinceMs = -Infinity, untilMs = Infinity } = query;
  if (outcome !== undefined && !auditOutcomes.some((name) => name === outcome))
    throw fieldError('outcome', `must be one of ${auditOutcomes.join(', ')}`);
  if (remoteAddress !== undefined) requireCidr('remote_address', remoteAddress);
  const exact = exactFilters.filter((name) => query[name] !== undefined);
  const operations = operation === 'write' ? ['create', 'update'] : [operation];
  const names = (query.namespace ?? '').split('/').filter((name) => name !== '');
  const namespace = names.map((name) => `${name}/`).join('');
  const matchesPath = query.path === undefined ? undefined : createPathFilter(query.path, namespace);
  const hostNames = query.host === undefined ? undefined : listHostNames(query.host);
  return (action, kvMount) => {
    if (exact.some((name) => action[name] !== query[name])) return false;
    if (hostNames?.some((name) => name === action.host) === false) return false;
    if (operation !== undefined && !operations.includes(action.operation)) return false;
    if (!(action.namespace ?? 'root/').startsWith(namespace)) return false;
    if (matchesPath?.(action, kvMount) === false) return false;
    if (remoteAddress !== undefined && !isAddressInCidrs([remoteAddress], action.remoteAddress)) return false;
    const atMs = Date.parse(action.time);
    return atMs >= sinceMs && atMs < untilMs;
  };
}

/** A delivery records the name of its host. A service's own requests record that of the host's entity, `host-NAME`. */
function listHostNames(name: string): readonly string[] {
  return [name, `host-${name}`, name.replace(/^host-/, '')];
}

/** The segment that KV version 2 has between the mount and a secret's name. */
const kvSegmentPattern =
  /^(?:data|metadata|detailed-metadata|subkeys|delete|undelete|destroy|import|rollback|move|copy)\//;

/**
 * Uses the mount in each line, so it also works on files, in every namespace, and after a mount is moved or disabled.
 */
function createPathFilter(text: string, searchedNamespace: string): ActionFilter {
  const pattern = compilePathPattern(text);
  // The path of a list ends with a slash, which a pattern may omit.
  const matches = (path: string): boolean => pattern.test(path) || pattern.test(path.replace(/\/$/, ''));
  return ({ path, namespace = '' }, kvMount) => {
    const spellings = [path];
    if (kvMount !== undefined && path.startsWith(kvMount))
      spellings.push(kvMount + path.slice(kvMount.length).replace(kvSegmentPattern, ''));
    const prefixes = namespace === '' ? [''] : ['', namespace, namespace.slice(searchedNamespace.length)];
    return prefixes.some((prefix) => text.startsWith(prefix) && spellings.some((one) => matches(prefix + one)));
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

interface ParsedAuditLine {
  readonly isRequest: boolean;
  /** True for a line that only says that the main log has the request. */
  readonly isInMainLog?: boolean;
  readonly action: AuditedAction;
  /** IDs of the request's namespace and its ancestors below root. */
  readonly namespaceIds: readonly unknown[];
  /** Path of the request's mount within its namespace, if that is a KV mount or a forwarded one. */
  readonly kvMount?: string | undefined;
  /** Unchecked `AuditedDelivery` objects. */
  readonly deliveries?: unknown;
  /** The errors of a combined request's items, except for the one in `action`. */
  readonly itemErrors?: readonly string[];
}

/** Returns the further requests in a line: the reads of a delivery, or the refused items of a combined request. */
export function listParts(line: ParsedAuditLine): readonly ParsedAuditLine[] {
  const { action, itemErrors = [] } = line;
  if (itemErrors.length === 0) return listDeliveredReads(line);
  return itemErrors.map((error) => ({ ...line, action: { ...action, outcome: 'refused', error } }));
}

/**
 * Returns what a delivery has sent or refused, as the reads of its services. They share its ID and the host's accessor.
 */
function listDeliveredReads({ action, namespaceIds, deliveries }: ParsedAuditLine): readonly ParsedAuditLine[] {
  return asObjects(deliveries).flatMap((delivery) => {
    const spiffeId = asString(delivery['spiffe_id']);
    const service = {
      ...action,
      operation: 'read',
      displayName: asString(delivery['display_name'] ?? action.displayName),
      role: asString(delivery['role']),
      user: asString(delivery['role']),
      ...(spiffeId === '' ? {} : { spiffeId }),
      host: asString(delivery['host']),
      entity: asString(delivery['entity_id'] ?? action.entity),
    };
    return asObjects(delivery['reads'])
      .filter(({ held }) => held !== true)
      .map(({ path, mount, version, error }) => ({
        isRequest: false,
        action: {
          ...service,
          path: asString(path),
          ...(typeof version === 'number' && { version: `${version}` }),
          outcome: error === undefined ? 'succeeded' : 'refused',
          error: asString(error),
        },
        kvMount: asString(mount) || undefined,
        namespaceIds,
      }));
  });
}

/** The warning for a refused item of a combined request. The item's own result is hashed. */
const refusedItemPattern = /^request \d+ was refused: (.+)/s;

/** Parses a request or response line. Returns undefined if the text is not an audit line. */
export function parseAuditedAction(text: string): ParsedAuditLine | undefined {
  const line = parseAuditLine(text);
  if (line === undefined) return undefined;
  const auth = asObject(line['auth']);
  const request = asObject(line['request']);
  const isRequest = line['type'] === 'request';
  const { data, warnings, deliveries } = asObject(line['response']);
  const itemErrors = [warnings].flat().flatMap((one) => refusedItemPattern.exec(asString(one))?.[1] ?? []);
  // A combined request has not succeeded if all of its items were refused. The first item then represents it.
  const firstError = itemErrors.length === asObjects(asObject(data)['results']).length ? itemErrors.shift() : undefined;
  const error = asString(line['error_detail'] ?? line['error'] ?? firstError);
  const { id: namespaceId, path: namespacePath, ancestor_ids: ancestorIds } = asObject(request['namespace']);
  const namespace = asString(namespacePath);
  const login = asObject(line['login_failure'] ?? line['login']);
  const action: AuditedAction = {
    time: asString(line['time']),
    operation: asString(request['operation']),
    ...(namespace === '' ? {} : { namespace }),
    path: asString(request['path']),
    displayName: asString(auth['display_name']),
    role: asString(login['role']),
    user: asString(login['user']),
    ...(login['spiffe_id'] === undefined ? {} : { spiffeId: asString(login['spiffe_id']) }),
    ...(login['host'] === undefined ? {} : { host: asString(login['host']) }),
    entity: asString(auth['entity_id']),
    accessor: asString(auth['accessor']),
    remoteAddress: asString(request['remote_address']),
    requestId: asString(request['id']),
    outcome: isRequest ? 'unknown' : getOutcome(error),
    error,
  };
  const mayBeKv = ['kv', 'old-vault'].includes(asString(request['mount_type']));
  const kvMount = mayBeKv ? asString(request['mount_point']).slice(namespace.length) : undefined;
  return {
    isRequest,
    isInMainLog: line['type'] === 'authenticated',
    action,
    kvMount,
    deliveries,
    itemErrors,
    namespaceIds: [namespaceId, ...(Array.isArray(ancestorIds) ? ancestorIds : [])],
  };
}

const unknownOutcomeCodes = Object.entries(errorTable)
  .filter(([, { refused }]) => !refused)
  .map(([code]) => code);

/** Returns the outcome of a response. A logged error starts with its code. */
function getOutcome(error: string): AuditedAction['outcome'] {
  if (error === '') return 'succeeded';
  const [code = ''] = error.split(':', 1);
  return unknownOutcomeCodes.includes(code) ? 'unknown' : 'refused';
}

function asObject(value: unknown): { readonly [name: string]: unknown } {
  return isObject(value) ? value : {};
}

function asObjects(value: unknown): readonly ReturnType<typeof asObject>[] {
  return Array.isArray(value) ? value.map(asObject) : [];
}

function asString(value: unknown): string {
  return typeof value === 'string' ? value : '';
}
