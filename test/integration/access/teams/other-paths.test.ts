// The rights of a team's people outside plain HTTP requests: gRPC, event streams and deliveries.
import { openClient } from '@lockstep/client';
import { teamPolicyHeader } from '@lockstep/policy/built-in';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { subscribeToEvents } from '../../../support/subscriber.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { rule } from '../../workloads/services/team.fixture.ts';
import { createShop, grantAccess, setEnvironments } from './teams.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const { admin, lead, member, addPerson } = await createShop(node, 'paths');
await admin.write('sys/teams/billing', {});
const folders = ['shop/dev', 'shop/production', 'billing/dev'];
const put = (path: string, client = admin) => client.write(`secret/data/${path}`, { data: { KEY: 'value' } });
for (const folder of folders) {
  await put(`${folder}/a`);
  await admin.write(`pki/roles/${folder.replace('/', '-')}`, { allow_any_name: true, key_type: 'ec', ttl: '1h' });
}

test.each([
  ['member', member, ['applied', 'refused', 'refused']],
  ['lead', lead, ['applied', 'applied', 'refused']],
])('gives a %s the same rights over gRPC', async (_role, { token }, expected) => {
  const client = openClient({ addresses: [`http://${node.grpc}`], token, namespace: 'paths' });
  onTestFinished(client.close);
  for (const [at, folder] of folders.entries()) {
    const name = folder.replace('/', '-');
    const outcomes = [
      await client.request('read', `secret/data/${folder}/a`),
      await client.request('write', `secret/data/${folder}/b`, { data: { KEY: 'value' } }),
      await client.request('write', `pki/issue/${name}`, { common_name: 'a' }),
      await client.request('write', `sys/services/${name}-a`, { env_from: [`secret/${folder}/a`] }),
    ];
    expect(new Set(outcomes.map(({ kind }) => kind))).toEqual(new Set([expected[at]]));
  }
  const escapes = [
    await client.request('read', 'secret/data/shop/dev/../../billing/dev/a'),
    await client.request('read', 'secret/data/shop/dev/a', { path: 'billing/dev/a', version: 99 }),
    await client.request('write', 'sys/policies/acl/team/shop-dev', { policy: rule('*', 'read') }),
    await client.request('write', 'sys/teams/billing/people/add', { name: 'ann' }),
  ];
  expect(escapes.map(({ kind }) => kind)).not.toContain('applied');
});

test('sends the events of only the environments that a person can use at the time', async () => {
  const shop = await createShop(node, 'events');
  await shop.admin.write('sys/teams/billing', {});
  const subscribe = async ({ token }: TestClient) => {
    const subscriber = await subscribeToEvents({ http: node.http, rootToken: token, namespace: 'events/' }, '*');
    onTestFinished(subscriber.close);
    return async (): Promise<readonly string[]> => {
      for (const folder of ['billing/dev', 'shop/production', 'shop/staging', 'shop/dev'])
        await put(`${folder}/a`, shop.admin);
      const seen: string[] = [];
      while (seen.at(-1) !== 'shop/dev') {
        const { path = '' } = (await subscriber.next()).data.event.metadata;
        if (!path.startsWith('sys/access-requests')) seen.push(path.replace(/^secret\/data\/|\/a$/g, ''));
      }
      return seen;
    };
  };
  expect(await (await subscribe(shop.lead))()).toEqual(['shop/production', 'shop/staging', 'shop/dev']);
  const listSeen = await subscribe(shop.member);
  expect(await listSeen()).toEqual(['shop/staging', 'shop/dev']);
  await setEnvironments(shop.lead, { staging: {} });
  expect(await listSeen()).toEqual(['shop/dev']);
  await grantAccess(shop);
  await shop.lead.write('sys/teams/shop/people/remove', { name: 'mia' });
  await shop.lead.write('sys/teams/shop/people/add', { name: 'mia' });
  expect(await listSeen()).toEqual(['shop/dev']);
});

test("gives a policy that only has a team's header no further rights, and keeps its deny rules", async () => {
  const text = teamPolicyHeader + rule('sys/teams/*', 'read create update') + rule('secret/data/shop/dev/a', 'deny');
  await admin.write('sys/policies/acl/copied', { policy: text + rule('secret/data/billing/*', 'read') });
  await admin.write('sys/policies/acl/denied', { policy: rule('secret/data/billing/dev/*', 'deny') });
  const tom = await addPerson('tom', 'shop-members', ['copied', 'denied']);
  for (const folder of folders) expect(await tom.status('GET', `secret/data/${folder}/a`)).toBe(403);
  expect(await setEnvironments(tom, { production: { open: true } })).toMatch(/^403/);
  for (const person of [member, lead])
    expect(await person.status('POST', 'sys/policies/acl/team/shop-new', { body: { policy: text } })).toBe(403);
});

test('fails a delivery whose reference does not resolve, and refuses a reference to another environment', async () => {
  const path = 'sys/services/shop-dev-web';
  for (const person of [member, lead])
    for (const folder of folders.slice(1))
      expect(await person.status('POST', path, { body: { env: { A: `secret/${folder}/a#KEY` } } })).toBe(403);
  await put('shop/dev/web', member);
  await member.write(path, { env: { A: 'secret/shop/dev/a#KEY', B: 'secret/shop/dev/web#KEY' } });
  const token = await member.write('sys/hosts/groups/shop-dev/invite', { name: 'web-1' }, 'data.wrapping_token');
  const { role_id, secret_id } = await member.with({ token }).write('sys/wrapping/unwrap', {});
  const host = await member.with({ token: '' }).obtainToken('auth/approle/login', { role_id, secret_id });
  const deliver = async (): Promise<string> =>
    JSON.stringify(await host.write('sys/hosts/self/deliver', { services: [{ name: 'shop-dev-web' }] }));
  expect(await deliver()).not.toContain('not-found');
  expect(await member.status('POST', 'secret/data/shop/dev/web', { body: { data: { OTHER: 'value' } } })).toBe(400);
  await member.send('DELETE', 'secret/metadata/shop/dev/web');
  expect(await deliver()).toContain('not-found');
});
