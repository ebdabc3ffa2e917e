import { randomBytes } from 'node:crypto';
import type { LoginGrant } from '@lockstep/contract/engine';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { captureError } from '../roles/capture-error.fixture.ts';
import { certificate, realFetch } from '../signed-token/tls-server.fixture.ts';
import { oidc } from './engine.ts';
import { oidcLoginTimeoutMs } from './limits.ts';
import { testClient, directCallbackUri, redirectUri, startProvider, type TestProvider } from './provider.fixture.ts';

const claims = { groups: ['dev'], email: 'ann@example.com' };
const config = () => ({
  oidc_discovery_url: provider.url,
  oidc_discovery_ca_pem: certificate,
  oidc_client_id: testClient.id,
  oidc_client_secret: testClient.secret,
  default_role: 'people',
});
let provider: TestProvider;
let mount: EngineHarness;

beforeAll(async () => {
  provider = await startProvider(claims);
});
afterAll(async () => {
  await provider.close();
});
beforeEach(async () => {
  // The provider uses the real clock, so the mount must start at the current time.
  mount = tryEngine(oidc, { random: randomBytes, fetch: realFetch, startMs: Date.now() });
  await mount.request('write', 'config', config());
  await mount.request('write', 'role/people', {
    user_claim: 'sub',
    allowed_redirect_uris: redirectUri,
    groups_claim: 'groups',
    claim_mappings: { email: 'mail' },
    oidc_scopes: 'email',
  });
});

type Raw = { readonly [name: string]: string };
const begin = async (raw: Raw = {}): Promise<string> => {
  const requested = { redirect_uri: redirectUri, client_nonce: 'mine', ...raw };
  return String((await mount.request('write', 'oidc/auth_url', requested)).data?.['auth_url'] as string);
};
/** Follows the auth URL and returns the query parameters of the final redirect. */
const getCallbackParams = async (url: string): Promise<Raw> =>
  Object.fromEntries((await provider.browse(url)).searchParams);
const complete = async (raw: Raw): Promise<LoginGrant | undefined> =>
  (await mount.decide('read', 'oidc/callback', { client_nonce: 'mine', ...raw })).login;

describe('OIDC login', () => {
  it("grants a token based on the provider's claims", async () => {
    expect(await complete(await getCallbackParams(await begin()))).toMatchObject({
      alias: { name: 'ann' },
      groups: ['dev'],
      metadata: { mail: 'ann@example.com', role: 'people' },
    });
  });

  it("does not repeat a client secret from the provider's error", async () => {
    // Set the client secret to the same text as the provider's error code. The provider's error then appears to contain
    // the secret, and must be redacted.
    await mount.request('write', 'config', { ...config(), oidc_client_secret: 'invalid_client' });
    expect(await captureError(complete(await getCallbackParams(await begin())))).toMatch(/: \[secret\]$/);
  });

  it('accepts a state once, and not after a restore or recovery', async () => {
    const callback = { ...(await getCallbackParams(await begin())), client_nonce: 'mine' };
    await mount.logIn('oidc/callback', callback);
    expect(await captureError(complete(callback))).toContain('expired or missing OAuth state');
    const earlier = await getCallbackParams(await begin());
    mount.markRollback();
    expect(await captureError(complete(earlier))).toContain('expired or missing OAuth state');
  });

  it('expires a state on time after a rewind, and does not accept a used one again', async () => {
    const used = { ...(await getCallbackParams(await begin())), client_nonce: 'mine' };
    await mount.logIn('oidc/callback', used);
    mount.jump(3_600_000);
    await mount.runDue();
    const misdated = await getCallbackParams(await begin());
    mount.rewind(3_600_000);
    expect(await captureError(complete(used))).toContain('expired or missing OAuth state');
    expect(await complete(await getCallbackParams(await begin()))).toBeDefined();
    mount.advance(300_000);
    expect(await captureError(complete(misdated))).toContain('expired or missing OAuth state');
  });

  it('survives a handler retry although the code is single-use', async () => {
    const callback = await getCallbackParams(await begin());
    expect(await complete(callback)).toEqual(await complete(callback));
  });

  it.each([
    ['from another client', { client_nonce: 'theirs' }, 'expired or missing OAuth state'],
    ['without its state', { state: '' }, 'expired or missing OAuth state'],
    ['with an unknown code', { code: 'guess' }, 'the provider rejected the authorization code: invalid_grant'],
    ['from another issuer', { iss: 'https://other.test' }, "the response is from another provider than the mount's"],
    ['without a code', { code: '' }, 'no code came from the provider'],
    ['with a provider error', { error: 'access_denied' }, 'the provider refused: access_denied'],
    ['with a malformed error code', { error: '<script>' }, 'the provider refused: unknown error'],
  ])('rejects a callback %s', async (_how, changed, message) => {
    const callback = await getCallbackParams(await begin());
    expect(await captureError(complete({ ...callback, ...changed }))).toBe(`invalid-input: login failed: ${message}`);
  });

  it("rejects another flow's code, unmatched bound claims and an expired state", async () => {
    const first = await getCallbackParams(await begin());
    const second = await getCallbackParams(await begin());
    expect(await captureError(complete({ ...first, code: second['code'] ?? '' }))).toContain('invalid_grant');
    await mount.request('write', 'role/people', { bound_claims: { email: 'bob@example.com' } });
    expect(await captureError(complete(second))).toContain('claim "email" does not match');
    mount.advance(oidcLoginTimeoutMs);
    expect(await captureError(complete(first))).toContain('expired or missing OAuth state');
  });

  it('requires an existing role and an allowed redirect URI', async () => {
    const unknown = 'could not be found, or does not allow that redirect_uri';
    expect(await captureError(begin({ role: 'none' }))).toBe(`invalid-input: role "none" ${unknown}`);
    expect(await captureError(begin({ redirect_uri: 'https://evil.example/oidc/callback' }))).toContain(unknown);
    expect(await captureError(begin({ redirect_uri: 'http://localhost:8250/other' }))).toContain(unknown);
    expect(await captureError(begin({ redirect_uri: '' }))).toBe('invalid-input: missing redirect_uri');
    expect(await begin({ redirect_uri: 'http://localhost:9999/oidc/callback' })).toContain('localhost%3A9999');
  });
});

