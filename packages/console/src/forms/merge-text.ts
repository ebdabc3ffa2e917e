/** The lines from `start` up to `end` of a text, and those that replace them. */
interface LineChange {
  readonly start: number;
  readonly end: number;
  readonly removed: readonly string[];
  readonly added: readonly string[];
}

/** Applies two edits of `base`. Returns undefined if the ranges that they change overlap. */
export function mergeText(base: string, ours: string, theirs: string): string | undefined {
  if (ours === theirs || theirs === base) return ours;
  if (ours === base) return theirs;
  const a = findLineChange(base, theirs);
  const b = findLineChange(base, ours);
  const [first, second] = a.end <= b.start ? [a, b] : [b, a];
  if (first.end > second.start) return undefined;
  const lines = splitLines(base);
  return [
    ...lines.slice(0, first.start),
    ...first.added,
    ...lines.slice(first.end, second.start),
    ...second.added,
    ...lines.slice(second.end),
    '',
  ].join('\n');
}

/** Finds the one range of lines outside which two texts are equal. */
export function findLineChange(before: string, after: string): LineChange {
  const old = splitLines(before);
  const now = splitLines(after);
  const shared = Math.min(old.length, now.length);
  let start = 0;
  while (start < shared && old[start] === now[start]) start++;
  let tail = 0;
  while (start + tail < shared && old.at(-1 - tail) === now.at(-1 - tail)) tail++;
  const end = old.length - tail;
  return { start, end, removed: old.slice(start, end), added: now.slice(start, now.length - tail) };
}

function splitLines(text: string): readonly string[] {
  return text === '' ? [] : text.replace(/\r?\n$/, '').split(/\r?\n/);
}
