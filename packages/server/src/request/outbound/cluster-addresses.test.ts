import { createRestrictedNetwork } from '@lockstep/net/restricted-network';
import { parseAddressRule } from '@lockstep/net/address-rules';
import { expect, test } from 'vitest';
import { outboundFetch } from '../../outbound-fetch.ts';
import { ClusterAddresses } from './cluster-addresses.ts';

test('refuses an allowed address, and names the cause, if the system does not list the interfaces', async () => {
  const addresses = new ClusterAddresses({ listMembers: () => [] }, () => {
    throw new Error('uv_interface_addresses returned Unknown system error 97');
  });
  const network = createRestrictedNetwork({
    id: 'tenant',
    rules: { allowed: [parseAddressRule('127.0.0.1') ?? expect.unreachable()], denied: [] },
    resolve: () => expect.unreachable(),
    listClusterAddresses: () => addresses.list(),
  });
  await expect(outboundFetch('http://127.0.0.1:1/jwks', {}, new AbortController().signal, network)).rejects.toThrow(
    /cannot list its network interfaces.*AF_NETLINK/,
  );
});
