import type {
  AccessStep,
  IndirectGrant,
  Page,
  PathReport,
  PolicyAssignment,
  PrincipalReport,
  Report,
  ReportedUse,
  TightenReport,
  UnusedObject,
  UnusedReport,
} from '@lockstep/reports/access-reports';
import { formatCopies, formatRemainingValues } from './format-copies.ts';
import {
  callerColumns,
  type Columns,
  formatCount,
  formatEvidence,
  formatLines,
  formatName,
  formatReference,
  formatSection,
  formatTime,
} from './report-text.ts';

/** Formats who can use a path, and who did. */
export function formatPathReport(report: PathReport): string {
  const { can, did } = report;
  const name = report.namespace + report.display_path;
  return [
    formatLines([
      `${name}: ${formatCount(can.total, 'principal')} with access${summarizeIndirectAccess(report)}; ${summarizeUses(did)}${qualify(report)}.`,
      describePath(report),
      formatLaggingReaders(report),
    ]),
    formatSection('Who did', did, buildUseColumns(name)),
    formatSection('Who can', can, grantColumns, ({ rules }) =>
      rules.map((one) => `${formatAssignment(one)}: ${one.rule}`),
    ),
    formatSection('Who can, through another principal', report.indirect, grantColumns, ({ step }) =>
      listStepLines(step),
    ),
    formatSection('Administrators', report.administrators, { ...grantColumns, Capabilities: () => '' }, ({ step }) =>
      listStepLines(step),
    ),
    formatCopies(report),
    formatLimits(report),
  ].join('');
}

export function formatLaggingReaders({ current_version: current }: PathReport): string {
  if (current === null || current.not_read_by.total === 0) return '';
  const readers = formatCount(current.not_read_by.total, 'earlier reader');
  return `${readers} may still lack version ${current.version}. See lockstep access outdated.`;
}

const grantColumns: Columns<Omit<IndirectGrant, 'step'>> = {
  Principal: ({ principal }) => formatReference(principal),
  Capabilities: ({ capabilities }) => capabilities.join(','),
  'Depends on': ({ conditions }) => conditions.join(','),
};

function summarizeIndirectAccess({ indirect, administrators }: PathReport): string {
  return [
    indirect.total === 0 ? '' : `, ${indirect.total} through another principal`,
    administrators.total === 0 ? '' : `, ${formatCount(administrators.total, 'administrator')}`,
  ].join('');
}

function listStepLines({ action, to, namespace, path, conditions }: AccessStep): readonly string[] {
  const request = path === '' ? '' : `: ${namespace}${path}`;
  return [
    `can ${action}${to === null ? '' : ` ${formatReference(to)}`}${request}`,
    ...conditions.map((condition) => `  only if ${condition}`),
  ];
}

function formatLimits({ evidence, notes, indirect_notes: indirectNotes }: PathReport | PrincipalReport): string {
  return `\n${formatEvidence({ evidence, notes: [...notes, ...indirectNotes] })}`;
}

function formatDestination({ to, namespace }: AccessStep): string {
  return to ? formatReference(to) : `administrator of ${namespace || 'the root namespace'}`;
}

/** Formats the callers that are not known to have read a secret's current version. */
export function formatOutdatedReaders(
  report: PathReport,
  current: NonNullable<PathReport['current_version']>,
  buildColumns: (subject: string) => Columns<ReportedUse> = buildUseColumns,
): string {
  const { version, created, not_read_by: readers } = current;
  const name = report.namespace + report.display_path;
  const subject = `version ${version} of ${name}, written ${formatTime(created)}`;
  const answer =
    readers.total === 0
      ? `Every recorded reader has read ${subject}`
      : `${formatCount(readers.total, 'caller')} may still lack ${subject}`;
  return [
    formatLines([`${answer}${qualify(report)}.`]),
    formatRemainingValues(report),
    formatLines([describePath(report)]),
    formatSection('Outdated readers', readers, { ...buildColumns(name), Capability: () => '' }),
    `\n${formatEvidence(report)}`,
  ].join('');
}

