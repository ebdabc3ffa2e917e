import type { Json } from '@lockstep/client/client';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import { formatPlanValue } from '../change-text.ts';
import type { PlanStep } from '../plan-step.ts';
import { listHostGroupPaths } from './derived-paths.ts';

/** Formats the objects that a service's step derives. It omits the fields of a role that are false or empty. */
export function formatDerivedObjects({ derived = [], declared }: PlanStep): string {
  const place = declared?.service?.definition.runs_on;
  if (derived.length === 0 || place === undefined) return '';
  const lines = derived.flatMap(({ path, data }) => {
    const { policy } = data;
    const body =
      typeof policy === 'string'
        ? policy.split('\n').filter((line) => line !== '' && !line.startsWith('#'))
        : Object.entries(data).flatMap(([field, value]) => (isSet(value) ? `${field}: ${formatPlanValue(value)}` : []));
    return [`derives ${path}`, ...body.map((line) => `  ${line}`)];
  });
  const shared = listPlaceGroups(place).map((group) => `shares ${listHostGroupPaths(group).join(', ')}`);
  return [...lines, ...shared].map((line) => `    ${line}\n`).join('');
}

function isSet(value: Json | undefined): boolean {
  return typeof value === 'object' && value !== null ? Object.keys(value).length > 0 : Boolean(value);
}
