import type { JsonObject } from '@lockstep/client/client';
import { shell } from '@lockstep/contract/command-line';
import { formatImpact, type Impact } from '../../access/reports/impact.ts';
import type { CommandSession } from '../../program/command.ts';
import { formatCount } from '../../access/reports/report-text.ts';
import { formatJson, formatPrintable } from '../../program/output.ts';
import { formatFieldChange } from './change-text.ts';
import { getFullPath, listUncomparedFields, type Plan } from './plan.ts';
import type { PlanStep } from './plan-step.ts';
import type { KeptResource } from './prune/plan-pruning.ts';
import type { ReviewedPlan } from './review-plan.ts';
import { isServiceStep } from './services/review-services.ts';
import { formatDerivedObjects } from './services/service-text.ts';
import type { UncomparedFields } from './write-only.ts';

const signs = { create: '+', change: '~', delete: '-' } as const;
const reenableWarning =
  '    RE-ENABLES a disabled entity. To keep it disabled, declare it with its aliases and disabled: true.\n';
/** Each further new service gets a single line. */
const detailedServicesMax = 10;

/**
 * Prints the changes, the kept resources, the deletions, the impact and the totals. Sensitive fields have no values.
 */
export function printPlan({ terminal, format }: CommandSession, plan: ReviewedPlan, isVerbose: boolean): void {
  const { steps, kept, warnings, impact } = plan;
  const uncompared = listUncomparedFields(plan);
  if (uncompared.length > 0) terminal.printError(formatUncompared(uncompared));
  const rows = steps.map((step, index) => toRow(plan, step, index));
  const changes = rows.filter(({ change }) => change !== 'delete');
  const deletions = rows.filter(({ change }) => change === 'delete');
  if (format === 'json')
    return terminal.print(
      formatJson([...changes, ...warnings.map(toWarningRow), ...kept.map(toKeptRow), ...deletions]),
    );
  if (rows.length + kept.length + warnings.length === 0)
    return terminal.print(uncompared.length === 0 ? 'Nothing differs.\n' : 'No compared field differs.\n');
  const services = steps
    .filter(isServiceStep)
    .filter(({ kind, obstacles = [] }) => kind === 'create' && obstacles.length === 0);
  const brief = new Set<PlanStep>(isVerbose ? [] : services.slice(detailedServicesMax));
  for (const [index, row] of changes.entries()) {
    const step = steps[index];
    if (step === undefined) continue;
    // Only the derived objects show the effect of a hidden value, or what the service copies from a changed PKI role.
    const isOutdated = (step.outdated ?? []).length > 0 && step.declared?.team === undefined;
    const hasUnseenInput = row.fields.some((field) => !('wanted' in field)) || isOutdated;
    const derived = isVerbose || hasUnseenInput ? formatDerivedObjects(step) : '';
    // A new service of a team has its environment's owner, which says nothing to its author.
    const hidesOwner =
      !isVerbose && step.kind === 'create' && step.declared?.team?.defaulted.includes('owner') === true;
    const fields = row.fields.filter(({ field }) => !hidesOwner || field !== 'owner');
    terminal.print(brief.has(step) ? `+ ${row.path}\n` : formatRow({ ...row, fields }) + derived);
  }
  if (brief.size > 0)
    terminal.print(`${formatCount(brief.size, 'new service')} shown without details. --verbose shows them.\n`);
  else if (!isVerbose && steps.some(({ derived, declared }) => derived !== undefined && declared?.team === undefined))
    terminal.print('--verbose shows the policies and roles that services derive.\n');
  for (const warning of warnings)
    terminal.print(`? ${getFullPath(warning)}\n    ${formatPrintable(warning.message)}\n`);
  for (const resource of kept) terminal.print(formatKeptResource(resource));
  for (const row of deletions) terminal.print(formatRow(row));
  if (impact !== undefined) terminal.print(`\n${formatImpact(impact, steps)}`);
  if ([...plan.contained.values()].includes(null))
    terminal.print('Containments: not checked, because sys/containment could not be read; it needs sudo.\n');
  terminal.print(formatTotals(plan));
}

function toRow({ sensitiveFields, impact, contained }: ReviewedPlan, step: PlanStep, index: number) {
  const sensitive = sensitiveFields.get(step);
  const { kind, differences, loses, obstacles = [], edits = [], outdated = [], derived } = step;
  const drift = [...edits, ...outdated];
  return {
    path: getFullPath(step),
    change: kind,
    fields: differences.map(({ field, now, wanted }) =>
      sensitive?.includes(field) !== false ? { field } : { field, now: now ?? null, wanted },
    ),
    ...(drift.length === 0 ? {} : { drift }),
    ...(derived === undefined ? {} : { derived }),
    ...(loses === undefined ? {} : { loses }),
    ...(obstacles.length === 0 ? {} : { impossible: obstacles }),
    ...(step.reenables === true ? { reenables: true } : {}),
    containment: contained.get(step),
    ...(impact === undefined ? {} : { impact: toStepImpact(impact, index) }),
  };
}

