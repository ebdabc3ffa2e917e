import type { JsonObject } from '@lockstep/client/client';
import { isObject } from './api.ts';
import { formatValue } from './output.ts';

/** Returns `name: reason` for each unhealthy member in a response of `sys/cluster/members`. */
export function listUnhealthyMembers({ members }: JsonObject): readonly string[] {
  return (Array.isArray(members) ? members.filter(isObject) : []).flatMap(({ name, unhealthy_reason: reason }) =>
    typeof reason === 'string' && reason !== '' ? [`${formatValue(name)}: ${reason}`] : [],
  );
}
