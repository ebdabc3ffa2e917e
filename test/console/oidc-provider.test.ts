// Tests the OIDC provider's authorization page, with oauth2-proxy as the application.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import {
  challenge,
  decodeClaims,
  getOutcome,
  type Parameters,
  RelyingParty,
  setUpProvider,
  verifier,
} from '../integration/api/oidc-provider/relying-party.fixture.ts';
import { reservePorts } from '../support/cluster/ports.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import { readCommands } from '../support/command-blocks.ts';
import { enrollUser, lookUpSelf } from '../support/fleet.fixture.ts';
import { computePasscode, createMfaUser } from '../support/login-mfa.fixture.ts';
import { waitUntil } from '../support/wait.ts';
import { findChromium, logInWithPassword, openBrowser } from './browser.ts';
import { findButton } from './two-users.ts';

const executable = findChromium();
const node = await startTestNode();
const root = node.client;
/** Shows the ID token that a proxy forwards. */
const dashboard = createServer(({ headers }, response) =>
  response.setHeader('content-type', 'text/html').end(`<link rel="icon" href="data:,">${headers.authorization}`),
);
await once(dashboard.listen(0, '127.0.0.1'), 'listening');
const dashboardUrl = `http://127.0.0.1:${(dashboard.address() as AddressInfo).port}/`;
const callbackUrl = `${dashboardUrl}callback?a=b%20c`;
let browser: Browser;
let page: Page;
let app: RelyingParty;

beforeAll(async () => {
  if (executable === undefined) return;
  browser = await openBrowser(executable);
  await setUpProvider(root);
  await Promise.all([enrollUser(root, 'ann'), enrollUser(root, 'bob')]);
  await root.write('identity/oidc/assignment/ann', { entity_names: 'ann' });
  app = await RelyingParty.register(root, 'wiki', { redirect_uris: callbackUrl, assignments: 'ann' });
});
beforeEach(async ({ skip }) => {
  skip(executable === undefined, 'chromium is not installed');
  const context = await browser.newContext();
  context.setDefaultTimeout(60_000);
  page = await context.newPage();
  return () => context.close();
});
afterAll(async () => {
  await browser?.close();
  dashboard.close();
  await node.close();
});

async function openAuthorization(client: RelyingParty, parameters: Parameters = {}) {
  const endpoint = (await client.send('.well-known/openid-configuration')).body['authorization_endpoint'];
  const request = { client_id: client.id, redirect_uri: callbackUrl, response_type: 'code', scope: 'openid' };
  const query = new URLSearchParams({ ...request, state: 'a&b', ...parameters });
  return await page.goto(`${endpoint}?${query.toString()}`, { waitUntil: 'commit' });
}

async function waitForCallback(): Promise<Parameters> {
  await page.waitForURL((url) => url.href.startsWith(`${callbackUrl}&`));
  return Object.fromEntries(new URL(page.url()).searchParams);
}

async function startProxy({ id, secret, url }: RelyingParty): Promise<string> {
  const address = `http://127.0.0.1:${(await reservePorts()).http}`;
  const command = readCommands('access/dashboard-login.md', 'oauth2-proxy')
    .replace(/https:\S+\/provider\/default/, url)
    .replace('$(cat dashboard-id)', id)
    .replace('$(cat dashboard-secret)', secret)
    .replace('https://dashboard.example.com', address)
    .replace('http://127.0.0.1:3000/', dashboardUrl)
    .replace('--cookie-refresh 5m', '--cookie-refresh 1s');
  const options = `--http-address=${address} --cookie-secure=false --approval-prompt= --pass-authorization-header --insecure-oidc-skip-nonce=false`;
  const env = { PATH: process.env['PATH'], COOKIE_SECRET: 'a'.repeat(32) };
  const proxy = spawn('bash', ['-c', `exec ${command} ${options}`], { stdio: 'ignore', env });
  onTestFinished(() => void proxy.kill('SIGKILL'));
  await waitUntil(async () => (await fetch(`${address}/ping`).catch(() => undefined))?.ok === true, 'oauth2-proxy');
  return address;
}

