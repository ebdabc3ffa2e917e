// A restore into a running cluster returns data, and never a credential that has ended.
import { generateKeyPairSync, sign } from 'node:crypto';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { enrollAppRole, hasValidToken, issueSecretId, lookUpSelf } from '../../../support/fleet.fixture.ts';
import { mintJwt, setUpFleet } from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { NodeId } from '@lockstep/contract/ids';
import { registeredEngines } from '@lockstep/server/apply/mount-engines';
import { recordRootToken } from '@lockstep/server/features/cluster/seals/record-root-token';
import { waitTimeoutMs } from '../../../support/wait.ts';
import type { JsonObject } from '@lockstep/contract/json';

const node = await startTestNode();
afterAll(() => node.close());
const root = node.client;
const anonymous = root.with({ token: '' });
await setUpFleet(root);

const snapshotPath = 'sys/storage/raft/snapshot';

/** Saves a snapshot, runs `change`, and restores the snapshot twice. Returns the first response. */
async function restoreAfter(change: () => Promise<unknown>): Promise<string> {
  const { bytes } = await root.call('GET', snapshotPath);
  await change();
  const first = await root.call('POST', snapshotPath, { body: bytes });
  expect(first.status, first.text).toBe(200);
  expect(await root.status('POST', snapshotPath, { body: bytes })).toBe(200);
  return first.text;
}

const logsIn = async (path: string, body: JsonObject): Promise<boolean> =>
  (await anonymous.status('POST', path, { body })) === 200;
const remove = (path: string): Promise<unknown> => root.send('DELETE', path);
const listValid = (clients: readonly TestClient[]): Promise<boolean[]> => Promise.all(clients.map(hasValidToken));

test('keeps only the tokens that are still valid, with their renewals, and returns the data', async () => {
  const create = (parent: TestClient): Promise<TestClient> => parent.createToken({ policies: ['all'], ttl: '1h' });
  const kept = await create(root);
  const revoked = await create(root);
  const child = await create(revoked);
  const batchChild = await revoked.createToken({ type: 'batch' });
  const released = await create(root);
  const orphan = await create(released);
  await root.write('secret/data/a', { data: { value: 'saved' } });
  const response = await restoreAfter(async () => {
    await root.write('secret/data/a', { data: { value: 'later' } });
    await revoked.write('auth/token/revoke-self', {});
    await root.write('auth/token/revoke-orphan', { token: await lookUpSelf(released, 'id') });
    await kept.write('auth/token/renew-self', { increment: '100h' });
  });
  expect(await listValid([revoked, child, batchChild, released])).toEqual([false, false, false, false]);
  expect(await listValid([kept, orphan])).toEqual([true, true]);
  expect(Number(await lookUpSelf(kept, 'ttl'))).toBeGreaterThan(99 * 3_600);
  expect(await kept.read('secret/data/a', 'data.data.value')).toBe('saved');
  expect(response).toContain('"needs_resume":false');
});

test('keeps a changed password, and returns a deleted user with her settings and without her password', async () => {
  for (const name of ['changed', 'deleted'])
    await root.write(`auth/userpass/users/${name}`, { password: 'old', token_policies: 'all' });
  const response = await restoreAfter(async () => {
    await root.write('auth/userpass/users/changed', { password: 'new', token_policies: 'other' });
    await remove('auth/userpass/users/deleted');
  });
  expect(await logsIn('auth/userpass/login/changed', { password: 'old' })).toBe(false);
  expect(await logsIn('auth/userpass/login/changed', { password: 'new' })).toBe(true);
  expect(await logsIn('auth/userpass/login/deleted', { password: 'old' })).toBe(false);
  for (const name of ['changed', 'deleted']) {
    expect(await root.read(`auth/userpass/users/${name}`, 'data.token_policies')).toEqual(['all']);
    expect(response).toContain(`auth/userpass/users/${name}`);
  }
});

