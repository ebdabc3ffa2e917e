// The cluster's part in a relay, and one connection through it. test/relay has the tests that take longer.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { lockstep, startProgram } from '../../../relay/program.fixture.ts';
import { findAccount } from '../../../relay/relay.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';
import type { SecretsCluster } from './secrets-cluster.fixture.ts';
import { declareService, startServiceCluster } from './services.fixture.ts';

let cluster: SecretsCluster;

beforeAll(async () => {
  cluster = await startServiceCluster();
});
afterAll(() => cluster.close());

test('a credential has its endpoint and its maximum TTL only on request, and no parameter changes them', async () => {
  const root = cluster.node.client;
  const path = await cluster.createRole('described', { max_ttl: '24h' });
  expect(Object.keys(await root.read(path)).toSorted()).toEqual(['password', 'username']);
  const data = await root.read(`${path}?endpoint=true&client_url=postgresql://elsewhere/a`);
  expect(data).toMatchObject({ max_ttl: 86_400, endpoint: { hosts: [{ port: cluster.postgresql.port }] } });
  expect(JSON.stringify(data)).not.toContain(cluster.postgresql.admin.password);
});

test('a role without passwords has no endpoint, and gets no account for the attempt', async () => {
  const path = await cluster.createRole('keyed', { credential_type: 'rsa_private_key' });
  await expect(cluster.node.client.read(`${path}?endpoint=true`)).rejects.toThrow('only a role with passwords');
  expect(await cluster.listLeases(path)).toEqual([]);
});

test('a service cannot relay a stored secret, whose writer could name any server', async () => {
  const env = { URL: { relay: 'secret/shop/creds/a' } };
  await expect(declareService(cluster.node, 'stored', { env })).rejects.toThrow('cannot be relayed');
});

test("a service's credentials count as its relay's only if the program does not need them", async () => {
  const relay = await cluster.createRole('identified');
  const readSpiffe = async (definition: object): Promise<unknown> => {
    await declareService(cluster.node, 'identified', { env: { URL: { relay } }, ...definition });
    return await cluster.node.client.read('sys/services/identified', 'data.delivery.spiffe');
  };
  expect(await readSpiffe({})).toMatchObject({ identity: ['svid', 'token'], relay_identity: ['svid', 'token'] });
  expect(await readSpiffe({ peers: [] })).toMatchObject({ relay_identity: ['token'] });
  expect(await readSpiffe({ env: { URL: { relay }, DB: relay } })).toMatchObject({ relay_identity: ['svid'] });
});

test('lockstep relay serves a service, and revokes its account at the end', async () => {
  const path = await cluster.createRole('served');
  await declareService(cluster.node, 'served', { env: { DATABASE_URL: { relay: path } } });
  const { http: LOCKSTEP_ADDR, caFile: LOCKSTEP_CACERT, rootToken: LOCKSTEP_TOKEN } = cluster.node;
  {
    const variables = { LOCKSTEP_ADDR, LOCKSTEP_CACERT, LOCKSTEP_TOKEN };
    await using relay = startProgram([...lockstep, 'relay', '--service', 'served'], variables);
    expect(await findAccount(await waitUntil(() => relay.lines[0]))).toMatch(/^v-root-served-/);
  }
  expect(await cluster.listLeases(path)).toEqual([]);
});
