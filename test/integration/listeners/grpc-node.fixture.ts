import { expect } from 'vitest';
import { openRealNode, type RealNode } from '../../support/real-node.fixture.ts';

/** Opens a node with TLS on its gRPC listener, and with each engine and auth method at the default path of its RPCs. */
export async function startGrpcTestNode(): Promise<RealNode> {
  const node = await openRealNode({
    change: ({ peer, ...config }) => ({
      ...config,
      peer,
      grpc: { ...config.grpc, tls: { certPem: peer.certPem, keyPem: peer.keyPem } },
    }),
  });
  const mounts = [
    ['mounts/secret', 'kv-v2'],
    ...['pki', 'database', 'transit', 'ssh'].map((type) => [`mounts/${type}`, type]),
    ...['approle', 'kubernetes', 'jwt', 'userpass', 'cert', 'ldap', 'aws'].map((type) => [`auth/${type}`, type]),
  ];
  for (const [path, type] of mounts)
    expect((await node.call('POST', `sys/${path}`, { body: { type } })).status, path).toBe(204);
  return node;
}
