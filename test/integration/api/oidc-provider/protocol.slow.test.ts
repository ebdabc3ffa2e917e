import { createPublicKey, verify, type webcrypto } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { enrollUser, hasValidToken, lookUpSelf } from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import {
  challenge,
  decodeClaims,
  getOutcome,
  hashLeftHalf,
  type Parameters,
  RelyingParty,
  redirectUri,
  setUpProvider,
  verifier,
} from './relying-party.fixture.ts';

const node = await startTestNode();
const root = node.client;
let ann: TestClient;
let app: RelyingParty;
let other: RelyingParty;
let native: RelyingParty;

beforeAll(async () => {
  await setUpProvider(root);
  await root.write('identity/oidc/provider/second', { allowed_client_ids: '*' });
  await root.write('identity/oidc/provider/closed');
  ann = await enrollUser(root, 'ann');
  app = await RelyingParty.register(root, 'app');
  other = await RelyingParty.register(root, 'other');
  const uris = [redirectUri, 'http://127.0.0.1/cb', 'http://[::1]:1/cb', 'com.example.app:/cb'];
  native = await RelyingParty.register(root, 'native', { client_type: 'public', redirect_uris: uris });
});
afterAll(() => node.close());

const toBasic = (id: string, secret: string): Parameters => ({ authorization: `Basic ${btoa(`${id}:${secret}`)}` });

test('a login returns an ID token that the published keys verify', async () => {
  const metadata = (await app.send('.well-known/openid-configuration')).body;
  const authorized = await app.authorize(ann, { scope: 'openid profile email', state: 'a b&c', nonce: 'n' });
  expect(authorized.body).toEqual({ code: expect.any(String), state: 'a b&c', iss: metadata['issuer'] });
  const { body, headers } = await app.redeem(authorized.body['code'] ?? '');
  expect(body).toMatchObject({ token_type: 'Bearer', expires_in: 3600, scope: 'openid profile' });
  expect([headers.get('cache-control'), headers.get('pragma')]).toEqual(['no-store', 'no-cache']);
  const [header = '', payload, signature = ''] = body['id_token']?.split('.') ?? [];
  const keys = await root.read<(webcrypto.JsonWebKey & { kid: string })[]>(
    'identity/oidc/provider/default/.well-known/keys',
    'keys',
  );
  const jwk = keys.find(({ kid }) => kid === decodeClaims(`.${header}`)['kid']) ?? {};
  const key = { key: createPublicKey({ key: jwk, format: 'jwk' }), dsaEncoding: 'ieee-p1363' } as const;
  expect(verify('sha256', Buffer.from(`${header}.${payload}`), key, Buffer.from(signature, 'base64url'))).toBe(true);
  const claims = decodeClaims(body['id_token']);
  const profile = { sub: await lookUpSelf(ann, 'entity_id'), name: 'ann', groups: [] };
  expect(claims).toMatchObject({ ...profile, iss: app.url, aud: app.id, nonce: 'n', exp: Number(claims['iat']) + 600 });
  expect(claims['at_hash']).toBe(hashLeftHalf(body['access_token']));
  expect(claims['c_hash']).toBe(hashLeftHalf(authorized.body['code']));
  expect(Math.abs(Number(claims['auth_time']) - Number(await lookUpSelf(ann, 'creation_time')))).toBeLessThan(2);
  expect((await app.readUserinfo(body)).body).toEqual(profile);
});

