// Other users choose the names in a report, so all of its text passes through `formatLines` or `formatSection`.
import type { Evidence, ObjectReference, Page, Report, ReportedCaller } from '@lockstep/reports/access-reports';
import { formatPrintable } from '../../program/output.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';

/** A table's cells by heading. A column without any text is omitted. */
export type Columns<T> = { readonly [heading: string]: (item: T) => string };

/** JSON output has the other gaps. */
const printedGapsMax = 3;

/**
 * Formats a table below a blank line and a title, or nothing if the page is empty.
 * `listDetails` adds lines below a row.
 */
export function formatSection<T>(
  title: string,
  { items, total }: Page<T>,
  columns: Columns<T>,
  listDetails: (item: T) => readonly string[] = () => [],
): string {
  if (items.length === 0) return '';
  const used = Object.entries(columns).filter(([, cell]) => items.some((item) => cell(item) !== ''));
  const table = formatFittedTable(
    used.map(([heading]) => heading),
    items.map((item) => used.map(([, cell]) => formatPrintable(cell(item)) || '-')),
    items.map((item) => listDetails(item).map(formatPrintable)),
  );
  const count = items.length < total ? `first ${items.length} of ${total}` : total;
  return `\n${formatLines([`${title} (${count})`])}${table}`;
}

/** Ends each line with a newline, and omits the empty ones. */
export function formatLines(lines: readonly string[]): string {
  return lines.map((line) => (line === '' ? '' : `${formatPrintable(line)}\n`)).join('');
}

/** Formats the period, the gaps and the notes that limit a report. */
export function formatEvidence({ evidence, notes }: Pick<Report, 'evidence' | 'notes'>): string {
  const gaps = evidence.gaps.toSorted((a, b) => Date.parse(b.end) - Date.parse(a.end)).slice(0, printedGapsMax);
  const omitted = evidence.gap_count - gaps.length;
  return formatLines([
    `Evidence: ${formatPeriod(evidence)}. A last use can be an hour later than shown.`,
    ...gaps.map(({ start, end, reason }) => `Not recorded: ${formatTime(start)} to ${formatTime(end)} (${reason})`),
    omitted > 0 ? `Not recorded: ${formatCount(omitted, 'earlier gap')}` : '',
    ...notes.map((note) => `Note: ${note}`),
  ]);
}

export function formatPeriod(evidence: Evidence): string {
  const gaps = evidence.is_complete ? 'no gaps' : `INCOMPLETE with ${formatCount(evidence.gap_count, 'gap')}`;
  return `${formatTime(evidence.period_start)} to ${formatTime(evidence.period_end)} UTC, ${gaps}`;
}

/** Shortens an RFC 3339 time in UTC to minutes. */
export function formatTime(time: string | null): string {
  return time === null ? '' : time.slice(0, 16).replace('T', ' ');
}

export function formatCount(count: number, noun: string, plural = `${noun}s`): string {
  return `${count} ${count === 1 ? noun : plural}`;
}

/** A role's name is unique only in its mount, so a role is shown by its path. */
export function formatName({ kind, namespace, name, login_name: login, path }: ObjectReference): string {
  return `${namespace}${kind === 'role' ? path : (login ?? name)}`;
}

export function formatReference(reference: ObjectReference): string {
  const { kind, path, name, derived_from: source } = reference;
  if (source !== undefined) return `${source.kind} ${reference.namespace}${source.name}`;
  if (kind === 'role') return formatName(reference);
  // Many tokens have the same display name.
  const accessor = kind === 'token' ? (path.split('/').at(-1) ?? '') : '';
  return `${kind} ${formatName(reference)}${name.includes(accessor) ? '' : ` (${accessor})`}`;
}

export const callerColumns: Columns<{ readonly caller: ReportedCaller }> = {
  Caller: ({ caller }) => caller.name,
  Via: ({ caller }) => caller.hosts.map(formatName).join(', '),
  Login: ({ caller }) => (caller.role === null ? caller.namespace + caller.auth_mount : formatName(caller.role)),
};
