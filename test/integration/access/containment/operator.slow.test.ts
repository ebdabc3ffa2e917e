import { readContainment } from '@lockstep/auth/token/containment/records';
import { containmentCodec } from '@lockstep/auth/token/facts.generated';
import { archiveContainments } from '@lockstep/server/features/access/containment/room';
import { countRoom, getStore, toFactRecord } from '@lockstep/server/features/access/containment/store';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { enrollAppRole, hasValidToken, issueSecretId, lookUpSelf } from '../../../support/fleet.fixture.ts';
import { stabilizeTime } from '../../../support/stable-time.fixture.ts';
import { adminPolicy, createKvTenant, grantPolicy } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { containPrincipal, readContainmentStatus, startContainment, waitForScan } from './containment.fixture.ts';

const containPath = 'sys/containment/contain';
const snapshotPath = 'sys/storage/raft/snapshot';
const spiffeId = (name: string | number): string => `spiffe-id:spiffe://example.org/${name}`;
let node: TestNode;
let root: TestClient;

beforeAll(async () => {
  node = await startTestNode();
  root = node.client;
  await root.write('sys/auth/approle', { type: 'approle' });
});
afterAll(() => node.close());

async function createTenant(name: string) {
  const { token } = await createKvTenant(node.client, name);
  const operator = root.with({ pathPrefix: `${name}/` });
  return {
    operator,
    admin: operator.with({ token }),
    id: await root.read<string>(`sys/namespaces/${name}`, 'data.id'),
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
  const responses = await Promise.all(
    [1, 2, 3, 4].map((at) => admin.call('POST', containPath, { body: { principal: spiffeId(at) } })),
  );
  expect(responses.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([200, 400, 400, 400]);
  await root.write('sys/namespaces/api-lock/lock/full');
  await startContainment(operator, admin.token);
});

test("an administrator of the root namespace cannot use a root token's room", async () => {
  const { token } = await grantPolicy(node.client, 'admin', adminPolicy);
  await using _filler = await fill('root', 1);
  expect(await root.with({ token }).status('POST', containPath, { body: { principal: spiffeId('junk') } })).toBe(400);
  await startContainment(root, token);
});

test("a tenant cannot release an operator's containment, even after a restore", async () => {
  const { operator, admin } = await createTenant('hostile');
  const { bytes } = await root.call('GET', snapshotPath);
  const earlier = await startContainment(admin, spiffeId('thief'), { since: '0s' });
  const principal = await startContainment(operator, spiffeId('thief'));
  expect(principal).not.toBe(earlier);
  await root.write(snapshotPath, bytes);
  for (const id of [earlier, principal]) await waitForScan(admin, id);
  expect(await admin.status('POST', 'sys/containment/release', { body: { principal } })).toBe(403);
  await admin.write('sys/containment/release', { principal: spiffeId('thief') });
  await startContainment(admin, principal);
  expect((await readContainmentStatus(operator, spiffeId('thief'))).containment).toMatchObject({
    id: principal,
    state: 'contained',
  });
  await operator.write('sys/containment/release', { principal });
});

/** Logs in to the root namespace with the policy `own`, as a member of a tenant's group with the policy `granted`. */
async function addMember(admin: TestClient, name: string, own: string, granted: string): Promise<TestClient> {
  await root.write(`sys/policy/${name}`, { policy: own });
  const user = await enrollAppRole(root, name, name);
  await admin.write(`sys/policy/${name}`, { policy: granted });
  await admin.write(`identity/group/name/${name}`, {
    policies: name,
    member_entity_ids: await lookUpSelf(user, 'entity_id'),
  });
  return admin.with({ token: user.token });
}

test.for(['group', 'policy'])(
  "a tenant's administrator by a %s is no operator, despite a root namespace login",
  async (name) => {
    const { operator, admin } = await createTenant(`by-${name}`);
    const own = `path "by-policy/*" { capabilities = ["update", "sudo"] }`;
    const member = await addMember(admin, name, own, name === 'group' ? adminPolicy : own);
    const principal = (await containPrincipal(operator, spiffeId('thief'))).containment.id;
    expect(await member.status('POST', 'sys/containment/release', { body: { principal } })).toBe(403);
    expect(await startContainment(member, spiffeId('thief'))).not.toBe(principal);
  },
);

test("a tenant's deny rule does not prevent an operator's containment", async () => {
  const { admin } = await createTenant('denying');
  const operator = await addMember(admin, 'responder', adminPolicy, 'path "*" { capabilities = ["deny"] }');
  expect(await operator.status('GET', 'sys/mounts')).toBe(403);
  const principal = (await containPrincipal(operator, spiffeId('thief'))).containment.id;
  expect(await admin.status('POST', 'sys/containment/release', { body: { principal } })).toBe(403);
});

test('merges cannot make an entity too large to contain', async () => {
  const create = () => root.write('identity/entity', {}, 'data.id');
  const to_entity_id = await create();
  const merge = async (length: number) =>
    await root.status('POST', 'identity/entity/merge', {
      body: {
        to_entity_id,
        from_entity_ids: await Promise.all(Array.from({ length }, create)),
      },
    });
  expect([await merge(64), await merge(64), await merge(1)]).toEqual([204, 204, 400]);
});

test('a released containment frees its room after 32 days, and its credentials stay refused', async () => {
  const { runtime } = node;
  const { operator, admin, id } = await createTenant('old');
  await operator.write('sys/auth/approle', { type: 'approle', config: { max_lease_ttl: '2400h' } });
  await operator.write('auth/approle/role/job', { role_id: 'job-id', token_type: 'batch', token_ttl: '2400h' });
  const logIn = async () => operator.obtainToken('auth/approle/login', await issueSecretId(operator, 'job'));
  const stolen = await logIn();
  const other = await logIn();
  const { bytes } = await root.call('GET', snapshotPath);
  const principal = (await containPrincipal(admin, stolen.token)).containment.id;
  await admin.write('sys/containment/release', { principal });
  await using _filler = await fill(id, 0);
  const countFreed = async (): Promise<number> => {
    await archiveContainments(runtime);
    return countRoom(runtime, 'blocks', id);
  };
  expect(await countFreed()).toBe(0);
  node.advance(33 * 86_400_000);
  await stabilizeTime(node, runtime);
  expect(await countFreed()).toBe(1);
  expect([await hasValidToken(stolen), await hasValidToken(other)]).toEqual([false, true]);
  await root.write(snapshotPath, bytes);
  expect([await hasValidToken(stolen), await hasValidToken(other)]).toEqual([false, true]);
  expect(readContainment(getStore(runtime), `${id}/${principal}`)?.isArchived).toBe(false);
});
