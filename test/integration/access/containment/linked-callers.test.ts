// The status lists the reads of each token that a containment refuses.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { enrollAppRole, hasValidToken, lookUpSelf, mintJwt, setUpFleet } from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { containPrincipal, listPaths } from './containment.fixture.ts';

const node = await startTestNode();
const root = node.client;
beforeAll(() => setUpFleet(root));
afterAll(() => node.close());

/**
 * Reads a new secret as `reader`, contains `principal`, and expects the reader to be refused and the secret to be
 * listed.
 */
async function expectListedRead(reader: TestClient, principal: string): Promise<void> {
  const path = `secret/data/${await lookUpSelf(reader, 'accessor')}`;
  await reader.with({ token: root.token }).write(path, { data: { key: 'stolen' } });
  await reader.read(path);
  const { replace, gaps } = await containPrincipal(root, principal);
  expect(await hasValidToken(reader)).toBe(false);
  expect(listPaths(replace), `the gaps are ${JSON.stringify(gaps)}`).toContain(path);
}

test('lists the reads of a SPIFFE ID that has logged in to a child namespace', async () => {
  await root.write('sys/namespaces/team');
  const team = root.with({ pathPrefix: 'team/' });
  await setUpFleet(team);
  const bundle = (await root.call('GET', 'spiffe/trust_bundle/web')).text;
  await team.write('sys/auth/parent', { type: 'spiffe' });
  await team.write('auth/parent/config', {
    trust_domain: 'example.org',
    profile: 'static',
    bundle,
    audience: 'lockstep',
  });
  await team.write('auth/parent/role/all', { workload_id_patterns: '*', token_policies: 'all' });
  const reader = await team.obtainToken('auth/parent/login', {
    jwt: await mintJwt(await enrollAppRole(root, 'web-1'), 'orders'),
  });
  await expectListedRead(reader, 'spiffe-id:spiffe://example.org/orders');
});

test('lists the reads of a SPIFFE ID from before the deletion of its entity', async () => {
  const host = await enrollAppRole(root, 'web-2');
  const logIn = async () => root.obtainToken('auth/spiffe/login', { jwt: await mintJwt(host, 'billing') });
  await root.write('secret/data/billing', { data: { key: 'stolen' } });
  const reader = await logIn();
  await reader.read('secret/data/billing');
  await root.send('DELETE', `identity/entity/id/${await lookUpSelf(reader, 'entity_id')}`);
  await logIn();
  const { replace, gaps } = await containPrincipal(root, 'spiffe://example.org/billing');
  expect(listPaths(replace), `the gaps are ${JSON.stringify(gaps)}`).toContain('secret/data/billing');
});

test("lists the reads of the child of a token without an entity, whose role is named like a service's", async () => {
  await root.write('sys/namespaces/jobs');
  const jobs = root.with({ pathPrefix: 'jobs/' });
  await setUpFleet(jobs);
  await jobs.write('auth/token/roles/service-batch', { allowed_policies: 'all' });
  await jobs.write('secret/data/batch', { data: { key: 'stolen' } });
  // A token in another namespace than its parent's links the parent's entity, and has none of its own.
  const scheduler = (await enrollAppRole(root, 'scheduler')).with({ pathPrefix: 'jobs/' });
  const stolen = await scheduler.obtainToken('auth/token/create/service-batch', { policies: ['all'] });
  const child = await stolen.obtainToken('auth/token/create', {});
  await child.read('secret/data/batch');
  const { replace, gaps } = await containPrincipal(jobs, await lookUpSelf(stolen, 'accessor'));
  expect(await hasValidToken(child)).toBe(false);
  expect(listPaths(replace), `the gaps are ${JSON.stringify(gaps)}`).toContainEqual(expect.stringContaining('batch'));
});
