import { readContainment } from '@lockstep/auth/token/containment/records';
import { containmentCodec } from '@lockstep/auth/token/facts.generated';
import { archiveContainments } from '@lockstep/server/features/access/containment/room';
import { countRoom, getStore, toFactRecord } from '@lockstep/server/features/access/containment/store';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { stabilizeTime } from '../../support/stable-time.fixture.ts';
import { adminPolicy, Session } from '../namespaces/tenants.fixture.ts';
import { Client } from './fleet.fixture.ts';

const containPath = 'sys/containment/contain';
const snapshotPath = 'sys/storage/raft/snapshot';
const spiffeId = (name: string | number): string => `spiffe-id:spiffe://example.org/${name}`;
let node: TestNode;
let root: Client;

beforeAll(async () => {
  node = await startTestNode();
  root = new Client({ node });
  await root.ask('sys/auth/approle', { type: 'approle' });
});
afterAll(() => node.close());

async function createTenant(name: string) {
  const { token } = await new Session(node, node.rootToken).createTenant(name);
  const operator = root.with({ namespace: `${name}/` });
  return {
    operator,
    admin: operator.with({ token }),
    id: await root.ask(`sys/namespaces/${name}`, undefined, 'data.id'),
  };
}

/** Records a containment that leaves a tenant room for `left` blocks. The result deletes it. */
async function fill(tenant: string, left: number): Promise<AsyncDisposable> {
  const { runtime } = node;
  const key = `${tenant}/filler`;
  const record = async (fact: Parameters<typeof toFactRecord>[1]) => {
    await runtime.recordFacts({ facts: [toFactRecord(runtime, fact)], expects: [] });
  };
  const principals = Array.from({ length: countRoom(runtime, 'blocks', tenant) - left }, (_, at) => `${tenant}${at}`);
  await record({ ...containmentCodec.initial, type: 'containmentStarted', key, tenant, principals });
  return { [Symbol.asyncDispose]: () => record({ type: 'containmentPurged', key }) };
}

test("a tenant's concurrent containments stop at its limit, which does not apply to an operator", async () => {
  const { operator, admin, id } = await createTenant('full');
  await using _filler = await fill(id, 1);
  const responses = await Promise.all([1, 2, 3, 4].map((at) => admin.send(containPath, { principal: spiffeId(at) })));
  expect(responses.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([200, 400, 400, 400]);
  await root.ask('sys/namespaces/api-lock/lock/full', {});
  await operator.block(admin.token);
});

test("an administrator of the root namespace cannot use a root token's room", async () => {
  const { token } = await new Session(node, node.rootToken).grant('admin', adminPolicy);
  await using _filler = await fill('root', 1);
  expect((await root.with({ token }).send(containPath, { principal: spiffeId('junk') })).status).toBe(400);
  await root.block(token);
});

test("a tenant cannot release an operator's containment, even after a restore", async () => {
  const { operator, admin } = await createTenant('hostile');
  const { bytes } = await root.send(snapshotPath);
  const earlier = await admin.block(spiffeId('thief'), { since: '0s' });
  const principal = await operator.block(spiffeId('thief'));
  expect(principal).not.toBe(earlier);
  await root.ask(snapshotPath, bytes);
  for (const id of [earlier, principal]) await admin.waitForScan(id);
  expect((await admin.send('sys/containment/release', { principal })).status).toBe(403);
  await admin.ask('sys/containment/release', { principal: spiffeId('thief') });
  await admin.block(principal);
  expect((await operator.readStatus(spiffeId('thief'))).containment).toMatchObject({
    id: principal,
    state: 'contained',
  });
  await operator.ask('sys/containment/release', { principal });
});

/** Logs in to the root namespace with the policy `own`, as a member of a tenant's group with the policy `granted`. */
async function addMember(admin: Client, name: string, own: string, granted: string): Promise<Client> {
  await root.ask(`sys/policy/${name}`, { policy: own });
  const user = await root.enroll(name, name);
  await admin.ask(`sys/policy/${name}`, { policy: granted });
  await admin.ask(`identity/group/name/${name}`, { policies: name, member_entity_ids: await user.lookUp('entity_id') });
  return admin.with({ token: user.token });
}

test.for(['group', 'policy'])(
  "a tenant's administrator by a %s is no operator, despite a root namespace login",
  async (name) => {
    const { operator, admin } = await createTenant(`by-${name}`);
    const own = `path "by-policy/*" { capabilities = ["update", "sudo"] }`;
    const member = await addMember(admin, name, own, name === 'group' ? adminPolicy : own);
    const principal = (await operator.contain(spiffeId('thief'))).containment.id;
    expect((await member.send('sys/containment/release', { principal })).status).toBe(403);
    expect(await member.block(spiffeId('thief'))).not.toBe(principal);
  },
);

test("a tenant's deny rule does not prevent an operator's containment", async () => {
  const { admin } = await createTenant('denying');
  const operator = await addMember(admin, 'responder', adminPolicy, 'path "*" { capabilities = ["deny"] }');
  expect((await operator.send('sys/mounts')).status).toBe(403);
  const principal = (await operator.contain(spiffeId('thief'))).containment.id;
  expect((await admin.send('sys/containment/release', { principal })).status).toBe(403);
});

test('merges cannot make an entity too large to contain', async () => {
  const create = () => root.ask('identity/entity', {}, 'data.id');
  const to_entity_id = await create();
  const merge = async (length: number) =>
    (
      await root.send('identity/entity/merge', {
        to_entity_id,
        from_entity_ids: await Promise.all(Array.from({ length }, create)),
      })
    ).status;
  expect([await merge(64), await merge(64), await merge(1)]).toEqual([204, 204, 400]);
});

test('a released containment frees its room after 32 days, and its credentials stay refused', async () => {
  const { runtime } = node;
  const { operator, admin, id } = await createTenant('old');
  await operator.ask('sys/auth/approle', { type: 'approle', config: { max_lease_ttl: '2400h' } });
  await operator.ask('auth/approle/role/job', { role_id: 'job-id', token_type: 'batch', token_ttl: '2400h' });
  const logIn = async () => operator.obtain('auth/approle/login', await operator.issueSecretId('job'));
  const stolen = await logIn();
  const other = await logIn();
  const { bytes } = await root.send(snapshotPath);
  const principal = (await admin.contain(stolen.token)).containment.id;
  await admin.ask('sys/containment/release', { principal });
  await using _filler = await fill(id, 0);
  const countFreed = async (): Promise<number> => {
    await archiveContainments(runtime);
    return countRoom(runtime, 'blocks', id);
  };
  expect(await countFreed()).toBe(0);
  node.advance(33 * 86_400_000);
  await stabilizeTime(node, runtime);
  expect(await countFreed()).toBe(1);
  expect([await stolen.works(), await other.works()]).toEqual([false, true]);
  await root.ask(snapshotPath, bytes);
  expect([await stolen.works(), await other.works()]).toEqual([false, true]);
  expect(readContainment(getStore(runtime), `${id}/${principal}`)?.isArchived).toBe(false);
});
