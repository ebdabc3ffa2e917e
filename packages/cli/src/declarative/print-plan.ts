import type { CommandSession } from '../command.ts';
import { formatJson } from '../output.ts';
import { formatFieldChange } from './change-text.ts';
import { getFullPath, type Plan, type PlanStep } from './plan.ts';
import type { KeptResource } from './prune/plan-pruning.ts';
import { findSensitiveFields } from './sensitive.ts';

const signs = { create: '+', change: '~', delete: '-' } as const;

/** Prints the changes, the kept resources, the deletions and the totals. Sensitive fields have no values. */
export async function printPlan({ api, terminal, format }: CommandSession, { steps, kept }: Plan): Promise<void> {
  const rows = [...(await findSensitiveFields(api, steps))].map(([step, sensitive]) => toRow(step, sensitive));
  const changes = rows.filter(({ change }) => change !== 'delete');
  const deletions = rows.filter(({ change }) => change === 'delete');
  if (format === 'json') return terminal.print(formatJson([...changes, ...kept.map(toKeptRow), ...deletions]));
  if (rows.length + kept.length === 0) return terminal.print('Nothing differs.\n');
  for (const row of changes) terminal.print(formatRow(row));
  for (const resource of kept) terminal.print(formatKeptResource(resource));
  for (const row of deletions) terminal.print(formatRow(row));
  terminal.print(formatTotals({ steps, kept }));
}

function toRow(step: PlanStep, sensitive: readonly string[]) {
  const { kind, differences, loses, obstacles = [] } = step;
  return {
    path: getFullPath(step),
    change: kind,
    fields: differences.map(({ field, now, wanted }) =>
      sensitive.includes(field) ? { field } : { field, now: now ?? null, wanted },
    ),
    ...(loses === undefined ? {} : { loses }),
    ...(obstacles.length === 0 ? {} : { impossible: obstacles }),
  };
}

function toKeptRow(resource: KeptResource) {
  const { reason, grantsPolicies } = resource;
  return { path: getFullPath(resource), change: 'keep', fields: [], reason, grants_policies: grantsPolicies };
}

function formatRow({ path, change, fields, loses, impossible = [] }: ReturnType<typeof toRow>): string {
  return [
    `${signs[change]} ${path}\n`,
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
  const totals = [
    ...Object.keys(signs).map((kind) => `${steps.filter((step) => step.kind === kind).length} to ${kind}`),
    ...(kept.length === 0 ? [] : [`${kept.length} undeclared but kept`]),
    ...(impossibleCount === 0 ? [] : [`${impossibleCount} impossible`]),
  ];
  return `\nPlan: ${totals.join(', ')}.\n`;
}
