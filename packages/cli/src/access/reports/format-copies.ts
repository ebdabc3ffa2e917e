// Formats the result of a search for the copies of a secret's values.
import type { CopySearchGap, CopySearchReport, PathReport } from '@lockstep/reports/access-reports';
import { formatCount, formatLines, formatSection } from './report-text.ts';

const gapReasons: { readonly [Gap in CopySearchGap]: string } = {
  'unreadable-source': 'the values that you may not read',
  'missing-version': 'the values of deleted or destroyed versions',
  'unreadable-secrets': 'any secrets that you may not read',
  quota: 'the secrets whose rate limit quota is used up',
  limit: 'everything after it reached its limit of values, results or time',
};

/** Formats the copies of the current values as a section, or says that there are none. */
export function formatCopies({ namespace, copies }: PathReport): string {
  if (copies === undefined) return '';
  const section = formatSection(`Copies in ${namespace}${copies.folder}`, copies, {
    Copy: ({ path, field }) => `${namespace}${path}#${field}`,
    Contains: ({ source }) => source.field,
  });
  return (section || '\n') + formatLines([describeSearch(namespace, copies, 'one of its values')]);
}

/** Formats one sentence for each field that still has a replaced value. */
export function formatRemainingValues({ namespace, copies, current_version: current }: PathReport): string {
  if (copies === undefined || current?.version === 1) return '';
  const { items, total } = copies;
  return formatLines([
    ...items.flatMap(({ path, field, source }) => [
      `The old value is still in ${namespace}${path}#${field}.`,
      `  It was ${source.field} in version ${source.version}.`,
    ]),
    items.length < total ? `Old values are in ${formatCount(total - items.length, 'more field')}.` : '',
    describeSearch(namespace, copies, 'one of its old values'),
  ]);
}

/** Claims that there is no copy only after a complete search. */
function describeSearch(namespace: string, { folder, total, gaps }: CopySearchReport, subject: string): string {
  const place = namespace + folder;
  if (gaps.length > 0)
    return `The search for copies in ${place} skipped ${gaps.map((gap) => gapReasons[gap]).join(', and ')}.`;
  return total === 0 ? `No other secret in ${place} contains ${subject}. Values under 12 bytes are not compared.` : '';
}
