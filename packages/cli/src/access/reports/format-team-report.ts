// Formats the report of a team's path in the team's terms: people, hosts and services. `--verbose` prints the full one.
import type {
  IndirectGrant,
  ObjectReference,
  Page,
  PathGrant,
  PathReport,
  ReportedCaller,
  ReportedRule,
  ReportedUse,
} from '@lockstep/reports/access-reports';
import { getTeamGroupName, teamPolicyPrefix } from '@lockstep/service/team-names';
import { formatCopies } from './format-copies.ts';
import { buildUseColumns, formatLaggingReaders, qualify, summarizeUses } from './format-reports.ts';
import { type Columns, formatEvidence, formatLines, formatName, formatSection } from './report-text.ts';

interface Row {
  readonly name: string;
  readonly access: string;
  readonly reasons: readonly string[];
}

const writeCapabilities = ['create', 'update', 'patch', 'delete', 'root'];

/** Formats who can read or change a path of `team`, and who did. It omits whoever can only list the path. */
export function formatTeamPathReport(report: PathReport, team: string): string {
  const { can, did, indirect, administrators } = report;
  const name = report.namespace + report.display_path;
  const administratorPaths = new Set(administrators.items.map(({ principal }) => principal.path));
  const rows = mergeRows([
    ...can.items.flatMap((grant) => describeGrant(grant, team, administratorPaths)),
    ...indirect.items.flatMap((grant) => (administratorPaths.has(grant.principal.path) ? [] : describeStep(grant))),
    ...administrators.items.map(({ principal }) => ({
      name: formatPrincipal(principal),
      access: 'read, write',
      reasons: ['administrator'],
    })),
  ]);
  const unread = countUnread(can) + countUnread(indirect) + countUnread(administrators);
  const missing = report.target === 'missing-secret' ? ' (no such secret)' : '';
  return [
    formatLines([`${name}${missing}: ${summarizeUses(did)}${qualify(report)}.`, formatLaggingReaders(report)]),
    formatSection('Who did', did, buildTeamUseColumns(name)),
    formatSection(
      'Who can',
      { items: rows, total: rows.length + unread },
      { Who: (row) => row.name, Access: (row) => row.access, Why: (row) => row.reasons.join(', ') },
    ),
    formatCopies(report),
    '\n',
    formatEvidence({ evidence: report.evidence, notes: [...report.notes, ...report.indirect_notes] }),
    'For the rules behind each row, add --verbose.\n',
  ].join('');
}

/** @param subject - The report's own path, which the rows do not repeat. */
export function buildTeamUseColumns(subject: string): Columns<ReportedUse> {
  return {
    ...buildUseColumns(subject),
    Caller: ({ caller }) => formatCaller(caller),
    Via: ({ caller }) => caller.hosts.map(formatPrincipal).join(', '),
    Login: () => '',
  };
}

const countUnread = ({ items, total }: Page<unknown>): number => total - items.length;

function describeGrant(grant: PathGrant, team: string, administratorPaths: ReadonlySet<string>): readonly Row[] {
  const { principal, capabilities, conditions, rules } = grant;
  // The report also has each person of the team's own groups.
  if (principal.kind === 'group' && rules.some((rule) => isOwnRule(principal, rule))) return [];
  const reasons = rules.map((rule): string => {
    if (principal.derived_from !== undefined || rule.role?.derived_from !== undefined) return 'its definition';
    if (!rule.policy.name.startsWith(teamPolicyPrefix))
      return administratorPaths.has(principal.path) ? 'administrator' : 'granted outside the team';
    if (rule.conditions.includes('access-grant') || conditions.includes('access-grant')) return 'temporary access';
    const groups = [principal, ...rule.groups].filter(({ kind }) => kind === 'group').map(({ name }) => name);
    if (groups.includes(getTeamGroupName(team, 'leads'))) return 'lead';
    return groups.includes(getTeamGroupName(team, 'members')) ? 'member' : 'added to the environment';
  });
  if (conditions.includes('contained')) reasons.push('blocked until released');
  return createRows(principal, capabilities, reasons);

  function isOwnRule({ name }: ObjectReference, { policy }: ReportedRule): boolean {
    const roleGroups = [getTeamGroupName(team, 'leads'), getTeamGroupName(team, 'members')];
    return policy.name === teamPolicyPrefix + name || roleGroups.includes(name);
  }
}

function describeStep({ principal, capabilities, step }: IndirectGrant): readonly Row[] {
  if (step.path === 'sys/access-requests') return createRows(principal, capabilities, ['can request temporary access']);
  const target = step.to === null ? '' : ` ${formatPrincipal(step.to)}`;
  return createRows(principal, capabilities, [`can ${step.action}${target}`]);
}

function createRows(
  principal: ObjectReference,
  capabilities: readonly string[],
  reasons: readonly string[],
): readonly Row[] {
  const canRead = capabilities.includes('read') || capabilities.includes('root');
  const canWrite = capabilities.some((capability) => writeCapabilities.includes(capability));
  const access = [...(canRead ? ['read'] : []), ...(canWrite ? ['write'] : [])].join(', ');
  return access === '' ? [] : [{ name: formatPrincipal(principal), access, reasons }];
}

/** A person has a row for her entity and for each of her logins, and a service has one for its role too. */
function mergeRows(rows: readonly Row[]): readonly Row[] {
  const merged = new Map<string, Row>();
  for (const row of rows) {
    const key = `${row.access}:${row.name}`;
    const reasons = new Set([...(merged.get(key)?.reasons ?? []), ...row.reasons]);
    merged.set(key, { ...row, reasons: [...reasons] });
  }
  return [...merged.values()];
}

function formatCaller({ name, role }: ReportedCaller): string {
  return role?.derived_from?.kind === 'service' ? formatPrincipal(role) : formatIdentity(name);
}

function formatPrincipal(principal: ObjectReference): string {
  const { kind, namespace, name, path, derived_from: source } = principal;
  if (source !== undefined) return `${source.kind === 'service' ? 'service' : 'hosts of'} ${namespace}${source.name}`;
  if (kind === 'entity') return formatIdentity(formatName(principal));
  if (kind === 'group') return `everyone in ${formatName(principal)}`;
  if (kind === 'role') return path.startsWith('auth/userpass/users/') ? namespace + name : formatName(principal);
  return `${kind} ${formatName(principal)}`;
}

/** The server names a host's entity `host-NAME`, and a service's entity by its SPIFFE ID. */
function formatIdentity(name: string): string {
  return name.replace(/^host-/, 'host ').replace(/^spiffe:\/\/[^/]+\/service\/(?=[^/]+$)/, 'service ');
}