function toStepImpact(impact: Impact, index: number): JsonObject {
  if (impact.kind !== 'checked') return { is_checked: false, reason: impact.reason };
  const { impacted, dependents, unevaluated, caller_count: _, lease_count: _leases, ...report } = impact.report;
  const reason = unevaluated.find(({ change }) => change === index)?.reason;
  return {
    is_checked: reason === undefined,
    reason,
    uses: impacted.items.flatMap(({ change, ...use }) => (change === index ? [use] : [])),
    dependents: dependents.items.flatMap(({ change, ...one }) => (change === index ? [one] : [])),
    is_truncated: [impacted, dependents].some(({ items, total }) => items.length < total),
    ...report,
  };
}

function toKeptRow(resource: KeptResource) {
  const { reason, grantsPolicies } = resource;
  return { path: getFullPath(resource), change: 'keep', fields: [], reason, grants_policies: grantsPolicies };
}

function toWarningRow(warning: Plan['warnings'][number]) {
  return { path: getFullPath(warning), change: 'warn', fields: [], reason: warning.message };
}

function formatRow({
  path,
  change,
  fields,
  loses,
  reenables,
  containment,
  impossible = [],
  drift = [],
}: ReturnType<typeof toRow>): string {
  return [
    `${reenables === true ? '!' : signs[change]} ${formatPrintable(path)}\n`,
    reenables === true ? reenableWarning : '',
    containment
      ? `    CONTAINED: it stays blocked after this change. See ${shell`lockstep contain status ${containment.id}`}.\n`
      : '',
    ...fields.map((item) =>
      'wanted' in item
        ? formatFieldChange(item.field, {
            now: item.now ?? (change === 'create' ? undefined : null),
            wanted: item.wanted ?? null,
          })
        : `    ${formatPrintable(item.field)}\n`,
    ),
    ...drift.map((message) => `    ${formatPrintable(message)}\n`),
    ...impossible.map((obstacle) => `    IMPOSSIBLE: ${obstacle}\n`),
    change === 'delete' ? `    loses ${loses ?? 'only its settings'}\n` : '',
  ].join('');
}

const uncomparedReasons = {
  unknown:
    'the cluster has no hash of their last declaration, and may hold newer or older values. ' +
    'To write the declared values, pass --rewrite PATH. To keep those of the cluster, pass --keep-values',
  kept: 'with --keep-values, the cluster keeps its own values, which may differ from the declared ones',
  unresolved: 'their values are not available',
  denied: 'this token may not write them, or the cluster is too old',
} as const;

function formatUncompared(uncompared: readonly UncomparedFields[]): string {
  return [...Map.groupBy(uncompared, ({ reason }) => reason)]
    .flatMap(([reason, group]) => [
      `Warning: these write-only fields are not compared, because ${uncomparedReasons[reason]}:\n`,
      ...group.map(({ declared, fields }) => {
        const causes = fields.map((field) => declared.unresolved?.get(field)?.message).filter(Boolean);
        const detail = causes.length === 0 ? '' : ` (${causes.join('; ')})`;
        return `    ${formatPrintable(`${getFullPath(declared)}: ${fields.join(', ')}${detail}`)}\n`;
      }),
    ])
    .join('');
}

function formatKeptResource(resource: KeptResource): string {
  const note = resource.grantsPolicies ? 'undeclared, and can grant policies' : 'undeclared';
  return `? ${formatPrintable(getFullPath(resource))}\n    ${note}; kept because ${resource.reason}\n`;
}

function formatTotals({ steps, kept, warnings }: Plan): string {
  const impossibleCount = steps.filter(({ obstacles = [] }) => obstacles.length > 0).length;
  const reenabledCount = steps.filter(({ reenables }) => reenables).length;
  const totals = [
    ...Object.keys(signs).map((kind) => `${steps.filter((step) => step.kind === kind).length} to ${kind}`),
    ...(kept.length === 0 ? [] : [`${kept.length} undeclared but kept`]),
    ...(warnings.length === 0 ? [] : [formatCount(warnings.length, 'warning')]),
    ...(reenabledCount === 0 ? [] : [`${reenabledCount} RE-ENABLED`]),
    ...(impossibleCount === 0 ? [] : [`${impossibleCount} impossible`]),
  ];
  return `\nPlan: ${totals.join(', ')}.\n`;
}
