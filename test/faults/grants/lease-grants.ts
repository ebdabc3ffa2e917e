import type { Client } from '@lockstep/client/client';
import { must } from './root.ts';
import { probePath } from './token-grants.ts';
import type { GrantsByChange, Use } from './use.ts';

/** Grants for leases and wrapping tokens, which are invalidated before they expire. */
export const leaseGrants: GrantsByChange = {
  'lease revoked': async (client) => {
    const lease_id = await getLease(client);
    return { use: lookUp(lease_id), take: (by) => must(by, ['write', 'sys/leases/revoke', { lease_id }]) };
  },
  'wrapped answer taken out': async (client) => {
    const asked = await client.request('read', probePath, undefined, { wrapSeconds: 3_600 });
    if (asked.kind !== 'applied' || asked.wrapped === undefined) throw new Error(`${probePath} was not wrapped`);
    const { token } = asked.wrapped;
    return {
      use: { operation: 'write', path: 'sys/wrapping/lookup', data: { token }, refusals: ['invalid-input'] },
      take: (by) => must(by, ['write', 'sys/wrapping/unwrap', { token }]),
    };
  },
};

async function getLease(client: Client): Promise<string> {
  const { lease } = await must(client, ['write', 'ssh/creds/otp', { ip: '127.0.0.1' }]);
  if (lease === undefined) throw new Error('ssh/creds/otp returned no lease');
  return lease.id;
}

function lookUp(lease_id: string): Use {
  return { operation: 'write', path: 'sys/leases/lookup', data: { lease_id }, refusals: ['invalid-input'] };
}
