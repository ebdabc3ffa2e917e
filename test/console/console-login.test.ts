import { testClient, startProvider, type TestProvider } from '@lockstep/auth/jwt/provider.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { TestCluster } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { getAt } from '../support/get-at.ts';
import { computePasscode } from '../support/login-mfa.fixture.ts';
import {
  closeOnlyCopy,
  chooseUnlistedMethod,
  findChromium,
  logIn,
  logInWithPassword,
  logOut,
  openBrowser,
  type ConsolePage,
  openConsolePage,
  openSeparateConsolePage,
} from './browser.ts';

// Tests the console's initialization, unseal, OIDC login and MFA screens.
const executable = findChromium();
const timeoutMs = 120_000;
let node: TestNode;
let provider: TestProvider | undefined;
let browser: Browser;
let session: ConsolePage;
let shares: readonly unknown[] = [];

beforeAll(async () => {
  if (executable === undefined) return;
  const cluster = await TestCluster.create({ isInProcess: true, change: (config) => ({ ...config, seals: [] }) });
  node = cluster.first;
  await node.open();
  browser = await openBrowser(executable);
  const context = await browser.newContext({ ignoreHTTPSErrors: true, locale: 'en-GB' });
  context.setDefaultTimeout(timeoutMs);
  session = await openConsolePage(context, node.http);
});
afterAll(async () => {
  await browser?.close();
  await provider?.close();
  await node?.close();
});

function browserTest(name: string, test: (page: Page) => Promise<void>): void {
  it(name, async (context) => {
    if (executable === undefined) context.skip('chromium is not installed');
    await test(session.page);
    expect(session.errors).toEqual([]);
  });
}

browserTest('shows the init command for an uninitialized cluster', async (page) => {
  await page.getByText('lockstep operator init').waitFor();
  const created = await node.call('PUT', 'sys/init', { body: { secret_shares: 3, secret_threshold: 2 } });
  expect(created.status).toBe(200);
  node.rootToken = String(created.body['root_token']);
  shares = Array.isArray(created.body['keys']) ? created.body['keys'] : [];
});

browserTest('unseals with valid key shares and rejects a malformed share', async (page) => {
  await node.call('PUT', 'sys/seal');
  await page.getByRole('heading', { name: 'This node is sealed' }).waitFor();
  const share = page.getByLabel('Key share', { exact: true });
  const submit = page.getByRole('button', { name: 'Submit share' });
  await share.fill('no share');
  await submit.click();
  await page.getByRole('alert').waitFor();
  await share.fill(String(shares[0]));
  await submit.click();
  await page.getByText('1 of 2').waitFor();
  await share.fill(String(shares[1]));
  const poll = Promise.withResolvers<void>();
  await page.route('**/v1/sys/seal-status', (route) => poll.promise.then(() => route.continue()));
  await submit.click();
  await page.getByText('This node is unsealed').waitFor();
  poll.resolve();
  await page.getByRole('heading', { name: /^Log in to/ }).waitFor();
});