describe('the authorization endpoint', () => {
  test.each([
    ['OIDC 3.1.2.1', { scope: 'profile' }, 'invalid_request'],
    ['RFC 6749 3.1.1', { response_type: '' }, 'invalid_request'],
    ['RFC 9700 2.1.2', { response_type: 'token' }, 'unsupported_response_type'],
    ['RFC 9700 2.1.2', { response_type: 'code id_token' }, 'unsupported_response_type'],
    ['OIDC 3.1.2.6', { response_mode: 'form_post' }, 'invalid_request'],
    ['OIDC 3.1.2.1', { prompt: 'none login' }, 'invalid_request'],
    ['OIDC 3.1.2.1', { max_age: '-1' }, 'invalid_request'],
    ['OIDC 6.1', { request: 'e30.e30.' }, 'request_not_supported'],
    ['OIDC 6.2', { request_uri: 'urn:example' }, 'request_uri_not_supported'],
    ['RFC 7636 4.4.1', { code_challenge: '' }, 'invalid_request'],
    ['RFC 7636 4.4.1', { code_challenge_method: 'S512' }, 'invalid_request'],
    ['RFC 7636 4.2', { code_challenge: challenge.slice(1) }, 'invalid_request'],
    ['RFC 7636 4.2', { code_challenge: 'a'.repeat(129) }, 'invalid_request'],
  ])('%s: refuses %j with the state and issuer', async (_rule, parameters, error) => {
    const { status, body } = await native.authorize(ann, { ...parameters, state: 's' });
    expect({ status, ...body }).toMatchObject({ status: 400, error, state: 's', iss: native.url });
  });

  test.each([
    `${redirectUri}/`,
    `${redirectUri}?a=b`,
    `${redirectUri}#a`,
    `${redirectUri}/../callback`,
    'https://APP.example/callback',
    'https://app.example:443/callback',
    'http://app.example/callback',
    'https://app.example.evil.example/callback',
    'http://127.0.0.1:80@evil.example/cb',
    'http://127.0.0.1.evil.example/cb',
    'http://127.0.0.1:8000/cb/x',
    'http://127.0.0.1:99999/cb',
    'https://127.0.0.1:8000/cb',
    'http://localhost:8000/cb',
  ])('RFC 9700 4.1.3: does not verify the redirect URI %s, even for an error', async (uri) => {
    const { body } = await native.authorize(ann, { redirect_uri: uri, response_type: 'token' });
    expect([body['error'], body['iss']]).toEqual(['invalid_redirect_uri', undefined]);
    const query = new URLSearchParams({ client_id: native.id, redirect_uri: uri });
    expect(getOutcome(await native.send(`verify-redirect?${query.toString()}`))).toBe('invalid_redirect_uri');
  });

  test.each(['http://127.0.0.1:8000/cb', 'http://[::1]:8000/cb', 'com.example.app:/cb'])(
    'RFC 8252 7: accepts the redirect URI %s of a native application',
    async (uri) => {
      const code = await native.requestCode(ann, { redirect_uri: uri });
      expect(getOutcome(await native.redeem(code, { redirect_uri: uri }))).toBe(200);
    },
  );

  test('OIDC 3.1.2.2: issues a code only for the user that id_token_hint names', async () => {
    const authorize = async (client: RelyingParty, user: TestClient, hint = '') =>
      getOutcome(await client.authorize(user, { prompt: 'none', id_token_hint: hint }));
    const { id_token: hint } = await app.logIn(ann);
    expect(await authorize(app, ann, hint)).toBe(200);
    expect(await authorize(app, await enrollUser(root, 'bob'), hint)).toBe('login_required');
    expect(await authorize(app.at('second'), ann, hint)).toBe('invalid_request');
    expect(await authorize(app, ann, 'a.b.c')).toBe('invalid_request');
  });

  test('refuses an unknown client, a closed provider, a repeated parameter, and a caller without an entity', async () => {
    expect(getOutcome(await app.authorize(ann, { client_id: 'unknown' }))).toBe('invalid_client_id');
    expect(getOutcome(await app.at('closed').authorize(ann))).toBe('unauthorized_client');
    expect(getOutcome(await app.authorize(root))).toBe('access_denied');
    expect(getOutcome(await app.authorize({ token: 'unknown' }))).toBe(403);
    const query = `client_id=${app.id}&redirect_uri=${redirectUri}&redirect_uri=https://evil.example`;
    expect(getOutcome(await app.send(`verify-redirect?${query.toString()}`))).toBe(400);
  });
});

