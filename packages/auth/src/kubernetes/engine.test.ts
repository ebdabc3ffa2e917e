import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { type EngineHarness, tryEngine, type TryEngineOptions } from '@lockstep/contract/try-engine';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { captureError } from '../roles/capture-error.fixture.ts';
import { certificate, realFetch } from '../signed-token/tls-server.fixture.ts';
import { type FakeApiServer, secondApiAudience, startApiServer } from './api-server.fixture.ts';
import { kubernetes } from './engine.ts';
import { kubernetesLoginCodec } from './facts.generated.ts';
import { tokenReviewLimits } from './authenticate-account.ts';
import { checkLogin } from '../roles/check-login.fixture.ts';

type Raw = { readonly [name: string]: unknown };
const role = { bound_service_account_names: 'web', bound_service_account_namespaces: 'shop', token_policies: 'web' };
const permissionDenied = 'denied: permission denied';

let mount: EngineHarness;
let api: FakeApiServer;
const createMount = (options: Partial<TryEngineOptions> = {}): EngineHarness =>
  tryEngine(kubernetes, { random: randomBytes, fetch: realFetch, ...options });

beforeAll(async () => {
  api = await startApiServer(() => mount.nowMs());
});
afterAll(async () => {
  await api.close();
});
beforeEach(() => {
  mount = createMount();
});

async function configure(raw: Raw = {}, server = api): Promise<void> {
  await mount.request('write', 'config', {
    kubernetes_host: server.url,
    kubernetes_ca_cert: certificate,
    token_reviewer_jwt: await server.accounts.token('kube-system/reviewer'),
    ...raw,
  });
  await mount.request('write', 'role/web', role);
}
const logIn = async (jwt: string, name = 'web') => await mount.logIn('login', { role: name, jwt });

it("asks the API server whether an unknown audience is the API server's own", async () => {
  await configure();
  expect(await logIn(await api.accounts.token('shop/web', { audience: secondApiAudience }))).toHaveProperty('alias');
});

describe.each([
  ['uses TokenReview', {}],
  ['verifies tokens locally', { verify_locally: true }],
])('a mount that %s', (_how, config) => {
  it('authenticates a service account and returns its metadata', async () => {
    await configure(config);
    const uid = api.accounts.getUid('shop/web');
    expect(await logIn(await api.accounts.token('shop/web'), 'WEB')).toMatchObject({
      alias: { name: uid, metadata: { service_account_name: 'web' } },
      displayName: 'shop-web',
      metadata: { role: 'web', service_account_namespace: 'shop', service_account_uid: uid },
      tokenSettings: { policies: ['web'] },
    });
  });

  it('returns the same error for all invalid tokens, whether or not the role exists', async () => {
    await configure(config);
    const valid = await api.accounts.token('shop/web');
    const [header, claims, signature] = valid.split('.');
    const forged = [header, Buffer.from('{"sub":"system:serviceaccount:shop:web"}').toString('base64url'), signature];
    const expired = await api.accounts.token('shop/web', { issuedMs: mount.nowMs() - 3_601_000 });
    const early = await api.accounts.token('shop/web', { issuedMs: mount.nowMs() + 60_000 });
    for (const name of ['web', 'none'])
      for (const jwt of ['x', `${header}.${claims}.`, `${valid} x`, forged.join('.'), expired, early])
        expect(await captureError(logIn(jwt, name))).toBe(permissionDenied);
    expect(await captureError(logIn(valid, 'none'))).toBe('invalid-input: invalid role name "none"');
  });

  it('refuses a token for another service if the role names no audience', async () => {
    await configure(config);
    const logInFor = async (audience: string) => await logIn(await api.accounts.token('shop/web', { audience }));
    expect(await captureError(logInFor('sts.amazonaws.com'))).toContain("set the role's audience");
    for (const audience of ['lockstep', 'vault', 'vault://shop/issuer'])
      expect(await logInFor(audience)).toHaveProperty('displayName', 'shop-web');
  });

  it('keeps and reports a stored role that accepts any audience', async () => {
    const options = { random: randomBytes, fetch: realFetch, factVersion: 14 };
    mount = tryEngine(kubernetes, options);
    await configure(config);
    options.factVersion = 15;
    await mount.request('write', 'role/web', { ...role, audience: '', token_ttl: '1h' });
    await logIn(await api.accounts.token('shop/web', { audience: 'other' }));
    const listSettings = () => kubernetes.unsafeSettings?.flatMap((rule) => rule.find(mount.state.readable, 'web'));
    expect(listSettings()).toMatchObject([{ field: 'audience' }]);
    for (const audience of ['other', '']) await mount.request('write', 'role/web', { audience });
    expect(listSettings()).toEqual([]);
  });

  it('validates the audience', async () => {
    await configure(config);
    await mount.request('write', 'role/vault', { ...role, audience: 'vault' });
    const forVault = await api.accounts.token('shop/web', { audience: 'vault' });
    const forApi = await api.accounts.token('shop/web');
    expect((await logIn(forVault, 'vault')).metadata['role']).toBe('vault');
    expect(await captureError(logIn(forApi, 'vault'))).toContain('denied: invalid audience (aud) claim');
    expect((await logIn(forVault)).metadata['role']).toBe('web');
  });

  it('rejects accounts that are not bound to the role', async () => {
    await configure(config);
    expect(await captureError(logIn(await api.accounts.token('shop/db')))).toBe(
      'denied: service account name not authorized',
    );
    await mount.request('write', 'role/web', { bound_service_account_names: '*' });
    await logIn(await api.accounts.token('shop/db'));
    expect(await captureError(logIn(await api.accounts.token('kube-system/reviewer')))).toBe(
      'denied: namespace not authorized',
    );
  });

  it('accepts new keys and rejects old ones after rotation', async () => {
    await configure(config);
    const old = await api.accounts.token('shop/web');
    await logIn(old);
    await api.accounts.rotateKeys();
    mount.advance(5 * 60_000);
    // The reviewer token must also be reissued with the new key.
    await configure(config);
    expect(await captureError(logIn(old))).toBe(permissionDenied);
    await logIn(await api.accounts.token('shop/web'));
  });
});