/** Formats what a principal can do, has done and holds. */
export function formatPrincipalReport(report: PrincipalReport): string {
  const { principal, logins, policies, did, holds } = report;
  const held = ['group', 'policy'].includes(principal.kind) ? '' : `${formatCount(holds.total, 'live credential')}; `;
  return [
    formatLines([
      `${formatReference(principal)}${report.is_disabled ? ' (disabled)' : ''}: ${held}${summarizeUses(did)}${qualify(report)}.`,
      `Path: ${principal.namespace}${principal.path} (matched by ${report.matched_by})`,
      ...logins.map(({ auth_mount: mount, name }) => `Login: ${name} at ${mount}`),
    ]),
    formatSection('Holds', holds, {
      Kind: ({ kind }) => kind,
      Name: ({ name }) => name,
      Path: ({ namespace, path, id }) => namespace + path.replace(id, ''),
      Expires: ({ expires }) => formatTime(expires) || 'never',
      'Others may use': (holding) => (holding.handed_over === true ? 'yes' : ''),
      ID: ({ id }) => id,
    }),
    formatSection('Has done', did, buildUseColumns()),
    formatSection('Members', report.members, {
      Principal: (member) => formatReference(member.principal),
      Through: ({ through }) => through.map(formatReference).join(' > '),
    }),
    formatSection('Groups', report.groups, {
      Group: ({ group }) => formatName(group),
      Through: ({ through }) => through.map(formatReference).join(' > '),
    }),
    formatSection('Policies', policies, {
      Policy: ({ policy, exists }) => `${formatName(policy)}${exists ? '' : ' (does not exist)'}`,
      Through: (assignment) => listSteps(assignment).join(' > '),
    }),
    formatSection('Can become', report.can_become, { Principal: formatDestination }, listStepLines),
    formatRules(report),
    formatLimits(report),
  ].join('');
}

/**
 * Returns the rules that a table shows. It omits those of `default`, which nearly everyone has, and which the server
 * lists last.
 */
export function selectShownRules({ principal, can }: PrincipalReport): PrincipalReport['can'] {
  const items = can.items.filter(({ policy }) => principal.kind === 'policy' || policy.name !== 'default');
  return { items, total: items.length < can.items.length ? items.length : can.total };
}

function formatRules(report: PrincipalReport): string {
  const shown = selectShownRules(report);
  const omitted = report.can.total - shown.total;
  const table = formatSection('Can do', shown, {
    Rule: ({ policy, rule }) => policy.namespace + rule,
    Capabilities: ({ capabilities }) => capabilities.join(','),
    Policy: ({ policy }) => formatName(policy),
    'Depends on': ({ conditions }) => conditions.join(','),
  });
  if (omitted === 0) return table;
  return `${table}\nThe default policy adds ${formatCount(omitted, 'rule')}. See lockstep access --kind=policy default.\n`;
}

const unusedTitles = [
  ['secret', 'Secrets'],
  ['role', 'Login roles and users'],
  ['engine-role', 'Roles of secrets engines'],
  ['secret-id', 'Secret IDs'],
  ['policy', 'Policies'],
  ['entity', 'Entities'],
] as const;

const unusedColumns: Columns<UnusedObject> = {
  Name: ({ kind, namespace, name, path }) => namespace + (kind.endsWith('role') ? path : name),
  Role: ({ kind, path }) => (kind === 'secret-id' ? path : ''),
  Status: ({ status }) => status,
  'Last used': ({ last_used: time }) => formatTime(time),
  Created: ({ created }) => formatTime(created),
};

