import { readFileSync } from 'node:fs';
import { ChannelCredentials, Client, Metadata } from '@grpc/grpc-js';
import { pendingLoginTtlMs } from '@lockstep/auth/identity/mfa/pending-login';
import { pendingLoginsPerEntityMax } from '@lockstep/auth/identity/mfa/apply';
import { getServiceDefinition, loadProtos } from '@lockstep/server/listeners/grpc/protos';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { getAt } from '../../support/get-at.ts';
import { computePasscode, createMfaUser, type MfaUser, type WriteAsRoot } from '../../support/login-mfa.fixture.ts';
import type { JsonFields, TestResponse } from '../../support/test-client.ts';
import { waitUntil } from '../../support/wait.ts';
import { startGrpcTestNode } from '../node/listeners/grpc-node.fixture.ts';

type Fields = { readonly [name: string]: unknown };
type Headers = { readonly [name: string]: string };

let node: TestNode;
let accessor: string;
let methodId: string;
let clockOffsetMs = 0;
let userCount = 0;
const periodMs = 30_000;
/** Has the length of a code, but can never be one. */
const wrongCode = 'xxxxxxxx';

const write: WriteAsRoot = async (path, body) => {
  const response = await node.call('POST', path, { body });
  expect(response.status, `${path}: ${response.text}`).toBeLessThan(300);
  return response.body;
};
const createMethod = async (body: Fields): Promise<string> =>
  String(getAt(await write('identity/mfa/method/totp', { issuer: 'Acme', digits: 8, ...body }), 'data.method_id'));

beforeAll(async () => {
  node = await startGrpcTestNode();
  accessor = String(getAt((await node.call('GET', 'sys/auth')).body, 'data.userpass/.accessor'));
  methodId = await createMethod({ method_name: 'app', qr_size: 0 });
});
afterAll(async () => await node.close());

function advance(ms: number): void {
  clockOffsetMs += ms;
  node.advance(ms);
}

async function enforce(name: string, body: Fields): Promise<void> {
  await write(`identity/mfa/login-enforcement/${name}`, { mfa_method_ids: [methodId], ...body });
  onTestFinished(async () => {
    await node.call('DELETE', `identity/mfa/login-enforcement/${name}`);
  });
}

const createUser = (): Promise<MfaUser> => createMfaUser(write, { name: `user${++userCount}`, accessor, methodId });

async function createEnforcedUser(): Promise<MfaUser> {
  const user = await createUser();
  await enforce(user.name, { identity_entity_ids: [user.entityId] });
  return user;
}

async function enroll(entityId: string, method = methodId): Promise<{ readonly url: string }> {
  const body = await write('identity/mfa/method/totp/admin-generate', { method_id: method, entity_id: entityId });
  return { url: String(getAt(body, 'data.url')) };
}

const code = ({ url }: Pick<MfaUser, 'url'>, periods = 0): string =>
  computePasscode(url, Date.now() + clockOffsetMs + periods * periodMs);
const post = (path: string, body: Fields, headers: Headers = {}): Promise<TestResponse> =>
  node.call('POST', path, { body, headers, token: '' });
const logIn = ({ name }: Pick<MfaUser, 'name'>, headers: Headers = {}): Promise<TestResponse> =>
  post(`auth/userpass/login/${name}`, { password: 'pw' }, headers);
const getRequestId = ({ body }: TestResponse): unknown => getAt(body, 'auth.mfa_requirement.mfa_request_id');
const begin = async (user: MfaUser): Promise<unknown> => getRequestId(await logIn(user));
const validate = (id: unknown, passcode: string, headers: Headers = {}): Promise<TestResponse> =>
  post('sys/mfa/validate', { mfa_request_id: id, mfa_payload: { [methodId]: [passcode] } }, headers);
const getToken = ({ body }: TestResponse): string => (getAt(body, 'auth.client_token') as string | undefined) ?? '';
const lookUp = (token: string): Promise<TestResponse> => node.call('GET', 'auth/token/lookup-self', { token });

