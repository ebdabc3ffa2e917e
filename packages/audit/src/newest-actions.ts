import { fieldError } from '@lockstep/contract/errors';
import { listFilesNewestFirst } from './file/rotated-files.ts';
import { requestLinesAwaitingResponseMax } from './limits.ts';
import { resolveAuditFile, readAuditLinesFromOffset } from './read-lines-from.ts';
import {
  listParts,
  parseAuditedAction,
  type AuditedAction,
  createAuditedActionSelector,
  type AuditQuery,
} from './query-trail.ts';
import { parseHashChainLink, readFirstHashChainLink, stripLinePrefix } from './read-trail.ts';
import { type AuditGap, findAuditGap, type GapQuery } from './search-gaps.ts';

/** Size of the blocks in which an audit file is searched, newest first. One block holds about 10,000 lines. */
export const auditSearchBlockBytes: number = 8 * 1024 * 1024;
/** Maximum bytes searched per page, about one second of work. A compressed file is always searched in full. */
const searchBytesPerPageMax = 64 * 1024 * 1024;
/**
 * Maximum extra lines that an audit search reads to find the response to a request. Covers a few seconds of logging at
 * peak load.
 */
const linesScannedForAuditResponseMax = 20_000;

export interface AuditPageQuery extends AuditQuery, GapQuery {
  readonly limit: number;
  /** Cursor from the `next` field of the previous page. */
  readonly after?: string | undefined;
  /**
   * ID of the request that runs this query. That request is excluded from the results, because it has no response yet.
   */
  readonly except?: string | undefined;
  readonly signal: AbortSignal;
}

/**
 * One page of audit query results, ordered by when each response was logged. For a request without a response, the
 * request line is used instead.
 */
export interface AuditActionsPage {
  /** Matching requests with their outcomes, newest first. */
  readonly actions: readonly AuditedAction[];
  /** For each action, the cursor of a page that starts with that action. */
  readonly cursors: readonly string[];
  /**
   * Timestamp of the point in the log where the search stopped, in milliseconds since the Unix epoch. Later pages
   * contain older requests.
   */
  readonly reachedMs: number;
  /**
   * Cursor for the next page, or undefined at the end of the log. Even a short or empty page has a cursor if the search
   * stopped at its byte limit.
   */
  readonly next: string | undefined;
  /** The gaps that the search has passed, newest first. */
  readonly gaps?: readonly AuditGap[];
}

/**
 * The distance between the offsets of a line's parts, so that a page can end within a line.
 * A line has fewer than 1,024.
 */
const readOffsetStep = 1 / 1024;

interface Match {
  readonly offset: number;
  readonly action: AuditedAction;
}

/**
 * A position in a backward search of the audit log. Lines that start before offset `end` have not been searched yet.
 */
interface Position {
  readonly file: number;
  readonly end: number;
}

/**
 * Returns one page of matching requests from an audit file and its rotated files, newest first.
 *
 * @throws {LockstepError} `invalid-input` if the cursor is malformed or its file was deleted.
 */
export async function listNewestAuditedActions(path: string, query: AuditPageQuery): Promise<AuditActionsPage> {
  for (;;) {
    const files = await listFilesNewestFirst(path);
    const page = await search(files, query);
    const now = await listFilesNewestFirst(path);
    // Return the page only if no file was rotated during the search. Otherwise search again.
    if (now.length === files.length && now.every((name, offset) => name === files[offset])) return page;
    query.signal.throwIfAborted();
  }
}

/**
 * Returns the time of the oldest line in an audit file and its rotated files (RFC 3339), or an empty string if there is
 * none.
 */
export async function readAuditLogStartTime(path: string): Promise<string> {
  const oldest = (await listFilesNewestFirst(path)).at(-1) ?? path;
  const { sequence, time } = await readFirstHashChainLink((await resolveAuditFile(oldest)).name);
  return sequence === 0 ? '' : time;
}

