// An operator locks a namespace and revokes an intruder's credentials.
// The intruder administers that namespace or its parent.
import { readTokenRecord } from '@lockstep/auth/token/lookup';
import { deriveTokenId, readSalt } from '@lockstep/auth/token/token-id';
import { NamespaceId } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { parseLeaseIdSuffix } from '@lockstep/engine-system/leases/keys';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import type { Runtime } from '@lockstep/server/request/runtime/runtime';
import { listMountedEngines } from '@lockstep/server/request/routing/resolve-mount';
import { readScope } from '@lockstep/server/request/scope';
import { clusterMounts, getNamespaceMounts } from '@lockstep/storage/mounts';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { allCapabilities, createKvTenant, logInNewUser } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';

let node: TestNode;
let runtime: Runtime;
let root: TestClient;
/** The administrator of `team/`, and the root token with that namespace's header. */
let team: TestClient;
let rootInTeam: TestClient;

beforeAll(async () => {
  node = await startTestNode();
  runtime = node.runtime;
  root = node.client;
  team = await createKvTenant(root, 'team');
  rootInTeam = root.with({ namespace: 'team/' });
  await root.write('sys/auth/userpass', { type: 'userpass' });
  await team.write('sys/auth/approle', { type: 'approle' });
  for (const type of ['ssh', 'pki']) await team.write(`sys/mounts/${type}`, { type });
  await team.write('ssh/roles/otp', { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' });
  await root.write('sys/policies/acl/operator', { policy: `path "team/*" { capabilities = ${allCapabilities} }` });
});
afterAll(() => node.close());

const getTokenId = ({ token }: TestClient): string =>
  deriveTokenId(readSalt(runtime.state(clusterMounts.token)), Secret.fromText(token));
const readRecord = (session: TestClient) => readTokenRecord(runtime.state(clusterMounts.token), getTokenId(session));
const issueLease = (session: TestClient): Promise<string> =>
  session.write('ssh/creds/otp', { ip: '127.0.0.1' }, 'lease_id');
const hasLease = (id: string): boolean =>
  readLease(runtime.state(getNamespaceMounts(parseLeaseIdSuffix(id)!).lease), id) !== undefined;

function getLeaseId(session: TestClient): string {
  const { path, id, namespace } = readRecord(session)!;
  return `${path}/${id}${namespace === '' ? '' : `.${namespace}`}`;
}

async function lock(path: string): Promise<void> {
  await root.write(`sys/namespaces/api-lock/lock/${path}`);
  onTestFinished(async () => {
    await root.call('POST', `sys/namespaces/api-lock/unlock/${path}`);
  });
}

/** Creates a token that is the only one under its lease prefix. */
async function createRoleToken(creator: TestClient, role: string, body = {}): Promise<TestClient> {
  await creator.write(`auth/token/roles/${role}`, { allowed_policies: ['admin'] });
  return creator.with({
    token: await creator.write(`auth/token/create/${role}`, { ttl: '1h', ...body }, 'auth.client_token'),
  });
}

/** Each way to revoke a token. `inside` has the header of the token's namespace, which only some routes need. */
const revocations: readonly (readonly [string, (target: TestClient, inside: TestClient) => Promise<unknown>])[] = [
  ['revoke', ({ token }) => root.send('POST', 'auth/token/revoke', { token })],
  ['revoke-orphan', ({ token }) => root.send('POST', 'auth/token/revoke-orphan', { token })],
  [
    'revoke-accessor',
    (target, inside) => inside.send('POST', 'auth/token/revoke-accessor', { accessor: readRecord(target)?.accessor }),
  ],
  ['lease', (target) => root.send('POST', 'sys/leases/revoke', { lease_id: getLeaseId(target) })],
  ['lease-as-prefix', (target) => root.send('POST', `sys/leases/revoke-prefix/${getLeaseId(target)}`, {})],
  ['prefix', (target, inside) => inside.send('POST', `sys/leases/revoke-prefix/${readRecord(target)?.path}`, {})],
  ['force', (target, inside) => inside.send('POST', `sys/leases/revoke-force/${readRecord(target)?.path}`, {})],
];

describe.each(revocations)('%s finds a token', (name, revoke) => {
  test("whose creator's entity is disabled", async () => {
    const { session, entityId } = await logInNewUser(root, name, ['operator']);
    const target = await createRoleToken(session.with({ namespace: 'team/' }), name);
    await root.write(`identity/entity/id/${entityId}`, { disabled: true });
    await revoke(target, rootInTeam);
    await root.write(`identity/entity/id/${entityId}`, { disabled: false });
    expect(await target.status('GET', 'kv/secret')).toBe(403);
  });

  test.each(['', 'team/'])('whose uses are spent, in namespace "%s"', async (namespace) => {
    const target = await createRoleToken(root.with({ namespace }), name, { num_uses: 1 });
    await target.send('GET', 'auth/token/lookup-self');
    // The sweeper also deletes such a token, but only when its scan of all tokens reaches it.
    if (readRecord(target) !== undefined) await revoke(target, root.with({ namespace }));
    expect(readRecord(target)).toBeUndefined();
  });

  test('in a locked namespace, and revokes its leases before the unlock', async () => {
    const target = await createRoleToken(team, name);
    const leaseId = await issueLease(target);
    await lock('team');
    await revoke(target, rootInTeam);
    expect(readRecord(target)).toBeUndefined();
    if (name === 'revoke-accessor') await waitUntil(async () => !hasLease(leaseId));
  });
});

describe('in a locked namespace', () => {
  test('an ancestor finds and revokes leases, secret IDs and certificates', async () => {
    const leaseId = await issueLease(team);
    await team.write('auth/approle/role/web');
    const secret_id_accessor = await team.write('auth/approle/role/web/secret-id', {}, 'data.secret_id_accessor');
    await team.write('pki/root/generate/internal', { common_name: 'CA', key_type: 'ec' });
    await team.write('pki/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    const serial_number = await team.write('pki/issue/web', { common_name: 'a.example' }, 'data.serial_number');
    await lock('team');
    const accessor = readRecord(team)?.accessor;
    expect(await rootInTeam.read('auth/token/accessors?list=true', 'data.keys')).toContain(accessor);
    expect(await rootInTeam.write('auth/token/lookup-accessor', { accessor }, 'data.accessor')).toBe(accessor);
    expect(await rootInTeam.read('sys/leases/lookup/ssh?list=true', 'data.keys')).toEqual(['creds/']);
    expect(await root.write('sys/leases/lookup', { lease_id: leaseId }, 'data.id')).toBe(leaseId);
    const found = await rootInTeam.read('sys/leases/search', 'data.leases');
    expect(found).toContainEqual(expect.objectContaining({ id: leaseId }));
    await rootInTeam.write('sys/leases/revoke-prefix/ssh');
    expect(hasLease(leaseId)).toBe(false);
    await rootInTeam.write('auth/approle/role/web/secret-id-accessor/destroy', { secret_id_accessor });
    expect(await rootInTeam.status('LIST', 'auth/approle/role/web/secret-id')).toBe(404);
    expect(await rootInTeam.write('pki/revoke', { serial_number }, 'data.state')).toBe('revoked');
  });

  test('no other route opens, and none but the unlock opens to its own tokens', async () => {
    const scope = readScope(runtime, NamespaceId(String(await root.read('sys/namespaces/team', 'data.id'))));
    const methods = { read: 'GET', list: 'LIST', scan: 'SCAN', write: 'POST', patch: 'PATCH', delete: 'DELETE' };
    const requests = listMountedEngines(runtime, scope).flatMap(({ path, engine }) =>
      engine.routes.map((route) => [methods[route.operation], path + route.path.replace(/:\w+\*?/g, 'x')] as const),
    );
    const listOpen = async (session: TestClient): Promise<readonly string[]> => {
      // A request about the caller's own token runs in that token's namespace.
      const tried = requests.filter(([, path]) => session === team || !/-self$|^auth\/token\/renew$/.test(path));
      const open: string[] = [];
      const pending = tried.values();
      const sendPending = async (): Promise<void> => {
        for (const [method, path] of pending)
          if ((await session.status(method, path, { body: method === 'PATCH' ? {} : undefined })) !== 503)
            open.push(path);
      };
      await Promise.all(Array.from({ length: 8 }, sendPending));
      return open;
    };
    await lock('team');
    expect(await listOpen(team)).toEqual([]);
    const expected =
      /lookup|revoke|destroy$|x\/remove$|accessors$|secret-id$|^sys\/containment|^sys\/leases(?:\/count|\/search)?$/;
    expect((await listOpen(rootInTeam)).filter((path) => !expected.test(path))).toEqual([]);
    expect(await rootInTeam.status('POST', 'auth/approle/role/web/secret-id')).toBe(503);
  });

  test('its own policies neither allow nor deny a revocation', async () => {
    const operator = await logInNewUser(root, 'olga', ['operator']);
    const intruder = await logInNewUser(root, 'ivan');
    await team.write('sys/policies/acl/blocked', { policy: 'path "*" { capabilities = ["deny"] }' });
    await team.write('identity/group', { member_entity_ids: [operator.entityId], policies: ['blocked'] });
    await team.write('identity/group', { member_entity_ids: [intruder.entityId], policies: ['admin'] });
    const target = await team.createToken({});
    await lock('team');
    expect(await intruder.session.status('POST', 'auth/token/revoke', { body: { token: target.token } })).toBe(403);
    expect(await intruder.session.status('LIST', 'team/auth/token/accessors')).toBe(403);
    await operator.session.write('auth/token/revoke', { token: target.token });
    expect(readRecord(target)).toBeUndefined();
  });
});

describe('a lock from above', () => {
  test('stops a tenant from deleting the namespace or its parent', async () => {
    const middle = await createKvTenant(team, 'middle');
    await middle.write('sys/namespaces/inner');
    await lock('team/middle/inner');
    for (const session of [middle, team.with({ namespace: 'team/middle' })]) {
      const { status, text } = await session.call('DELETE', 'sys/namespaces/inner');
      expect([status, text]).toEqual([400, expect.stringContaining('locked by an administrator of an ancestor')]);
      expect(await session.status('DELETE', 'sys/namespaces/inner?force=true')).toBe(400);
      for (const action of ['lock', 'unlock'])
        expect(await session.status('POST', `sys/namespaces/api-lock/${action}/inner`)).toBe(400);
    }
    expect(await team.status('DELETE', 'sys/namespaces/middle')).toBe(400);
    expect(await middle.read('sys/namespaces/inner')).toMatchObject({ locked: true, tainted: false });
    await root.send('DELETE', 'team/middle/sys/namespaces/inner');
  });

  test('stops a tenant from forcing a deletion that the ancestor started', async () => {
    const stuck = await createKvTenant(team, 'stuck');
    // A disabled mount is kept for a while, so the deletion is still in progress below.
    await stuck.write('sys/mounts/db', { type: 'database' });
    await lock('team/stuck');
    await rootInTeam.send('DELETE', 'sys/namespaces/stuck');
    const { body } = await team.call('DELETE', 'sys/namespaces/stuck?force=true');
    expect(getAt(body, 'data.abandoned_lease_count')).toBeUndefined();
  });

  test('and a concurrent deletion do not both succeed', async () => {
    for (let round = 0; round < 6; round++) {
      const name = `race${round}`;
      await team.write(`sys/namespaces/${name}`);
      const requests = [
        () => root.status('POST', `sys/namespaces/api-lock/lock/team/${name}`),
        () => team.status('DELETE', `sys/namespaces/${name}`),
      ];
      const statuses = await Promise.all((round % 2 === 0 ? requests : requests.toReversed()).map((send) => send()));
      expect(statuses.toSorted((a, b) => a - b)).toEqual([200, 400]);
    }
  });
});

test('a tenant can delete a child that it locked itself', async () => {
  await team.write('sys/namespaces/own');
  await team.write('sys/namespaces/api-lock/lock/own');
  expect(await team.status('DELETE', 'sys/namespaces/own')).toBe(200);
});