test('ends destroyed secret IDs, and the secret IDs and batch tokens of a deleted role', async () => {
  await root.write('auth/approle/role/gone', { role_id: 'gone-id', token_type: 'batch' });
  const kept = await issueSecretId(root, 'jobs');
  const destroyed = await issueSecretId(root, 'jobs');
  const ofDeleted = await issueSecretId(root, 'gone');
  const batch = await root.obtainToken('auth/approle/login', ofDeleted);
  const otherBatch = await root.createToken({ type: 'batch', policies: ['all'], no_parent: true });
  await restoreAfter(async () => {
    await root.write('auth/approle/role/jobs/secret-id/destroy', { secret_id: destroyed.secret_id });
    await remove('auth/approle/role/gone');
  });
  const results = await Promise.all([kept, destroyed, ofDeleted].map((body) => logsIn('auth/approle/login', body)));
  expect(results).toEqual([true, false, false]);
  const renewed = await root.obtainToken('auth/approle/login', await issueSecretId(root, 'gone'));
  expect(await listValid([batch, otherBatch, renewed])).toEqual([false, true, true]);
});

test('ends the batch tokens that derive from a deleted or replaced role', async () => {
  const batch = { type: 'batch', policies: ['all'] };
  const createOrphan = (creator: TestClient): Promise<TestClient> =>
    creator.obtainToken('auth/token/create-orphan', batch);
  const spiffeRole = { workload_id_patterns: 'replaced', token_type: 'batch' };
  await root.write('auth/spiffe/role/replaced', spiffeRole);
  for (const name of ['deleted', 'replaced', 'kept'])
    await root.write(`auth/token/roles/${name}`, { allowed_policies: 'all' });
  await root.write('auth/approle/role/creator', { role_id: 'creator-id', token_policies: 'all' });
  const ended = [
    await createOrphan(await root.obtainToken('auth/approle/login', await issueSecretId(root, 'creator'))),
    await root.obtainToken('auth/spiffe/login', { role: 'replaced', jwt: await mintJwt(root, 'replaced') }),
    await root.obtainToken('auth/token/create/deleted', batch),
    await root.obtainToken('auth/token/create/replaced', batch),
    await createOrphan(await root.obtainToken('auth/token/create/deleted')),
  ];
  const kept = await root.obtainToken('auth/token/create/kept', batch);
  await restoreAfter(async () => {
    for (const role of ['approle/role/creator', 'spiffe/role/replaced', 'token/roles/deleted', 'token/roles/replaced'])
      await remove(`auth/${role}`);
    await root.write('auth/spiffe/role/replaced', spiffeRole);
    await root.write('auth/token/roles/replaced', { allowed_policies: 'all' });
    expect(await listValid(ended)).toEqual(ended.map(() => false));
  });
  expect(await listValid(ended)).toEqual(ended.map(() => false));
  expect(await listValid([kept, await root.obtainToken('auth/token/create/deleted', batch)])).toEqual([true, true]);
});

test('keeps the source of a token that has become an orphan', async () => {
  await root.write('auth/approle/role/parent', { role_id: 'parent-id', token_policies: 'all' });
  const parent = await root.obtainToken('auth/approle/login', await issueSecretId(root, 'parent'));
  const child = await parent.obtainToken('auth/token/create');
  await restoreAfter(() => root.write('auth/token/revoke-orphan', { token: parent.token }));
  expect(await hasValidToken(child)).toBe(true);
  await remove('auth/approle/role/parent');
  expect(await hasValidToken(child)).toBe(false);
});

test('does not return the audience that a Kubernetes role has stopped accepting', async () => {
  await root.write('sys/auth/kubernetes', { type: 'kubernetes' });
  const role = { bound_service_account_names: 'web', bound_service_account_namespaces: 'shop' };
  await root.write('auth/kubernetes/role/web', { ...role, audience: 'other-service' });
  const response = await restoreAfter(() => root.write('auth/kubernetes/role/web', { ...role, audience: '' }));
  expect(response).toContain('auth/kubernetes/role/web');
});