test('oauth2-proxy completes a login with MFA, and refreshes its tokens', async ({ skip }) => {
  skip(spawnSync('oauth2-proxy', ['--version']).status !== 0, 'oauth2-proxy is not installed');
  const mia = await createMfaUser((path, body) => node.call('POST', path, { body }).then(({ body }) => body), {
    name: 'mia',
    accessor: await root.read<string>('sys/auth/userpass', 'data.accessor'),
    methodId: await root.write('identity/mfa/method/totp', { issuer: 'Acme' }, 'data.method_id'),
  });
  await root.write('identity/mfa/login-enforcement/mia', {
    mfa_method_ids: mia.methodId,
    identity_entity_ids: mia.entityId,
  });
  const client = await RelyingParty.register(root, 'dashboard', { redirect_uris: 'http://127.0.0.1/oauth2/callback' });
  const address = await startProxy(client);
  const readClaims = async () => decodeClaims(await page.locator('body').innerText());

  await page.goto(`${address}/reports`);
  await page.getByText('Log in to continue to dashboard.').waitFor();
  await logInWithPassword(page, 'mia', 'pw');
  await page.getByLabel('One-time code').fill(computePasscode(mia.url));
  await page.getByRole('button', { name: 'Verify' }).click();
  await page.waitForURL(`${address}/reports`);
  expect(await readClaims()).toMatchObject({ sub: mia.entityId, name: 'mia', c_hash: expect.any(String) });

  // Without the console's cookie, only a refresh can return the new name.
  await page.context().clearCookies({ name: '__Host-lockstep-session' });
  for (const name of ['maria', 'marie']) {
    await root.write(`identity/entity/id/${mia.entityId}`, { name });
    await expect.poll(async () => (await page.reload().then(readClaims))['name']).toBe(name);
  }
  expect(await readClaims()).not.toHaveProperty('c_hash');

  // A page loads six files with one cookie, so the proxy uses its refresh token six times.
  let cookie = (await page.context().cookies()).map(({ name, value }) => `${name}=${value}`).join('; ');
  for (const name of ['mara', 'mina']) {
    await root.write(`identity/entity/id/${mia.entityId}`, { name });
    const headers = { cookie };
    const loadFile = async () => {
      const response = await fetch(`${address}/file`, { headers, redirect: 'manual' });
      cookie = response.headers
        .getSetCookie()
        .map((one) => one.split(';')[0])
        .join('; ');
      return decodeClaims(await response.text())['name'];
    };
    await expect.poll(() => Promise.all(Array.from({ length: 6 }, loadFile))).toEqual(Array(6).fill(name));
  }
});

test("a single-page application logs in from its own origin, but cannot use the console's cookie", async () => {
  const client = await RelyingParty.register(root, 'shop', { client_type: 'public', redirect_uris: callbackUrl });
  const fetchInPage = (url = '', options: object = {}): Promise<Parameters> =>
    page.evaluate(`fetch(...${JSON.stringify([url, options])}).then((response) => response.json())`);
  await page.goto(dashboardUrl);
  const endpoints = await fetchInPage(`${client.url}/.well-known/openid-configuration`);
  const exchange = (form: Parameters) =>
    fetchInPage(endpoints['token_endpoint'], {
      method: 'POST',
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      body: new URLSearchParams({ client_id: client.id, ...form }).toString(),
    });
  const readUser = ({ access_token }: Parameters, options = {}) =>
    fetchInPage(endpoints['userinfo_endpoint'], { headers: { authorization: `Bearer ${access_token}` }, ...options });

  await openAuthorization(client, {
    scope: 'openid profile',
    code_challenge: challenge,
    code_challenge_method: 'S256',
  });
  await logInWithPassword(page, 'ann', 'pw');
  const { code = '' } = await waitForCallback();
  const first = await exchange({
    grant_type: 'authorization_code',
    code,
    redirect_uri: callbackUrl,
    code_verifier: verifier,
  });
  expect(decodeClaims(first['id_token'])).toMatchObject({ name: 'ann', aud: client.id });
  expect(await fetchInPage(endpoints['jwks_uri'])).toHaveProperty('keys.0.kid');
  const second = await exchange({ grant_type: 'refresh_token', refresh_token: first['refresh_token'] ?? '' });
  expect([await readUser(first), await readUser(second)]).toMatchObject([{ error: 'invalid_token' }, { name: 'ann' }]);

  for (const options of [{ credentials: 'include' }, { headers: { 'x-lockstep-console': 'session' } }])
    await expect(readUser(second, options)).rejects.toThrow('Failed to fetch');
  for (const url of [`${client.url}/authorize`, `${node.http}/v1/sys/health`])
    await expect(fetchInPage(url)).rejects.toThrow('Failed to fetch');
  await page.goto(dashboardUrl.replace('127.0.0.1', 'localhost'));
  await expect(readUser(second)).rejects.toThrow('Failed to fetch');
});

