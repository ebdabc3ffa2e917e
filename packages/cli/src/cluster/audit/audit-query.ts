import type { AuditQuery } from '@lockstep/audit/query-trail';
import { type AuditGap, describeAuditGap } from '@lockstep/audit/search-gaps';
import type { Command } from 'commander';
import { queryTimeRule, tryParseQueryTime } from '@lockstep/audit/query-time';
import { getStringArrayField, isJsonObject, type JsonObject } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import { createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import { findNamespaceSetting, type GlobalOptions, resolveOutputFormat } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { formatValue } from '../../program/output.ts';

export const auditFilesHelp = 'audit files from one node, in any order, optionally gzipped';

interface QueryOptions extends GlobalOptions {
  readonly path?: string;
  readonly operation?: string;
  readonly accessor?: string;
  readonly entity?: string;
  readonly displayName?: string;
  readonly role?: string;
  readonly user?: string;
  readonly spiffeId?: string;
  readonly host?: string;
  readonly outcome?: string;
  readonly remoteAddress?: string;
  readonly requestId?: string;
  readonly since?: string;
  readonly until?: string;
  readonly limit?: string;
  readonly node?: string;
}

export function buildAuditQueryCommand(connect: SessionFactory, terminal: Terminal): Command {
  return command(
    'query',
    'search the audit logs of all nodes, or audit files; exits with 2 if a node could not be searched',
    [
      "lockstep audit query --path 'secret/web/*' --operation read --since 24h",
      'lockstep audit query --user kim --outcome refused',
      'lockstep audit query --namespace shop --since 1h',
      'lockstep audit query --since 2026-03-01 --until 2026-03-02T12:00:00Z --format=json /var/log/lockstep/audit.log*',
    ],
  )
    .argument('[file...]', `${auditFilesHelp}; omit them to search the cluster`)
    .option(
      '--path <path>',
      'a pattern within any namespace: + matches one segment, a trailing * any suffix; a KV path may omit data/',
    )
    .option('--operation <name>', 'create, read, update, patch, delete, list, or write for create and update')
    .option(
      '--accessor <fingerprint>',
      "a token's hashed accessor (hmac-sha256:…); the cluster also accepts the plain accessor",
    )
    .option('--entity <id>', "the token's entity id")
    .option('--display-name <name>', "the token's display name")
    .option('--role <name>', 'the role of the token or the login')
    .option('--user <name>', 'the user of the token or the login')
    .option('--spiffe-id <id>', 'the SPIFFE ID with which the client logged in')
    .option('--host <name>', "the host on which a service ran, or the entity that minted the client's SVID")
    .option('--outcome <name>', 'succeeded, refused or unknown')
    .option('--remote-address <address>', "the client's IP address, or a CIDR block")
    .option('--request-id <id>', "the request's id, as in its response")
    .option('--since <time>', 'a date, a time with its zone, or how long ago: 2026-03-01, 2026-03-01T12:00:00Z, 24h')
    .option('--until <time>', 'the end time (exclusive), in the same formats as --since')
    .option('--limit <number>', 'the number of recent requests to return when searching the cluster', '50')
    .option('--node <name>', 'search only this node, by name or id')
    .action(async (files: readonly string[], _options: object, self: Command) => {
      const given: QueryOptions = self.optsWithGlobals();
      const options = { ...given, namespace: findNamespaceSetting(given, terminal) ?? '' };
      if (options.namespace !== '' && (given.namespace ?? given.ns) === undefined)
        terminal.printError(`Searching only the namespace ${options.namespace}; pass --namespace=/ for all.\n`);
      const asJson = resolveOutputFormat(options, terminal) === 'json';
      const print = (found: AuditMatch): void =>
        terminal.print(asJson ? `${JSON.stringify(found)}\n` : formatMatch(found));
      if (files.length > 0) return await searchFiles(files, options, { print, terminal });
      const { api, exitWith } = connect(self);
      const { matches, warnings, hasFailedNodes, firstPage, hasMore } = await searchCluster(api, options);
      for (const note of describeSearch(firstPage, options, matches.length, warnings.size === 0))
        terminal.printError(`${stripControlCharacters(note)}\n`);
      for (const found of matches) print(found);
      if (hasMore)
        terminal.printError(
          `Showing only the latest ${matches.length}; older requests may match. Raise --limit to see them.\n`,
        );
      for (const warning of warnings) terminal.printError(`WARNING! ${stripControlCharacters(warning)}\n`);
      if (hasFailedNodes) exitWith(remoteErrorExitCode);
    });
}

/** An audited request that matches the query, with the field names of `sys/audit-query`. */
type AuditMatch = { readonly [name: string]: string };

async function searchFiles(
  files: readonly string[],
  options: QueryOptions,
  { print, terminal }: { readonly print: (found: AuditMatch) => void; readonly terminal: Terminal },
): Promise<void> {
  if (options.node !== undefined) throw createLocalError('--node cannot be combined with files');
  const query = buildQuery(options);
  const { readFirstHashChainLink } = await import('@lockstep/audit/read-trail');
  const { formatAuditedAction, queryAuditTrail } = await import('@lockstep/audit/query-trail');
  let unreadable = 0;
  let gaps: AuditGap[] = [];
  const addGap = (gap: AuditGap): void => void gaps.push(gap);
  await withFileErrorsAsCliErrors(async () => {
    const sorted = await sortAuditFiles(files);
    let isEmpty = true;
    // Print matches as they are found, because the files may not fit in memory.
    for await (const action of queryAuditTrail(sorted, query, () => unreadable++, addGap)) {
      print(formatAuditedAction(action));
      isEmpty = false;
    }
    // The files may be an extract. What precedes them matters only for an empty result, or a period that includes it.
    if (!isEmpty && query.sinceMs === undefined) gaps = gaps.filter(({ from }) => from !== '');
    if (!isEmpty) return;
    const { time } = await readFirstHashChainLink(sorted[0] ?? '');
    const period = describePeriod(time, options, 'their end', gaps.length === 0);
    const path = query.path === undefined ? '' : ` for ${query.path} (on a KV mount, with or without data/)`;
    terminal.printError(`No requests match. Searched only these files${path}, ${period}.\n`);
  });
  for (const gap of gaps) terminal.printError(`WARNING! ${stripControlCharacters(describeAuditGap(gap))}\n`);
  if (unreadable > 0)
    terminal.printError(`WARNING! ${unreadable} lines are not valid audit lines: lockstep audit verify lists them\n`);
}

/** Says which paths the cluster searched, and what an empty result covers. */
function describeSearch(
  page: JsonObject,
  options: QueryOptions,
  matchCount: number,
  isWhole: boolean,
): readonly string[] {
  const [apiPath, shortPath] = getStringArrayField(page, 'paths');
  const others = shortPath === undefined ? '' : ', and the same name under metadata/, destroy/ and the other KV paths';
  const namesPath = apiPath !== undefined && (apiPath !== options.path || matchCount === 0);
  const notes = namesPath ? [`Searched for ${apiPath}${others}.`] : [];
  if (matchCount > 0) return notes;
  const nodes = [page['nodes']]
    .flat()
    .filter(isJsonObject)
    .map(
      ({ name, log_start_time: start }) =>
        `  searched ${formatValue(name)} ${describePeriod(formatValue(start), options, 'now', isWhole)}`,
    );
  return [...notes, 'No requests match.', ...nodes];
}

function describePeriod(logStartTime: string, { since, until }: QueryOptions, end: string, isWhole: boolean): string {
  const format = (ms: number): string => new Date(ms).toISOString();
  const startMs = Date.parse(logStartTime);
  const sinceMs = parseTimeOption('since', since || undefined) ?? -Infinity;
  const untilMs = parseTimeOption('until', until || undefined);
  const to = `to ${untilMs === undefined ? end : format(untilMs)}`;
  if (Number.isNaN(startMs)) return `from an unknown time ${to}`;
  if (startMs >= (untilMs ?? Infinity)) return `but the oldest available line is from ${format(startMs)}`;
  if (sinceMs > startMs) return `from ${format(sinceMs)} ${to}`;
  return `from ${format(startMs)}${isWhole ? ' (the start of the log)' : ''} ${to}`;
}

/**
 * Returns the most recent matching requests, oldest first, and a warning for each node or period that was not searched.
 */
async function searchCluster(
  api: ApiClient,
  options: QueryOptions,
): Promise<{
  readonly matches: readonly AuditMatch[];
  readonly warnings: ReadonlySet<string>;
  readonly hasFailedNodes: boolean;
  readonly firstPage: JsonObject;
  readonly hasMore: boolean;
}> {
  const { path, operation, accessor, role, user, outcome, since, until, node } = options;
  const limit = Number(options.limit);
  if (!Number.isSafeInteger(limit) || limit < 1) throw createLocalError('limit must be a positive integer');
  const isFromRoot = await mayUseRootNamespace(api);
  const filters = {
    path,
    operation,
    accessor,
    role,
    user,
    outcome,
    since,
    until,
    node,
    host: options.host,
    spiffe_id: options.spiffeId,
    entity_id: options.entity,
    display_name: options.displayName,
    remote_address: options.remoteAddress,
    request_id: options.requestId,
    namespace: isFromRoot ? options.namespace : undefined,
  };
  const input = Object.fromEntries(Object.entries(filters).filter(([, value]) => Boolean(value)));
  const scoped = isFromRoot ? api.inNamespace('/') : api;
  const found: AuditMatch[] = [];
  const warnings = new Set<string>();
  let hasFailedNodes = false;
  let after = '';
  let firstPage: JsonObject = {};
  do {
    const pageLimit = Math.min(limit - found.length, pageMax);
    const { data, ...page } = await scoped.call('read', 'sys/audit-query', { ...input, after, limit: pageLimit });
    if (after === '') firstPage = data ?? {};
    for (const warning of page.warnings) warnings.add(warning);
    hasFailedNodes ||= Array.isArray(data?.['failed_nodes']) && data['failed_nodes'].length > 0;
    const requests = Array.isArray(data?.['requests']) ? data['requests'] : [];
    for (const request of requests)
      if (isJsonObject(request))
        found.push(Object.fromEntries(Object.entries(request).map(([name, value]) => [name, formatValue(value)])));
    after = formatValue(data?.['next'] ?? '');
  } while (after !== '' && found.length < limit);
  return { matches: found.toReversed(), warnings, hasFailedNodes, firstPage, hasMore: after !== '' };
}

/**
 * Reports whether the token belongs to the root namespace. A search from there also has accessors and covers deleted
 * and locked namespaces.
 */
async function mayUseRootNamespace(api: ApiClient): Promise<boolean> {
  if (api.namespace === '') return true;
  // Without the default policy, a token cannot look itself up. The search then reports any error.
  const self = await api
    .inNamespace('/')
    .call('read', 'auth/token/lookup-self')
    .catch(() => undefined);
  return self !== undefined && formatValue(self.data?.['namespace_path'] ?? '') === '';
}

/** Maximum page size of `sys/audit-query`. */
const pageMax = 200;

function buildQuery(options: QueryOptions): AuditQuery {
  const { namespace, path, operation, accessor, entity, displayName, since, until } = options;
  const { role, user, spiffeId, host, outcome, remoteAddress, requestId } = options;
  if (accessor !== undefined && !accessor.startsWith('hmac-sha256:'))
    throw createLocalError(
      'accessor must be a fingerprint, hmac-sha256:…, which lockstep write sys/audit-hash/file input=… gives',
    );
  return {
    namespace,
    path: path?.replace(/^\/+/, ''),
    operation,
    accessor,
    entity,
    displayName,
    role,
    user,
    spiffeId,
    host,
    outcome,
    remoteAddress,
    requestId,
    sinceMs: parseTimeOption('since', since),
    untilMs: parseTimeOption('until', until),
  };
}

function parseTimeOption(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const ms = tryParseQueryTime(text, Date.now());
  if (ms === undefined) throw createLocalError(`${option} ${queryTimeRule}, not "${text}"`);
  return ms;
}

function formatMatch(found: AuditMatch): string {
  const { time, display_name: name, remote_address: address, operation = '', outcome, error, node } = found;
  const version = found['version'] === undefined ? '' : ` (version ${found['version']})`;
  const path = `${found['namespace'] ?? ''}${found['path']}${version}`;
  const origin = node === undefined ? time : `${time}  ${node}`;
  const reason = error === '' ? '' : `: ${error}`;
  const login = ['user', 'role', 'spiffe_id', 'host'].flatMap((field) =>
    found[field] ? `${field}=${found[field]}` : [],
  );
  const client = [name === '' ? 'unknown' : name, ...login].join(' ');
  return `${stripControlCharacters(`${origin}  ${client} (${address})  ${operation.padEnd(6)}  ${path}  ${outcome}${reason}`)}\n`;
}

/** Replaces control and format characters, with which an untrusted name or path could alter or reorder the line. */
function stripControlCharacters(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}]/gu, ' ');
}

/** Returns the files that the user named, oldest first. Throws if one is not an audit log. */
export async function sortAuditFiles(files: readonly string[]): Promise<readonly string[]> {
  const { requireAuditFile } = await import('@lockstep/audit/require-audit-file');
  const { sortFilesOldestFirst } = await import('@lockstep/audit/read-trail');
  for (const file of files) await requireAuditFile(file);
  return await sortFilesOldestFirst(files);
}

/** Runs `read` and converts file system errors to one-line CLI failures. */
export async function withFileErrorsAsCliErrors<T>(read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (cause) {
    if (cause instanceof Error && 'code' in cause) throw createLocalError(cause.message);
    throw cause;
  }
}
