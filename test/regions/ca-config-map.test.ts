import { once } from 'node:events';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { createDevCa } from '@lockstep/dev-cluster/node-certificates';
import { expect, test } from 'vitest';
import { RegionCluster } from './region-cluster.fixture.ts';

test("the standby writes the CA to its own Kubernetes cluster's ConfigMap", async () => {
  const ca = await createDevCa({ nowMs: Date.now() });
  const { certificatePem: cert, privateKeyPem: key } = await ca.issue({ name: 'kubernetes', host: '127.0.0.1' });
  const patches = new Map<string | undefined, string>();
  await using server = createServer({ cert, key }, (request, response) => {
    void text(request).then((body) => {
      patches.set(request.socket.remoteAddress, body);
      return response.end();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  using pod = mkdtempDisposableSync(join(tmpdir(), 'lockstep-pod-'));
  for (const [name, content] of Object.entries({ 'ca.crt': ca.certificatePem, token: 'token', namespace: 'vault' }))
    writeFileSync(join(pod.path, name), content);
  Object.assign(process.env, {
    KUBERNETES_SERVICE_HOST: '127.0.0.1',
    KUBERNETES_SERVICE_PORT: Object(server.address()).port,
    LOCKSTEP_POD_FILES: pod.path,
  });

  const settings = { ca_config_map: { name: 'vault-ca' } };
  await using cluster = await RegionCluster.start({ sizes: { east: 1, west: 1 }, settings });
  const { source } = cluster.getNode('west-1');
  await cluster.waitUntil('a patch from the standby', () => patches.has(source));
  expect(JSON.parse(patches.get(source) ?? '').data['ca.crt'].trim()).toBe(readFileSync(cluster.caFile, 'utf8').trim());
});