browserTest('logs in with OIDC in a popup window', async (page) => {
  const redirectUri = `${new URL(node.http).origin}/ui/vault/auth/oidc/oidc/callback`;
  provider = await startProvider({}, [redirectUri]);
  const write = async (path: string, body: { readonly [name: string]: unknown }): Promise<void> =>
    expect((await node.call('POST', path, { body })).status, path).toBeLessThan(300);
  await write('sys/auth/oidc', { type: 'oidc' });
  await write('auth/oidc/config', {
    oidc_discovery_url: provider.url,
    oidc_discovery_ca_pem: certificate,
    oidc_client_id: testClient.id,
    oidc_client_secret: testClient.secret,
    default_role: 'people',
  });
  await write('auth/oidc/role/people', {
    user_claim: 'sub',
    allowed_redirect_uris: redirectUri,
    token_policies: 'default',
  });
  // Simulate callbacks from an unrelated login in another window.
  const other = await page.context().newPage();
  await other.goto(`${node.http}/ui/`);
  await other.evaluate(
    "void setInterval(() => new BroadcastChannel('lockstep-login').postMessage('?error=other&state=other'), 20)",
  );
  expect(await page.getByRole('tab').allInnerTexts()).toEqual(['Token']);
  await page.getByRole('button', { name: 'Other methods' }).click();
  await page.getByRole('tab', { name: 'Token' }).focus();
  for (const name of ['Plugin', 'GitHub', 'OIDC']) {
    await page.keyboard.press('ArrowLeft');
    await page.getByRole('tab', { name, selected: true }).waitFor();
  }
  await page.getByRole('button', { name: 'Log in', exact: true }).click();
  await page.getByText('oidc-ann').or(page.getByRole('alert')).waitFor();
  expect(await page.getByRole('alert').allTextContents()).toEqual([]);
  await other.close();
  await page.reload();
  await page.getByText('oidc-ann').waitFor();
  await logOut(page);
});

/** Opens the OIDC login in a new browser profile. */
async function openOidcLogin(initScript = ''): Promise<Page> {
  const context = await browser.newContext({ ignoreHTTPSErrors: true });
  onTestFinished(() => context.close());
  context.setDefaultTimeout(15_000);
  await context.addInitScript(initScript);
  const { page } = await openConsolePage(context, node.http);
  await chooseUnlistedMethod(page, 'OIDC');
  return page;
}

browserTest('logs in with OIDC where the browser has no randomUUID, as on plain HTTP', async () => {
  const page = await openOidcLogin('delete Crypto.prototype.randomUUID');
  await page.getByRole('button', { name: 'Log in', exact: true }).click();
  await page.getByText('oidc-ann').waitFor();
});

browserTest('waits for an OIDC provider whose opener policy detaches the popup, until a new attempt', async () => {
  const page = await openOidcLogin();
  const headers = { 'Cross-Origin-Opener-Policy': 'same-origin', 'Content-Type': 'text/html' };
  const logInButton = page.getByRole('button', { name: 'Log in', exact: true });
  const startAttempt = async (): Promise<Page> => {
    await page
      .context()
      .route(`${provider?.url}/**`, (route) => route.fulfill({ headers, body: 'Who?' }), { times: 1 });
    const opened = page.context().waitForEvent('page');
    await logInButton.click();
    const popup = await opened;
    await popup.getByText('Who?').waitFor();
    await logInButton.waitFor();
    return popup;
  };
  const callbacks: string[] = [];
  page.on('request', (request) => {
    if (request.url().includes('/oidc/callback')) callbacks.push(request.url());
  });

  const first = await startAttempt();
  const second = await startAttempt();
  expect(await page.getByRole('alert').allTextContents()).toEqual([]);
  await page.evaluate(`void (window.answered = new Promise((resolve) => {
    window.channel = new BroadcastChannel('lockstep-login');
    channel.onmessage = () => resolve();
  }))`);
  await first.evaluate('void setTimeout(() => location.reload())');
  await page.evaluate('answered');
  const state = new URL(second.url()).searchParams.get('state');
  await second.evaluate('void setTimeout(() => location.reload())');
  await page.getByText('oidc-ann').waitFor();
  expect(callbacks.map((url) => new URL(url).searchParams.get('state'))).toEqual([state]);
});

