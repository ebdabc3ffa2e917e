// Issues certificates from three nodes in real time, while a root and an intermediate CA rotate and leaders are killed.
import { X509Certificate } from 'node:crypto';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type JsonObject, openClient, requireApplied } from '@lockstep/client';
import { TestCluster } from '../support/cluster/test-cluster.ts';
import { expect, test } from 'vitest';
import { type ChainSample, verifyChains } from '../support/verify-chains.ts';
import { pause } from '../support/wait.ts';

/** The third of an intermediate CA's life that follows the activation must outlast an election on a busy machine. */
const rootTtl = '135s';
const childTtl = '45s';
const leafTtl = '15s';

test('OpenSSL, Java and Go verify every certificate while CAs rotate and leaders are killed', async ({ annotate }) => {
  await using resources = new AsyncDisposableStack();
  const folder = resources.use(mkdtempDisposableSync(join(tmpdir(), 'lockstep-ca-rotation-'))).path;
  const config = { directory: join(folder, 'cluster'), nodes: 3, hasTls: true, hasKv: true };
  const cluster = resources.adopt(await TestCluster.start(config), (one) => one.stop());
  const options = {
    addresses: cluster.nodes.map(({ grpc }) => grpc),
    caFile: cluster.caFile,
    token: cluster.rootToken,
  };
  const client = resources.adopt(openClient(options), (one) => one.close());
  const write = async (path: string, data: JsonObject): Promise<JsonObject> =>
    requireApplied(await client.request('write', path, data));
  const read = async (path: string): Promise<JsonObject> => requireApplied(await client.request('read', path));

  for (const path of ['ca', 'pki']) await write(`sys/mounts/${path}`, { type: 'pki' });
  const first = await write('ca/root/generate/internal', {
    common_name: 'Root',
    key_type: 'ec',
    ttl: rootTtl,
    not_before_duration: '1s',
  });
  await write('ca/config/rotation', { enabled: true, ttl: rootTtl });
  await write('ca/delegations/pki', { mount: 'pki', common_name: 'Issuing', max_ttl: childTtl });
  await write('pki/config/rotation', { enabled: true, ttl: childTtl, parent: 'ca' });
  await write('pki/roles/web', { allow_any_name: true, key_type: 'ec', max_ttl: leafTtl });

  const issuers = new Set<string>();
  const samples: ChainSample[] = [];
  const crossSigned: ChainSample[] = [];
  let killCount = 0;
  let stages = '';
  let restart: Promise<void> | undefined;
  let roots: readonly unknown[] = [first['certificate']];
  const firstRoot = new X509Certificate(String(roots[0]));
  do {
    const outcome = await client.request('write', 'pki/issue/web', { common_name: 'a.example.com' });
    // The node was killed during the call.
    if (outcome.kind === 'unknown') continue;
    const leaf = requireApplied(outcome);
    roots = requireApplied(await client.pki.getTrustBundle()).certificates;
    const chain = [leaf['certificate'], leaf['ca_chain']].flat().map(String);
    const sample = { chain: chain.join('\n'), atSeconds: Number(leaf['not_before']) + 30 };
    samples.push({ ...sample, roots: roots.map(String).join('\n') });
    // Below the second root, either of the first two roots is enough.
    if (roots.includes(first['certificate']) && !new X509Certificate(chain[1] ?? '').checkIssued(firstRoot))
      crossSigned.push(...roots.slice(0, 2).map((root) => ({ ...sample, roots: String(root) })));
    issuers.add(JSON.stringify(leaf['issuing_ca']));
    const current = JSON.stringify([(await read('ca/rotation'))['stage'], (await read('pki/rotation'))['stage']]);
    if (current !== stages && restart === undefined) {
      restart = restartLeader(cluster).then(() => (restart = undefined));
      stages = current;
      killCount = killCount + 1;
    }
    await pause(200);
  } while (roots.includes(first['certificate']));
  await restart;
  await verifyChains(samples);
  await verifyChains(crossSigned);
  expect(issuers.size).toBeGreaterThanOrEqual(4);
  await annotate(
    `${samples.length} certificates (${crossSigned.length / 2} cross-signed) from ${issuers.size} intermediate CAs; ${killCount} leaders killed`,
  );
});

async function restartLeader(cluster: TestCluster): Promise<void> {
  const leader = await cluster.waitForLeader();
  await leader.process.kill();
  await leader.open();
  await leader.waitUntilReady();
}