describe('a polling client', () => {
  const poll = async (state: unknown, client_nonce = 'mine') => await mount.logIn('oidc/poll', { state, client_nonce });
  const pending = 'failed-precondition: authorization_pending';
  const role = async (callback_mode: string) =>
    await mount.request('write', 'role/people', {
      callback_mode,
      allowed_redirect_uris: [redirectUri, directCallbackUri],
    });

  it('does not get a login that was confirmed before a restore or recovery', async () => {
    await role('direct');
    const callback = await getCallbackParams(await begin({ redirect_uri: directCallbackUri, client_nonce: 'mine' }));
    const page = Buffer.from((await mount.request('read', 'oidc/callback', callback)).raw?.body ?? []).toString();
    const confirmation = /name="confirmation" value="([\w-]+)"/.exec(page)?.[1];
    await mount.request('read', 'oidc/callback', { ...callback, confirmation });
    mount.markRollback();
    expect(await captureError(poll(callback['state']))).toContain('expired or missing OAuth state');
  });

  it('does not get a login that was confirmed before its role changed', async () => {
    await role('direct');
    const callback = await getCallbackParams(await begin({ redirect_uri: directCallbackUri, client_nonce: 'mine' }));
    const page = Buffer.from((await mount.request('read', 'oidc/callback', callback)).raw?.body ?? []).toString();
    const confirmation = /name="confirmation" value="([\w-]+)"/.exec(page)?.[1];
    await mount.request('read', 'oidc/callback', { ...callback, confirmation });
    await mount.request('write', 'role/people', { bound_subject: 'bob', token_policies: 'admin' });
    expect(await captureError(poll(callback['state']))).toContain('role "people" has changed; log in again');
  });

  it('receives its login exactly once, after the user confirms', async () => {
    await role('direct');
    const params = { redirect_uri: directCallbackUri, client_nonce: 'mine' };
    const { auth_url, state, poll_interval } = (await mount.request('write', 'oidc/auth_url', params)).data ?? {};
    expect(poll_interval).toBe('5');
    expect(await captureError(poll(state))).toBe(pending);
    const callback = await getCallbackParams(String(auth_url as string));
    const page = (await mount.request('read', 'oidc/callback', callback)).raw;
    const html = Buffer.from(page?.body ?? []).toString();
    expect(html).toContain('An application at <b>127.0.0.1</b> wants to log in as you with the role <b>people</b>');
    expect(await captureError(poll(state))).toBe(pending);

    const confirmation = /name="confirmation" value="([\w-]+)"/.exec(html)?.[1];
    const confirmed = await mount.request('read', 'oidc/callback', { ...callback, confirmation });
    expect(Buffer.from(confirmed.raw?.body ?? []).toString()).toContain('Logged in');
    expect(await captureError(poll(state, 'theirs'))).toContain('expired or missing OAuth state');
    expect((await poll(state)).alias?.name).toBe('ann');
    expect(await captureError(poll(state))).toBe(pending);
    const replay = mount.request('read', 'oidc/callback', { ...callback, confirmation });
    expect(await captureError(replay)).toContain('expired or missing OAuth state');
    mount.advance(oidcLoginTimeoutMs);
    await mount.runDue();
    expect(mount.state.due(Number.POSITIVE_INFINITY)).toEqual([]);
  });

  it('leaves no state behind if it never collects its login', async () => {
    await role('direct');
    const before = mount.state.size;
    const params = { redirect_uri: directCallbackUri, client_nonce: 'mine' };
    const { auth_url } = (await mount.request('write', 'oidc/auth_url', params)).data ?? {};
    const callback = await getCallbackParams(String(auth_url as string));
    const html = Buffer.from((await mount.request('read', 'oidc/callback', callback)).raw?.body ?? []).toString();
    const confirmation = /name="confirmation" value="([\w-]+)"/.exec(html)?.[1];
    await mount.request('read', 'oidc/callback', { ...callback, confirmation });
    expect(mount.state.size).toBe(before + 2);
    mount.advance(oidcLoginTimeoutMs);
    await mount.runDue();
    expect(mount.state.size).toBe(before);
  });

  it('logs in with the device flow', async () => {
    await role('device');
    const { user_code, state } = (await mount.request('write', 'oidc/auth_url', { client_nonce: 'mine' })).data ?? {};
    expect(await captureError(poll(state))).toBe(pending);
    await provider.approveDeviceCode(String(user_code as string));
    expect(await captureError(poll(state, 'theirs'))).toContain('expired or missing OAuth state');
    expect((await poll(state)).metadata).toMatchObject({ role: 'people' });
    expect(await captureError(poll(state))).toContain('expired or missing OAuth state');
  });

  it('cannot poll a client-mode login', async () => {
    const state = new URL(await begin()).searchParams.get('state');
    expect(await captureError(poll(state))).toContain('expired or missing OAuth state');
  });
});

