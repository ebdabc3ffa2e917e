import { integerField, parseBoolean } from '@lockstep/contract/fields';
import type { ApiRequest } from '../request/api-request.ts';

const defaultCodes = { active: 200, standby: 429, haunhealthy: 474, uninit: 501, sealed: 503, removed: 530 } as const;

/** A node's condition, named after the query parameter of Vault's `sys/health` that sets its status code. */
export type HealthCondition = keyof typeof defaultCodes;

/**
 * Returns the HTTP status of `sys/health`.
 *
 * @throws {LockstepError} `invalid-input` if a query parameter is malformed.
 */
export function getHealthStatusCode(condition: HealthCondition, query: ApiRequest['data']): number {
  const readCode = (name: HealthCondition): number | undefined => {
    const key = `${name}code`;
    const field = integerField({ description: key, default: defaultCodes[name], min: 200, max: 599 });
    return query[key] === undefined ? undefined : field.parse(key, query[key]);
  };
  const { standbyok = false } = query;
  const isStandbyOk = standbyok === '' || parseBoolean('standbyok', standbyok);
  const active = readCode('active') ?? defaultCodes.active;
  if (condition === 'standby' && isStandbyOk) return active;
  // Liveness probes, and Go clients older than Vault 1.19, set sealedcode to get a success from any running node.
  const fallback = condition === 'haunhealthy' ? readCode('sealed') : undefined;
  return readCode(condition) ?? fallback ?? defaultCodes[condition];
}
