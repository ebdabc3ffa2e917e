import type { JsonObject } from '@lockstep/client/client';
import { formatImpact, type Impact } from '../access/impact.ts';
import type { CommandSession } from '../command.ts';
import { formatJson } from '../output.ts';
import { formatFieldChange } from './change-text.ts';
import { getFullPath, type Plan, type PlanStep } from './plan.ts';
import type { KeptResource } from './prune/plan-pruning.ts';
import type { ReviewedPlan } from './review-plan.ts';

const signs = { create: '+', change: '~', delete: '-' } as const;
const reenableWarning =
  '    RE-ENABLES a disabled entity. To keep it disabled, declare it with its aliases and disabled: true.\n';

/** Prints the changes, the kept resources, the deletions, the impact and the totals. Sensitive fields have no values. */
export function printPlan({ terminal, format }: CommandSession, plan: ReviewedPlan): void {
  const { steps, kept, impact } = plan;
  const rows = steps.map((step, index) => toRow(plan, step, index));
  const changes = rows.filter(({ change }) => change !== 'delete');
  const deletions = rows.filter(({ change }) => change === 'delete');
  if (format === 'json') return terminal.print(formatJson([...changes, ...kept.map(toKeptRow), ...deletions]));
  if (rows.length + kept.length === 0) return terminal.print('Nothing differs.\n');
  for (const row of changes) terminal.print(formatRow(row));
  for (const resource of kept) terminal.print(formatKeptResource(resource));
  for (const row of deletions) terminal.print(formatRow(row));
  if (impact !== undefined) terminal.print(`\n${formatImpact(impact, steps)}`);
  if ([...plan.contained.values()].includes(null))
    terminal.print('Containments: not checked, because sys/containment could not be read; it needs sudo.\n');
  terminal.print(formatTotals({ steps, kept }));
}

function toRow({ sensitiveFields, impact, contained }: ReviewedPlan, step: PlanStep, index: number) {
  const sensitive = sensitiveFields.get(step);
  const { kind, differences, loses, obstacles = [] } = step;
  return {
    path: getFullPath(step),
    change: kind,
    fields: differences.map(({ field, now, wanted }) =>
      sensitive?.includes(field) !== false ? { field } : { field, now: now ?? null, wanted },
    ),
    ...(loses === undefined ? {} : { loses }),
    ...(obstacles.length === 0 ? {} : { impossible: obstacles }),
    ...(step.reenables === true ? { reenables: true } : {}),
    containment: contained.get(step),
    ...(impact === undefined ? {} : { impact: toStepImpact(impact, index) }),
  };
}

function toStepImpact(impact: Impact, index: number): JsonObject {
  if (impact.kind !== 'checked') return { is_checked: false, reason: impact.reason };
  const { impacted, unevaluated, caller_count: _, ...report } = impact.report;
  const reason = unevaluated.find(({ change }) => change === index)?.reason;
  return {
    is_checked: reason === undefined,
    reason,
    uses: impacted.items.flatMap(({ change, ...use }) => (change === index ? [use] : [])),
    is_truncated: impacted.items.length < impacted.total,
    ...report,
  };
}

function toKeptRow(resource: KeptResource) {
  const { reason, grantsPolicies } = resource;
  return { path: getFullPath(resource), change: 'keep', fields: [], reason, grants_policies: grantsPolicies };
}

function formatRow({
  path,
  change,
  fields,
  loses,
  reenables,
  containment,
  impossible = [],
}: ReturnType<typeof toRow>): string {
  return [
    `${reenables === true ? '!' : signs[change]} ${path}\n`,
    reenables === true ? reenableWarning : '',
    containment
      ? `    CONTAINED: it stays blocked after this change. See lockstep contain status ${containment.id}.\n`
      : '',
    ...fields.map((item) =>
      'wanted' in item
        ? formatFieldChange(item.field, { now: item.now ?? null, wanted: item.wanted ?? null })
        : `    ${item.field}\n`,
    ),
    ...impossible.map((obstacle) => `    IMPOSSIBLE: ${obstacle}\n`),
    change === 'delete' ? `    loses ${loses ?? 'only its settings'}\n` : '',
  ].join('');
}

function formatKeptResource(resource: KeptResource): string {
  const note = resource.grantsPolicies ? 'undeclared, and can grant policies' : 'undeclared';
  return `? ${getFullPath(resource)}\n    ${note}; kept because ${resource.reason}\n`;
}

function formatTotals({ steps, kept }: Plan): string {
  const impossibleCount = steps.filter(({ obstacles = [] }) => obstacles.length > 0).length;
  const reenabledCount = steps.filter(({ reenables }) => reenables).length;
  const totals = [
    ...Object.keys(signs).map((kind) => `${steps.filter((step) => step.kind === kind).length} to ${kind}`),
    ...(kept.length === 0 ? [] : [`${kept.length} undeclared but kept`]),
    ...(reenabledCount === 0 ? [] : [`${reenabledCount} RE-ENABLED`]),
    ...(impossibleCount === 0 ? [] : [`${impossibleCount} impossible`]),
  ];
  return `\nPlan: ${totals.join(', ')}.\n`;
}