describe('the token endpoint', () => {
  /** Replaces the mount with one whose token requests go through `intercept`. */
  async function interceptTokenRequests(intercept: typeof realFetch): Promise<void> {
    const fetch: typeof realFetch = (url, init) => (url.endsWith('/token') ? intercept : realFetch)(url, init);
    mount = tryEngine(oidc, { random: randomBytes, fetch, startMs: Date.now() });
    await mount.request('write', 'config', config());
    await mount.request('write', 'role/people', { user_claim: 'sub', allowed_redirect_uris: redirectUri });
  }
  const logIn = async (changed: Raw = {}) =>
    await complete({ ...(await getCallbackParams(await begin())), ...changed });

  it.each([
    () => Response.json({ error: 'invalid_client' }, { status: 401 }),
    () => Response.json({ error: 'invalid_request' }, { status: 400 }),
    () => Response.json({ error: 'invalid_client' }),
    () => new Response('<h1>Unauthorized</h1>', { status: 401 }),
  ])('gets the secret in the form once it has refused the header (%#)', async (refuse) => {
    let refusals = 0;
    await interceptTokenRequests(async (url, init) => {
      if (init?.headers?.['authorization'] === undefined) return await realFetch(url, init);
      refusals++;
      return refuse();
    });
    expect([(await logIn())?.displayName, (await logIn())?.displayName, refusals]).toEqual(['ann', 'ann', 1]);
    expect(await captureError(logIn({ code: 'guess' }))).toContain('invalid_grant');
  });

  it.each(['application/x-www-form-urlencoded; charset=utf-8', 'text/plain'])('may respond with %s', async (type) => {
    await interceptTokenRequests(async (url, init) => {
      const response = await realFetch(url, init);
      const form = new URLSearchParams((await response.json()) as Raw).toString();
      return new Response(form, { status: response.status, headers: { 'content-type': type } });
    });
    expect((await logIn())?.displayName).toBe('ann');
    expect(await captureError(logIn({ code: 'guess' }))).toContain('invalid_grant');
  });
});

