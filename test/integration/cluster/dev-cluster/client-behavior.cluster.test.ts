import { request } from 'node:https';
import { readFileSync } from 'node:fs';
import { isObject } from '@lockstep/contract/fields';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

// Tests client-visible behavior that spans several components, on one shared three-node cluster.
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 3, hasTls: true, hasKv: true });
  await anyNode().client.send('POST', 'sys/mounts/pki', { type: 'pki' });
});

afterAll(() => cluster.close());

function anyNode(): TestNode {
  return cluster.nodes[1] ?? expect.unreachable();
}

type Body = { readonly [name: string]: unknown };

/** Sends a POST request with an idempotency key. */
function postIdempotent(key: string, path: string, body: Body): Promise<{ status: number; body: string }> {
  return new Promise((resolve, reject) => {
    const headers = { 'X-Vault-Token': cluster.rootToken, 'Idempotency-Key': key };
    const ca = readFileSync(cluster.caFile);
    const sent = request(`${anyNode().http}/v1/${path}`, { method: 'POST', headers, ca, agent: false }, (response) => {
      let text = '';
      response.on('data', (chunk: Buffer) => (text += chunk.toString()));
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body: text }));
    });
    sent.on('error', reject);
    sent.end(JSON.stringify(body));
  });
}

async function createToken(name: string, policy: string, fields: Body = {}): Promise<string> {
  await anyNode().client.send('PUT', `sys/policies/acl/${name}`, { policy });
  const { auth } = await anyNode().client.send('POST', 'auth/token/create', { policies: [name], ...fields });
  return isObject(auth) ? String(auth['client_token']) : expect.unreachable();
}

describe('a token', () => {
  test('is returned by lookup-self and renew-self, so that a login can store it', async () => {
    const token = await createToken('looker', 'path "x" { capabilities = ["read"] }');
    const found = await anyNode().call('GET', 'auth/token/lookup-self', { token });
    expect(found.body['data']).toMatchObject({ id: token });
    const renewed = await anyNode().call('POST', 'auth/token/renew-self', { token, body: {} });
    expect(renewed.body['auth']).toMatchObject({ client_token: token });
  });

  test('sees only the mounts on which its policies grant access', async () => {
    const token = await createToken('reader', 'path "secret/data/web/*" { capabilities = ["read"] }');
    const mount = await anyNode().call('GET', 'sys/internal/ui/mounts/secret/web/config', { token });
    expect([mount.status, mount.body['data']]).toMatchObject([
      200,
      { path: 'secret/', type: 'kv', options: { version: '2' } },
    ]);
    expect((await anyNode().call('GET', 'sys/internal/ui/mounts/pki/issue', { token })).status).toBe(403);
    const all = await anyNode().call('GET', 'sys/internal/ui/mounts', { token });
    // The default policy grants paths in cubbyhole/, identity/ and sys/, as OpenBao's does.
    const { secret } = all.body['data'] as { secret: object };
    expect(Object.keys(secret)).toEqual(['cubbyhole/', 'identity/', 'sys/', 'secret/']);
    expect((await anyNode().call('GET', 'sys/internal/ui/mounts/secret/web', { token: '' })).status).toBe(403);
  });
});

describe('a retry with the same idempotency key', () => {
  test('is rejected if the first response contained a private key, which is never stored', async () => {
    const first = await postIdempotent('ca-1', 'pki/root/generate/exported', {
      common_name: 'once',
      key_type: 'ec',
      ttl: '1h',
    });
    expect(first.status).toBe(200);
    expect(first.body).toContain('PRIVATE KEY');
    const second = await postIdempotent('ca-1', 'pki/root/generate/exported', {
      common_name: 'once',
      key_type: 'ec',
      ttl: '1h',
    });
    expect([second.status, second.body]).toEqual([
      400,
      expect.stringContaining('contained a secret that is not stored'),
    ]);
  });

  test('is unsupported for no_store roles, because the first certificate could not be revoked', async () => {
    await anyNode().client.send('POST', 'pki/roles/fleeting', {
      allow_any_name: true,
      key_type: 'ec',
      no_store: true,
      ttl: '5m',
    });
    const refused = await postIdempotent('leaf-1', 'pki/issue/fleeting', { common_name: 'a.example.com' });
    expect([refused.status, refused.body]).toEqual([400, expect.stringContaining('leave the key out')]);
  });
});

test('sweeps expired tokens and the data of disabled mounts', async () => {
  await anyNode().client.send('POST', 'sys/mounts/brief', { type: 'kv', options: { version: '2' } });
  for (const name of ['a', 'b', 'c']) await anyNode().client.send('POST', `brief/data/${name}`, { data: { name } });
  await anyNode().client.send('DELETE', 'sys/mounts/brief');
  const { auth } = await anyNode().client.send('POST', 'auth/token/create', { ttl: '1s', policies: ['default'] });
  const accessor = isObject(auth) ? auth['accessor'] : undefined;
  const isSwept = async (): Promise<boolean> => {
    const { data } = await anyNode().client.send('LIST', 'auth/token/accessors');
    const swept = await Promise.all(cluster.nodes.map(async (node) => await countSweptKeys(node)));
    const isGone = isObject(data) && Array.isArray(data['keys']) && !data['keys'].includes(accessor);
    // Expect at least four deleted storage keys: one for each of the three secrets and one for the token.
    return isGone && Math.max(...swept) >= 4;
  };
  await expect.poll(isSwept, { interval: 250 }).toBe(true);
  // A new mount at the same path starts empty.
  await anyNode().client.send('POST', 'sys/mounts/brief', { type: 'kv', options: { version: '2' } });
  expect((await anyNode().call('GET', 'brief/data/a', { token: cluster.rootToken })).status).toBe(404);
});

async function countSweptKeys(node: TestNode): Promise<number> {
  const token = cluster.metricsToken;
  const { text } = await node.call('GET', 'sys/metrics?format=prometheus', { token });
  return Number(/^lockstep_swept_keys_total (\d+)$/m.exec(text)?.[1] ?? 0);
}
