import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { pipeline } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { createGunzip } from 'node:zlib';
import { getErrorCode, LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { tryParseJsonObject } from '@lockstep/contract/json';
import { auditLineCharsMax } from './limits.ts';

/**
 * Characters at the end of an audit file that a reader recognizes if the next file repeats them.
 * Fits four full batches.
 */
const repeatedAuditCharsMax = 16 * 1024 * 1024;

/** The fields that link an audit line to its predecessor in the hash chain. */
export interface HashChainLink {
  readonly run: string;
  /** True for a line of a device's unauthenticated log. */
  readonly isUnauthenticated: boolean;
  readonly sequence: number;
  readonly previous: string;
  readonly lost: readonly (readonly [number, number])[];
  /** The line's timestamp, unparsed. */
  readonly time: string;
}

/** Parses an audit line. Returns undefined unless it is a JSON object with a valid `chain` field. */
export function parseAuditLine(text: string): { readonly [member: string]: unknown } | undefined {
  const line = tryParseJsonObject(text);
  return line !== undefined && extractChainLink(line) !== undefined ? line : undefined;
}

export function parseHashChainLink(text: string): HashChainLink | undefined {
  const line = tryParseJsonObject(text);
  return line === undefined ? undefined : extractChainLink(line);
}

function extractChainLink({ chain, time }: { readonly [member: string]: unknown }): HashChainLink | undefined {
  if (!isObject(chain)) return undefined;
  const { run, log, sequence, previous, lost } = chain;
  if (typeof run !== 'string' || typeof previous !== 'string' || typeof sequence !== 'number') return undefined;
  if (!Number.isSafeInteger(sequence) || sequence < 1) return undefined;
  const isUnauthenticated = log === 'unauthenticated';
  return { run, isUnauthenticated, sequence, previous, lost: parseLostRanges(lost), time: String(time) };
}

function parseLostRanges(lost: unknown): readonly (readonly [number, number])[] {
  if (!Array.isArray(lost)) return [];
  return lost.flatMap((range: unknown) => {
    if (!Array.isArray(range)) return [];
    const [from, to]: readonly unknown[] = range;
    return typeof from === 'number' && typeof to === 'number' ? [[from, to] as const] : [];
  });
}

/** Removes the prefix that a device may prepend for log collectors. */
export function stripLinePrefix(text: string): string {
  return text.startsWith('{') ? text : text.slice(Math.max(0, text.indexOf('{"time":"')));
}

export interface RawAuditLine {
  /** Line content, without the device prefix and the newline. */
  readonly text: string;
  readonly prefix: string;
  /** Reason why the line is incomplete. If set, the rest of the file is unreadable. */
  readonly fault: string | undefined;
}

/**
 * Streams the lines of a plain or gzip-compressed file in bounded memory. Throws `unavailable` if the file cannot be
 * read.
 */
export async function* readAuditLines(file: string): AsyncGenerator<RawAuditLine> {
  const decoder = new StringDecoder('utf8');
  let rest = '';
  try {
    for await (const chunk of await openAuditStream(file)) {
      const lines = (rest + decoder.write(chunk)).split('\n');
      rest = lines.pop() ?? '';
      for (const whole of lines) {
        const text = stripLinePrefix(whole);
        yield { text, prefix: whole.slice(0, whole.length - text.length), fault: undefined };
      }
      if (rest.length <= auditLineCharsMax) continue;
      yield {
        text: '',
        prefix: '',
        fault: `has more than ${auditLineCharsMax} characters: the rest of the file was not read`,
      };
      return;
    }
  } catch (cause) {
    const code = getErrorCode(cause) ?? 'unreadable';
    if (!code.startsWith('Z_'))
      throw new LockstepError('unavailable', `audit file ${file} can't be read (${code})`, { cause });
    const fault = `cannot be decompressed (${code}): the file is corrupt or truncated from here on`;
    yield { text: rest, prefix: '', fault };
    return;
  }
  if (rest !== '') yield { text: rest, prefix: '', fault: 'is truncated: it does not end in a newline' };
}

/**
 * Streams the lines of consecutive files, each with its line number. If a file was compressed while the node wrote to
 * it, the next file can start with copies of its last lines. Those copies are skipped.
 */
export async function* readAuditTrail(
  files: readonly string[],
): AsyncGenerator<RawAuditLine & { readonly file: string; readonly line: number }> {
  let previousEnd = new Set<string>();
  for (const file of files) {
    let end: { older: string[]; newer: string[]; chars: number } = { older: [], newer: [], chars: 0 };
    let line = 0;
    for await (const read of readAuditLines(file)) {
      line++;
      const whole = read.prefix + read.text;
      if (end.chars > repeatedAuditCharsMax) end = { older: end.newer, newer: [], chars: 0 };
      if (read.fault === undefined) end.newer.push(whole);
      end.chars += whole.length + 1;
      if (previousEnd.size > 0) {
        if (read.fault === undefined && previousEnd.delete(whole)) continue;
        previousEnd.clear();
      }
      yield { ...read, file, line };
    }
    previousEnd = new Set([...end.older, ...end.newer]);
  }
}

/** Streams the bytes of a file, decompressed if necessary. */
export async function openAuditStream(file: string): Promise<AsyncIterable<Buffer>> {
  const isCompressed = await isGzip(file);
  const bytes = createReadStream(file, { highWaterMark: readBytes });
  if (!isCompressed) return bytes;
  // The callback can ignore errors, because the returned stream also emits them.
  return pipeline(bytes, createGunzip({ chunkSize: readBytes }), () => undefined);
}

const readBytes = 256 * 1024;

/** Detects gzip by its magic bytes, because the file may have any name. */
async function isGzip(file: string): Promise<boolean> {
  const handle = await open(file);
  try {
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(2), 0, 2, 0);
    return bytesRead === 2 && buffer[0] === 0x1f && buffer[1] === 0x8b;
  } finally {
    await handle.close();
  }
}

/**
 * Sorts one node's audit files in write order, ignoring their names. Files of the same hash chain are ordered by
 * sequence number, because the clock can go backwards. The files of the unauthenticated log come last.
 */
export async function sortFilesOldestFirst(files: readonly string[]): Promise<readonly string[]> {
  const firstLinks = await Promise.all(files.map(async (file) => ({ file, ...(await readFirstHashChainLink(file)) })));
  const runTimes = new Map<string, string>();
  for (const { run, time } of firstLinks) {
    const known = runTimes.get(run);
    if (known === undefined || time < known) runTimes.set(run, time);
  }
  const getRunStart = (run: string): string => runTimes.get(run) ?? '';
  return firstLinks
    .toSorted((a, b) => {
      if (a.isUnauthenticated !== b.isUnauthenticated) return a.isUnauthenticated ? 1 : -1;
      if (a.run === b.run) return a.sequence - b.sequence;
      return getRunStart(a.run) < getRunStart(b.run) ? -1 : 1;
    })
    .map(({ file }) => file);
}

/**
 * Returns the hash chain fields of the file's first valid line. If there is none, returns a placeholder that sorts
 * last.
 */
export async function readFirstHashChainLink(file: string): Promise<Omit<HashChainLink, 'previous' | 'lost'>> {
  for await (const { text, fault } of readAuditLines(file)) {
    const link = fault === undefined ? parseHashChainLink(text) : undefined;
    if (link === undefined) continue;
    return link;
  }
  return { run: '', isUnauthenticated: false, sequence: 0, time: '~' };
}