browserTest('sends a password to the namespace of a link only after the user chooses it', async (page) => {
  const write = async (path: string, body: { readonly [name: string]: unknown } = {}): Promise<void> =>
    expect((await node.call('POST', path, { body })).status, path).toBeLessThan(300);
  await write('sys/namespaces/shop');
  await write('shop/sys/auth/staff', { type: 'userpass', config: { listing_visibility: 'unauth' } });
  await write('shop/auth/staff/users/sam', { password: 'pw' });
  const submitPassword = async (): Promise<readonly unknown[]> => {
    await page.getByLabel('User name').fill('sam');
    await page.getByLabel('Password').fill('pw');
    const sent = page.waitForRequest((request) => request.method() === 'POST');
    await page.getByLabel('Password').press('Enter');
    return [(await sent).headers()['x-vault-namespace'], new URL((await sent).url()).pathname];
  };
  const parameters = 'namespace=shop&with=staff&method=ldap&mount=staff';
  const listed = page.waitForResponse('**/sys/internal/ui/mounts');
  await page.goto(`${node.http}/ui/?${parameters}#/?${parameters}`);
  await listed;
  await chooseUnlistedMethod(page, 'User name');
  expect(await submitPassword()).toEqual([undefined, '/v1/auth/userpass/login/sam']);
  await page.getByRole('alert').waitFor();

  await page.getByRole('button', { name: 'Use this namespace' }).click();
  await page.getByRole('tab', { name: 'staff/' }).click();
  expect(await submitPassword()).toEqual(['shop', '/v1/auth/staff/login/sam']);
  await page.getByRole('navigation', { name: 'Sections' }).waitFor();
  await page.reload();
  await page.getByRole('button', { name: 'Namespace shop' }).waitFor();
  await page.getByText('staff-sam').waitFor();
  await logOut(page);
  await page.goto(`${node.http}/ui/`);
});

browserTest('enrolls a user in login MFA, and asks for the code at the next login', async (page) => {
  const write = async (path: string, body: { readonly [name: string]: unknown }): Promise<unknown> =>
    (await node.call('POST', path, { body })).body;
  await write('sys/auth/userpass', { type: 'userpass' });
  await write('sys/policies/acl/enroll', {
    policy: `path "identity/mfa/method/totp" { capabilities = ["list"] }
      path "identity/mfa/method/totp/generate" { capabilities = ["update"] }`,
  });
  await write('auth/userpass/users/mia', { password: 'pw', token_policies: 'enroll' });
  const methodId = getAt(await write('identity/mfa/method/totp', { issuer: 'Acme' }), 'data.method_id');
  await logInWithPassword(page, 'mia', 'pw');
  await page.getByRole('link', { name: 'Two-factor login' }).click();
  await page.getByRole('button', { name: 'Show QR code' }).click();
  await page.getByRole('button', { name: 'Show setup URL' }).click();
  const url = await page.getByText('otpauth://').innerText();
  await page.waitForFunction("document.querySelector('img[alt^=QR]').naturalWidth > 100");
  await closeOnlyCopy(page);

  await write('identity/mfa/login-enforcement/all', { mfa_method_ids: [methodId], auth_method_types: 'userpass' });
  await logOut(page);
  await logInWithPassword(page, 'mia', 'pw');
  await page.getByLabel('One-time code').fill('0');
  await page.getByRole('button', { name: 'Verify' }).click();
  await page.getByRole('alert').getByText('failed to validate TOTP passcode').waitFor();
  await page.getByLabel('One-time code').fill(computePasscode(url).replace(/.../, '$& '));
  await page.getByRole('button', { name: 'Verify' }).click();
  await page.getByText('userpass-mia').waitFor();
  await page.reload();
  await page.getByRole('button', { name: 'Show QR code' }).click();
  await page.getByRole('alert').getByText('You are already enrolled').waitFor();
});

browserTest('offers the listed methods first', async (page) => {
  await logOut(page);
  await node.call('DELETE', 'identity/mfa/login-enforcement/all');
  await node.call('POST', 'sys/auth/people', { body: { type: 'userpass', config: { listing_visibility: 'unauth' } } });
  await node.call('POST', 'auth/people/users/eve', { body: { password: 'pw' } });
  await page.reload();
  await page.getByRole('tab', { name: 'people/', selected: true }).waitFor();
  expect(await page.getByRole('tab').allInnerTexts()).toEqual(['people/', 'Token']);
  await page.getByLabel('Namespace').fill('shop');
  await page.getByRole('tab', { name: 'staff/', selected: true }).waitFor();
  expect(await page.evaluate('document.activeElement.name')).toBe('namespace');
  await page.getByLabel('Namespace').clear();
  await page.getByRole('tab', { name: 'people/', selected: true }).waitFor();
  await page.getByRole('button', { name: 'Other methods' }).click();
  await page.getByRole('tab', { name: 'OIDC' }).waitFor();
  await page.getByLabel('User name').fill('eve');
  await page.getByLabel('Password').fill('pw');
  await page.keyboard.press('Enter');
  await page.getByText('people-eve').waitFor();
});

