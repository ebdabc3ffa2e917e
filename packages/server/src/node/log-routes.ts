import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { parseFields } from '@lockstep/contract/fields';
import { rootNamespace } from '@lockstep/contract/ids';
import type { ApiRequest, ApiResponse } from '../request/api-request.ts';
import { loggerFields } from '../request/describe/node-paths.ts';
import { requireCapability } from '../request/require-capability.ts';
import { type LoggerName, loggerNames, type LogLevel, logLevels, parseLogLevel } from '../telemetry/log-levels.ts';
import type { NodeContext } from './node-context.ts';
import type { MaybeScopedRequest } from '../request/scope.ts';

const loggersPath = /^sys\/loggers(?:\/(.+))?$/;

/** Returns the handler for `sys/loggers` or `sys/loggers/:name`, or undefined for any other request. */
export function matchLoggersRoute({
  operation,
  path,
}: Pick<ApiRequest, 'operation' | 'path'>):
  | ((node: NodeContext, request: ApiRequest) => Promise<ApiResponse>)
  | undefined {
  if (!loggersPath.test(path)) return undefined;
  if (operation === 'read') return readLevels;
  return operation === 'write' || operation === 'delete' ? changeLevels : undefined;
}

async function readLevels(node: NodeContext, request: ApiRequest): Promise<ApiResponse> {
  await requireCapability(node, request, ['read']);
  const data = Object.fromEntries(selectLoggers(request).map((name) => [name, node.log.levels.get(name)]));
  return { kind: 'reply', requestId: request.requestId, reply: { data } };
}

async function changeLevels(node: NodeContext, request: ApiRequest): Promise<ApiResponse> {
  const isRevert = request.operation === 'delete';
  await requireCapability(node, request, [isRevert ? 'delete' : 'update']);
  const level = isRevert ? undefined : requireLogLevel('level', parseFields(loggerFields, request.data).values.level);
  const names = selectLoggers(request);
  if (names.length === 0)
    throw new LockstepError('invalid-input', `logger not found; choose from ${loggerNames.join(', ')}`);
  const { levels } = node.log;
  node.log.info('log-level-changed', { loggers: names.join(','), to: level ?? levels.configured });
  for (const name of names) {
    if (level === undefined) levels.revert(name);
    else levels.override(name, level);
  }
  return { kind: 'reply', requestId: request.requestId, reply: {} };
}

function selectLoggers({ path }: ApiRequest): readonly LoggerName[] {
  const selected = loggersPath.exec(path)?.[1];
  return loggerNames.filter((name) => selected === undefined || name === selected);
}

/** Parses a request field. Throws `invalid-input` for an unknown level. */
export function requireLogLevel(field: string, text: string): LogLevel {
  const level = parseLogLevel(text);
  if (level === undefined) throw fieldError(field, `must be one of ${logLevels.join(', ')}`);
  return level;
}

/** Serves `sys/monitor/recent`: the log lines that this node keeps in memory, as one JSON object per line. */
export async function handleRecentLogLines(node: NodeContext, request: ApiRequest): Promise<ApiResponse> {
  await requireCapability(node, request, ['read']);
  const raw = { contentType: 'application/x-ndjson', body: Buffer.from(node.log.tail.listRecent().join('')) };
  return { kind: 'reply', requestId: request.requestId, reply: { raw } };
}

/** Serves `sys/login-failures`. It needs `sudo`, because the reasons show which users and roles exist. */
export async function handleLoginFailures(node: NodeContext, request: MaybeScopedRequest): Promise<ApiResponse> {
  await requireCapability(node, request, ['read', 'sudo']);
  const data = {
    node: node.config.node.name,
    failures: node.host.loginFailures.listRecent(request.scope?.id ?? rootNamespace),
  };
  return { kind: 'reply', requestId: request.requestId, reply: { data } };
}