describe('the token endpoint', () => {
  test.each([
    ['RFC 6749 4.1.3', { redirect_uri: `${redirectUri}/` }, 'invalid_grant'],
    ['RFC 6749 4.1.3', { redirect_uri: '' }, 'invalid_request'],
    ['RFC 7636 4.6', { code_verifier: 'a'.repeat(43) }, 'invalid_grant'],
    ['RFC 7636 7.2', { code_verifier: challenge }, 'invalid_grant'],
    ['RFC 9700 2.1.1', { code_verifier: '' }, 'invalid_request'],
  ])('%s: refuses %j, which spends the code', async (_rule, parameters, error) => {
    const code = await app.requestCode(ann);
    expect([await app.redeem(code, parameters), await app.redeem(code)].map(getOutcome)).toEqual([
      error,
      'invalid_grant',
    ]);
  });

  test.each([
    ['RFC 6749 3.2.1', { client_secret: '' }, 'invalid_client'],
    ['RFC 6749 3.2.1', { client_secret: 'wrong' }, 'invalid_client'],
    ['RFC 6749 3.2.1', { client_id: 'unknown' }, 'invalid_client'],
    ['RFC 6749 4.1.3', { client_id: '' }, 'invalid_request'],
    ['RFC 6749 4.1.3', { code: 'lso_code_unknown' }, 'invalid_grant'],
    ['RFC 6749 5.2', { grant_type: '' }, 'invalid_request'],
    ['RFC 9700 2.4', { grant_type: 'password' }, 'unsupported_grant_type'],
    ['RFC 6749 5.2', { grant_type: 'client_credentials' }, 'unsupported_grant_type'],
  ])('%s: refuses %j, and keeps the code', async (_rule, parameters, error) => {
    const code = await app.requestCode(ann);
    expect([await app.redeem(code, parameters), await app.redeem(code)].map(getOutcome)).toEqual([error, 200]);
  });

  test('RFC 6749 2.3.1: accepts Basic authentication with form encoding, and challenges a wrong secret', async () => {
    const code = await app.requestCode(ann);
    const none = { client_id: '', client_secret: '' };
    const { status, headers } = await app.redeem(code, {}, toBasic(app.id, other.secret));
    expect([status, headers.get('www-authenticate')]).toEqual([401, 'Basic realm="lockstep"']);
    expect(getOutcome(await app.redeem(code, {}, toBasic(other.id, other.secret)))).toBe('invalid_client');
    for (const id of ['a'.repeat(4_000), '%00%ff%', '\xff'])
      expect(getOutcome(await app.redeem(code, none, toBasic(id, '')))).toBe('invalid_client');
    expect(getOutcome(await app.redeem(code, none, toBasic(app.id, app.secret.replaceAll('_', '%5F'))))).toBe(200);
  });

  test('RFC 9700 4.8: accepts a verifier only if the authorization had a challenge', async () => {
    const redeem = async (parameters: Parameters, sent: string) =>
      getOutcome(await app.redeem(await app.requestCode(ann, parameters), { code_verifier: sent }));
    expect(await redeem({ code_challenge: '' }, verifier)).toBe('invalid_request');
    expect(await redeem({ code_challenge: '' }, '')).toBe(200);
    expect(await redeem({ code_challenge: verifier, code_challenge_method: '' }, verifier)).toBe(200);
  });

  test('RFC 9700 4.5: a code or token works only for its client and its provider', async () => {
    const tokens = await app.logIn(ann);
    for (const thief of [other, native, app.at('second')]) {
      expect(getOutcome(await thief.redeem(await app.requestCode(ann)))).toBe('invalid_grant');
      expect(getOutcome(await thief.refresh(tokens))).toBe('invalid_grant');
    }
    expect(getOutcome(await app.at('second').readUserinfo(tokens))).toBe('invalid_token');
    expect(getOutcome(await app.refresh(tokens))).toBe(200);
  });

  test('RFC 6749 4.1.2: a second use of a code revokes its tokens, unless the request is invalid anyway', async () => {
    const code = await native.requestCode(ann);
    const tokens = (await native.refresh((await native.redeem(code)).body)).body;
    expect(getOutcome(await native.redeem(code, { code_verifier: 'a'.repeat(43) }))).toBe('invalid_grant');
    expect(getOutcome(await native.readUserinfo(tokens))).toBe(200);
    expect(getOutcome(await native.redeem(code))).toBe('invalid_grant');
    expect(getOutcome(await native.readUserinfo(tokens))).toBe('invalid_token');
    expect(getOutcome(await native.refresh(tokens))).toBe('invalid_grant');
  });

  test('only one of several concurrent uses of a code succeeds', async () => {
    const code = await app.requestCode(ann);
    const outcomes = (await Promise.all(Array.from({ length: 6 }, () => app.redeem(code)))).map(getOutcome);
    expect(outcomes.filter((outcome) => outcome !== 'invalid_grant')).toEqual([200]);
  });
});

