import { formatMultiColumnTable } from '@lockstep/reports/text-table';
import { tableRowsMax } from './limits.ts';
import { getVerdict, type MigrationStatus, type StatusFinding, type StatusVerdict } from './migration-status.ts';

const conclusions: { readonly [Verdict in StatusVerdict]: string } = {
  safe:
    'The source Vault can be switched off.\n' +
    'This check does not see clients that call it directly with a root or batch token, or without one, ' +
    'as for a CRL.\nIt does not compare secrets, roles or users; lockstep import vault --dry-run does.',
  'in-use': 'Do not switch off the source Vault: it is still in use.',
  unknown: 'Do not switch off the source Vault: some checks could not be completed.',
};

/** @param width - The terminal's width in characters, if the tables must fit one. */
export function formatStatus(status: MigrationStatus, width?: number): string {
  const formatSection = (headings: readonly string[], rows: readonly (readonly string[])[]): string =>
    rows.length === 0
      ? ''
      : formatMultiColumnTable(headings, rows.slice(0, tableRowsMax), { width }) + formatOmitted(rows.length);
  const uses = status.recent_uses.map((use) => [
    use.time,
    use.mount || 'old tokens',
    use.operation || '-',
    use.remote_address,
  ]);
  const tokens = status.tokens
    .toSorted((a, b) => Number(a.not_counted !== null) - Number(b.not_counted !== null))
    .map((token) => [
      `${token.namespace}${token.accessor}`,
      token.display_name,
      token.expire_time ?? 'never',
      token.not_counted === null ? 'yes' : `no: ${token.not_counted}`,
    ]);
  const verdict = getVerdict(status);
  const sections = [
    formatSection(
      ['Forwarded mount'],
      status.forwarded_mounts.map((path) => [path]),
    ),
    formatSection(['Latest use', 'Of', 'Operation', 'Client'], uses),
    formatSection(['Old token', 'Name', 'Expires', 'Counted'], tokens),
    formatSection(
      ['Old leases', 'Count'],
      status.leases.map(({ prefix, count }) => [prefix, String(count)]),
    ),
    formatFindings('Still in use', status, 'in-use'),
    formatFindings('Not checked', status, 'unchecked'),
    `${conclusions[verdict]}\n`,
    verdict === 'safe' ? formatFindings('When it is stopped', status, 'afterwards') : '',
  ];
  return sections.filter((section) => section !== '').join('\n');
}

function formatFindings(heading: string, { findings }: MigrationStatus, kind: StatusFinding['kind']): string {
  const selected = findings.filter((finding) => finding.kind === kind);
  if (selected.length === 0) return '';
  const lines = selected
    .slice(0, tableRowsMax)
    .map(({ path, problem, next }) => `  ${path}: ${problem}\n    ${next}\n`);
  return `${heading}:\n${lines.join('')}${formatOmitted(selected.length)}`;
}

function formatOmitted(count: number): string {
  return count > tableRowsMax ? `and ${count - tableRowsMax} more; --json lists all\n` : '';
}
