import type { Client } from '@lockstep/client/client';
import { requestOrThrow } from './request-or-throw.ts';
import { probeSecretPath } from './token-grants.ts';
import type { RevocationTestCases, AccessProbe } from './access-probe.ts';

/** Revocation test cases that invalidate a lease or a wrapping token before it expires. */
export const leaseRevocationCases: RevocationTestCases = {
  'lease revoked': async (client) => {
    const lease_id = await getLease(client);
    return {
      probe: buildLookupProbe(lease_id),
      revoke: (admin) => requestOrThrow(admin, ['write', 'sys/leases/revoke', { lease_id }]),
    };
  },
  'response unwrapped': async (client) => {
    const outcome = await client.request('read', probeSecretPath, undefined, { wrapSeconds: 3_600 });
    if (outcome.kind !== 'applied' || outcome.wrapped === undefined)
      throw new Error(`${probeSecretPath} was not wrapped`);
    const { token } = outcome.wrapped;
    return {
      probe: { operation: 'write', path: 'sys/wrapping/lookup', data: { token }, denialCodes: ['invalid-input'] },
      revoke: (admin) => requestOrThrow(admin, ['write', 'sys/wrapping/unwrap', { token }]),
    };
  },
};

async function getLease(client: Client): Promise<string> {
  const { lease } = await requestOrThrow(client, ['write', 'ssh/creds/otp', { ip: '127.0.0.1' }]);
  if (lease === undefined) throw new Error('ssh/creds/otp returned no lease');
  return lease.id;
}

function buildLookupProbe(lease_id: string): AccessProbe {
  return { operation: 'write', path: 'sys/leases/lookup', data: { lease_id }, denialCodes: ['invalid-input'] };
}
