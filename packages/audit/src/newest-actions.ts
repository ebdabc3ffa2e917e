import { fieldError } from '@lockstep/contract/errors';
import { filesNewestFirst } from './file/old-files.ts';
import { answerSoughtLines, searchBlockBytes, searchedBytesMax, unansweredKept } from './limits.ts';
import { fileNow, linesOnwards } from './lines-onwards.ts';
import { actionIn, type AuditedAction, fitting, type TrailQuery } from './query-trail.ts';
import { beginningOf, withoutPrefix } from './read-trail.ts';

export interface PageQuery extends TrailQuery {
  readonly limit: number;
  /** `next` of the page before. */
  readonly after?: string | undefined;
  /** The request that asks for the page: it has no answer yet. */
  readonly except?: string | undefined;
  readonly signal: AbortSignal;
}

/** An action belongs where its answer is told; without an answer, where its request is. */
export interface ActionsPage {
  /** Newest first. */
  readonly actions: readonly AuditedAction[];
  /** Undefined where there are no older ones. A page may be short, or empty, and still have it: so much was searched in one go. */
  readonly next: string | undefined;
}

interface Found {
  readonly at: number;
  readonly action: AuditedAction;
}

/** The lines of a file that begin before `end`. */
interface Place {
  readonly file: number;
  readonly end: number;
}

/**
 * One page of what a device's file tells, and those that were put aside from it. Refuses with `invalid-input` a page whose files are
 * gone.
 */
export async function newestActions(path: string, query: PageQuery): Promise<ActionsPage> {
  for (;;) {
    const files = await filesNewestFirst(path);
    const page = await search(files, query);
    const now = await filesNewestFirst(path);
    // Otherwise a file was put aside meanwhile, and lines were looked for where they no longer are.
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

/** A compressed file is one block. */
async function blockBefore(files: readonly string[], { file, end }: Place): Promise<Omit<Block, 'end'>> {
  const { bytes = 0 } = await fileNow(files[file] ?? '');
  return { file, from: Math.max(0, Math.min(end, bytes) - searchBlockBytes) };
}

interface Searched {
  /** Newest first. */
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
    // A request at the block's end may have its answer after it.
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
    // Only the newest can be on the page.
    if (answered.length > 2 * limit) answered = answered.slice(-limit);
    if (unanswered.size > limit + unansweredKept) unanswered.delete(unanswered.keys().next().value ?? '');
  }
  const found = [...answered, ...unanswered.values()].toSorted((a, b) => b.at - a.at);
  return { found, beganMs, readBytes };
}

/** By the file's first line, for its name changes when it is put aside. */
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
  throw fieldError('after', 'names a page whose file is gone');
}