describe('the response mode form_post', () => {
  const settings = { oidc_response_mode: 'form_post', oidc_response_types: ['code'] };
  beforeEach(async () => {
    await mount.request('write', 'config', { ...config(), ...settings });
  });
  const post = async (form: Raw): Promise<string> =>
    Buffer.from((await mount.request('write', 'oidc/callback', form)).raw?.body ?? []).toString();

  it("completes a login with a POST and then a GET, as Vault's CLI sends them", async () => {
    expect((await mount.request('read', 'config')).data).toMatchObject(settings);
    const url = await begin();
    expect(new URL(url).searchParams.get('response_mode')).toBe('form_post');
    const form = await getCallbackParams(url);
    expect(await post({ ...form, client_nonce: 'mine', id_token: '' })).toContain('Return to the application');
    expect(await captureError(complete({ ...form, code: 'no_code' }))).toContain('invalid_grant');
    expect((await complete(form))?.displayName).toBe('ann');
  });

  it.each([
    ['/ui/vault/auth/oidc/oidc/callback', '/v1/auth/oidc/oidc/callback'],
    ['/ui/vault/auth/a/b/oidc/callback?namespace=shop/dev', '/v1/shop/dev/auth/a/b/oidc/callback'],
  ])("receives the form for the console's %s at %s, and passes it on", async (consolePath, apiPath) => {
    const origin = 'https://lockstep.example';
    await mount.request('write', 'role/people', { allowed_redirect_uris: origin + apiPath });
    const { searchParams } = new URL(await begin({ redirect_uri: origin + consolePath }));
    expect(searchParams.get('redirect_uri')).toBe(origin + apiPath);
    const state = searchParams.get('state') ?? '';
    const target = /content="0;url=([^"]+)"/.exec(await post({ state, code: '"><' }))?.[1] ?? '';
    const url = new URL(target.replaceAll(/&#(\d+);/g, (_all, code: string) => String.fromCodePoint(Number(code))));
    const expected = new URL(origin + consolePath);
    expect(url.origin + url.pathname).toBe(origin + expected.pathname);
    expect(Object.fromEntries(url.searchParams)).toEqual({
      ...Object.fromEntries(expected.searchParams),
      state,
      code: '"><',
    });
  });

  it('still requires confirmation of a direct login', async () => {
    await mount.request('write', 'role/people', { callback_mode: 'direct', allowed_redirect_uris: directCallbackUri });
    expect(await post(await getCallbackParams(await begin({ redirect_uri: directCallbackUri })))).toContain('Log in?');
  });
});

it('stores verbose_oidc_logging with a warning', async () => {
  const { warnings } = await mount.request('write', 'role/people', { verbose_oidc_logging: true });
  expect(warnings).toEqual([expect.stringContaining('has no effect')]);
  expect((await mount.request('read', 'role/people')).data).toMatchObject({ verbose_oidc_logging: true });
  expect((await complete(await getCallbackParams(await begin())))?.displayName).toBe('ann');
});

describe('Entra ID', () => {
  it('is queried for groups that are omitted from the token, with the CA of the discovery URL', async () => {
    const source = { endpoint: 'https://graph.windows.net/acme/users/ann/getMemberObjects' };
    const large = await startProvider({ _claim_names: { groups: 'src1' }, _claim_sources: { src1: source } });
    const requested: string[] = [];
    const fetch: typeof realFetch = async (url, init) => {
      if (url.startsWith(large.url)) return await realFetch(url, init);
      expect(init?.ca).toBe(certificate);
      requested.push(`${init?.method} ${url} ${/^Bearer ./.test(String(init?.headers?.['authorization'] ?? ''))}`);
      return Response.json({ value: ['dev', 'ops'] });
    };
    mount = tryEngine(oidc, { random: randomBytes, fetch, startMs: Date.now() });
    const provider_config = { provider: 'azure' };
    await mount.request('write', 'config', { ...config(), oidc_discovery_url: large.url, provider_config });
    expect((await mount.request('read', 'config')).data).toMatchObject({ provider_config });
    const role = { user_claim: 'sub', allowed_redirect_uris: redirectUri, groups_claim: 'groups' };
    await mount.request('write', 'role/people', role);
    const { searchParams } = await large.browse(await begin());
    expect(await complete(Object.fromEntries(searchParams))).toMatchObject({ groups: ['dev', 'ops'] });
    expect(requested).toEqual(['POST https://graph.microsoft.com/v1.0/acme/users/ann/getMemberObjects true']);
    await large.close();
  });
});

describe('a configuration', () => {
  it('requires a reachable provider and is read without its secret', async () => {
    expect((await mount.request('read', 'config')).data).toMatchObject({
      oidc_client_id: testClient.id,
      default_role: 'people',
    });
    expect(JSON.stringify((await mount.request('read', 'config')).data)).not.toContain(testClient.secret);
    const wrongPath = { ...config(), oidc_discovery_url: `${provider.url}/other` };
    expect(await captureError(mount.request('write', 'config', wrongPath))).toContain(
      'did not return the expected document: status 404',
    );
    const byName = { ...config(), oidc_discovery_url: provider.url.replace('127.0.0.1', 'localhost') };
    expect(await captureError(mount.request('write', 'config', byName))).toContain(
      'reports a different issuer: https://127.0.0.1',
    );
  });

  it('with only a JWKS URL enables JWT login but not OIDC', async () => {
    await mount.request('write', 'config', { jwks_url: `${provider.url}/jwks`, jwks_ca_pem: certificate });
    expect(await captureError(begin())).toContain('OIDC login is not configured for this mount');
    expect(await captureError(mount.logIn('login', { role: 'a', jwt: 'a.b.c' }))).toContain(
      'unsupported or malformed token',
    );
  });
});
