import { type Client, type ClientOptions } from '@lockstep/client/client';
import { openClient } from '@lockstep/client/grpc-client';
import { openHttpClient } from '@lockstep/client/http-client';
import type { TestCluster } from './cluster/test-cluster.ts';
import type { TestNode } from './cluster/test-node.ts';

export type Transport = 'grpc' | 'http';
export const transports: readonly Transport[] = ['grpc', 'http'];

/** Opens a client that connects to a single node. */
export function openNodeClient(
  cluster: TestCluster,
  node: TestNode,
  transport: Transport,
  options: Partial<ClientOptions> = {},
): Client {
  return openFailoverClient(cluster, [node], transport, { learnMembers: false, ...options });
}

/** Opens a client that starts at the first node and fails over to the others. */
export function openFailoverClient(
  cluster: TestCluster,
  nodes: readonly TestNode[],
  transport: Transport,
  options: Partial<ClientOptions> = {},
): Client {
  const settings = { caFile: cluster.caFile, token: cluster.rootToken, ...options };
  return transport === 'grpc'
    ? openClient({ ...settings, addresses: nodes.map((node) => node.grpc) })
    : openHttpClient({ ...settings, addresses: nodes.map((node) => node.http) });
}

export const pkiRoleName = 'load';

/** Mounts a PKI engine with a root and a role for P-256 leaves; resolves with the root's certificate. */
export async function setUpPki(cluster: TestCluster): Promise<string> {
  const node = await cluster.waitForLeader();
  const client = openNodeClient(cluster, node, 'http');
  const post = async (
    path: string,
    data: { readonly [name: string]: string | boolean | { readonly [name: string]: string } },
  ): Promise<{ readonly [name: string]: unknown }> => {
    const outcome = await client.request('write', path, data);
    if (outcome.kind !== 'applied') throw new Error(`${path}: ${outcome.kind}: ${outcome.message}`);
    return outcome.data;
  };
  try {
    await post('sys/mounts/pki', { type: 'pki', config: { max_lease_ttl: '87600h' } });
    const root = await post('pki/root/generate/internal', {
      common_name: 'Lockstep load root',
      ttl: '8760h',
      key_type: 'ec',
    });
    await post(`pki/roles/${pkiRoleName}`, { allow_any_name: true, key_type: 'ec', max_ttl: '72h' });
    return String(root['certificate']);
  } finally {
    client.close();
  }
}