browserTest('offers single sign-on before passwords, and reaches an unlisted mount of a listed type', async (page) => {
  await logOut(page);
  await node.data('POST', 'sys/auth/ci', { type: 'jwt' });
  for (const [path, visibility] of Object.entries({
    ci: 'unauth',
    userpass: 'unauth',
    oidc: 'unauth',
    people: 'hidden',
  }))
    await node.data('POST', `sys/auth/${path}/tune`, { listing_visibility: visibility });
  await page.reload();
  await page.getByRole('tab', { name: 'OIDC', selected: true }).waitFor();
  expect(await page.getByRole('tab').allInnerTexts()).toEqual(['OIDC', 'User name', 'ci/', 'Token']);
  await page.getByRole('tab', { name: 'User name' }).click();
  await page.getByRole('button', { name: 'Other methods' }).click();
  await page.getByLabel('Mount path').fill('people');
  await logInWithPassword(page, 'eve', 'pw');
  await page.getByText('people-eve').waitFor();
});

browserTest('accepts an invitation once, and keeps it out of URLs', async (page) => {
  await node.data('POST', 'shop/sys/auth/userpass', { type: 'userpass' });
  const secret = String((await node.data('POST', 'shop/sys/users/ida/invite', {}))['secret']);
  const fields = { r: [['', ['https://127.0.0.1:1']]], n: 'shop', u: 'ida', w: secret };
  const link = `${node.http}/ui/#/invitation/lockstep-user-1.${Buffer.from(JSON.stringify(fields)).toString('base64url')}`;
  const recipients: string[] = [];
  page.on('request', (request) => {
    const sent = JSON.stringify([request.url().split('#')[0], request.headers(), request.postData()]);
    if (sent.includes(secret) || sent.includes('lockstep-user')) recipients.push(request.url());
  });
  await page.goto(link.slice(0, -8));
  await page.getByRole('alert').getByText('This invitation is incomplete').waitFor();
  await page.goto('about:blank');
  await page.goto(link);
  await page.getByText('belongs to the namespace shop').waitFor();
  const { entries } = await (await page.context().newCDPSession(page)).send('Page.getNavigationHistory');
  expect(entries.map(({ url }) => url).join()).not.toContain('lockstep-user');
  await submitNewPassword(page, 'first password', 'typo');
  await page.getByRole('alert').getByText('The two passwords differ').waitFor();
  await submitNewPassword(page, 'first password');
  await page.getByText('userpass-ida').waitFor();
  expect(recipients).toEqual([`${node.http}/v1/sys/users/ida/accept`]);
  await page.goto(link);
  await submitNewPassword(page, 'other password');
  await page.getByRole('alert').getByText('invitation').waitFor();
  await page.getByRole('button', { name: 'Cancel' }).click();
});

