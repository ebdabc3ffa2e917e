import type { Json } from '@lockstep/client/client';
import { formatValue, replaceControlCharacters } from '../../program/output.ts';

/** Maximum combined line count for a diff, which needs quadratic memory. Longer texts are shown in full. */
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

/**
 * Returns the lines of both texts, each after `-`, `+` or a space, by their longest common subsequence. The CLI package
 * also runs on Node 20, which has no `util.diff`.
 */
function diffLines(before: readonly string[], after: readonly string[]): readonly string[] {
  const old = before.map(removeAlignment);
  const next = after.map(removeAlignment);
  const stride = next.length + 1;
  const lengths = new Uint16Array((old.length + 1) * stride);
  const countCommon = (i: number, j: number): number => lengths[i * stride + j] ?? 0;
  for (let i = old.length - 1; i >= 0; i--)
    for (let j = next.length - 1; j >= 0; j--)
      lengths[i * stride + j] =
        old[i] === next[j] ? countCommon(i + 1, j + 1) + 1 : Math.max(countCommon(i + 1, j), countCommon(i, j + 1));
  const lines: string[] = [];
  let i = 0;
  let j = 0;
  while (i < old.length || j < next.length) {
    if (old[i] === next[j]) {
      lines.push(`  ${after[j++]}`);
      i++;
    } else if (i < old.length && countCommon(i + 1, j) === countCommon(i, j)) lines.push(`- ${before[i++]}`);
    else lines.push(`+ ${after[j++]}`);
  }
  return lines;
}

/** Authors align the braces of a policy's rules, so one longer path would otherwise change every line. */
function removeAlignment(line: string): string {
  return line.replace(/^(path "[^"\\]*") +\{/, '$1 {');
}