describe('API server requests', () => {
  it('detect a deleted account', async () => {
    const server = await startApiServer(() => mount.nowMs());
    try {
      await configure({}, server);
      const jwt = await server.accounts.token('shop/web');
      await logIn(jwt);
      server.accounts.delete('shop/web');
      expect(await captureError(logIn(jwt))).toBe(permissionDenied);
    } finally {
      await server.close();
    }
  });

  it('report an outage or a rejected reviewer as unavailable', async () => {
    const server = await startApiServer(() => mount.nowMs());
    await configure({ token_reviewer_jwt: await server.accounts.token('shop/db') }, server);
    const jwt = await server.accounts.token('shop/web');
    expect(await captureError(logIn(jwt))).toContain('unavailable: the TokenReview request failed: status 403');
    await configure({ token_reviewer_jwt: 'old' }, server);
    expect(await captureError(logIn(jwt))).toContain('the reviewer token is no longer valid');
    await server.close();
    expect(await captureError(logIn(jwt))).toContain('unavailable: ');
  });

  it('are bounded if the server hangs, and do not block other requests', async () => {
    // With real connections, the fetches' timeout and the queue's would race with a thousand TLS setups.
    const response = Promise.withResolvers<Response>();
    mount = createMount({ fetch: () => response.promise });
    await configure();
    const jwt = await api.accounts.token('shop/web');
    // Each login first reads files asynchronously, so it is unpredictable which one exceeds the concurrency limit.
    const accepted = tokenReviewLimits.inFlightMax + tokenReviewLimits.queuedMax;
    const waiting = Array.from({ length: accepted + 1 }, () => captureError(logIn(jwt)));
    expect(await Promise.race(waiting)).toContain('unavailable: too many logins are waiting');
    expect((await mount.request('read', 'role/web')).data).toBeDefined();
    response.reject(new LockstepError('unavailable', 'no answer'));
    const errors = await Promise.all(waiting);
    expect(errors.filter((error) => error === 'unavailable: no answer')).toHaveLength(accepted);
  });

  it('fetch namespace labels for roles with a selector', async () => {
    await configure();
    const select = async (team: string): Promise<void> => {
      await mount.request('write', 'role/sales', {
        bound_service_account_names: 'web',
        bound_service_account_namespace_selector: JSON.stringify({ matchLabels: { team } }),
      });
    };
    await select('sales');
    await logIn(await api.accounts.token('shop/web'), 'sales');
    await select('other');
    expect(await captureError(logIn(await api.accounts.token('shop/web'), 'sales'))).toBe(
      'denied: namespace not authorized',
    );
  });

  it('are not made for each login with verify_locally', async () => {
    await configure({ verify_locally: true });
    await logIn(await api.accounts.token('shop/web'));
    const before = api.requestedPaths.length;
    await logIn(await api.accounts.token('shop/web'));
    expect(api.requestedPaths).toHaveLength(before);
  });
});

it('verify_locally accepts a new token from an API server whose clock is ahead', async () => {
  await configure({ verify_locally: true });
  const token = await api.accounts.token('shop/web', { issuedMs: mount.nowMs() + 30_000 });
  expect((await logIn(token)).displayName).toBe('shop-web');
});