/** Returns `token`, `pending`, or the status and the error. */
function summarize(response: TestResponse): string {
  if (response.status !== 200) return `${response.status} ${String(response.body['errors'])}`;
  return getToken(response) === '' && getRequestId(response) !== undefined ? 'pending' : 'token';
}

describe('two-phase login', () => {
  test('issues the token of the original login once, after a valid code', async () => {
    const user = await createEnforcedUser();
    await write(`auth/userpass/users/${user.name}`, { token_policies: 'web', token_ttl: '1h' });
    const first = await logIn(user);
    expect(first.body['auth']).toMatchObject({ client_token: '', accessor: '', policies: null, entity_id: '' });
    expect(getAt(first.body, 'auth.mfa_requirement.mfa_constraints')).toEqual({
      [user.name]: { any: [{ type: 'totp', id: methodId, name: 'app', uses_passcode: true }] },
    });
    const id = getRequestId(first);
    expect(summarize(await validate(id, wrongCode))).toMatch(/^403 .*failed to validate TOTP passcode/);
    expect(summarize(await validate(id, ''))).toMatch(/^403 .*no passcode was supplied/);
    const token = getToken(await validate(id, code(user)));
    expect((await lookUp(token)).body['data']).toMatchObject({
      path: `auth/userpass/login/${user.name}`,
      display_name: `userpass-${user.name}`,
      policies: ['default', 'web'],
      meta: { username: user.name },
      entity_id: user.entityId,
      creation_ttl: 3600,
    });
    expect((await node.call('POST', 'auth/token/renew-self', { token, body: {} })).status).toBe(200);
    expect(summarize(await validate(id, code(user, 1)))).toMatch(/^400 invalid request ID/);
  });

  test('keeps only the newest pending logins of an entity, and only for five minutes', async () => {
    const user = await createEnforcedUser();
    const ids: unknown[] = [];
    for (let count = 0; count <= pendingLoginsPerEntityMax; count++) ids.push(await begin(user));
    expect(summarize(await validate(ids[0], code(user)))).toMatch(/^400 invalid request ID/);
    expect(summarize(await validate(ids[1], code(user)))).toBe('token');
    advance(pendingLoginTtlMs + 1_000);
    expect(summarize(await validate(ids[2], code(user)))).toMatch(/^400 invalid request ID/);
    // The reason changes when the scheduled job has deleted the record.
    await waitUntil(async () => {
      const { text } = await validate(ids.at(-1), wrongCode).then(() => node.call('GET', 'sys/login-failures'));
      return text.split('is unknown').length > 2;
    });
  });

  test('is refused if the entity or the auth mount is disabled between the phases', async () => {
    const user = await createEnforcedUser();
    const id = await begin(user);
    await write(`identity/entity/id/${user.entityId}`, { disabled: true });
    expect(summarize(await validate(id, code(user)))).toBe('403 permission denied');

    await write('sys/auth/temporary', { type: 'userpass' });
    const mountAccessor = String(getAt((await node.call('GET', 'sys/auth')).body, 'data.temporary/.accessor'));
    const other = await createMfaUser(write, { name: 'temp', accessor: mountAccessor, methodId, mount: 'temporary' });
    await enforce('temp', { identity_entity_ids: [other.entityId] });
    const pending = getRequestId(await post('auth/temporary/login/temp', { password: 'pw' }));
    await node.call('DELETE', 'sys/auth/temporary');
    await write('sys/auth/temporary', { type: 'userpass' });
    expect(summarize(await validate(pending, code(other)))).toMatch(/^400 the auth method .* was disabled/);
  });

  test('wraps each phase, and issues batch tokens', async () => {
    const user = await createEnforcedUser();
    await write(`auth/userpass/users/${user.name}`, { token_type: 'batch' });
    const wrapped = { 'x-vault-wrap-ttl': '1m' };
    const unwrap = ({ body }: TestResponse): Promise<TestResponse> =>
      node.call('POST', 'sys/wrapping/unwrap', { body: {}, token: String(getAt(body, 'wrap_info.token')) });
    const first = await unwrap(await logIn(user, wrapped));
    expect(summarize(first)).toBe('pending');
    const used = code(user);
    const token = getToken(await unwrap(await validate(getRequestId(first), used, wrapped)));
    expect(getAt((await lookUp(token)).body, 'data.type')).toBe('batch');
    expect(summarize(await validate(getRequestId(first), code(user, 1)))).toMatch(/^400 invalid request ID/);
    expect(summarize(await logIn(user, { 'x-vault-mfa': `app:${used}` }))).toMatch(/code already used/);
  });
});

