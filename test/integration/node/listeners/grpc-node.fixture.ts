import { expect } from 'vitest';
import { listMountTypes } from '../../../support/mount-types.fixture.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

/** Opens a node with TLS on its gRPC listener, and with each engine and auth method at the default path of its RPCs. */
export async function startGrpcTestNode(): Promise<TestNode> {
  const node = await startTestNode({
    change: ({ peer, ...config }) => ({
      ...config,
      peer,
      grpc: { ...config.grpc, tls: { certPem: peer.certPem, keyPem: peer.keyPem } },
    }),
  });
  const mounts = [
    ...listMountTypes('secret').map((type) => [`mounts/${type === 'kv-v2' ? 'secret' : type}`, type]),
    ...listMountTypes('auth').map((type) => [`auth/${type}`, type]),
  ];
  for (const [path, type] of mounts)
    expect((await node.call('POST', `sys/${path}`, { body: { type } })).status, path).toBe(204);
  return node;
}