it('rewriting the configuration discards cached keys', async () => {
  await configure({ verify_locally: true });
  const token = await api.accounts.token('shop/web');
  await logIn(token);
  await api.accounts.rotateKeys();
  await configure({ verify_locally: true });
  expect(await captureError(logIn(token))).toBe(permissionDenied);
});

describe('pod defaults', () => {
  it('a mount needs no configuration, and reads the token again when it changes', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'lockstep-pod-'));
    try {
      const { hostname, port } = new URL(api.url);
      mount = createMount({
        environment: { KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port, LOCKSTEP_POD_FILES: folder },
      });
      await writeFile(join(folder, 'ca.crt'), certificate);
      await writeFile(join(folder, 'token'), await api.accounts.token('kube-system/reviewer'));
      await mount.request('write', 'role/web', role);
      await logIn(await api.accounts.token('shop/web'));
      mount.advance(3_600_000);
      expect(await captureError(logIn(await api.accounts.token('shop/web')))).toContain(
        'the reviewer token is no longer valid',
      );
      await writeFile(join(folder, 'token'), await api.accounts.token('kube-system/reviewer'));
      await logIn(await api.accounts.token('shop/web'));
      expect(await captureError(mount.request('read', 'config'))).toBe('not-found: ');
    } finally {
      await rm(folder, { recursive: true });
    }
  });

  it('an unconfigured mount outside a pod reports the missing configuration', async () => {
    await mount.request('write', 'role/web', role);
    expect(await captureError(logIn('x'))).toContain('failed-precondition: could not load backend configuration');
  });
});

describe('a configuration', () => {
  it.each([
    [{}, 'no host provided'],
    [{ kubernetes_host: 'ftp://cluster' }, 'kubernetes_host must be an address'],
    [{ kubernetes_host: 'https://a', token_reviewer_jwt: 'a\nb' }, 'token_reviewer_jwt must be one line'],
    [{ kubernetes_host: 'https://a', kubernetes_ca_cert: 'x' }, 'kubernetes_ca_cert must be certificates in PEM'],
    [{ kubernetes_host: 'https://a', kubernetes_ca_cert: certificate, pem_keys: 'x' }, 'pem_keys must be public keys'],
  ])('%j is refused', async (raw, message) => {
    expect(await captureError(mount.request('write', 'config', raw))).toContain(`invalid-input: ${message}`);
  });

  it('is read without its token', async () => {
    await configure({ issuer: 'me' });
    expect((await mount.request('read', 'config')).data).toEqual({
      kubernetes_host: api.url,
      kubernetes_ca_cert: certificate,
      token_reviewer_jwt_set: true,
      pem_keys: [],
      disable_local_ca_jwt: false,
      issuer: 'me',
      disable_iss_validation: true,
      verify_locally: false,
      use_annotations_as_alias_metadata: false,
    });
    await configure({ issuer: 'me', disable_iss_validation: false });
    expect(await captureError(logIn(await api.accounts.token('shop/web')))).toBe(permissionDenied);
  });

  it('with pem_keys rejects tokens signed by other keys', async () => {
    await configure({ pem_keys: [certificate] });
    expect(await captureError(logIn(await api.accounts.token('shop/web')))).toBe(permissionDenied);
  });
});

describe('a role', () => {
  it.each([
    [{}, '"bound_service_account_names" can not be empty'],
    [{ bound_service_account_names: 'a' }, '"bound_service_account_namespaces" can not be empty if'],
    [{ ...role, bound_service_account_names: '*,a' }, 'can not mix "*" with values'],
    [{ ...role, bound_service_account_namespaces: ['*', 'a'] }, 'can not mix "*" with values'],
    [{ ...role, alias_name_source: 'name' }, 'alias_name_source must be one of: serviceaccount_uid'],
    [{ ...role, bound_service_account_namespace_selector: 'a' }, 'bound_service_account_namespace_selector must be'],
    [{ ...role, token_policies: ['root'] }, 'token_policies cannot have "root"'],
  ])('%j is refused', async (raw, message) => {
    expect(await captureError(mount.request('write', 'role/new', raw))).toContain(`invalid-input: ${message}`);
  });

  it('returns the stored fields', async () => {
    await mount.request('write', 'role/web', { ...role, audience: 'vault', ttl: '1h' });
    expect((await mount.request('read', 'role/web')).data).toMatchObject({
      alias_name_source: 'serviceaccount_uid',
      audience: 'vault',
      bound_service_account_names: ['web'],
      bound_service_account_namespaces: ['shop'],
      bound_service_account_namespace_selector: '',
      token_policies: ['web'],
      token_ttl: 3600,
      ttl: 3600,
    });
    expect((await mount.request('list', 'role')).data).toEqual({ keys: ['web'] });
  });

  it('blocks renewal once it is deleted or no longer binds the account', async () => {
    await configure();
    const { payload } = await logIn(await api.accounts.token('shop/web'));
    const renew = async () =>
      await kubernetes.renew?.(mount.call(), {
        payload,
        issuedMs: mount.call().now,
        expiresMs: 0,
        incrementSeconds: 0,
      });
    expect((await renew())?.login?.tokenSettings.policies).toEqual(['web']);
    await mount.request('write', 'role/web', { bound_service_account_names: 'db' });
    expect(await captureError(renew())).toBe('denied: service account name not authorized');
    await mount.request('delete', 'role/web');
    expect(await captureError(renew())).toContain('role "web" does not exist during renewal');
  });
});