async function search(files: readonly string[], query: AuditPageQuery): Promise<AuditActionsPage> {
  const { limit, after, sinceMs = -Infinity } = query;
  const actions: AuditedAction[] = [];
  const cursors: string[] = [];
  const gaps: AuditGap[] = [];
  const checkStart = async (file: number, precedingLine: string): Promise<void> => {
    const first = await readFirstHashChainLink((await resolveAuditFile(files[file] ?? '')).name);
    const gap = findAuditGap(parseHashChainLink(stripLinePrefix(precedingLine)), first, query);
    if (gap !== undefined) gaps.push(gap);
  };
  let position = after === undefined ? { file: 0, end: Infinity } : await decodeCursor(files, after);
  let leftBytes = searchBytesPerPageMax;
  while (position.file < files.length) {
    const block = await findPreviousBlock(files, position);
    const { found, beganMs, readBytes, lastLine } = await searchBlock(files, { ...block, end: position.end }, query);
    if (position.file > 0 && position.end === Infinity) await checkStart(position.file - 1, lastLine);
    const taken = found.slice(0, limit - actions.length);
    actions.push(...taken.map(({ action }) => action));
    const encode = await createCursorEncoder(files, position.file);
    cursors.push(...taken.map(({ offset }) => encode(offset + readOffsetStep)));
    const last = taken.at(-1);
    if (last !== undefined && actions.length === limit)
      return { actions, cursors, gaps, reachedMs: Date.parse(last.action.time), next: encode(last.offset) };
    if (beganMs < sinceMs) break;
    position = block.from > 0 ? { file: position.file, end: block.from } : { file: position.file + 1, end: Infinity };
    leftBytes -= readBytes;
    if (leftBytes <= 0 && position.file < files.length) {
      const next = (await createCursorEncoder(files, position.file))(position.end);
      return { actions, cursors, gaps, reachedMs: Math.min(beganMs, Number.MAX_SAFE_INTEGER), next };
    }
  }
  if (position.file === files.length) await checkStart(files.length - 1, '');
  return { actions, cursors, gaps, reachedMs: 0, next: undefined };
}

interface Block {
  readonly file: number;
  readonly from: number;
  readonly end: number;
}

/**
 * Returns the next byte range to search, which ends at the given position. A compressed file is searched as one range.
 */
async function findPreviousBlock(files: readonly string[], { file, end }: Position): Promise<Omit<Block, 'end'>> {
  const { bytes = 0 } = await resolveAuditFile(files[file] ?? '');
  return { file, from: Math.max(0, Math.min(Math.ceil(end), bytes) - auditSearchBlockBytes) };
}

interface BlockResult {
  /** Matches in the block, newest first. */
  readonly found: readonly Match[];
  readonly beganMs: number;
  readonly readBytes: number;
  /** The last valid line that was read in the block, or an empty string. */
  readonly lastLine: string;
}

async function searchBlock(files: readonly string[], block: Block, query: AuditPageQuery): Promise<BlockResult> {
  const { limit, untilMs = Infinity, except, signal } = query;
  const select = createAuditedActionSelector(query);
  const unanswered = new Map<string, Match>();
  let answered: Match[] = [];
  let beganMs = Infinity;
  let readBytes = 0;
  let linesAfter = 0;
  let lastLine = '';
  for await (const { file, offset, text } of readAuditLinesFromOffset(files, block.file, block.from)) {
    const isWithin = file === block.file && offset < block.end;
    // Read past the end of the block while requests are unanswered, because their responses may be in the next block.
    if (!isWithin && (unanswered.size === 0 || ++linesAfter > linesScannedForAuditResponseMax)) break;
    signal.throwIfAborted();
    readBytes += text.length;
    const read = parseAuditedAction(stripLinePrefix(text));
    if (read === undefined) continue;
    if (isWithin) lastLine = text;
    const { isRequest, action } = read;
    if (beganMs === Infinity) beganMs = Date.parse(action.time);
    if (beganMs >= untilMs) break;
    if (!isRequest) unanswered.delete(action.requestId);
    if (!isWithin || action.requestId === except) continue;
    for (const [index, one] of [read, ...listParts(read)].entries()) {
      const match = select(one);
      const position = offset + index * readOffsetStep;
      if (match === undefined || position >= block.end) continue;
      if (isRequest) unanswered.set(action.requestId, { offset, action: match });
      else answered.push({ offset: position, action: match });
    }
    // Discard older matches that cannot fit on the page.
    if (answered.length > 2 * limit) answered = answered.slice(-limit);
    if (unanswered.size > limit + requestLinesAwaitingResponseMax)
      unanswered.delete(unanswered.keys().next().value ?? '');
  }
  const found = [...answered, ...unanswered.values()].toSorted((a, b) => b.offset - a.offset);
  return { found, beganMs, readBytes, lastLine };
}

/**
 * Returns a function that encodes an offset in a file as a page cursor. The file is identified by its first line,
 * because rotation renames it.
 */
async function createCursorEncoder(files: readonly string[], file: number): Promise<(end: number) => string> {
  const { run, sequence } = await readFirstHashChainLink((await resolveAuditFile(files[file] ?? '')).name);
  return (end) => [run, sequence, end === Infinity ? '' : end].join('.');
}

async function decodeCursor(files: readonly string[], after: string): Promise<Position> {
  const [, beginning, end = ''] = /^([\w-]{1,64}\.\d{1,16})\.(\d{1,16}(?:\.\d{1,10})?)?$/.exec(after) ?? [];
  if (beginning === undefined) throw fieldError('after', 'must be the value of next from an earlier page');
  for (const [file, name] of files.entries()) {
    const { run, sequence } = await readFirstHashChainLink((await resolveAuditFile(name)).name);
    if (`${run}.${sequence}` === beginning) return { file, end: end === '' ? Infinity : Number(end) };
  }
  throw fieldError('after', 'refers to an audit file that no longer exists');
}
