import { diff } from 'node:util';
import type { Json } from '@lockstep/client/client';
import { spelled } from '../output.ts';

/** Maximum combined line count for a diff, which needs quadratic memory. Longer texts are shown in full. */
const diffLinesMax = 4_000;
const contextLines = 2;

/** Formats one changed field of a plan. Multiline text, such as a policy, is shown as a line diff. */
export function changeText(field: string, { now, wanted }: { readonly now: Json; readonly wanted: Json }): string {
  const [before, after] = [linesOf(now), linesOf(wanted)];
  const isDiff = typeof wanted === 'string' && Math.max(before.length, after.length) > 1;
  if (!isDiff || before.length + after.length > diffLinesMax)
    return `    ${field}: ${spelled(now)} → ${spelled(wanted)}\n`;
  const lines = diff(before, after);
  const isShown = (at: number): boolean =>
    lines.slice(Math.max(0, at - contextLines), at + contextLines + 1).some(([side]) => side !== 0);
  const shown = lines.map(([side, line], at) => {
    if (isShown(at)) return `      ${side === 0 ? ' ' : side === 1 ? '-' : '+'} ${line}\n`;
    return at === 0 || isShown(at - 1) ? '        …\n' : '';
  });
  return `    ${field}:\n${shown.join('')}`;
}

function linesOf(value: Json): readonly string[] {
  return value === null ? [] : spelled(value).trimEnd().split('\n');
}
