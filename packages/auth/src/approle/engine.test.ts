import { randomBytes } from 'node:crypto';
import type { Call, Decision, Reply } from '@lockstep/contract/engine';
import { type EngineHarness, tryEngine, type TryEngineOptions } from '@lockstep/contract/try-engine';
import { describe, expect, it } from 'vitest';
import { captureError } from '../roles/capture-error.fixture.ts';
import { approle } from './engine.ts';

type Raw = { readonly [name: string]: unknown };

interface TestMount extends EngineHarness {
  readonly write: (path: string, raw?: Raw) => Promise<Reply>;
  readonly read: (path: string) => Promise<Reply['data']>;
}

async function createMount(role: Raw = {}, options: Partial<TryEngineOptions> = {}): Promise<TestMount> {
  const tried = tryEngine(approle, { random: randomBytes, ...options });
  await tried.request('write', 'role/web', { role_id: 'web-id', token_policies: 'web', ...role });
  return {
    ...tried,
    write: (path, raw) => tried.request('write', path, raw),
    read: async (path) => (await tried.request('read', path)).data,
  };
}

async function generateSecretId(
  mount: TestMount,
  raw: Raw = {},
): Promise<{ readonly id: string; readonly accessor: string }> {
  const { data } = await mount.write('role/web/secret-id', raw);
  const { secret_id: id, secret_id_accessor: accessor } = data ?? {};
  if (typeof id !== 'string' || typeof accessor !== 'string') throw new Error('the response has no secret ID');
  return { id, accessor };
}

const invalidCredentials = 'invalid-input: invalid role or secret ID';

