// Checks requests between mounts on a real node, with a rotating CA below another mount.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

type Fields = { readonly [name: string]: unknown };

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
  await send('POST', 'sys/namespaces/shop');
  for (const path of ['ca', 'child']) await send('POST', `shop/sys/mounts/${path}`, { type: 'pki' });
  await send('POST', 'shop/ca/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '720h' });
  await send('POST', 'shop/ca/delegations/child', { mount: 'child', common_name: 'Child', max_ttl: '60h' });
});
afterAll(() => node.close());

async function send(method: string, path: string, body?: Fields): Promise<Fields> {
  const response = await node.call(method, path, body === undefined ? {} : { body });
  if (response.status >= 300) throw new Error(response.text);
  return { ...(response.body['data'] as Fields | undefined), warnings: response.body['warnings'] };
}

test("the parent's certificates are stored and audited, whether a request or the timer asks for them", async () => {
  await send('POST', 'shop/child/config/rotation', { enabled: true, ttl: '60h', parent: 'ca' });
  expect((await send('GET', 'shop/ca/certs?list=true'))['keys']).toHaveLength(2);
  node.advance(31 * 3600_000);
  await expect.poll(() => send('GET', 'shop/child/rotation')).toMatchObject({ stage: 'prepared', problem: '' });
  expect((await send('GET', 'shop/ca/certs?list=true'))['keys']).toHaveLength(3);

  const { accessor } = await send('GET', 'shop/sys/mounts/child');
  const lines = node.audited.split('\n').filter((line) => line.includes('"ca/delegation/sign"'));
  const request = { namespace: { path: 'shop/' }, mount_type: 'pki' };
  expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject(
    ['request', 'response', 'request', 'response'].map((type) => ({
      type,
      request,
      auth: { display_name: `mount-${String(accessor)}` },
    })),
  );
});

test('a delegation follows its mount to another path, and does not serve a new mount at the old one', async () => {
  const config = { enabled: true, ttl: '60h', parent: 'ca' };
  await send('POST', 'shop/sys/remount', { from: 'child', to: 'moved' });
  await expect
    .poll(async () => (await node.call('POST', 'shop/moved/config/rotation', { body: config })).status)
    .toBe(200);
  expect(await send('POST', 'shop/moved/rotation/taint', { issuer_ref: 'default' })).toMatchObject({ problem: '' });
  await send('POST', 'shop/sys/mounts/child', { type: 'pki' });
  const { warnings } = await send('POST', 'shop/child/config/rotation', config);
  expect(warnings).toEqual([expect.stringContaining('no delegation')]);
});

test('a policy that denies signing or revoking a CA also denies a delegation and a taint', async () => {
  const rules = { 'ca/*': 'update', 'ca/root/sign-intermediate': 'deny', 'ca/issuer/+/revoke': 'deny' };
  const policy = Object.entries(rules).map(
    ([path, capability]) => `path "${path}" { capabilities = ["${capability}"] }`,
  );
  await send('POST', 'shop/sys/policies/acl/limited', { policy: policy.join('\n') });
  const { auth } = (await node.call('POST', 'shop/auth/token/create', { body: { policies: ['limited'] } })).body;
  const token = String((auth as Fields)['client_token']);
  const requests = {
    'delegations/child': { mount: 'child', common_name: 'Child', max_ttl: '60h' },
    'rotation/taint': { issuer_ref: 'default' },
    'config/rotation': {},
  };
  const statuses = Object.entries(requests).map(
    async ([path, body]) => (await node.call('POST', `shop/ca/${path}`, { body, token })).status,
  );
  expect(await Promise.all(statuses)).toEqual([403, 403, 200]);
});

test.each(['root/*', 'intermediate/*'])('a deny on %s binds the routes that replace a CA', async (denied) => {
  const policy = `path "ca/*" { capabilities = ["update"] }\npath "ca/${denied}" { capabilities = ["deny"] }`;
  await send('POST', 'shop/sys/policies/acl/limited', { policy });
  const { auth } = (await node.call('POST', 'shop/auth/token/create', { body: { policies: ['limited'] } })).body;
  const request = { token: String((auth as Fields)['client_token']), body: { issuer_ref: 'default' } };
  for (const path of ['config/rotation', 'rotation/start', 'rotation/activate', 'rotation/taint'])
    expect([path, (await node.call('POST', `shop/ca/${path}`, request)).status]).toEqual([path, 403]);
});

test('a mount reaches no parent in another namespace, and no client reaches the actions of a child', async () => {
  await send('POST', 'sys/mounts/child', { type: 'pki' });
  for (const parent of ['ca', 'shop/ca']) {
    const { warnings } = await send('POST', 'child/config/rotation', { enabled: true, ttl: '60h', parent });
    expect(warnings).toEqual([expect.stringContaining(`no mount at "${parent}"`)]);
  }
  expect((await node.call('POST', 'shop/ca/delegation/sign', { body: {} })).status).toBe(404);
});
