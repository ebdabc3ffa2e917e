import { assertionPrefix, type ErrorCode, getErrorCode, LockstepError } from '@lockstep/contract/errors';
import { pino } from 'pino';
import { formatLogLine, type LogFormat } from './log-format.ts';
import { isLevelEnabled, LoggerLevels, type LoggerName, type LogLevel } from './log-levels.ts';
import { LogTail } from './log-tail.ts';

/** Fields of a log event. They must not contain secrets. Undefined fields are omitted. */
export type LogFields = { readonly [name: string]: string | number | boolean | undefined };

type LogMethod = (event: string, fields?: LogFields) => void;

/** The operational log: one line per event. */
export interface Logger {
  /**
   * Logs a failure that needs an operator's attention. Normal restarts, elections, upgrades and restores must not log
   * at this level.
   */
  readonly error: LogMethod;
  /** Logs an unusual condition that the node tolerates or retries. */
  readonly warn: LogMethod;
  /** Logs a routine change, such as a new leader. */
  readonly info: LogMethod;
  /** Logs details of individual requests and background tasks. */
  readonly debug: LogMethod;
  /** Logs periodic activity. */
  readonly trace: LogMethod;
  /** Returns whether an event of this level would reach the log output or a `sys/monitor` client. */
  readonly isEnabled: (level: LogLevel) => boolean;
  /** Returns the logger of a subsystem. */
  readonly named: (name: LoggerName) => Logger;
}

/** The `core` logger of a node, with the state that all of the node's loggers share. */
export interface RootLogger extends Logger {
  readonly levels: LoggerLevels;
  readonly format: LogFormat;
  readonly tail: LogTail;
}

/** Creates a node's logger, by default at level `info` in JSON. `write` receives each line, with its newline. */
export function createLogger(options: {
  readonly node: string;
  readonly level?: LogLevel | undefined;
  readonly format?: LogFormat | undefined;
  readonly wallMs: () => number;
  readonly write: (line: string) => void;
}): RootLogger {
  const { node, format = 'json', wallMs, write } = options;
  const levels = new LoggerLevels(options.level ?? 'info');
  const tail = new LogTail();
  let line = '';
  const encoder = pino(
    {
      base: null,
      level: 'trace',
      timestamp: () => `,"time":"${new Date(wallMs()).toISOString()}"`,
      formatters: { level: (level) => ({ level }) },
    },
    // Use a custom writer. pino's default writer retries synchronously if the pipe is full, which blocks the event
    // loop.
    {
      write: (encoded) => {
        line = encoded;
      },
    },
  );
  const named = (logger: LoggerName): Logger => {
    const isWritten = (level: LogLevel): boolean => isLevelEnabled(level, levels.get(logger));
    const isEnabled = (level: LogLevel): boolean => isWritten(level) || tail.accepts(level);
    const at =
      (level: LogLevel): LogMethod =>
      (event, fields) => {
        if (!isEnabled(level)) return;
        encoder[level]({ node, logger, event, ...fields });
        if (isWritten(level)) write(formatLogLine(line, format));
        tail.append(level, line);
      };
    const error = at('error');
    const warn = at('warn');
    const info = at('info');
    const debug = at('debug');
    const trace = at('trace');
    return { error, warn, info, debug, trace, isEnabled, named };
  };
  return { ...named('core'), levels, format, tail };
}

/**
 * Codes of the temporary errors that are expected during an election, restart or restore, or while the node is sealed
 * or its disk is full.
 */
const transientCodes: ReadonlySet<ErrorCode> = new Set([
  'contended',
  'deadline-exceeded',
  'disk-full',
  'failed-precondition',
  'no-leader',
  'outcome-unknown',
  'rate-limited',
  'sealed',
  'unavailable',
]);

/** Logs the failure of a task that will be retried: as a warning if the cause is transient, or else as an error. */
export function logTaskFailure(log: Logger, event: string, error: unknown): void {
  if (error instanceof LockstepError && transientCodes.has(error.code)) log.warn(event, { error: error.message });
  else log.error(event, toErrorLogFields(error));
}

/**
 * Returns log fields with an error's type, stack and causes. The message is included only if it is known to contain no
 * secret, because parsers, drivers and Node.js quote their input.
 */
export function toErrorLogFields(error: unknown): LogFields {
  const causes = error instanceof Error ? formatCauses(error.cause) : '';
  return { error: getSafeMessage(error), stack: getStackFrames(error), ...(causes === '' ? {} : { cause: causes }) };
}

/** Maximum number of causes logged, since the chain may be circular. */
const causesMax = 4;

function formatCauses(first: unknown): string {
  const messages: string[] = [];
  for (let cause = first; cause instanceof Error && messages.length < causesMax; cause = cause.cause)
    messages.push(getSafeMessage(cause));
  return messages.join(': ');
}

function getSafeMessage(error: unknown): string {
  if (!(error instanceof Error)) return `a value of type ${typeof error} was thrown instead of an error`;
  if (hasSafeMessage(error)) return error.message;
  const code = 'code' in error && plainName.test(String(error.code)) ? ` (${String(error.code)})` : '';
  return `${plainName.test(error.name) ? error.name : 'Error'}${code}`;
}

const plainName = /^[A-Za-z0-9_]{1,64}$/;

/**
 * Returns whether the message is known to contain no secret. This holds for Lockstep, system call, LevelDB, assertion
 * and consensus errors.
 */
function hasSafeMessage(error: Error): boolean {
  return (
    error instanceof LockstepError ||
    'syscall' in error ||
    (getErrorCode(error) ?? '').startsWith('LEVEL_') ||
    error.message.startsWith(assertionPrefix) ||
    /^[^\n]*\/core\/(?:src|dist)\//.test(getStackFrames(error))
  );
}

/** Returns an error's stack frames without the message, which may span several lines. */
function getStackFrames(error: unknown): string {
  if (!(error instanceof Error)) return '';
  const { stack = '', message } = error;
  // Skip the message first, because its lines may resemble stack frames.
  const lines = stack.slice(Math.max(0, stack.indexOf(message)) + message.length).split('\n');
  const lastMessageLine = lines.findLastIndex((line) => !stackFramePattern.test(line));
  return lines.slice(lastMessageLine + 1).join('\n');
}

/** A frame of the bundle has a line but no column. */
const stackFramePattern = /^ {4}at .*(?:(?::\d+|\.[cm]?[jt]s):\d+\)?|\(<anonymous>\)|\(native\)|\(index \d+\))$/;