describe('a refresh', () => {
  test('OIDC 12.2: keeps the subject and the login time, and drops the nonce', async () => {
    const first = await app.logIn(ann, { nonce: 'n' });
    const { iss, sub, aud, auth_time } = decodeClaims(first['id_token']);
    const claims = decodeClaims((await app.refresh(first)).body['id_token']);
    expect(claims).toMatchObject({ iss, sub, aud, auth_time });
    expect(claims).not.toHaveProperty('nonce');
  });

  test('RFC 9700 4.14.2: ends the family if any earlier token is used again', async () => {
    const first = await app.logIn(ann);
    const unrelated = await app.logIn(ann);
    const third = (await app.refresh((await app.refresh(first)).body)).body;
    expect(getOutcome(await app.readUserinfo(first))).toBe('invalid_token');
    // The access token has the grant's ID, but its holder must not be able to end the family.
    const forged = `${third['access_token']?.replace('access', 'refresh')}${'a'.repeat(32)}`;
    expect(getOutcome(await app.refresh({ refresh_token: forged }))).toBe('invalid_grant');
    expect(getOutcome(await app.readUserinfo(third))).toBe(200);
    expect([await app.refresh(first), await app.refresh(third)].map(getOutcome)).toEqual([
      'invalid_grant',
      'invalid_grant',
    ]);
    expect([await app.readUserinfo(third), await app.refresh(unrelated)].map(getOutcome)).toEqual([
      'invalid_token',
      200,
    ]);
  });

  test('RFC 6749 6: may narrow the scope, but not widen it', async () => {
    expect(getOutcome(await app.refresh(await app.logIn(ann), { scope: 'openid profile' }))).toBe('invalid_scope');
    const narrow = (await app.refresh(await app.logIn(ann, { scope: 'openid profile' }), { scope: 'openid' })).body;
    expect((await app.readUserinfo(narrow)).body).not.toHaveProperty('name');
    expect((await app.refresh(narrow)).body['scope']).toBe('openid profile');
  });
});

test('each credential works only at its own endpoint', async () => {
  const code = await app.requestCode(ann);
  const tokens = await app.logIn(ann);
  const { access_token: access = '', refresh_token: refresh = '', id_token: id = '' } = tokens;
  for (const token of [code, access, refresh]) {
    expect(await hasValidToken(root.with({ token }))).toBe(false);
    expect(getOutcome(await app.authorize({ token }))).toBe(403);
  }
  for (const token of [code, refresh, ann.token, root.token]) {
    const { status, headers } = await app.readUserinfo({ access_token: token });
    expect([status, headers.get('www-authenticate')]).toEqual([401, expect.stringContaining('"invalid_token"')]);
  }
  expect(getOutcome(await app.send('userinfo', { headers: { 'x-vault-token': access } }))).toBe('invalid_token');
  expect(getOutcome(await app.send(`userinfo?access_token=${access}`))).toBe('invalid_token');
  for (const token of [access, id])
    expect(getOutcome(await app.refresh({ refresh_token: token }))).toBe('invalid_grant');
});

test('an ID token and an identity token cannot stand in for each other', async () => {
  const token = (await app.logIn(ann))['id_token'];
  expect(await root.read('identity/oidc/.well-known/keys', 'keys')).toEqual([]);
  expect(
    (await root.call('POST', 'identity/oidc/role/web', { body: { key: 'default', client_id: app.id } })).text,
  ).toContain('OIDC client');
  await root.write('identity/oidc/role/web', { key: 'default', client_id: 'web' });
  expect(await root.write('identity/oidc/introspect', { token }, 'error')).toContain('"iss"');
  expect((await root.call('POST', 'identity/oidc/client/web', { body: { client_id: 'web' } })).text).toContain(
    'identity token role',
  );
});
