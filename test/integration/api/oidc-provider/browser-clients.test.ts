import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { enrollUser } from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { containPrincipal } from '../../access/containment/containment.fixture.ts';
import {
  decodeClaims,
  getOutcome,
  type OAuthResponse,
  RelyingParty,
  redirectUri,
  setUpProvider,
} from './relying-party.fixture.ts';

const node = await startTestNode();
const root = node.client;
const origin = 'https://app.shop.test';
let ann: TestClient;
let app: RelyingParty;

beforeAll(async () => {
  await setUpProvider(root);
  await root.write('sys/namespaces/team');
  await root.write('sys/mounts/kv', { type: 'kv' });
  ann = await enrollUser(root, 'ann');
  const redirect_uris = [redirectUri, origin, 'http://localhost/back', 'com.example.app:/back'];
  app = await RelyingParty.register(root, 'app', { client_type: 'public', redirect_uris });
});
afterAll(() => node.close());

describe('CORS', () => {
  const provider = 'identity/oidc/provider/default';

  function getAllowedOrigin({ headers }: { readonly headers: Headers }): string | null {
    expect(headers.get('access-control-allow-credentials')).toBeNull();
    expect(headers.get('access-control-allow-headers') ?? '').not.toMatch(/\*|x-lockstep|x-vault/i);
    return headers.get('access-control-allow-origin');
  }

  test.each([
    [origin, true],
    ['http://localhost:5173', true],
    ['http://app.shop.test', false],
    [`${origin}:8443`, false],
    [`${origin}.evil.test`, false],
    ['null', false],
  ])('shows tokens, claims and errors to %s: %s', async (origin, isAllowed) => {
    const tokens = await app.redeem(await app.requestCode(ann), {}, { origin });
    const headers = { origin, authorization: `Bearer ${tokens.body['access_token']}` };
    const responses = [tokens, await app.send('userinfo', { headers }), await app.redeem('wrong', {}, { origin })];
    expect(responses.map(getOutcome)).toEqual([200, 200, 'invalid_grant']);
    expect(responses.map(getAllowedOrigin)).toEqual(Array(3).fill(isAllowed ? origin : null));
  });

  test.each([
    [`${provider}/.well-known/openid-configuration`, '*'],
    [`${provider}/.well-known/keys`, '*'],
    [`${provider}/userinfo`, '*'],
    [`team/${provider}/userinfo`, '*'],
    [`kv/${provider}/userinfo`, null],
    [`${provider}/authorize`, null],
    [`${provider}/verify-redirect`, null],
    [provider, null],
    ['identity/oidc/.well-known/keys', null],
    ['sys/health', null],
  ])('a preflight and a read of %s allow %s', async (path, expected) => {
    const preflight = await fetch(`${node.http}/v1/${path}`, { method: 'OPTIONS', headers: { origin } });
    const read = await fetch(preflight.url, { headers: { origin, authorization: `Bearer ${root.token}` } });
    expect([preflight, read].map(getAllowedOrigin)).toEqual([expected, expected]);
    expect(preflight.ok).toBe(expected !== null);
  });

  test("a preflight cannot read a secret whose path looks like a provider's", async () => {
    await root.write(`kv/${provider}/.well-known/openid-configuration`, { password: 'hunter2' });
    const headers = { authorization: `Bearer ${root.token}` };
    expect((await fetch(`${node.http}/v1/kv/${provider}/token`, { method: 'OPTIONS', headers })).status).toBe(403);
  });
});

describe('a repeated refresh', () => {
  const getTokens = ({ body }: OAuthResponse) => [
    body['access_token'],
    body['refresh_token'],
    decodeClaims(body['id_token']),
  ];

  test('returns the same tokens to concurrent requests', async () => {
    const tokens = await app.logIn(ann);
    const responses = await Promise.all(Array.from({ length: 6 }, () => app.refresh(tokens)));
    expect(responses.map(getOutcome)).toEqual(Array(6).fill(200));
    expect(responses.map(getTokens)).toEqual(Array(6).fill(getTokens(responses[0]!)));
    const { body } = responses[5]!;
    expect([await app.readUserinfo(body), await app.refresh(body)].map(getOutcome)).toEqual([200, 200]);
  });

  test('extends neither a lifetime nor the grace period, after which it ends the login', async () => {
    const tokens = await app.logIn(ann);
    const first = await app.refresh(tokens);
    node.advance(3_000);
    const second = await app.refresh(tokens);
    expect(getTokens(second)).toEqual(getTokens(first));
    expect(second.body['expires_in']).toBeLessThanOrEqual(3_597);
    node.advance(7_500);
    expect(getOutcome(await app.refresh(tokens))).toBe('invalid_grant');
    expect(getOutcome(await app.refresh(first.body))).toBe('invalid_grant');
  });

  test('needs the same client and scope, and an entity that is still enabled', async () => {
    const bob = await enrollUser(root, 'bob');
    const other = await RelyingParty.register(root, 'other');
    const tokens = await app.logIn(bob, { scope: 'openid profile' });
    await app.refresh(tokens);
    const responses = [
      await other.refresh(tokens),
      await app.refresh(tokens, { scope: 'openid' }),
      await app.refresh(tokens),
    ];
    expect(responses.map(getOutcome)).toEqual(['invalid_grant', 'invalid_scope', 200]);
    await root.write('identity/entity/name/bob', { disabled: true });
    expect(getOutcome(await app.refresh(tokens))).toBe('invalid_grant');
  });

  test('ends with a containment', async () => {
    const tokens = await app.logIn(await enrollUser(root, 'eve'));
    expect(getOutcome(await app.refresh(tokens))).toBe(200);
    await containPrincipal(root, 'eve', { reason: 'stolen' });
    expect(getOutcome(await app.refresh(tokens))).toBe('invalid_grant');
  });

  test('needs more than the part that all tokens of a family share', async () => {
    const { refresh_token = '' } = await app.logIn(ann);
    expect(getOutcome(await app.refresh({ refresh_token: refresh_token.slice(0, -32) }))).toBe('invalid_grant');
  });
});