test('the page cannot be framed, and redirects only to a registered URI', async () => {
  const response = await openAuthorization(app, { redirect_uri: `${dashboardUrl}evil`, prompt: 'none' });
  expect(response?.headers()['content-security-policy']).toContain("frame-ancestors 'none'");
  await page.getByRole('alert').getByText('redirect_uri is not allowed').waitFor();
  expect(page.url().startsWith(node.http)).toBe(true);
  await openAuthorization(app, { prompt: 'none' });
  expect(await waitForCallback()).toEqual({ a: 'b c', error: 'login_required', iss: app.url, state: 'a&b' });
});

test('a refused user can change the account, and the session then serves later requests', async () => {
  await openAuthorization(app);
  await logInWithPassword(page, 'bob', 'pw');
  await page.getByRole('heading', { name: 'You cannot log in to wiki' }).waitFor();
  await openAuthorization(app, { prompt: 'none' });
  expect(await waitForCallback()).toMatchObject({ error: 'access_denied' });
  await openAuthorization(app);
  await page.getByRole('button', { name: 'Use another account' }).click();
  await logInWithPassword(page, 'ann', 'pw');
  const { code = '' } = await waitForCallback();
  expect(getOutcome(await app.redeem(code, { redirect_uri: callbackUrl, code_verifier: '' }))).toBe(200);

  await openAuthorization(app, { prompt: 'none' });
  expect(await waitForCallback()).toHaveProperty('code');
  await openAuthorization(app, { response_type: 'token' });
  expect(await waitForCallback()).toMatchObject({ error: 'unsupported_response_type', state: 'a&b' });
  await openAuthorization(app, { prompt: 'consent' });
  await page.getByRole('button', { name: 'Continue' }).click();
  expect(await waitForCallback()).toHaveProperty('code');
  node.advance(120_000);
  for (const parameters of [{ max_age: '60' }, { prompt: 'login' }]) {
    await openAuthorization(app, parameters);
    await logInWithPassword(page, 'ann', 'pw');
    expect(await waitForCallback()).toHaveProperty('code');
  }
});

test('says why a pasted token is too old', async () => {
  page.setDefaultTimeout(10_000);
  const token = await root.write('auth/userpass/login/ann', { password: 'pw' }, 'auth.client_token');
  node.advance(120_000);
  await openAuthorization(app, { max_age: '60' });
  await page.getByRole('tab', { name: 'Token' }).click();
  await page.getByLabel('Token', { exact: true }).fill(String(token));
  await findButton(page, 'Log in').click();
  await page.getByText('It requires a more recent login').waitFor();
});

test.for([503, 429, 0])('a failure with the status %i is temporary, and no refusal', async (status) => {
  page.setDefaultTimeout(10_000);
  const failOnce = (): Promise<unknown> =>
    page.route(
      '**/v1/**/authorize',
      (route) => (status === 0 ? route.abort() : route.fulfill({ status, json: { errors: ['busy'] } })),
      { times: 1 },
    );
  await failOnce();
  await openAuthorization(app);
  await logInWithPassword(page, 'ann', 'pw');
  await findButton(page, 'Try again').click();
  expect(await waitForCallback()).toHaveProperty('code');

  await failOnce();
  await openAuthorization(app);
  await findButton(page, 'Return to wiki').click();
  expect(await waitForCallback()).toMatchObject({ error: 'temporarily_unavailable' });
  await failOnce();
  await openAuthorization(app, { prompt: 'none' });
  expect(await waitForCallback()).toMatchObject({ error: 'temporarily_unavailable' });
});