/** @param kind - The one list that was requested. The totals of the others are meaningless. */
export function formatUnusedReport(report: UnusedReport, kind: string | undefined): string {
  const { unused, missing_policies: missing } = report;
  const count = Object.values(unused).reduce((sum, { total }) => sum + total, 0);
  // Other reports show the record of a possible use, or of one before the period.
  const hasRecord = Object.values(unused).some(({ items }) =>
    items.some(({ status, last_used: lastUsed }) => status === 'possibly-used' || lastUsed !== null),
  );
  const objects = `${formatCount(count, 'object')} ${hasRecord ? 'without a certain use in the period' : 'without a recorded use'}`;
  const references = `${formatCount(missing.total, 'reference')} to a policy that does not exist`;
  const answer = kind === undefined ? `${objects}; ${references}` : kind === 'missing-policy' ? references : objects;
  return [
    formatLines([`${answer}${qualify(report)}.`]),
    ...unusedTitles.map(([name, title]) => formatSection(title, unused[name], unusedColumns)),
    formatSection('Policies that do not exist', missing, {
      Policy: ({ policy }) => policy,
      'Named by': ({ named_by: owner }) => formatReference(owner),
    }),
    `\n${formatEvidence(report)}`,
  ].join('');
}

/** Formats everything but the proposed policy. */
export function formatTightenNotes(report: TightenReport): string {
  const answer = report.is_changed ? 'grants more than' : 'cannot be narrowed to';
  return [
    formatLines([
      `The policy ${report.name} ${answer} the recorded uses of ${formatCount(report.caller_count, 'caller')}${qualify(report)}. Nothing was written.`,
    ]),
    formatSection('Rules', report.rules, {
      Rule: ({ rule }) => rule,
      Action: ({ action }) => action,
      Reason: ({ reason }) => reason,
    }),
    `\n${formatEvidence(report)}`,
  ].join('');
}

export function formatCapability({ capability, event_type: type }: ReportedUse): string {
  return type === undefined ? capability : `${capability} (${type})`;
}

export function formatUsedPath({ namespace, display_path: path, is_merged: isMerged }: ReportedUse): string {
  return `${namespace}${path}${isMerged ? ' (possibly)' : ''}`;
}

/** @param subject - The report's own path, which the rows do not repeat. */
export function buildUseColumns(subject?: string): Columns<ReportedUse> {
  return {
    'Last used': ({ last_used: time }) => formatTime(time),
    Capability: formatCapability,
    Path: (use) => `${formatUsedPath(use) === subject ? '' : formatUsedPath(use)} ${formatReadAt(use)}`.trim(),
    ...callerColumns,
    Address: ({ address }) => address,
  };
}

function formatReadAt({ namespace, read_at: path }: ReportedUse): string {
  if (path === undefined) return '';
  return `(read at ${path === '' ? 'another path' : namespace + path})`;
}

export function summarizeUses({ items: [latest], total }: Page<ReportedUse>): string {
  if (latest === undefined) return 'no recorded use';
  return `${formatCount(total, 'recorded use')}, the last at ${formatTime(latest.last_used)}`;
}

/** Qualifies a report's first line, because a reader may stop there. */
export function qualify({ evidence, is_restricted: isRestricted }: Report): string {
  const limits = [
    ...(evidence.is_complete ? [] : ['the record has gaps']),
    ...(isRestricted ? ['your token may not see everything'] : []),
  ];
  return limits.length === 0 ? '' : ` (${limits.join(', and ')})`;
}

function describePath({ namespace, path, target }: PathReport): string {
  const notes = { secret: '', path: '', folder: ' and all paths below it', 'missing-secret': ' (no such secret)' };
  return `Path: ${namespace}${path}${notes[target]}`;
}

function formatAssignment(assignment: PolicyAssignment): string {
  return [...listSteps(assignment), formatReference(assignment.policy)].join(' > ');
}

function listSteps({ role, groups }: PolicyAssignment): readonly string[] {
  return [...(role === null ? [] : [role]), ...groups].map(formatReference);
}