describe('alias_from_metadata', () => {
  const logInAs = async (mount: TestMount, host: string) => {
    const { id } = await generateSecretId(mount, { metadata: { host } });
    return await mount.logIn('login', { role_id: 'web-id', secret_id: id });
  };

  it('gives each value an alias within the role', async () => {
    const mount = await createMount({ alias_from_metadata: 'host' });
    expect((await logInAs(mount, 'a.example')).alias).toMatchObject({ name: 'web/a.example', isCaseSensitive: true });
    for (const metadata of [{}, { host: '' }, { host: '../db/a' }])
      expect(await captureError(generateSecretId(mount, { metadata }))).toContain('metadata must set "host"');
  });

  it('refuses an earlier secret ID that lacks the value', async () => {
    const mount = await createMount();
    const { id } = await generateSecretId(mount);
    await mount.write('role/web', { alias_from_metadata: 'host' });
    expect(await captureError(mount.logIn('login', { role_id: 'web-id', secret_id: id }))).toContain('denied');
  });

  it.each(['web/a', 'WEB/A'])('keeps a role with the ID %s from the entities of another', async (roleId) => {
    const mount = await createMount({ alias_from_metadata: 'host' });
    await mount.write('role/other', { role_id: roleId });
    await mount.write('role/other/custom-secret-id', { secret_id: 'mine' });
    expect(await captureError(mount.logIn('login', { role_id: roleId, secret_id: 'mine' }))).toContain('denied');
  });

  it('keeps a value from selecting the entity of a role ID', async () => {
    const mount = await createMount({ alias_from_metadata: 'host' });
    await mount.write('role/other', { role_id: 'web/a' });
    expect(await captureError(logInAs(mount, 'a'))).toContain('denied');
  });

  it('needs a secret ID', async () => {
    const role = { alias_from_metadata: 'host' };
    const unbound = { ...role, bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.0/8' };
    expect(await captureError(createMount(unbound))).toContain('needs bind_secret_id');
  });
});

describe('AppRole login', () => {
  it('ignores whitespace around the role ID and secret ID, as OpenBao does', async () => {
    const mount = await createMount();
    await mount.write('role/web/custom-secret-id', { secret_id: 'mine\n' });
    const grant = await mount.logIn('login', { role_id: 'web-id\n', secret_id: ' mine\r\n' });
    expect(grant.tokenSettings.policies).toEqual(['web']);
  });

  it.each([
    ['an unknown role ID', { role_id: 'db-id' }],
    ['a role ID with an inner newline', { role_id: 'web-\nid' }],
    ['a wrong secret ID', { secret_id: 'guess' }],
    ['a secret ID in the wrong case', { secret_id: 'MINE' }],
  ])('returns the generic error for %s', async (_what, changed) => {
    const mount = await createMount();
    await mount.write('role/web/custom-secret-id', { secret_id: 'mine' });
    expect(await captureError(mount.logIn('login', { role_id: 'web-id', secret_id: 'mine', ...changed }))).toBe(
      invalidCredentials,
    );
  });

  it.each([
    ['no role id', { secret_id: 'mine' }, 'missing role_id'],
    ['no secret id', { role_id: 'web-id' }, 'missing secret_id'],
    ['no secret id and an unknown role id', { role_id: 'db-id' }, 'missing secret_id'],
  ])('names the missing field when given %s', async (_what, given, message) => {
    const mount = await createMount();
    expect(await captureError(mount.logIn('login', given))).toBe(`invalid-input: ${message}`);
  });

  it("rejects another role's secret ID", async () => {
    const mount = await createMount();
    await mount.write('role/db', { role_id: 'db-id' });
    const { id } = await generateSecretId(mount);
    expect(await captureError(mount.logIn('login', { role_id: 'db-id', secret_id: id }))).toBe(invalidCredentials);
  });

  it.each([
    ['of the role', { secret_id_bound_cidrs: '10.0.0.0/8' }, {}],
    ['of the secret id', {}, { cidr_list: '10.0.0.0/8' }],
  ])('returns the generic error outside the bound CIDRs %s', async (_what, role, secretId) => {
    const mount = await createMount(role);
    const { id } = await generateSecretId(mount, secretId);
    expect(await captureError(mount.logIn('login', { role_id: 'web-id', secret_id: id }))).toBe(invalidCredentials);
  });

  it("grants the role's token settings and the secret ID's metadata", async () => {
    const mount = await createMount({ token_ttl: '20m', token_bound_cidrs: '127.0.0.0/8' });
    const { id } = await generateSecretId(mount, {
      metadata: '{"from":"ci","role_name":"root"}',
      token_bound_cidrs: '127.0.0.1',
    });
    const grant = await mount.logIn('login', { role_id: 'web-id', secret_id: id });
    expect(grant).toMatchObject({
      alias: { name: 'web-id' },
      metadata: { from: 'ci', role_name: 'web' },
      tokenSettings: { policies: ['web'], ttlSeconds: 1200, boundCidrs: ['127.0.0.1'] },
    });
  });

  it('requires another constraint if bind_secret_id is false', async () => {
    const mount = await createMount();
    expect(await captureError(mount.write('role/web', { bind_secret_id: false }))).toContain('at least one constraint');
    await mount.write('role/web', { bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.1' });
    expect((await mount.logIn('login', { role_id: 'web-id' })).alias?.name).toBe('web-id');
    expect(await captureError(mount.write('role/web/secret-id'))).toContain('bind_secret_id is not set on the role');
  });
});

describe('secret ID', () => {
  it('enforces its use limit under concurrent logins', async () => {
    const mount = await createMount({ secret_id_num_uses: 2 });
    const { id } = await generateSecretId(mount);
    const tries = await Promise.all(
      Array.from({ length: 5 }, () => mount.decide('write', 'login', { role_id: 'web-id', secret_id: id })),
    );
    expect(tries.map((decision) => mount.record(decision).kind)).toEqual([
      'applied',
      'applied',
      'conflict',
      'conflict',
      'conflict',
    ]);
    expect(await captureError(mount.logIn('login', { role_id: 'web-id', secret_id: id }))).toBe(invalidCredentials);
    expect(await captureError(mount.request('list', 'role/web/secret-id'))).toBe('not-found: ');
  });

  it.each([
    ['1m', 60_000],
    ['0', 600_000],
  ])('with TTL %s and no uses left allows only retries of its last login, for %i ms', async (ttl, retryMs) => {
    const mount = await createMount({ secret_id_num_uses: 1, secret_id_ttl: ttl });
    const { id } = await generateSecretId(mount);
    const other = await generateSecretId(mount);
    const fields = { role_id: 'web-id', secret_id: id };
    const logIn = approle.routes.find(({ path }) => path === 'login');
    let results: Call['supersedes'];
    const record = (decision: Decision<Uint8Array> | undefined): void => {
      if (decision === undefined) throw new Error('no route');
      expect(decision.login?.metadata).toMatchObject({ role_name: 'web' });
      const reply = (got: typeof results): Reply => {
        results = got;
        return {};
      };
      expect(mount.record({ ...decision, reply }).kind).toBe('applied');
    };
    record(await mount.decide('write', 'login', fields));
    expect(await captureError(mount.logIn('login', fields))).toBe(invalidCredentials);
    const repeat = async (given = fields) => await logIn?.handle(mount.call({ supersedes: results }), given as never);
    const before = mount.state.size;
    for (let times = 0; times < 2; times++) {
      record(await repeat());
      expect(mount.state.size).toBe(before);
    }
    expect(await captureError(mount.logIn('login', fields))).toBe(invalidCredentials);
    await mount.write('role/web/secret-id/destroy', { secret_id: other.id });
    expect(await captureError(repeat({ ...fields, secret_id: other.id }))).toBe(invalidCredentials);
    mount.advance(retryMs);
    expect(await captureError(repeat())).toBe(invalidCredentials);
  });

  it('is invalidated by a restore if it has a use limit', async () => {
    const mount = await createMount({});
    const once = await generateSecretId(mount, { num_uses: 1 });
    const always = await generateSecretId(mount);
    mount.markRollback();
    expect(await captureError(mount.logIn('login', { role_id: 'web-id', secret_id: once.id }))).toBe(
      invalidCredentials,
    );
    await mount.logIn('login', { role_id: 'web-id', secret_id: always.id });
    await mount.logIn('login', { role_id: 'web-id', secret_id: (await generateSecretId(mount, { num_uses: 1 })).id });
  });

  it('is rejected on expiry, even before it is purged', async () => {
    const mount = await createMount({ secret_id_ttl: '2s' });
    const { id } = await generateSecretId(mount);
    mount.advance(1_999);
    await mount.logIn('login', { role_id: 'web-id', secret_id: id });
    mount.advance(1);
    expect(await captureError(mount.logIn('login', { role_id: 'web-id', secret_id: id }))).toBe(invalidCredentials);
    const before = mount.state.size;
    expect(await mount.runDue()).toHaveLength(1);
    expect(mount.state.size).toBe(before - 2);
    expect(await mount.runDue()).toEqual([]);
  });

  it('can be registered again after it expires', async () => {
    const mount = await createMount();
    await mount.write('role/web/custom-secret-id', { secret_id: 'mine', ttl: '1s' });
    expect(await captureError(mount.write('role/web/custom-secret-id', { secret_id: 'mine' }))).toContain(
      'already registered',
    );
    mount.advance(1_000);
    await mount.write('role/web/custom-secret-id', { secret_id: 'mine' });
    expect(await mount.runDue()).toEqual([]);
    await mount.logIn('login', { role_id: 'web-id', secret_id: 'mine' });
  });

  it('can be looked up and destroyed by value or by accessor', async () => {
    const mount = await createMount({ secret_id_num_uses: 3, secret_id_ttl: '1h' });
    const first = await generateSecretId(mount, { metadata: { from: 'ci' } });
    const second = await generateSecretId(mount);
    const listed = (await mount.request('list', 'role/web/secret-id')).data;
    expect(listed).toEqual({ keys: [first.accessor, second.accessor].toSorted() });
    mount.advance(1_000);
    await mount.logIn('login', { role_id: 'web-id', secret_id: first.id });
    const { data } = await mount.write('role/web/secret-id/lookup', { secret_id: first.id });
    expect(data).toMatchObject({
      creation_time: '2026-01-01T00:00:00.000Z',
      last_updated_time: '2026-01-01T00:00:01.000Z',
      expiration_time: '2026-01-01T01:00:00.000Z',
      metadata: { from: 'ci' },
      secret_id_num_uses: 2,
      secret_id_ttl: 3600,
    });
    const byAccessor = { secret_id_accessor: first.accessor };
    expect((await mount.write('role/web/secret-id-accessor/lookup', byAccessor)).data).toEqual(data);

    await mount.write('role/web/secret-id-accessor/destroy', byAccessor);
    await mount.write('role/web/secret-id/destroy', { secret_id: second.id });
    for (const { id } of [first, second])
      expect(await captureError(mount.logIn('login', { role_id: 'web-id', secret_id: id }))).toBe(invalidCredentials);
    expect(await mount.write('role/web/secret-id/lookup', { secret_id: first.id })).toEqual({});
    expect(await captureError(mount.write('role/web/secret-id-accessor/lookup', byAccessor))).toContain(
      'not-found: failed to find accessor entry',
    );
  });

  it.each([
    [{ ttl: '2h' }, "ttl cannot be longer than the role's secret_id_ttl"],
    [{ ttl: 0 }, "ttl cannot be longer than the role's secret_id_ttl"],
    [{ num_uses: 3 }, "num_uses cannot be higher than the role's secret_id_num_uses"],
    [{ num_uses: 0 }, "num_uses cannot be higher than the role's secret_id_num_uses"],
    [{ cidr_list: '127.0.0.0/7' }, "cidr_list has 127.0.0.0/7, which is not within the role's networks"],
    [{ cidr_list: 'web' }, 'cidr_list has "web", which is not an IP address or CIDR block'],
    [{ metadata: '{"a":1}' }, 'metadata must contain only strings'],
    [{ metadata: 'a' }, 'metadata must be a JSON object'],
    [{ metadata: '{' }, 'metadata must be a JSON object'],
    [{ metadata: { a: 'x'.repeat(513) } }, 'metadata must have keys of 1 to 128 characters'],
  ])('is not issued for %j', async (raw, message) => {
    const mount = await createMount({
      secret_id_ttl: '1h',
      secret_id_num_uses: 2,
      secret_id_bound_cidrs: '127.0.0.0/8',
    });
    expect(await captureError(mount.write('role/web/secret-id', raw))).toContain(`invalid-input: ${message}`);
  });

  it('is never stored in plaintext, and no state key contains the role ID', async () => {
    const mount = await createMount();
    const { id } = await generateSecretId(mount);
    const stored = mount.state.entries();
    expect(stored.filter(([key]) => key.includes(id) || key.includes('web-id'))).toEqual([]);
    expect(stored.filter(([, value]) => Buffer.from(value).includes(id))).toEqual([]);
  });

  it('is replaced by an idempotent retry', async () => {
    const mount = await createMount();
    const first = await mount.decide('write', 'role/web/secret-id');
    expect(mount.record(first).kind).toBe('applied');
    const issued = await mount.request('list', 'role/web/secret-id');
    const results = [{ uid: getRoleUid(mount), hash: getSecretIdHash(mount) }];
    const route = approle.routes.find(
      ({ path, operation }) => path === 'role/:role_name/secret-id' && operation === 'write',
    );
    const fields = { role_name: 'web', metadata: [], cidr_list: [], token_bound_cidrs: [] };
    const second = await route?.handle(mount.call({ supersedes: results }), fields as never);
    if (second === undefined) throw new Error('no route');
    expect(mount.record(second).kind).toBe('applied');
    const left = await mount.request('list', 'role/web/secret-id');
    expect(left.data?.['keys']).toHaveLength(1);
    expect(left).not.toEqual(issued);
  });
});

const listSecretIdKeys = (mount: TestMount): readonly string[] =>
  mount.state.entries().flatMap(([key]) => (key.startsWith('secret-id/') ? [key] : []));
const getRoleUid = (mount: TestMount): string | undefined => listSecretIdKeys(mount)[0]?.split('/')[1];
const getSecretIdHash = (mount: TestMount): string | undefined => listSecretIdKeys(mount)[0]?.split('/')[2];

describe('a role', () => {
  it('returns the stored fields, including deprecated aliases', async () => {
    const mount = await createMount({
      policies: 'a,b',
      token_policies: undefined,
      period: '1h',
      bound_cidr_list: '10.0.0.0/8',
    });
    expect(await mount.read('role/web')).toEqual({
      bind_secret_id: true,
      local_secret_ids: false,
      secret_id_bound_cidrs: ['10.0.0.0/8'],
      secret_id_num_uses: 0,
      secret_id_ttl: 0,
      token_bound_cidrs: [],
      token_explicit_max_ttl: 0,
      token_max_ttl: 0,
      token_no_default_policy: false,
      token_num_uses: 0,
      token_period: 3600,
      token_policies: ['a', 'b'],
      token_ttl: 0,
      token_strictly_bind_ip: false,
      token_type: 'default',
      policies: ['a', 'b'],
      period: 3600,
    });
    await mount.write('role/web', { token_policies: 'c' });
    expect(await mount.read('role/web')).toMatchObject({ token_policies: ['c'], period: 3600 });
    expect(await mount.read('role/web')).not.toHaveProperty('policies');
  });

  it.each([
    ['policies', { token_policies: ['x'] }, { token_policies: [] }],
    ['token-ttl', { token_ttl: 60 }, { token_ttl: 0 }],
    ['token-bound-cidrs', { token_bound_cidrs: ['10.0.0.0/8'] }, { token_bound_cidrs: [] }],
    ['bind-secret-id', { bind_secret_id: true }, { bind_secret_id: true }],
    ['bound-cidr-list', { bound_cidr_list: ['10.0.0.0/8'] }, { bound_cidr_list: null }],
    ['secret-id-num-uses', { secret_id_num_uses: 4 }, { secret_id_num_uses: 0 }],
  ])('has a path for %s', async (path, set, unset) => {
    const mount = await createMount();
    await mount.write(`role/web/${path}`, set);
    expect(await mount.read(`role/web/${path}`)).toEqual(set);
    expect(await captureError(mount.write(`role/web/${path}`))).toBe(`invalid-input: missing ${Object.keys(set)[0]}`);
    await mount.request('delete', `role/web/${path}`);
    expect(await mount.read(`role/web/${path}`)).toEqual(unset);
    expect(await mount.read('role/web/role-id')).toEqual({ role_id: 'web-id' });
  });

  it('accepts only the new role ID after a change', async () => {
    const mount = await createMount();
    const { id } = await generateSecretId(mount);
    await mount.write('role/db', { role_id: 'db-id' });
    expect(await captureError(mount.write('role/web/role-id', { role_id: 'db-id' }))).toContain(
      'role_id already in use',
    );
    await mount.write('role/web/role-id', { role_id: 'new-id' });
    expect(await captureError(mount.logIn('login', { role_id: 'web-id', secret_id: id }))).toBe(invalidCredentials);
    await mount.logIn('login', { role_id: 'new-id', secret_id: id });
    await mount.write('role/third', { role_id: 'web-id' });
  });

  it.each([
    ['write', 'role/ｗeb', {}, 'invalid-input: role_name must be ascii'],
    ['write', 'role/web', { local_secret_ids: true }, 'invalid-input: local_secret_ids can only be modified'],
    ['write', 'role/web', { role_id: '' }, 'invalid-input: role_id must not be empty'],
    ['write', 'role/web', { token_policies: 'root' }, 'invalid-input: token_policies cannot have "root"'],
    ['read', 'role/none/role-id', {}, 'not-found: '],
    ['write', 'role/none/token-ttl', { token_ttl: 1 }, 'not-found: role "none" does not exist'],
    ['write', 'role/none/secret-id', {}, 'not-found: role "none" does not exist'],
    ['list', 'role/none/secret-id', {}, 'not-found: role "none" does not exist'],
  ] as const)('rejects %s %s %j', async (operation, path, raw, message) => {
    const mount = await createMount();
    expect(await captureError(mount.request(operation, path, raw))).toContain(message);
  });

  it('purges all its secret IDs and blocks token renewal when deleted', async () => {
    const mount = await createMount();
    const before = mount.state.size;
    const { id } = await generateSecretId(mount);
    const grant = await mount.logIn('login', { role_id: 'web-id', secret_id: id });
    for (let i = 0; i < 100; i++) await generateSecretId(mount);
    const held = { payload: grant.payload, issuedMs: mount.call().now, expiresMs: 0, incrementSeconds: 0 };
    // A renewal presents no secret ID.
    const renewed = { ...grant, provenance: undefined, credentialAccessor: undefined };
    expect((await approle.renew?.(mount.call(), held))?.login).toEqual(renewed);

    await mount.request('delete', 'role/Web');
    await mount.write('role/web', { role_id: 'web-id' });
    expect(await captureError(mount.logIn('login', { role_id: 'web-id', secret_id: id }))).toBe(invalidCredentials);
    expect(await captureError(Promise.resolve(approle.renew?.(mount.call(), held)))).toContain(
      'role "web" does not exist',
    );
    while ((await mount.runDue()).length > 0);
    expect(mount.state.size).toBe(before);
  });
});