test('prompt=none reports a session that cannot be checked as a temporary failure', async () => {
  await page.route('**/lookup-self', (route) => route.fulfill({ status: 429, json: { errors: ['busy'] } }));
  await openAuthorization(app, { prompt: 'none' });
  expect(await waitForCallback()).toMatchObject({ error: 'temporarily_unavailable' });
});

test('RFC 8252 8.6: a session alone gives no code to a public client on the device', async () => {
  const client = await RelyingParty.register(root, 'cli', { client_type: 'public', redirect_uris: callbackUrl });
  const pkce = { code_challenge: challenge, code_challenge_method: 'S256' };
  await openAuthorization(client, pkce);
  await logInWithPassword(page, 'ann', 'pw');
  expect(await waitForCallback()).toHaveProperty('code');
  await openAuthorization(client, { ...pkce, prompt: 'none' });
  expect(await waitForCallback()).toMatchObject({ error: 'consent_required' });
  await openAuthorization(client, pkce);
  await page.getByRole('button', { name: 'Continue' }).click();
  expect(await waitForCallback()).toHaveProperty('code');
});

test("an application's redirects do not keep an idle session alive", async () => {
  await openAuthorization(app);
  await logInWithPassword(page, 'ann', 'pw');
  await waitForCallback();
  node.advance(20 * 60_000);
  // This prompt keeps the page open, so that no redirect cancels its requests.
  await openAuthorization(app, { prompt: 'consent' });
  await page.getByRole('button', { name: 'Continue' }).waitFor();
  await page.waitForLoadState('networkidle');
  node.advance(20 * 60_000);
  await openAuthorization(app, { prompt: 'none' });
  expect(await waitForCallback()).toMatchObject({ error: 'login_required' });
});

test("a tenant's page offers the tenant's namespace for the login", async () => {
  await root.write('sys/namespaces/team');
  const admin = root.with({ pathPrefix: 'team/' });
  await setUpProvider(admin);
  await enrollUser(admin, 'tess');
  const client = await RelyingParty.register(admin, 'wiki', { redirect_uris: callbackUrl });
  await openAuthorization(client);
  await page.getByRole('button', { name: 'Use this namespace' }).click();
  await logInWithPassword(page, 'tess', 'pw');
  expect(await waitForCallback()).toMatchObject({ code: expect.any(String), iss: client.url });
});

test("a form starts an authorization, and a later enforcement ends the session's use", async () => {
  const user = await enrollUser(root, 'eve');
  const client = await RelyingParty.register(root, 'form', { redirect_uris: callbackUrl });
  const endpoint = (await client.send('.well-known/openid-configuration')).body['authorization_endpoint'];
  const request = { client_id: client.id, redirect_uri: callbackUrl, response_type: 'code', scope: 'openid' };
  const inputs = Object.entries(request).map(([name, value]) => `<input name="${name}" value="${value}">`);
  await page.goto(dashboardUrl);
  await page.setContent(`<form method="post" action="${endpoint}">${inputs.join('')}<button>Go</button></form>`);
  await page.getByRole('button').click();
  await logInWithPassword(page, 'eve', 'pw');
  expect(await waitForCallback()).toHaveProperty('code');

  await root.write('identity/mfa/login-enforcement/eve', {
    mfa_method_ids: await root.write('identity/mfa/method/totp', { issuer: 'Acme' }, 'data.method_id'),
    identity_entity_ids: await lookUpSelf(user, 'entity_id'),
  });
  await openAuthorization(client, { prompt: 'none' });
  expect(await waitForCallback()).toMatchObject({ error: 'login_required' });
  await openAuthorization(client);
  await page.getByText('Log in to continue to form.').waitFor();
  await page.getByText('A second factor is required').waitFor({ timeout: 10_000 });
});
