import { fieldError } from '@lockstep/contract/errors';
import { filesNewestFirst } from './file/old-files.ts';
import { answerSoughtLines, searchBlockBytes, searchedBytesMax, unansweredKept } from './limits.ts';
import { fileNow, linesOnwards } from './lines-onwards.ts';
import { actionIn, type AuditedAction, fitting, type TrailQuery } from './query-trail.ts';
import { beginningOf, withoutPrefix } from './read-trail.ts';

export interface PageQuery extends TrailQuery {
  readonly limit: number;
  /** Cursor from the `next` field of the previous page. */
  readonly after?: string | undefined;
  /** Request ID to exclude: that of the query itself, which has no response line yet. */
  readonly except?: string | undefined;
  readonly signal: AbortSignal;
}

/**
 * One page of audit query results. An action is ordered by its response line, or by its request line if it has no
 * response.
 */
export interface ActionsPage {
  /** Matching actions, newest first. */
  readonly actions: readonly AuditedAction[];
  /**
   * Cursor for the next page, or undefined at the end. A short or empty page has one if the search reached its byte
   * limit.
   */
  readonly next: string | undefined;
}

interface Found {
  readonly at: number;
  readonly action: AuditedAction;
}

/** A search position. Lines that start before offset `end` in the file remain to be searched. */
interface Place {
  readonly file: number;
  readonly end: number;
}

/**
 * Returns one page of matching actions from an audit file and its rotated files, newest first.
 *
 * @throws {LockstepError} `invalid-input` if the cursor is malformed or its file was deleted.
 */
export async function newestActions(path: string, query: PageQuery): Promise<ActionsPage> {
  for (;;) {
    const files = await filesNewestFirst(path);
    const page = await search(files, query);
    const now = await filesNewestFirst(path);
    // Retry if a rotation during the search changed the file list.
    if (now.length === files.length && now.every((name, at) => name === files[at])) return page;
    query.signal.throwIfAborted();
  }
}

async function search(files: readonly string[], query: PageQuery): Promise<ActionsPage> {
  const { limit, after, sinceMs = -Infinity } = query;
  const actions: AuditedAction[] = [];
  let place = after === undefined ? { file: 0, end: Infinity } : await placeOf(files, after);
  let leftBytes = searchedBytesMax;
  while (place.file < files.length) {
    const block = await blockBefore(files, place);
    const { found, beganMs, readBytes } = await searchBlock(files, { ...block, end: place.end }, query);
    const taken = found.slice(0, limit - actions.length);
    actions.push(...taken.map(({ action }) => action));
    const last = taken.at(-1);
    if (last !== undefined && actions.length === limit)
      return { actions, next: await nameOf(files, { file: place.file, end: last.at }) };
    if (beganMs < sinceMs) break;
    place = block.from > 0 ? { file: place.file, end: block.from } : { file: place.file + 1, end: Infinity };
    leftBytes -= readBytes;
    if (leftBytes <= 0 && place.file < files.length) return { actions, next: await nameOf(files, place) };
  }
  return { actions, next: undefined };
}

interface Block {
  readonly file: number;
  readonly from: number;
  readonly end: number;
}

/** Returns the search block that ends at the given position. A compressed file is a single block. */
async function blockBefore(files: readonly string[], { file, end }: Place): Promise<Omit<Block, 'end'>> {
  const { bytes = 0 } = await fileNow(files[file] ?? '');
  return { file, from: Math.max(0, Math.min(end, bytes) - searchBlockBytes) };
}

interface Searched {
  /** Matches in the block, newest first. */
  readonly found: readonly Found[];
  readonly beganMs: number;
  readonly readBytes: number;
}

async function searchBlock(files: readonly string[], block: Block, query: PageQuery): Promise<Searched> {
  const { limit, untilMs = Infinity, except, signal } = query;
  const fits = fitting(query);
  const unanswered = new Map<string, Found>();
  let answered: Found[] = [];
  let beganMs = Infinity;
  let readBytes = 0;
  let linesAfter = 0;
  for await (const { file, at, text } of linesOnwards(files, block.file, block.from)) {
    const isWithin = file === block.file && at < block.end;
    // A request near the end of the block may have its response in the next block.
    if (!isWithin && (unanswered.size === 0 || ++linesAfter > answerSoughtLines)) break;
    signal.throwIfAborted();
    readBytes += text.length;
    const read = actionIn(withoutPrefix(text));
    if (read === undefined) continue;
    const { isRequest, action } = read;
    if (beganMs === Infinity) beganMs = Date.parse(action.time);
    if (beganMs >= untilMs) break;
    if (!isRequest) unanswered.delete(action.requestId);
    if (!isWithin || action.requestId === except || !fits(action)) continue;
    if (isRequest) unanswered.set(action.requestId, { at, action });
    else answered.push({ at, action });
    // Discard older matches that cannot fit on the page.
    if (answered.length > 2 * limit) answered = answered.slice(-limit);
    if (unanswered.size > limit + unansweredKept) unanswered.delete(unanswered.keys().next().value ?? '');
  }
  const found = [...answered, ...unanswered.values()].toSorted((a, b) => b.at - a.at);
  return { found, beganMs, readBytes };
}

/** Encodes a position as a page cursor. The file is identified by its first line, because rotation renames it. */
async function nameOf(files: readonly string[], { file, end }: Place): Promise<string> {
  const { run, sequence } = await beginningOf((await fileNow(files[file] ?? '')).name);
  return [run, sequence, end === Infinity ? '' : end].join('.');
}

async function placeOf(files: readonly string[], after: string): Promise<Place> {
  const [, beginning, end = ''] = /^([\w-]{1,64}\.\d{1,16})\.(\d{0,16})$/.exec(after) ?? [];
  if (beginning === undefined) throw fieldError('after', 'must be the value of next from an earlier page');
  for (const [file, name] of files.entries()) {
    const { run, sequence } = await beginningOf((await fileNow(name)).name);
    if (`${run}.${sequence}` === beginning) return { file, end: end === '' ? Infinity : Number(end) };
  }
  throw fieldError('after', 'refers to an audit file that no longer exists');
}