describe('enforcements', () => {
  test('select logins by accessor, type, entity, and direct or inherited group', async () => {
    const user = await createUser();
    const other = await createUser();
    const createGroup = async (body: Fields): Promise<unknown> => getAt(await write('identity/group', body), 'data.id');
    const team = await createGroup({ name: 'team', member_entity_ids: [user.entityId] });
    const company = await createGroup({ name: 'company', member_group_ids: [team] });
    const cases: readonly [Fields, string, string][] = [
      [{ auth_method_accessors: [accessor] }, 'pending', 'pending'],
      [{ auth_method_types: ['userpass'] }, 'pending', 'pending'],
      [{ auth_method_types: ['approle'] }, 'token', 'token'],
      [{ identity_entity_ids: [user.entityId] }, 'pending', 'token'],
      [{ identity_group_ids: [team] }, 'pending', 'token'],
      [{ identity_group_ids: [company] }, 'pending', 'token'],
    ];
    for (const [selector, ...expected] of cases) {
      await enforce('one', selector);
      expect([summarize(await logIn(user)), summarize(await logIn(other))], JSON.stringify(selector)).toEqual(expected);
      await node.call('DELETE', 'identity/mfa/login-enforcement/one');
    }
  });

  test('apply to another spelling of the username, and after the entity is merged', async () => {
    const user = await createEnforcedUser();
    expect(summarize(await logIn({ name: user.name.toUpperCase() }))).toBe('pending');
    const target = getAt(await write('identity/entity', { name: 'merged' }), 'data.id');
    await write('identity/entity/merge', { to_entity_id: target, from_entity_ids: [user.entityId] });
    expect(summarize(await validate(await begin(user), code(user)))).toBe('token');
  });

  test('must all be satisfied, each by any of its methods, including one added between the phases', async () => {
    const user = await createEnforcedUser();
    const id = await begin(user);
    const spare = await createMethod({});
    const second = await createMethod({ method_name: 'key', algorithm: 'SHA512' });
    const secondSecret = await enroll(user.entityId, second);
    await enforce('same-method', { identity_entity_ids: [user.entityId] });
    await enforce('second', { mfa_method_ids: [spare, second], identity_entity_ids: [user.entityId] });
    expect(summarize(await validate(id, code(user)))).toMatch(/^403 failed to satisfy enforcement second/);
    const payload = { app: [`passcode=${code(user, 1)}`], key: [code(secondSecret)] };
    expect(summarize(await post('sys/mfa/validate', { mfa_request_id: id, mfa_payload: payload }))).toBe('token');
  });

  test("are not satisfied by another entity's code, or by a method that they do not list", async () => {
    const user = await createEnforcedUser();
    const other = await createUser();
    const unlisted = await createMethod({});
    const header = `${unlisted}:${code(await enroll(user.entityId, unlisted))}`;
    expect(summarize(await logIn(user, { 'x-vault-mfa': header }))).toMatch(/^403 .*no passcode was supplied/);
    expect(summarize(await logIn(user, { 'x-vault-mfa': `app:${code(other)}` }))).toMatch(/^403 .*failed to validate/);
    expect(summarize(await logIn(user, { 'x-vault-mfa': 'app' }))).toMatch(/^403 /);
  });
});

