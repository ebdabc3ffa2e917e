// The status lists the reads of each token that a containment refuses.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { Client, listPaths, setUpFleet } from './fleet.fixture.ts';

const node = await startTestNode();
const root = new Client({ node });
beforeAll(() => setUpFleet(root));
afterAll(() => node.close());

/**
 * Reads a new secret as `reader`, contains `principal`, and expects the reader to be refused and the secret to be
 * listed.
 */
async function expectListedRead(reader: Client, principal: string): Promise<void> {
  const path = `secret/data/${await reader.lookUp('accessor')}`;
  await reader.with({ token: root.token }).ask(path, { data: { key: 'stolen' } });
  await reader.ask(path);
  const { replace, gaps } = await root.contain(principal);
  expect(await reader.works()).toBe(false);
  expect(listPaths(replace), `the gaps are ${JSON.stringify(gaps)}`).toContain(path);
}

test('lists the reads of a SPIFFE ID that has logged in to a child namespace', async () => {
  await root.ask('sys/namespaces/team', {});
  const team = root.with({ namespace: 'team/' });
  await setUpFleet(team);
  const bundle = (await root.send('spiffe/trust_bundle/web')).text;
  await team.ask('sys/auth/parent', { type: 'spiffe' });
  await team.ask('auth/parent/config', {
    trust_domain: 'example.org',
    profile: 'static',
    bundle,
    audience: 'lockstep',
  });
  await team.ask('auth/parent/role/all', { workload_id_patterns: '*', token_policies: 'all' });
  const reader = await team.obtain('auth/parent/login', { jwt: await (await root.enroll('web-1')).mintJwt('orders') });
  await expectListedRead(reader, 'spiffe-id:spiffe://example.org/orders');
});

test('lists the reads of a SPIFFE ID from before the deletion of its entity', async () => {
  const host = await root.enroll('web-2');
  const logIn = async () => root.obtain('auth/spiffe/login', { jwt: await host.mintJwt('billing') });
  await root.ask('secret/data/billing', { data: { key: 'stolen' } });
  const reader = await logIn();
  await reader.ask('secret/data/billing');
  await root.ask(`identity/entity/id/${await reader.lookUp('entity_id')}`, 'DELETE');
  await logIn();
  const { replace, gaps } = await root.contain('spiffe://example.org/billing');
  expect(listPaths(replace), `the gaps are ${JSON.stringify(gaps)}`).toContain('secret/data/billing');
});
