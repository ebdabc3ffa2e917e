import { afterAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { openClusterFileHarness } from './cluster-file.fixture.ts';

const cluster = await openClusterFileHarness();
afterAll(() => cluster.close());

const provider = { issuer: 'https://lockstep.example.com', allowed_client_ids: ['wiki'], scopes_supported: ['user'] };
// Each object precedes those that it needs.
const file = {
  objects: {
    'identity/oidc/provider/staff': provider,
    'identity/oidc/client/wiki': { client_id: 'wiki', key: 'wiki', assignments: ['staff'], refresh_token_ttl: '8h' },
    'identity/oidc/assignment/staff': { group_names: ['staff'] },
    'identity/oidc/scope/user': { template: '{"name": {{identity.entity.name}}}' },
    'identity/oidc/key/wiki': { algorithm: 'ES256', allowed_client_ids: ['wiki'] },
  },
  identity: { 'groups/staff': {} },
};

test('a cluster file declares an OIDC provider, keeps the client secret, and prunes in order', async () => {
  const readClient = async () => (await cluster.node.call('GET', 'identity/oidc/client/wiki')).body['data'];
  expect(await cluster.lockstep('apply --yes', file)).toMatchObject({ code: 0 });
  const client = await readClient();
  const exported = (await cluster.lockstep('export')).out;
  expect(exported).not.toMatch(/hvo_secret|allow_all|provider\/default/);
  expect(parse(exported).objects['identity/oidc/provider/staff']).toEqual(provider);
  for (const content of [file, exported])
    expect(await cluster.lockstep('drift --prune', content)).toEqual({ code: 0, out: expect.any(String), err: '' });

  await cluster.write('identity/oidc/scope/old');
  await cluster.write('identity/oidc/provider/old', { scopes_supported: 'old' });
  await cluster.write('identity/oidc/client/wiki', { assignments: 'allow_all' });
  expect(await cluster.lockstep('apply --yes --prune', file)).toMatchObject({ code: 0 });
  expect(await readClient()).toEqual(client);
  expect((await cluster.node.call('GET', 'identity/oidc/scope/old')).status).toBe(404);
});