test('returns disabled mounts of every kind, and an AppRole mount without its secret IDs', async () => {
  await root.write('sys/auth/retired', { type: 'approle' });
  await root.write('auth/retired/role/web', { role_id: 'web-id' });
  const secret_id = await root.write('auth/retired/role/web/secret-id', {}, 'data.secret_id');
  const mounts = ['sys/auth/retired'];
  for (const { class: type, kind } of registeredEngines.filter(({ restore }) => restore !== undefined)) {
    const path = `sys/${type === 'auth' ? 'auth' : 'mounts'}/retired-${kind}`;
    if ((await root.status('POST', path, { body: { type: kind } })) < 300) mounts.push(path);
  }
  expect(mounts).toContain('sys/mounts/retired-database');
  await restoreAfter(async () => {
    for (const path of mounts) await remove(path);
  });
  expect(await root.read('auth/retired/role/web/role-id', 'data.role_id')).toBe('web-id');
  expect(await logsIn('auth/retired/login', { role_id: 'web-id', secret_id })).toBe(false);
});

test('keeps an entity disabled, and ends the tokens of a deleted entity or namespace', async () => {
  const disabled = await enrollAppRole(root, 'disabled');
  const deleted = await enrollAppRole(root, 'deleted');
  await root.write('sys/namespaces/team', {});
  const team = root.with({ namespace: 'team' });
  await team.write('sys/mounts/kv', { type: 'kv' });
  await team.write('kv/a', { b: 'c' });
  const tenants = [
    await team.createToken({ policies: ['default'] }),
    await team.createToken({ policies: ['default'], type: 'batch', no_parent: true }),
  ];
  await restoreAfter(async () => {
    await root.write('identity/entity/name/disabled', { disabled: true });
    await remove('identity/entity/name/deleted');
    await remove('sys/namespaces/team');
  });
  expect(await listValid([disabled, deleted, ...tenants])).toEqual([false, false, false, false]);
  expect(await team.read('kv/a', 'data.b')).toBe('c');
  await root.write('identity/entity/name/disabled', { disabled: false });
  expect(await hasValidToken(disabled)).toBe(true);
});

test('keeps revoked certificates on the CRL, also those that were issued after the snapshot', async () => {
  const issue = (): Promise<string> => root.write('pki/issue/web', { common_name: 'a.test' }, 'data.serial_number');
  const serials = [await issue()];
  await restoreAfter(async () => {
    serials.push(await issue());
    for (const serial_number of serials) await root.write('pki/revoke', { serial_number });
  });
  const { bytes: crl } = await anonymous.call('GET', 'pki/crl');
  for (const serial of serials) expect(crl.includes(Buffer.from(serial.replaceAll(':', ''), 'hex'))).toBe(true);
});

test('suspends a deleted JWT role until it is written again, keeps a narrower binding, and undoes a wider one', async () => {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  await root.write('sys/auth/jwt', { type: 'jwt' });
  await root.write('auth/jwt/config', { jwt_validation_pubkeys: [publicKey.export({ type: 'spki', format: 'pem' })] });
  const writeRole = (name: string, subjects: readonly string[]): Promise<unknown> =>
    root.write(`auth/jwt/role/${name}`, { role_type: 'jwt', user_claim: 'sub', bound_claims: { sub: subjects } });
  const logIn = (role: string, sub: string): ReturnType<TestClient['call']> => {
    const parts = [{ alg: 'ES256' }, { sub, exp: Math.floor(Date.now() / 1_000) + 60 }];
    const input = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
    const signature = sign('sha256', Buffer.from(input), { key: privateKey, dsaEncoding: 'ieee-p1363' });
    return anonymous.call('POST', 'auth/jwt/login', {
      body: { role, jwt: `${input}.${signature.toString('base64url')}` },
    });
  };
  const admits = async (role: string, sub: string): Promise<boolean> => (await logIn(role, sub)).status === 200;
  for (const name of ['deleted', 'narrowed', 'widened']) await writeRole(name, ['ann', 'bob']);
  await restoreAfter(async () => {
    await remove('auth/jwt/role/deleted');
    await writeRole('narrowed', ['ann']);
    await writeRole('widened', ['ann', 'bob', 'eve']);
  });
  expect([await admits('narrowed', 'ann'), await admits('narrowed', 'bob')]).toEqual([true, false]);
  expect([await admits('widened', 'bob'), await admits('widened', 'eve')]).toEqual([true, false]);
  expect((await logIn('deleted', 'ann')).text).toContain('an administrator must write it again');
  const readSettings = (): Promise<unknown> => root.read('sys/unsafe-settings', 'data.settings');
  expect(await readSettings()).toContainEqual(expect.objectContaining({ path: 'auth/jwt/role/deleted' }));
  await root.write('auth/jwt/role/deleted', { role_type: 'jwt' });
  expect(await readSettings()).not.toContainEqual(expect.objectContaining({ path: 'auth/jwt/role/deleted' }));
  expect(await admits('deleted', 'ann')).toBe(true);
});

