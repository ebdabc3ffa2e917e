import { generateKeyPairSync, sign } from 'node:crypto';
import { pendingLoginsPerEntityMax } from '@lockstep/auth/identity/mfa/apply';
import type { Reply } from '@lockstep/contract/engine';
import { MountId } from '@lockstep/contract/ids';
import { findMountByPath } from '@lockstep/engine-system/mount-table';
import { hostFacts } from '@lockstep/server/apply/facts.generated';
import { internalMountId, rootNamespaceMounts } from '@lockstep/storage/mounts';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { getAt } from '../../support/get-at.ts';
import { computePasscode } from '../../support/login-mfa.fixture.ts';
import { playRecording } from '../../support/play-recording.fixture.ts';
import type { RecordReplayNode } from '../../support/recorded-node.fixture.ts';
import { readRecording, oldestRecording } from '../../support/recording.fixture.ts';
import { createTemporaryFolder } from '../../support/temporary-folder.ts';

// A login commits its bookkeeping whichever step fails, and nothing else until it is complete. The node starts at fact
// version 5, and the tests finish the upgrade.
type Data = { readonly [name: string]: unknown };

const folder = createTemporaryFolder('lockstep-logins-');
const recording = oldestRecording;
const token = readRecording(recording).rootToken;
const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
/** A hash of the password `first`. */
const bcryptHash = '$2b$05$/UkI39oqF0zWd.0mB/FJkevRielcT7WtXGoonraboiuT8ENpxPgpW';
let node: RecordReplayNode;
let methodId: string;
let mountCount = 0;

const write = (path: string, data: Data = {}): Promise<Reply> => node.send({ operation: 'write', path, data, token });
const read = (path: string): Promise<Reply> => node.send({ operation: 'read', path, token });
const post = (path: string, data: Data): Promise<Reply> => node.send({ operation: 'write', path, data });
const getText = (reply: Reply, path: string): string => String(getAt(reply, path));

beforeAll(async () => {
  node = await playRecording(recording, { directory: folder.path, from: 'the first entry' });
  node.clock.advance(120_000);
  methodId = getText(await write('identity/mfa/method/totp', { issuer: 'Acme', qr_size: 0 }), 'data.method_id');
});
afterAll(async () => {
  await node.close();
  folder.remove();
});

async function enableAuth(type: string, prefix = ''): Promise<{ readonly path: string; readonly accessor: string }> {
  const name = `${type}-${++mountCount}`;
  await write(`${prefix}sys/auth/${name}`, { type });
  const accessor = getText(await read(`${prefix}sys/auth`), `data.${name}/.accessor`);
  return { path: `${prefix}auth/${name}`, accessor };
}

const enforceMfa = (accessor: string, prefix = ''): Promise<Reply> =>
  write(`${prefix}identity/mfa/login-enforcement/for-${mountCount}`, {
    mfa_method_ids: [methodId],
    auth_method_accessors: [accessor],
  });

/** Generates a secret, and returns a function that completes a pending login with the current code. */
async function enroll(entity_id: unknown, prefix = ''): Promise<(pending: Reply, code?: string) => Promise<Reply>> {
  const generated = await write(`${prefix}identity/mfa/method/totp/admin-generate`, { method_id: methodId, entity_id });
  return (pending, code = computePasscode(getText(generated, 'data.url'), node.clock.wallMs())) =>
    post(`${prefix}sys/mfa/validate`, {
      mfa_request_id: pending.auth?.mfaRequirement?.requestId,
      mfa_payload: { [methodId]: [code] },
    });
}

