import * as util from 'node:util';
import type { Json } from '@lockstep/client/client';
import { formatValue, replaceControlCharacters } from '../output.ts';

/** Maximum combined line count for a diff, which needs quadratic memory. Longer texts are shown in full. */
const diffLinesMax = 4_000;
const contextLines = 2;

/** Formats one changed field of a plan. Multiline text, such as a policy, is shown as a line diff. */
export function formatFieldChange(
  field: string,
  { now, wanted: desired }: { readonly now: Json; readonly wanted: Json },
): string {
  const [before, after] = [toLines(now), toLines(desired)];
  const isDiff = typeof desired === 'string' && Math.max(before.length, after.length) > 1;
  // The CLI package also runs on Node 20, which has no `diff`.
  if (!isDiff || typeof util.diff !== 'function' || before.length + after.length > diffLinesMax)
    return replaceControlCharacters(`    ${field}: ${formatValue(now)} → ${formatValue(desired)}\n`);
  const lines = util.diff(before, after);
  const isShown = (at: number): boolean =>
    lines.slice(Math.max(0, at - contextLines), at + contextLines + 1).some(([server]) => server !== 0);
  const shown = lines.map(([server, line], at) => {
    if (isShown(at)) return `      ${server === 0 ? ' ' : server === 1 ? '-' : '+'} ${line}\n`;
    return at === 0 || isShown(at - 1) ? '        …\n' : '';
  });
  return replaceControlCharacters(`    ${field}:\n${shown.join('')}`.replaceAll('\r\n', '\n'));
}

function toLines(value: Json): readonly string[] {
  return value === null ? [] : formatValue(value).trimEnd().split('\n');
}
