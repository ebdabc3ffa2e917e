import type { AdminResponse } from '@lockstep/dev-cluster/admin-call';
import { readResponseField } from './session.ts';

/**
 * Threshold between short and long TTLs. Scenarios use TTLs of one hour or at least two hours. The 30-minute margin
 * allows for time that passes during a test.
 */
const longTtlSeconds = 90 * 60;

export const isSuccess = ({ status }: AdminResponse): boolean => status >= 200 && status < 300;

/** Lists the privileges in a response, in a form that is comparable between servers. An error grants nothing. */
export function listPrivilegesInResponse(response: AdminResponse): readonly string[] {
  if (!isSuccess(response)) return [];
  const policies = readResponseField(response, 'auth.policies');
  const grants = {
    success: true,
    'plaintext secret': readResponseField(response, 'data.value') !== undefined,
    'renewable token': readResponseField(response, 'auth.renewable') === true,
    'long TTL': Number(readResponseField(response, 'auth.lease_duration')) > longTtlSeconds,
  };
  return [
    ...Object.entries(grants).flatMap(([name, isGranted]) => (isGranted ? [name] : [])),
    ...(Array.isArray(policies) ? policies.map((name) => `policy ${name}`) : []),
  ];
}