describe('renewal', () => {
  const renew = async ({ payload }: { readonly payload: Uint8Array }) =>
    await kubernetes.renew?.(mount.call(), { payload, issuedMs: mount.call().now, expiresMs: 0, incrementSeconds: 0 });

  it.each([{}, { token_reviewer_jwt: '', disable_local_ca_jwt: true }])(
    'sends only a TokenReview: %j',
    async (config) => {
      await configure(config);
      await mount.request('write', 'role/web', {
        bound_service_account_names: '*',
        bound_service_account_namespaces: '*',
      });
      const grant = await logIn(await api.accounts.token('kube-system/reviewer'));
      const before = api.requestedPaths.length;
      expect((await renew(grant))?.login).toEqual(grant);
      expect(api.requestedPaths.slice(before)).toEqual(['/apis/authentication.k8s.io/v1/tokenreviews']);
    },
  );

  it('is refused only if the JWT expires within a delayed clock step', async () => {
    await configure({ verify_locally: true });
    mount.setClockStep(60_000);
    const grant = await logIn(await api.accounts.token('shop/web'));
    mount.setClockStep(86_400_000);
    await expect(renew(grant)).rejects.toMatchObject({ subcode: 'clock-step' });
  });

  it.each([false, true])('fails after the JWT expires (verify_locally: %s)', async (verify_locally) => {
    await configure({ verify_locally });
    const grant = await logIn(await api.accounts.token('shop/web', { issuedMs: mount.nowMs() - 3_590_000 }));
    await renew(grant);
    mount.advance(11_000);
    expect(await captureError(renew(grant))).toMatch(/^denied: .*no longer valid/);
  });

  it("fails after the role's audience changes", async () => {
    await configure();
    const grant = await logIn(await api.accounts.token('shop/web'));
    await mount.request('write', 'role/web', { audience: 'other' });
    expect(await captureError(renew(grant))).toContain('invalid audience');
  });

  it('checks only the role for a token without a stored JWT', async () => {
    await configure();
    const login = {
      roleName: 'web',
      namespace: 'shop',
      accountName: 'web',
      accountUid: 'uid',
      jwt: '',
      verified: undefined,
    };
    const grant = { payload: kubernetesLoginCodec.encode(login) };
    expect((await renew(grant))?.login?.tokenSettings.policies).toEqual(['web']);
    await mount.request('write', 'role/web', { bound_service_account_names: 'db' });
    expect(await captureError(renew(grant))).toBe('denied: service account name not authorized');
  });
});

it.each([
  [{}, 'web'],
  [{ bound_service_account_names: '*', bound_service_account_namespaces: 'shop,other' }, 'web'],
  [{ bound_service_account_namespace_selector: '{"matchExpressions":[{"key":"team","operator":"Exists"}]}' }, 'web'],
  [{ bound_service_account_namespace_selector: '{"matchLabels":{"team":"other"}}' }, 'ended'],
  [{ bound_service_account_namespace_selector: '', bound_service_account_namespaces: 'other' }, 'ended'],
  [{ bound_service_account_names: 'other' }, 'ended'],
  [{ audience: 'other' }, 'ended'],
])('after the role is written with %j, an earlier login has: %s', async (change, expected) => {
  await configure();
  const selector = '{"matchLabels":{"team":"sales"}}';
  const selecting = { bound_service_account_names: 'web', bound_service_account_namespace_selector: selector };
  await mount.request('write', 'role/sales', { ...selecting, token_policies: 'web' });
  const jwt = await api.accounts.token('shop/web');
  const login = await logIn(jwt, 'sales');
  await mount.request('write', 'role/sales', { ...selecting, ...change });
  expect(checkLogin(mount, 'sales', login)).toBe(expected);
  expect(Buffer.from(kubernetes.loginSource!.reducePayload!(login.payload)).includes(jwt)).toBe(false);
});
