import { randomBytes } from 'node:crypto';
import type { Caller } from '@lockstep/contract/engine';
import type { TemplateIdentity } from '@lockstep/contract/identity-template';
import { harnessCaller, type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { createLocalJWKSet, decodeJwt, type JWTPayload, jwtVerify } from 'jose';
import { describe, expect, it } from 'vitest';
import { identity } from '../engine.ts';

const dayMs = 86_400_000;
const ann: TemplateIdentity = {
  entity: {
    id: 'e-1',
    name: 'ann "the" {{first}}',
    metadata: new Map([['team', 'web']]),
    aliases: [
      { id: 'a-1', name: 'ann@x', mountAccessor: 'jwt_1', metadata: new Map([['k', 'v']]), customMetadata: new Map() },
    ],
  },
  groups: [{ id: 'g-1', name: 'ops', metadata: new Map() }],
};

function createHarness(changed: Partial<Caller> = {}): EngineHarness {
  const caller = { ...harnessCaller, entityId: 'e-1', identity: ann, ...changed };
  return tryEngine(identity, { random: randomBytes, mountPath: 'identity/', caller });
}

async function readRawJson(tried: EngineHarness, path: string): Promise<{ readonly [name: string]: unknown }> {
  const { raw } = await tried.request('read', path);
  return JSON.parse(Buffer.from(raw?.body ?? []).toString());
}

const asString = (value: unknown): string => (typeof value === 'string' ? value : '');
const issueToken = async (tried: EngineHarness): Promise<string> =>
  asString((await tried.request('read', 'oidc/token/web')).data?.['token']);

/** Verifies a token as a third party would, using only the public discovery endpoints. */
async function verifyToken(tried: EngineHarness, token: string): Promise<JWTPayload> {
  const { issuer } = await readRawJson(tried, 'oidc/.well-known/openid-configuration');
  const jwks = await readRawJson(tried, 'oidc/.well-known/keys');
  const options = { issuer: asString(issuer), currentDate: new Date(tried.nowMs()) };
  return (await jwtVerify(token, createLocalJWKSet(jwks as { keys: [] }), options)).payload;
}

it.each(['oidc/token/web', 'oidc/.well-known/openid-configuration'])(
  'the default issuer survives membership changes after a read of %s',
  async (path) => {
    let address = 'https://first.example';
    const cluster = { address: () => address, rollback: () => expect.unreachable(), loginMount: () => undefined };
    const caller = { ...harnessCaller, entityId: 'e-1', identity: ann };
    const tried = tryEngine(identity, { random: randomBytes, mountPath: 'identity/', caller, cluster });
    await tried.request('write', 'oidc/key/k', { algorithm: 'ES256', allowed_client_ids: '*' });
    await tried.request('write', 'oidc/role/web', { key: 'k' });
    await tried.request('read', path);
    address = 'https://second.example';
    await tried.request('write', 'oidc/config', { issuer: '' });
    expect((await verifyToken(tried, await issueToken(tried))).iss).toBe('https://first.example/v1/identity/oidc');
  },
);

describe('an identity token', () => {
  it.each(['RS256', 'ES384', 'EdDSA'])(
    "signed with %s carries the caller's claims and is publicly verifiable",
    async (algorithm) => {
      const tried = createHarness();
      await tried.request('write', 'oidc/key/k', { algorithm, allowed_client_ids: '*' });
      const template = `{"who": {{identity.entity.name}}, "groups": {{identity.entity.groups.names}}, "team": {{identity.entity.metadata.team}},
      "of": {{identity.entity.aliases.jwt_1.metadata}}, "none": {{identity.entity.metadata.none}}, "later": {{time.now.plus.1h}}}`;
      await tried.request('write', 'oidc/role/web', { key: 'k', client_id: 'shop', ttl: '10m', template });
      const seconds = Math.floor(tried.nowMs() / 1000);
      expect(await verifyToken(tried, await issueToken(tried))).toEqual({
        who: 'ann "the" {{first}}',
        groups: ['ops'],
        team: 'web',
        of: { k: 'v' },
        none: '',
        later: seconds + 3600,
        iss: 'https://lockstep.example.com/v1/identity/oidc',
        sub: 'e-1',
        aud: 'shop',
        iat: seconds,
        exp: seconds + 600,
        namespace: 'root',
      });
    },
  );

  it('verifies for verification_ttl after rotation, and the next key is published in advance', async () => {
    const tried = createHarness();
    await tried.request('write', 'oidc/role/web', { key: 'default', ttl: '24h' });
    const kids = async (): Promise<readonly string[]> =>
      ((await readRawJson(tried, 'oidc/.well-known/keys'))['keys'] as { kid: string }[]).map(({ kid }) => kid);
    const token = await issueToken(tried);
    const before = await kids();
    tried.advance(dayMs - 1);
    expect(await tried.runDue()).toEqual([]);
    const late = await issueToken(tried);
    tried.advance(1);
    expect(await tried.runDue()).toEqual(['oidc-key/default']);
    await expect(verifyToken(tried, token)).rejects.toThrow('"exp" claim timestamp check failed');
    expect(decodeJwt(late).sub).toBe((await verifyToken(tried, late)).sub);
    const next = JSON.parse(Buffer.from((await issueToken(tried)).split('.')[0] ?? '', 'base64url').toString());
    expect(before).toContain(next.kid);
    tried.advance(dayMs);
    await tried.runDue();
    expect((await kids()).some((kid) => kid === before[0])).toBe(false);
  });

  it('verifies after its key has changed to another algorithm', async () => {
    const tried = createHarness();
    const tokens: string[] = [];
    for (const algorithm of ['ES256', 'EdDSA', 'ES384']) {
      await tried.request('write', 'oidc/key/k', { algorithm, allowed_client_ids: '*' });
      await tried.request('write', 'oidc/role/web', { key: 'k' });
      tokens.push(await issueToken(tried));
      await tried.request('write', 'oidc/key/k/rotate');
      tokens.push(await issueToken(tried));
    }
    for (const token of tokens) expect((await verifyToken(tried, token)).sub).toBe('e-1');
  });

  it('requires an entity and a role that the key allows', async () => {
    await expect(issueToken(createHarness())).rejects.toThrow('role "web" not found');
    const withoutEntity = createHarness({ entityId: '' });
    await withoutEntity.request('write', 'oidc/role/web', { key: 'default' });
    await expect(issueToken(withoutEntity)).rejects.toThrow("no entity associated with the request's token");
    const tried = createHarness();
    await tried.request('write', 'oidc/key/k', { algorithm: 'ES256', allowed_client_ids: 'other' });
    await tried.request('write', 'oidc/role/web', { key: 'k' });
    await expect(issueToken(tried)).rejects.toThrow('does not list the client ID');
  });
});

describe('introspection', () => {
  const introspect = async (tried: EngineHarness, fields: { readonly [name: string]: unknown }): Promise<unknown> => {
    const { raw } = await tried.request('write', 'oidc/introspect', fields);
    return JSON.parse(Buffer.from(raw?.body ?? []).toString());
  };

  it('reports a token as active for its audience until its entity is disabled', async () => {
    let entityId = 'gone';
    const tried = tryEngine(identity, {
      random: randomBytes,
      get caller() {
        return { ...harnessCaller, entityId };
      },
    });
    await tried.request('write', 'oidc/role/web', { key: 'default', client_id: 'shop' });
    const unknownEntityToken = await issueToken(tried);
    entityId = asString((await tried.request('write', 'entity', { name: 'ann' })).data?.['id']);
    const token = await issueToken(tried);
    expect(await introspect(tried, { token, client_id: 'shop' })).toEqual({ active: true });
    await tried.request('write', 'entity/name/ann', { disabled: true });
    const inactive = { active: false, error: 'entity was not found or disabled' };
    expect(await introspect(tried, { token })).toEqual(inactive);
    expect(await introspect(tried, { token: unknownEntityToken })).toEqual(inactive);
    expect(await introspect(tried, { token, client_id: 'other' })).toMatchObject({ active: false });
    expect(await introspect(tried, { token: `${token.slice(0, -4)}AAAA` })).toMatchObject({ active: false });
    expect(await introspect(tried, {})).toMatchObject({ active: false });
  });
});

describe('key and role validation', () => {
  it.each([
    ['key/k', { algorithm: 'HS256' }, 'unknown signing algorithm "HS256"'],
    ['key/k', { rotation_period: '30s' }, 'at least one minute'],
    ['key/k', { rotation_period: '1m', verification_ttl: '1h' }, 'longer than 10x'],
    ['key/none/rotate', {}, 'no named key found at "none"'],
    ['role/r', {}, 'the key parameter is required'],
    ['role/r', { key: 'none' }, 'cannot find key "none"'],
    ['role/r', { key: 'default', ttl: '100h' }, 'cannot be longer than the verification_ttl'],
    ['role/r', { key: 'default', template: '{"a": {{' }, 'unbalanced templating characters'],
    ['role/r', { key: 'default', template: '{"iss": "me"}' }, 'top level key "iss" not allowed'],
    ['role/r', { key: 'default', template: '[1]' }, 'template must be a JSON object'],
    ['role/r', { key: 'default', template: '{"a": {{identity.password}}}' }, 'which is not an identity attribute'],
    ['config', { issuer: 'https://a.example/path' }, 'only a scheme, host'],
  ])('rejects oidc/%s with %j', async (path, fields, message) => {
    await expect(createHarness().request('write', `oidc/${path}`, fields)).rejects.toThrow(message);
  });

  it('rejects deleting the default key or a key in use', async () => {
    const tried = createHarness();
    await tried.request('write', 'oidc/key/k', { algorithm: 'ES256' });
    await tried.request('write', 'oidc/role/r', { key: 'k', ttl: '2h' });
    await expect(tried.request('delete', 'oidc/key/k')).rejects.toThrow('referenced by these roles: r');
    await expect(tried.request('write', 'oidc/key/k', { verification_ttl: '1h' })).rejects.toThrow('with a token ttl');
    await expect(tried.request('delete', 'oidc/key/default')).rejects.toThrow('not allowed');
    await tried.request('delete', 'oidc/role/r');
    await tried.request('delete', 'oidc/key/k');
    expect((await tried.request('list', 'oidc/key')).data).toEqual({ keys: ['default'] });
  });

  it('limits the number of rotations within verification_ttl', async () => {
    const tried = createHarness();
    await tried.request('write', 'oidc/key/k', { algorithm: 'ES256' });
    const rotations = async (): Promise<void> => {
      for (let n = 0; n < 40; n++) await tried.request('write', 'oidc/key/k/rotate');
    };
    await expect(rotations()).rejects.toThrow('within its verification_ttl; try again later');
  });
});

describe.each([
  ['oidc/scope/a', {}],
  ['oidc/role/a', { key: 'default' }],
])('the template of %s', (path, fields) => {
  it.each([
    '{"groups": "{{identity.entity.groups.names}}"}',
    '{"groups": ["{{ identity.entity.groups.ids }}"]}',
    '{"a": "\\" {{identity.entity.metadata}}"}',
    '{"a": "{{identity.entity.aliases.jwt_1.custom_metadata}}"}',
    '{"email": "{{identity.entity.name}}@example.com"}',
    btoa('{"groups": "{{identity.entity.groups.names}}"}'),
  ])('must not be %s', async (template) => {
    await expect(createHarness().request('write', path, { ...fields, template })).rejects.toThrow('remove the quotes');
  });

  it('may have a time in a string, and a placeholder between strings', async () => {
    const template = '{"at": "{{time.now}}", "a": ["\\"", {{identity.entity.name}}, "b"]}';
    await expect(createHarness().request('write', path, { ...fields, template })).resolves.toBeDefined();
  });
});