test('names the entities and groups that regain a policy or a membership', async () => {
  const create = (name: string): Promise<string> => root.write('identity/entity', { name, policies: ['a'] }, 'data.id');
  const demoted = await create('demoted');
  const unchanged = await create('unchanged');
  await create('stripped');
  await root.write('identity/group', { name: 'admins', policies: ['a'], member_entity_ids: [demoted, unchanged] });
  await root.write('identity/group', { name: 'narrowed', policies: ['a', 'b'] });
  const response = await restoreAfter(async () => {
    await root.send('POST', 'identity/group/name/admins', { member_entity_ids: [unchanged] });
    await root.send('POST', 'identity/group/name/narrowed', { policies: ['a'] });
    await root.send('POST', 'identity/entity/name/stripped', { policies: ['b'] });
  });
  const [, paths] = /removed after the snapshot: ([^"]*)/.exec(response) ?? [];
  expect(paths?.split(', ').toSorted()).toEqual([
    'identity/entity/name/demoted',
    'identity/entity/name/stripped',
    'identity/group/name/narrowed',
  ]);
});

test('keeps a replaced MFA secret and OIDC client secret', async () => {
  const entity_id = await root.write('identity/entity', { name: 'mfa' }, 'data.id');
  const method_id = await root.write('identity/mfa/method/totp', { issuer: 'test', qr_size: 0 }, 'data.method_id');
  const totp = (action: string): Promise<unknown> =>
    root.send('POST', `identity/mfa/method/totp/admin-${action}`, { entity_id, method_id });
  await totp('generate');
  await root.write('identity/oidc/client/app', {});
  const client_secret = 'a'.repeat(64);
  await restoreAfter(async () => {
    await totp('destroy');
    await root.write('identity/oidc/client/app', { client_secret });
  });
  expect(await totp('generate')).toHaveProperty('data.url');
  expect(await root.read('identity/oidc/client/app', 'data.client_secret')).toBe(client_secret);
});

test("ends the administrator's token of a node that is not a member, but not the tokens that it has created", async () => {
  const createNodeToken = async (member: NodeId): Promise<TestClient> => {
    const now = await node.runtime.confirmRead(performance.now() + waitTimeoutMs);
    const token = await recordRootToken(node.runtime, now, { displayName: 'up', ttlSeconds: 3_600, member });
    return await root
      .with({ token: token.revealText() })
      .obtainToken('auth/token/create-orphan', { policies: ['all'] });
  };
  const own = await createNodeToken(node.server.context.config.node.id);
  const lost = await createNodeToken(NodeId(12_345));
  const application = await lost.createToken({ policies: ['default'] });
  await restoreAfter(async () => undefined);
  expect(await listValid([own, lost, application])).toEqual([true, false, true]);
});

test('keeps the root token that requests the restore, so that the operator is not locked out', async () => {
  const { bytes } = await root.call('GET', snapshotPath);
  const operator = await root.createToken({ policies: ['root'], no_parent: true });
  const other = await root.createToken({ policies: ['root'], no_parent: true });
  await root.write('auth/token/revoke-self', {});
  expect(await operator.status('POST', snapshotPath, { body: bytes })).toBe(200);
  expect(await listValid([root, other, operator])).toEqual([false, false, true]);
});