browserTest('changes a password only with the current one and a one-time code', async (page) => {
  const write = (path: string, body: { readonly [name: string]: unknown }) => node.data('POST', `shop/${path}`, body);
  const tryLogin = (password: string) => node.call('POST', 'shop/auth/userpass/login/ida', { body: { password } });
  const entityId = getAt((await tryLogin('first password')).body, 'auth.entity_id');
  const { method_id: methodId } = await write('identity/mfa/method/totp', { issuer: 'Acme' });
  const { url } = await write('identity/mfa/method/totp/admin-generate', { method_id: methodId, entity_id: entityId });
  await write('identity/mfa/login-enforcement/all', { mfa_method_ids: [methodId], auth_method_types: 'userpass' });
  await page.getByRole('link', { name: 'Change password' }).click();
  await page.getByText(/including this one.*database accounts.*invitations/).waitFor();
  await page.getByLabel('Current password').fill('wrong');
  await submitNewPassword(page, 'second password');
  await page.getByRole('alert').waitFor();
  await page.getByLabel('Current password').fill('first password');
  await submitNewPassword(page, 'second password');
  await page.getByRole('button', { name: 'Cancel' }).click();
  expect((await tryLogin('second password')).status).toBe(400);
  await page.getByLabel('Current password').fill('first password');
  await submitNewPassword(page, 'second password');
  await page.getByLabel('One-time code').fill(computePasscode(String(url)));
  await page.getByRole('button', { name: 'Verify' }).click();
  await page.getByText('Your password is changed').waitFor();
  expect((await tryLogin('second password')).status).toBe(200);
  await page.reload();
  await page.getByText('userpass-ida').waitFor();
  await page.getByLabel('Current password').waitFor();
  await page.goto(`${node.http}/ui/`);
});

browserTest('offers the login if the one-time code is cancelled after an invitation', async () => {
  const { page } = await openSeparateConsolePage(browser, node.http);
  onTestFinished(() => page.context().close());
  page.setDefaultTimeout(10_000);
  const { secret } = await node.data('POST', 'sys/users/ivo/invite', {});
  const requirement = { mfa_request_id: 'id', mfa_constraints: { all: { any: [{ id: 'totp' }] } } };
  await page.route('**/login/ivo', (route) => route.fulfill({ json: { auth: { mfa_requirement: requirement } } }), {
    times: 1,
  });
  const invitation = Buffer.from(JSON.stringify({ u: 'ivo', w: secret })).toString('base64url');
  await page.goto(`${node.http}/ui/#/invitation/lockstep-user-1.${invitation}`);
  await submitNewPassword(page, 'first password');
  await page.getByLabel('One-time code').waitFor();
  await page.getByRole('button', { name: 'Cancel' }).click();
  await page.getByText('The password of ivo is set').waitFor();
  await logInWithPassword(page, 'ivo', 'first password');
  await page.getByText('userpass-ivo').waitFor();
});

async function submitNewPassword(page: Page, password: string, repeated = password): Promise<void> {
  await page.getByLabel('New password').fill(password);
  await page.getByLabel('Repeat the password').fill(repeated);
  await page.keyboard.press('Enter');
}

browserTest('pages and searches a folder of 10,000 secrets', async (page) => {
  await node.call('POST', 'sys/mounts/team', { body: { type: 'kv', options: { version: '2' } } });
  await fillFolder('team/data/devices', 10_000);
  await logOut(page);
  await logIn(page, node.rootToken);
  await page.evaluate("location.hash = '#/secrets/team/devices/'");
  await page.getByRole('button', { name: 'Show more' }).waitFor();
  await page.getByLabel('Search this folder').fill('device-0777');
  await page.keyboard.press('Enter');
  await page.getByText('10 found').waitFor();
  await page.getByRole('link', { name: 'device-07770' }).click();
  await page.getByRole('heading', { level: 1, name: 'device-07770' }).waitFor();
});

async function fillFolder(folder: string, count: number): Promise<void> {
  const names = Array.from({ length: count }, (_, at) => `device-${String(at).padStart(5, '0')}`).values();
  const write = async (): Promise<void> => {
    for (const name of names) {
      // Use fetch because it reuses connections. Opening a connection per request would take minutes.
      const response = await fetch(`${node.http}/v1/${folder}/${name}`, {
        method: 'POST',
        headers: { 'X-Vault-Token': node.rootToken },
        body: JSON.stringify({ data: { key: name } }),
      });
      expect(response.status, await response.text()).toBe(200);
    }
  };
  await Promise.all(Array.from({ length: 100 }, write));
}
