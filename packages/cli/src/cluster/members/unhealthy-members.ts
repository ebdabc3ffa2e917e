import type { JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import { formatValue } from '../../program/output.ts';

/** Returns `name: reason` for each unhealthy member in a response of `sys/cluster/members`. */
export function listUnhealthyMembers({ members }: JsonObject): readonly string[] {
  return (Array.isArray(members) ? members.filter(isJsonObject) : []).flatMap(({ name, unhealthy_reason: reason }) =>
    typeof reason === 'string' && reason !== '' ? [`${formatValue(name)}: ${reason}`] : [],
  );
}
