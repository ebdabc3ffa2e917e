import type { Reply } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { ignoreEmpty, type FieldSpec, textField } from '@lockstep/contract/fields';
import { createNodeRouteFactory, type NodeRoute } from '../../request/node-route.ts';
import { type LoggerName, loggerNames, type LogLevel, logLevels, parseLogLevel } from '../../telemetry/log-levels.ts';
import type { NodeContext } from '../node-context.ts';

const route = createNodeRouteFactory<NodeContext>();

const name = textField({ description: 'Name of the logger', required: true });
const level = logLevelField({ description: 'Log level: trace, debug, info, warn or error', required: true });

/** The routes that read this node's logs and change their levels. */
export const logRoutes: readonly NodeRoute<NodeContext>[] = [
  route.harmless({
    operation: 'read',
    path: 'loggers',
    summary: "Read the levels of this node's loggers",
    access: 'token',
    fields: {},
    handle: (node) => readLevels(node, loggerNames),
  }),
  route.reviewed({
    operation: 'write',
    path: 'loggers',
    summary: "Set the level of all of this node's loggers",
    access: 'token',
    fields: { level },
    handle: (node, values) => changeLevels(node, loggerNames, values.level),
  }),
  route.reviewed({
    operation: 'delete',
    path: 'loggers',
    summary: "Revert all of this node's loggers to the configured level",
    access: 'token',
    fields: {},
    handle: (node) => changeLevels(node, loggerNames, undefined),
  }),
  route.harmless({
    operation: 'read',
    path: 'loggers/:name',
    summary: 'Read the level of a logger',
    access: 'token',
    fields: { name },
    handle: (node, values) => readLevels(node, selectLogger(values.name)),
  }),
  route.reviewed({
    operation: 'write',
    path: 'loggers/:name',
    summary: 'Set the level of a logger',
    access: 'token',
    fields: { name, level },
    handle: (node, values) => changeLevels(node, selectLogger(values.name), values.level),
  }),
  route.reviewed({
    operation: 'delete',
    path: 'loggers/:name',
    summary: 'Revert a logger to the configured level',
    access: 'token',
    fields: { name },
    handle: (node, values) => changeLevels(node, selectLogger(values.name), undefined),
  }),
  route.harmless({
    operation: 'read',
    path: 'monitor/recent',
    restrictedBy: ['monitor'],
    summary: "Read this node's latest log lines",
    access: 'token',
    fields: {},
    handle: readRecentLines,
  }),
];

function readLevels({ log }: NodeContext, loggers: readonly LoggerName[]): Reply {
  return { data: Object.fromEntries(loggers.map((logger) => [logger, log.levels.get(logger)])) };
}

/** Sets the level of the loggers. If `to` is undefined, reverts them to the configured level. */
function changeLevels({ log }: NodeContext, loggers: readonly LoggerName[], to: LogLevel | undefined): Reply {
  if (loggers.length === 0)
    throw new LockstepError('invalid-input', `logger not found; choose from ${loggerNames.join(', ')}`);
  log.info('log-level-changed', { loggers: loggers.join(','), to: to ?? log.levels.configured });
  for (const logger of loggers) {
    if (to === undefined) log.levels.revert(logger);
    else log.levels.override(logger, to);
  }
  return {};
}

function selectLogger(selected: string): readonly LoggerName[] {
  return loggerNames.filter((logger) => logger === selected);
}

function readRecentLines({ log }: NodeContext): Reply {
  return { raw: { contentType: 'application/x-ndjson', body: Buffer.from(log.tail.formatRecent()) } };
}

/** Declares a field that accepts any spelling of a log level. An optional field defaults to `info`. */
export function logLevelField(options: {
  readonly description: string;
  readonly required: boolean;
}): FieldSpec<LogLevel> {
  const text = textField({ description: options.description, default: '' });
  const parse = (field: string, raw: unknown): LogLevel => {
    const parsed = parseLogLevel(text.parse(field, raw));
    if (parsed === undefined) throw fieldError(field, `must be one of ${logLevels.join(', ')}`);
    return parsed;
  };
  return { ...ignoreEmpty(text), isRequired: options.required, initial: 'info', takesEmpty: options.required, parse };
}
