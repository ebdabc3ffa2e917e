import { brokenInvariant, LockstepError } from '@lockstep/contract/errors';
import { pino } from 'pino';

export type LogFields = { readonly [name: string]: string | number | boolean };

/** One line of JSON on standard error for each decision that an operator may need at 3 a.m. Fields hold no secret. */
export interface Log {
  readonly info: (event: string, fields?: LogFields) => void;
  readonly error: (event: string, fields?: LogFields) => void;
}

export function openLog(options: {
  readonly node: string;
  readonly wallMs: () => number;
  readonly write: (line: string) => void;
}): Log {
  const { node, wallMs, write } = options;
  const logger = pino(
    {
      base: null,
      timestamp: () => `,"time":"${new Date(wallMs()).toISOString()}"`,
      formatters: { level: (level) => ({ level }) },
    },
    // pino's default destination retries a full pipe synchronously, which would block the event loop.
    { write },
  );
  return {
    info: (event, fields) => logger.info({ node, event, ...fields }),
    error: (event, fields) => logger.error({ node, event, ...fields }),
  };
}

/**
 * What a fault may say in the log: its kind, its place, and its words only where they hold no secret. Parsers, drivers and Node itself
 * quote what they were given.
 */
export function faultFields(error: unknown): LogFields {
  const causes = error instanceof Error ? causesOf(error.cause) : '';
  return { error: wordsOf(error), stack: placeOf(error), ...(causes === '' ? {} : { cause: causes }) };
}

/** A chain of causes may be a ring. */
const causesMax = 4;

function causesOf(first: unknown): string {
  const said: string[] = [];
  for (let cause = first; cause instanceof Error && said.length < causesMax; cause = cause.cause)
    said.push(wordsOf(cause));
  return said.join(': ');
}

function wordsOf(error: unknown): string {
  if (!(error instanceof Error)) return `a value of type ${typeof error} was thrown instead of an error`;
  if (hasSafeWords(error)) return error.message;
  const code = 'code' in error && plainName.test(String(error.code)) ? ` (${String(error.code)})` : '';
  return `${plainName.test(error.name) ? error.name : 'Error'}${code}`;
}

const plainName = /^[A-Za-z0-9_]{1,64}$/;

/** Our refusals hold no secret, the system's errors name a call and a path, LevelDB's a file; and consensus knows none. */
function hasSafeWords(error: Error): boolean {
  return (
    error instanceof LockstepError ||
    'syscall' in error ||
    ('code' in error && String(error.code).startsWith('LEVEL_')) ||
    error.message.startsWith(brokenInvariant) ||
    /^[^\n]*\/core\/(?:src|dist)\//.test(placeOf(error))
  );
}

/** The lines of the stack that are places: what stands before them is the message, which may have lines as well. */
function placeOf(error: unknown): string {
  if (!(error instanceof Error)) return '';
  const { stack = '', message } = error;
  // A message may have lines that look like places.
  const lines = stack.slice(Math.max(0, stack.indexOf(message)) + message.length).split('\n');
  const words = lines.findLastIndex((line) => !place.test(line));
  return lines.slice(words + 1).join('\n');
}

const place = /^ {4}at .*(?::\d+:\d+\)?|\(<anonymous>\)|\(native\)|\(index \d+\))$/;
