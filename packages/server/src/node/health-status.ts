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
  const readFirst = (key: string): unknown => [query[key]].flat()[0];
  // Validate every status code parameter, even those that do not apply now. A misconfigured probe then fails
  // immediately, instead of when the node's condition changes.
  const codes = new Map<string, number | undefined>();
  for (const [name, code] of Object.entries(defaultCodes)) {
    const key = `${name}code`;
    const field = integerField({ description: key, default: code, min: 200, max: 599 });
    if (query[key] !== undefined) codes.set(name, field.parse(key, readFirst(key)));
  }
  const standbyok = readFirst('standbyok') ?? false;
  const isStandbyOk = standbyok === '' || parseBoolean('standbyok', standbyok);
  if (condition === 'standby' && isStandbyOk) return codes.get('active') ?? defaultCodes.active;
  // If `haunhealthycode` is not given, use `sealedcode`. Liveness probes, and Go clients older than Vault 1.19, set
  // `sealedcode` and expect any running node to report success.
  const fallback = condition === 'haunhealthy' ? codes.get('sealed') : undefined;
  return codes.get(condition) ?? fallback ?? defaultCodes[condition];
}
