import type { Json } from '@lockstep/client/client';
import { diffArrays } from 'diff';
import { formatValue, replaceControlCharacters } from '../../program/output.ts';

/** Maximum combined line count for a diff, which can take quadratic time. Longer texts are shown in full. */
const diffLinesMax = 4_000;
const contextLines = 2;

/**
 * Formats one changed field of a plan. Multiline text, such as a policy, is shown as a line diff.
 *
 * @param now - Undefined if the resource is new.
 */
export function formatFieldChange(
  field: string,
  { now, wanted: desired }: { readonly now: Json | undefined; readonly wanted: Json },
): string {
  const before = toLines(now ?? null);
  const after = toLines(desired);
  const isDiff = typeof desired === 'string' && Math.max(before.length, after.length) > 1;
  if (!isDiff || before.length + after.length > diffLinesMax) {
    const values = now === undefined ? [desired] : [now, desired];
    const text = values.map((value) => formatPlanValue(value).replace(/\n$/, '')).join(' → ');
    return replaceControlCharacters(`    ${field}: ${text}\n`);
  }
  const lines = diffLines(before, after);
  const isChanged = (line: string): boolean => !line.startsWith(' ');
  if (!lines.some(isChanged)) return replaceControlCharacters(`    ${field}: only its spacing changes\n`);
  const isShown = (at: number): boolean =>
    lines.slice(Math.max(0, at - contextLines), at + contextLines + 1).some(isChanged);
  const shown = lines.map((line, at) => {
    if (isShown(at)) return `      ${line}\n`;
    return at === 0 || isShown(at - 1) ? '        …\n' : '';
  });
  return replaceControlCharacters(`    ${field}:\n${shown.join('')}`);
}

/** Like `formatValue`, but separates a list's items with commas, and quotes those whose ends would be unclear. */
export function formatPlanValue(value: Json | undefined): string {
  if (!Array.isArray(value)) return formatValue(value);
  return `[${value.map((item) => (typeof item === 'string' && /^[^\s,"]+$/.test(item) ? item : JSON.stringify(item))).join(', ')}]`;
}

function toLines(value: Json): readonly string[] {
  return value === null ? [] : formatValue(value).trimEnd().split(/\r?\n/);
}

/** Returns the lines of both texts, each after `-`, `+` or a space. A common line has its new alignment. */
function diffLines(before: readonly string[], after: readonly string[]): readonly string[] {
  const oldLines = [...before];
  const newLines = [...after];
  const lines: string[] = [];
  for (const { added, removed, count } of diffArrays(before.map(removeAlignment), after.map(removeAlignment))) {
    const oldPart = added ? [] : oldLines.splice(0, count);
    const newPart = removed ? [] : newLines.splice(0, count);
    if (removed) lines.push(...oldPart.map((line) => `- ${line}`));
    else lines.push(...newPart.map((line) => `${added ? '+' : ' '} ${line}`));
  }
  return lines;
}

/** Authors align the braces of a policy's rules, so one longer path would otherwise change every line. */
function removeAlignment(line: string): string {
  return line.replace(/^(path "[^"\\]*") +\{/, '$1 {');
}
