// `{{identity.login.…}}` in a role's template has the values of the token's own login, and no values that a client
// chose.
import { startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

type Fields = { readonly [name: string]: unknown };

let node: TestNode;
let api: Awaited<ReturnType<typeof startApiServer>>;
const missing = 'use a token from a login at that mount';

beforeAll(async () => {
  [node, api] = await Promise.all([startTestNode(), startApiServer(Date.now)]);
  const token_reviewer_jwt = await api.accounts.token('kube-system/reviewer');
  const config = { kubernetes_host: api.url, kubernetes_ca_cert: certificate, token_reviewer_jwt };
  const role = { bound_service_account_names: '*', bound_service_account_namespaces: 'shop', token_policies: 'pods' };
  await node.data('POST', 'sys/policies/acl/pods', { policy: 'path "*" { capabilities = ["update"] }' });
  await node.data('POST', 'sys/mounts/spiffe', { type: 'spiffe' });
  await node.data('POST', 'spiffe/config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' });
  for (const mount of ['reviewed', 'local']) {
    await node.data('POST', `sys/auth/${mount}`, { type: 'kubernetes' });
    await node.data('POST', `auth/${mount}/config`, { ...config, verify_locally: mount === 'local' });
    for (const token_type of ['service', 'batch'])
      await node.data('POST', `auth/${mount}/role/${token_type}`, { ...role, token_type });
    const { accessor } = await node.data('GET', `sys/auth/${mount}`);
    await node.data('POST', `spiffe/role/${mount}`, {
      template: `/{{identity.login.${String(accessor)}.metadata.pod_name}}`,
    });
  }
});
afterAll(() => Promise.all([node.close(), api.close()]));

async function requestToken(path: string, body: Fields, token = node.rootToken): Promise<string> {
  return JSON.parse((await node.call('POST', path, { body, token })).text).auth.client_token;
}

async function logIn(mount: string, name: string | undefined, role = 'service'): Promise<string> {
  const jwt = await api.accounts.token('shop/web', name === undefined ? {} : { pod: { name, uid: 'uid' } });
  return await requestToken(`auth/${mount}/login`, { role, jwt });
}

const mint = async (role: string, token: string): Promise<string> =>
  (await node.call('POST', `spiffe/role/${role}/mintjwt`, { body: { audience: 'a' }, token })).text;

test.each([
  ['reviewed', 'service'],
  ['reviewed', 'batch'],
  ['local', 'service'],
])("keeps a pod's name after another pod's login, at the mount %s with a %s token", async (mount, role) => {
  const first = await logIn(mount, 'web-0', role);
  const second = await logIn(mount, 'web-1', role);
  expect(await mint(mount, first)).toContain('"spiffe://example.org/web-0"');
  expect(await mint(mount, second)).toContain('"spiffe://example.org/web-1"');
});

test.each(['create', 'create-orphan'])('ignores the metadata of a token from %s', async (path) => {
  const created = await requestToken(`auth/token/${path}`, { meta: { pod_name: 'a' } }, await logIn('reviewed', 'web'));
  expect(await mint('reviewed', created)).toContain(missing);
});

test('refuses a login at another mount, and one without a pod', async () => {
  expect(await mint('reviewed', await logIn('local', 'web-0'))).toContain(missing);
  expect(await mint('reviewed', await logIn('reviewed', undefined))).toContain(missing);
});