describe('passcodes', () => {
  // CVE-2025-6014, CVE-2025-6015, CVE-2025-55000 and CVE-2025-55003.
  test('cannot be used again in another spelling, and each spelling counts toward the lockout', async () => {
    const user = await createEnforcedUser();
    const used = code(user);
    expect(summarize(await logIn(user, { 'x-vault-mfa': `${methodId}:${used}` }))).toBe('token');
    const id = await begin(user);
    expect(summarize(await validate(id, used))).toMatch(/^403 .*code already used/);
    for (const variant of [` ${used}`, `${used} `, `${used}\n`, `\t${used}`, `+${used}`])
      expect(summarize(await validate(id, variant))).toMatch(/^403 .*failed to validate/);
    expect(summarize(await validate(id, code(user, 1)))).toMatch(/^403 .*maximum TOTP validation attempts/);
  });

  test('stay locked across new logins and entry points, for longer after each wrong code', async () => {
    const user = await createEnforcedUser();
    const guess = async (passcode: string): Promise<string> =>
      summarize(await logIn(user, { 'x-vault-mfa': `app:${passcode}` }));
    for (let count = 0; count < 4; count++) await guess(wrongCode);
    await validate(await begin(user), wrongCode);
    expect(await guess(code(user))).toMatch(/maximum TOTP validation attempts/);
    advance(periodMs + 1_000);
    expect(await guess(wrongCode)).toMatch(/failed to validate/);
    advance(periodMs + 1_000);
    expect(await guess(code(user))).toMatch(/maximum TOTP validation attempts/);
    advance(periodMs);
    expect(await guess(code(user))).toBe('token');
    expect(await guess(wrongCode)).toMatch(/failed to validate/);
    expect(await guess(code(user, 1))).toBe('token');
  });

  test('are accepted once, and guessed at most five times, by concurrent requests', async () => {
    const user = await createEnforcedUser();
    const ids = [await begin(user), await begin(user), await begin(user), await begin(user)];
    const passcode = code(user);
    const replays = await Promise.all(ids.map((id) => validate(id, passcode)));
    expect(replays.map(summarize).filter((result) => result === 'token')).toHaveLength(1);
    const id = await begin(user);
    const guesses = await Promise.all(Array.from({ length: 30 }, () => validate(id, wrongCode)));
    expect(guesses.map(summarize).filter((result) => result.includes('failed to validate'))).toHaveLength(5);
  });

  test('never appear in audit lines or logs, nor do secrets and request IDs', async () => {
    const user = await createEnforcedUser();
    await write('sys/config/auditing/request-headers/x-vault-mfa', { hmac: false });
    const first = code(user);
    const second = code(user, 1);
    const id = String(await begin(user));
    const sendWithToken = (payload: Fields): Promise<TestResponse> =>
      node.call('POST', 'sys/mfa/validate', { body: { mfa_request_id: id, mfa_payload: payload } });
    expect((await sendWithToken({ app: [Number(`1${first}`)] })).status).toBe(400);
    expect((await sendWithToken({ [first]: ['app'] })).status).toBe(403);
    expect(summarize(await sendWithToken({ app: [first] }))).toBe('token');
    expect(summarize(await logIn(user, { 'x-vault-mfa': `:${second}` }))).toMatch(/^400 x-vault-mfa must/);
    expect(summarize(await logIn(user, { 'x-vault-mfa': `app:${second}` }))).toBe('token');
    const secrets = [`1${first}`, `"${first}`, `:${second}"`, id, new URL(user.url).searchParams.get('secret') ?? ''];
    expect(secrets.filter((secret) => (node.audited + node.logged).includes(secret))).toEqual([]);
  });
});

