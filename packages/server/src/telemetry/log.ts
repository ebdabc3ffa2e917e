import { assertionPrefix, LockstepError } from '@lockstep/contract/errors';
import { pino } from 'pino';

export type LogFields = { readonly [name: string]: string | number | boolean };

/** The operational log: one JSON line per event on standard error. Fields must not contain secrets. */
export interface Logger {
  readonly info: (event: string, fields?: LogFields) => void;
  readonly error: (event: string, fields?: LogFields) => void;
}

export function createLogger(options: {
  readonly node: string;
  readonly wallMs: () => number;
  readonly write: (line: string) => void;
}): Logger {
  const { node, wallMs, write } = options;
  const logger = pino(
    {
      base: null,
      timestamp: () => `,"time":"${new Date(wallMs()).toISOString()}"`,
      formatters: { level: (level) => ({ level }) },
    },
    // Use a custom writer. pino's default writer retries synchronously if the pipe is full, which blocks the event
    // loop.
    { write },
  );
  return {
    info: (event, fields) => logger.info({ node, event, ...fields }),
    error: (event, fields) => logger.error({ node, event, ...fields }),
  };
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
    ('code' in error && String(error.code).startsWith('LEVEL_')) ||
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

const stackFramePattern = /^ {4}at .*(?::\d+:\d+\)?|\(<anonymous>\)|\(native\)|\(index \d+\))$/;
