/** The parts from `start` up to `end` of a text, and those that replace them. */
interface Change {
  readonly start: number;
  readonly end: number;
  readonly removed: readonly string[];
  readonly added: readonly string[];
}

/**
 * Applies two edits of the policy `base`. Returns undefined if the ranges of rules that they change overlap. A rule
 * is never combined from both edits, as one person's `deny` would then apply to the path that the other entered.
 */
export function mergePolicy(base: string, ours: string, theirs: string): string | undefined {
  if (ours === theirs || theirs === base) return ours;
  if (ours === base) return theirs;
  const rules = splitRules(base);
  const a = findChange(rules, splitRules(theirs));
  const b = findChange(rules, splitRules(ours));
  const [first, second] = a.end <= b.start ? [a, b] : [b, a];
  if (first.end > second.start) return undefined;
  return [
    ...rules.slice(0, first.start),
    ...first.added,
    ...rules.slice(first.end, second.start),
    ...second.added,
    ...rules.slice(second.end),
  ].join('');
}

/** Finds the one range of lines outside which two texts are equal. */
export function findLineChange(before: string, after: string): Change {
  return findChange(splitLines(before), splitLines(after));
}

function findChange(old: readonly string[], now: readonly string[]): Change {
  const shared = Math.min(old.length, now.length);
  let start = 0;
  while (start < shared && old[start] === now[start]) start++;
  let tail = 0;
  while (start + tail < shared && old.at(-1 - tail) === now.at(-1 - tail)) tail++;
  const end = old.length - tail;
  return { start, end, removed: old.slice(start, end), added: now.slice(start, now.length - tail) };
}

/** Splits a policy after each line that closes all open braces. */
function splitRules(text: string): readonly string[] {
  const rules: string[] = [];
  let rule = '';
  let depth = 0;
  for (const line of splitLines(text)) {
    const code = line.replaceAll(/"(?:[^"\\]|\\.)*"|(?:#|\/\/).*/g, '');
    rule += `${line}\n`;
    depth += code.split('{').length - code.split('}').length;
    if (depth !== 0 || !code.includes('}')) continue;
    rules.push(rule);
    rule = '';
  }
  return rule === '' ? rules : [...rules, rule];
}

function splitLines(text: string): readonly string[] {
  return text === '' ? [] : text.replace(/\r?\n$/, '').split(/\r?\n/);
}