describe('idempotency keys', () => {
  test('a retry of either phase replaces its earlier result, and a single-use secret ID yields one token', async () => {
    await write('auth/approle/role/once', { secret_id_num_uses: 1, role_id: 'once' });
    const secretId = getAt(await write('auth/approle/role/once/secret-id', {}), 'data.secret_id');
    await enforce('approle', { auth_method_types: ['approle'] });
    const key = { 'idempotency-key': 'key-1' };
    const send = (): Promise<TestResponse> => post('auth/approle/login', { role_id: 'once', secret_id: secretId }, key);
    const lost = getRequestId(await send());
    const id = getRequestId(await send());
    const canonical_id = String(getAt(await write('identity/entity', {}), 'data.id'));
    const mount_accessor = getAt((await node.call('GET', 'sys/auth')).body, 'data.approle/.accessor');
    await write('identity/entity-alias', { name: 'once', mount_accessor, canonical_id });
    const passcode = code(await enroll(canonical_id));
    expect(summarize(await validate(lost, passcode))).toMatch(/^400 invalid request ID/);
    const tokens = [getToken(await validate(id, passcode, key)), getToken(await validate(id, passcode, key))];
    expect(await Promise.all(tokens.map(async (token) => (await lookUp(token)).status))).toEqual([403, 200]);
    expect(summarize(await send())).toMatch(/^400 the login under this idempotency key was validated/);
  });

  test('a retry of a single-phase login needs the same passcode, while it is valid', async () => {
    const user = await createEnforcedUser();
    const key = { 'idempotency-key': 'key-2' };
    const headers = { ...key, 'x-vault-mfa': `app:${code(user)}` };
    expect([summarize(await logIn(user, headers)), summarize(await logIn(user, headers))]).toEqual(['token', 'token']);
    expect(summarize(await logIn(user, key))).toBe('pending');
    expect(summarize(await logIn(user, { ...key, 'x-vault-mfa': `app:${wrongCode}` }))).toMatch(/^403 /);
    advance(3 * periodMs);
    expect(summarize(await logIn(user, headers))).toMatch(/^403 /);
  });
});

test('typed gRPC logins return the requirement, and accept passcodes in ValidateMfa or metadata', async () => {
  const user = await createEnforcedUser();
  const credentials = ChannelCredentials.createSsl(readFileSync(node.caFile));
  const client = new Client(node.grpc, credentials, { 'grpc.ssl_target_name_override': 'localhost' });
  onTestFinished(() => client.close());
  const service = getServiceDefinition(loadProtos(), 'lockstep.auth.v1.LoginService');
  const call = (name: string, message: Fields, passcodes: readonly string[] = []): Promise<unknown> => {
    const { path, requestSerialize, responseDeserialize } = service[name]!;
    const metadata = new Metadata();
    for (const passcode of passcodes) metadata.add('x-vault-mfa', passcode);
    return new Promise((resolve) => {
      client.makeUnaryRequest(path, requestSerialize, responseDeserialize, message, metadata, (error, response) =>
        resolve(error ?? response),
      );
    });
  };
  const login = { username: user.name, password: 'pw' };
  const requirement = getAt(await call('UserpassLogin', login), 'auth.mfa_requirement');
  expect(getAt(requirement, `mfa_constraints.${user.name}.any.0.id`)).toBe(methodId);
  const validated = await call('ValidateMfa', {
    mfa_request_id: getAt(requirement, 'mfa_request_id'),
    mfa_payload_json: Buffer.from(JSON.stringify({ app: [code(user)] })),
  });
  expect(getAt(validated, 'auth.entity_id')).toBe(user.entityId);
  const single = await call('UserpassLogin', login, ['other:1', `app:${code(user, 1)}`]);
  expect(getAt(single, 'auth.entity_id')).toBe(user.entityId);
});