function signJwt(claims: Data): string {
  const exp = Math.floor(node.clock.wallMs() / 1_000) + 60;
  const parts = [{ alg: 'ES256' }, { aud: 'lockstep', exp, ...claims }];
  const input = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${input}.${sign('sha256', Buffer.from(input), { key: privateKey, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
}

/** Creates the user `ann` in the external group `staff`, and then enforces MFA. */
async function createJwtUser() {
  const { path, accessor } = await enableAuth('jwt');
  await write(`${path}/config`, { jwt_validation_pubkeys: [publicKey.export({ type: 'spki', format: 'pem' })] });
  const role = { role_type: 'jwt', user_claim: 'sub', groups_claim: 'groups', bound_audiences: 'lockstep' };
  await write(`${path}/role/any`, { ...role, claim_mappings: { team: 'team' } });
  for (const name of ['staff', 'admins']) {
    const canonical_id = getAt(await write('identity/group', { type: 'external', policies: name }), 'data.id');
    await write('identity/group-alias', { name, mount_accessor: accessor, canonical_id });
  }
  const logIn = (claims: Data = {}): Promise<Reply> =>
    post(`${path}/login`, { role: 'any', jwt: signJwt({ sub: 'ann', groups: ['staff'], team: 'old', ...claims }) });
  const { auth } = await logIn();
  await enforceMfa(accessor);
  const readIdentity = async () => ({
    policies: getAt(await write('auth/token/lookup', { token: auth?.clientToken }), 'data.identity_policies'),
    team: getAt(await read(`identity/entity/id/${auth?.entityId}`), 'data.aliases.0.metadata.team'),
  });
  return { path, logIn, readIdentity, validate: await enroll(auth?.entityId) };
}

describe('a login that awaits MFA', () => {
  test('changes groups and alias metadata only when it is complete', async () => {
    const { logIn, readIdentity, validate } = await createJwtUser();
    const pending = await logIn({ groups: ['admins'], team: 'new' });
    await expect(validate(pending, 'wrong!')).rejects.toThrow('failed to validate');
    expect(await readIdentity()).toEqual({ policies: ['staff'], team: 'old' });
    expect((await validate(pending)).auth?.identityPolicies).toEqual(['admins']);
    expect(await readIdentity()).toEqual({ policies: ['admins'], team: 'new' });
  });

  test('does not restore a group that a later login has removed', async () => {
    const { logIn, readIdentity, validate } = await createJwtUser();
    const stale = await logIn();
    await validate(await logIn({ groups: ['admins'] }));
    node.clock.advance(30_000);
    await expect(validate(stale)).rejects.toThrow('invalid request ID');
    expect((await readIdentity()).policies).toEqual(['admins']);
  });

  test.each(['complete', 'pending'])('does not add a group that a later %s login no longer reports', async (later) => {
    const { logIn, readIdentity, validate } = await createJwtUser();
    const stale = await logIn({ groups: ['staff', 'admins'] });
    const current = await logIn();
    if (later === 'complete') await validate(current);
    node.clock.advance(30_000);
    await expect(validate(stale)).rejects.toThrow('invalid request ID');
    expect((await readIdentity()).policies).toEqual(['staff']);
  });

  test('does not undo the change of a later login that reported more groups', async () => {
    const { logIn, validate } = await createJwtUser();
    const stale = await logIn();
    await validate(await logIn({ groups: ['staff', 'admins'] }));
    node.clock.advance(30_000);
    await expect(validate(stale)).rejects.toThrow('log in again');
  });

  test('creates no entity, and stores a bounded number of pending logins for a new user', async () => {
    const { logIn, validate } = await createJwtUser();
    const listEntities = () => node.send({ operation: 'list', path: 'identity/entity/id', token });
    const before = await listEntities();
    const first = await logIn({ sub: 'new' });
    expect(await listEntities()).toEqual(before);
    await expect(validate(first)).rejects.toThrow('has no secret');
    for (let count = 0; count < pendingLoginsPerEntityMax; count++) await logIn({ sub: 'new' });
    await expect(validate(first)).rejects.toThrow('invalid request ID');
    expect(await listEntities()).toEqual(before);
  });

  /** Creates an enrolled user with one failed login and an imported bcrypt hash. */
  async function createImportedUser() {
    const { path, accessor } = await enableAuth('userpass');
    await write(`${path}/users/ann`, { password_hash: bcryptHash });
    const canonical_id = getAt(await write('identity/entity'), 'data.id');
    await write('identity/entity-alias', { name: 'ann', mount_accessor: accessor, canonical_id });
    await enforceMfa(accessor);
    const logIn = (password = 'first'): Promise<Reply> => post(`${path}/login/ann`, { password });
    await expect(logIn('wrong')).rejects.toThrow('invalid username or password');
    const mount = findMountByPath(node.runtime.state(rootNamespaceMounts.system), `${path}/`)?.view.id ?? MountId('');
    const state = node.runtime.state(mount);
    const readUser = () => ({
      hasFailures: state.get('failures/ann') !== undefined,
      isRehashed: Buffer.from(state.get('role/ann') ?? []).includes('$argon2id$'),
    });
    return { path, logIn, readUser, validate: await enroll(canonical_id) };
  }

  test('resets the lockout counter and rehashes the password only when it is complete', async () => {
    const { logIn, readUser, validate } = await createImportedUser();
    const pending = await logIn();
    expect(readUser()).toEqual({ hasFailures: true, isRehashed: false });
    await validate(pending);
    expect(readUser()).toEqual({ hasFailures: false, isRehashed: true });
  });

  test('does not restore a password that was changed in the meantime', async () => {
    const { path, logIn, validate } = await createImportedUser();
    const pending = await logIn();
    await write(`${path}/users/ann/password`, { password: 'changed' });
    await expect(validate(pending)).rejects.toThrow('permission denied');
    await expect(logIn()).rejects.toThrow('invalid username or password');
  });

  test('is refused after its user was deleted', async () => {
    const { path, logIn, validate } = await createImportedUser();
    const pending = await logIn();
    await node.send({ operation: 'delete', path: `${path}/users/ann`, token });
    await expect(validate(pending)).rejects.toThrow('permission denied');
  });

  test.each(['write', 'delete'] as const)('is refused after a %s of its role', async (operation) => {
    const { path, logIn, validate } = await createJwtUser();
    const pending = await logIn();
    await node.send({ operation, path: `${path}/role/any`, data: { role_type: 'jwt', bound_subject: 'bob' }, token });
    await expect(validate(pending)).rejects.toThrow('log in again');
  });

  test('is refused after the deletion of a SPIFFE role that its request did not name', async () => {
    const { path, accessor } = await enableAuth('spiffe');
    await write('sys/mounts/svids', { type: 'spiffe' });
    await write('svids/config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' });
    await write('svids/role/web', { template: '/web' });
    const config = { trust_domain: 'example.org', profile: 'local', mount: 'svids', audience: 'lockstep' };
    await write(`${path}/config`, config);
    await write(`${path}/role/any`, { workload_id_patterns: '*' });
    const jwt = getText(await write('svids/role/web/mintjwt', { audience: 'lockstep' }), 'data.token');
    const validate = await enroll((await post(`${path}/login`, { jwt })).auth?.entityId);
    await enforceMfa(accessor);
    const pending = await post(`${path}/login`, { jwt });
    await node.send({ operation: 'delete', path: `${path}/role/any`, token });
    await expect(validate(pending)).rejects.toThrow('the user or role has changed');
  });

  test("is not affected by another user, or by an unauthenticated client's failed login", async () => {
    const { path, logIn, validate } = await createImportedUser();
    const pending = await logIn();
    await write(`${path}/users/bob`, { password_hash: bcryptHash });
    await expect(logIn('wrong')).rejects.toThrow('invalid username or password');
    expect((await validate(pending)).auth?.policies).toEqual(['default']);
  });
});

describe('a refused login', () => {
  async function createAppRole(prefix = '') {
    const { path, accessor } = await enableAuth('approle', prefix);
    await write(`${path}/role/web`, { role_id: 'web', secret_id_num_uses: 3 });
    const secret_id = getAt(await write(`${path}/role/web/secret-id`), 'data.secret_id');
    const body = { role_id: 'web', secret_id };
    const entityId = (await post(`${path}/login`, body)).auth?.entityId;
    const readUses = async (): Promise<unknown> =>
      getAt(await write(`${path}/role/web/secret-id/lookup`, { secret_id }), 'data.secret_id_num_uses');
    return { path, accessor, body, entityId, readUses };
  }

  async function setTokenLimit(untilMs: number): Promise<void> {
    const fact = hostFacts.encode({ type: 'issuanceLimitSet', group: 'tokens', allowance: 0, untilMs });
    const facts = [{ mount: internalMountId, factVersion: node.runtime.factVersion, fact }];
    await node.runtime.recordFacts({ facts, expects: [] }, performance.now() + 10_000);
  }

  test.each<[string, (role: Awaited<ReturnType<typeof createAppRole>>) => Promise<unknown>]>([
    ['permission denied', ({ entityId }) => write(`identity/entity/id/${entityId}`, { disabled: true })],
    [
      'batch tokens cannot',
      async ({ path }) => {
        await write(`${path}/role/web`, { token_num_uses: 1 });
        await write(`sys/${path}/tune`, { token_type: 'batch' });
      },
    ],
  ])('spends a use of its secret ID: %s', async (message, prepare) => {
    const role = await createAppRole();
    await prepare(role);
    await expect(post(`${role.path}/login`, role.body)).rejects.toThrow(message);
    expect(await role.readUses()).toBe(1);
  });

  test('keeps its secret ID at the issuance limit, so that the client can retry', async () => {
    const role = await createAppRole();
    await setTokenLimit(node.clock.wallMs() + 3_000);
    onTestFinished(() => setTokenLimit(0));
    await expect(post(`${role.path}/login`, role.body)).rejects.toThrow('is behind');
    expect(await role.readUses()).toBe(2);
  });

  test("keeps its secret ID but spends its passcode at a namespace's quota", async () => {
    await write('sys/namespaces/full');
    const { path, accessor, body, entityId, readUses } = await createAppRole('full/');
    await write('sys/quotas/namespace/full', { max_tokens: 1 });
    await expect(post(`${path}/login`, body)).rejects.toThrow('max_tokens');
    expect(await readUses()).toBe(2);

    const validate = await enroll(entityId, 'full/');
    await enforceMfa(accessor, 'full/');
    const pending = await post(`${path}/login`, body);
    await expect(validate(pending)).rejects.toThrow('max_tokens');
    await write('sys/quotas/namespace/full', { max_tokens: 0 });
    await expect(validate(pending)).rejects.toThrow('code already used');
    node.clock.advance(30_000);
    expect((await validate(pending)).auth?.entityId).toBe(entityId);
  });

  test('spends nothing if the client must repeat it without its idempotency key', async () => {
    const { path, body, readUses } = await createAppRole();
    await write(`${path}/role/web`, { token_type: 'batch' });
    const login = node.send({ operation: 'write', path: `${path}/login`, data: body, idempotencyKey: 'one' });
    await expect(login).rejects.toThrow('leave the key out');
    expect(await readUses()).toBe(2);
  });

  test('does not revoke the token of the request that it retries', async () => {
    const { path, accessor } = await enableAuth('userpass');
    await write(`${path}/users/ann`, { password: 'pw' });
    const logIn = (password: string, key?: { idempotencyKey: string }): Promise<Reply> =>
      node.send({ operation: 'write', path: `${path}/login/ann`, data: { password }, ...key });
    const { auth } = await logIn('pw', { idempotencyKey: accessor });
    // The lockout refuses the retry, and ends no token.
    for (let count = 0; count < 5; count++) await expect(logIn('wrong')).rejects.toThrow('invalid');
    await expect(logIn('pw', { idempotencyKey: accessor })).rejects.toThrow('invalid username or password');
    expect(getAt(await write('auth/token/lookup', { token: auth?.clientToken }), 'data.accessor')).toBe(auth?.accessor);
  });

  test('does not reveal the correct password to concurrent guesses that reach the lockout', async () => {
    const { path } = await enableAuth('userpass');
    await write(`${path}/users/ann`, { password: 'pw', token_bound_cidrs: '127.9.0.0/16' });
    const logIn = (password: string): Promise<string> => post(`${path}/login/ann`, { password }).then(String, String);
    expect(await logIn('pw')).toContain('permission denied');
    const errors = await Promise.all([...Array.from({ length: 12 }, () => 'wrong'), 'pw'].map(logIn));
    for (const error of errors) expect(error).toContain('invalid username or password');
  });
});

test('a refused token does not create the entity of its entity_alias', async () => {
  await write('sys/namespaces/aliases');
  await write('aliases/auth/token/roles/jobs', { allowed_entity_aliases: '*' });
  const create = (entity_alias: string): Promise<Reply> =>
    write('aliases/auth/token/create/jobs', { entity_alias, policies: ['default'] });
  const { auth } = await create('first');
  await write('sys/quotas/namespace/aliases', { max_tokens: 1 });
  await expect(create('second')).rejects.toThrow('max_tokens');
  const entities = await node.send({ operation: 'list', path: 'aliases/identity/entity/id', token });
  expect(entities.data?.['keys']).toEqual([auth?.entityId]);
});