describe('administration', () => {
  test('a user enrolls once, and only an administrator can replace the secret', async () => {
    await write('sys/policies/acl/enroll', {
      policy: 'path "identity/mfa/method/totp/generate" { capabilities = ["update"] }',
    });
    await write('auth/userpass/users/new', { password: 'pw', token_policies: 'enroll' });
    const login = await logIn({ name: 'new' });
    const generate = async (): Promise<JsonFields> =>
      (
        await node.call('POST', 'identity/mfa/method/totp/generate', {
          token: getToken(login),
          body: { method_id: methodId },
        })
      ).body;
    const url = String(getAt(await generate(), 'data.url'));
    expect(await generate()).toMatchObject({ data: null, warnings: [expect.stringContaining('already has a secret')] });
    const entityId = getAt(login.body, 'auth.entity_id');
    await enforce('new', { identity_entity_ids: [entityId] });
    await write('identity/mfa/method/totp/admin-destroy', { method_id: methodId, entity_id: entityId });
    expect(summarize(await logIn({ name: 'new' }, { 'x-vault-mfa': `app:${code({ url })}` }))).toMatch(/has no secret/);
    expect(getAt(await generate(), 'data.url')).not.toBe(url);
  });

  test('imports a method and a secret with sudo, and a repeated import keeps used codes', async () => {
    const user = await createUser();
    const id = '11111111-2222-3333-4444-555555555555';
    const secret = { method_id: id, entity_id: user.entityId, key: 'GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ' };
    await write('sys/policies/acl/identity', { policy: 'path "identity/*" { capabilities = ["update"] }' });
    const token = String(getAt(await write('auth/token/create', { policies: ['identity'] }), 'auth.client_token'));
    for (const [path, body] of Object.entries({ import: { method_id: id, issuer: 'Old' }, 'admin-import': secret })) {
      expect((await node.call('POST', `identity/mfa/method/totp/${path}`, { body, token })).status).toBe(403);
      await write(`identity/mfa/method/totp/${path}`, body);
    }
    await enforce('imported', { mfa_method_ids: [id], identity_entity_ids: [user.entityId] });
    const url = `otpauth://totp/a?secret=${secret.key}&algorithm=SHA1&digits=6&period=30`;
    const headers = { 'x-vault-mfa': `${id}:${code({ url })}` };
    expect(summarize(await logIn(user, headers))).toBe('token');
    await write('identity/mfa/method/totp/admin-import', secret);
    expect(summarize(await logIn(user, headers))).toMatch(/code already used/);
    expect(summarize(await node.call('DELETE', `identity/mfa/method/totp/${id}`))).toMatch(/^400 .*still used/);
  });

  test('an ID in the body does not turn a creation into an update', async () => {
    const id = await createMethod({});
    await write('identity/mfa/method/totp', { issuer: 'Other', method_id: id });
    expect(getAt((await node.call('GET', `identity/mfa/method/totp/${id}`)).body, 'data.issuer')).toBe('Acme');
  });

  test.each([
    ['method/duo', {}, /^404 .*duo is not implemented/],
    ['method/totp', { issuer: 'a', digits: 7 }, /^400 digits can only be 6 or 8/],
    ['method/totp', { issuer: 'a', period: 0 }, /^400 period must be/],
    ['login-enforcement/a', {}, /^400 one of auth_method_accessors/],
    ['login-enforcement/a', { auth_method_types: 'userpas' }, /^400 auth_method_types contains "userpas"/],
    ['login-enforcement/a', { identity_group_ids: 'team' }, /^400 identity_group_ids contains "team"/],
    ['login-enforcement/a', { mfa_method_ids: [], auth_method_types: 'ldap' }, /^400 mfa_method_ids must not be empty/],
  ])('rejects %s with %j', async (path, fields, error) => {
    const body = { mfa_method_ids: [methodId], ...fields };
    expect(summarize(await node.call('POST', `identity/mfa/${path}`, { body }))).toMatch(error);
  });
});

test('a restore revives neither a pending login nor a used code', async () => {
  const user = await createEnforcedUser();
  const id = await begin(user);
  const { bytes: snapshot } = await node.call('GET', 'sys/storage/raft/snapshot');
  const used = code(user);
  expect(summarize(await validate(id, used))).toBe('token');
  await node.client.write('sys/storage/raft/snapshot', snapshot);
  await waitUntil(async () => (await node.call('GET', 'sys/mounts')).status === 200);
  const fresh = await begin(user);
  // A wrong code rewrites the secret's record, which must not lift the guard.
  await validate(fresh, wrongCode);
  expect(summarize(await validate(fresh, used))).toMatch(/code already used/);
  advance(2 * periodMs);
  expect(summarize(await validate(id, code(user)))).toMatch(/^400 invalid request ID/);
  expect(summarize(await validate(fresh, code(user)))).toBe('token');
});
