// Uses the console in a real browser as a developer with a narrow policy.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import {
  findChromium,
  logIn,
  logInWithPassword,
  logOut,
  openBrowser,
  openConsolePage,
  openSeparateConsolePage,
} from './browser.ts';
import { findButton, holdRequest, open } from './two-users.ts';

const executable = findChromium();
let node: TestNode;
let browser: Browser;

async function write(path: string, body: { readonly [name: string]: unknown } = {}) {
  const response = await node.call('POST', path, { body });
  expect(response.status, response.text).toBeLessThan(300);
  return JSON.parse(response.text || '{}');
}

beforeAll(async () => {
  if (executable === undefined) return;
  [node, browser] = await Promise.all([startTestNode({ hasTls: true }), openBrowser(executable)]);
  const documented = /```hcl\n# web.hcl\n([^`]*)/.exec(
    readFileSync(join(repositoryRoot, 'docs/access/policies.md'), 'utf8'),
  );
  await write('sys/policies/acl/web', { policy: documented![1] });
  await write('sys/mounts/secret', { type: 'kv-v2' });
  for (const name of ['web/db', 'web/signing-key', 'web/cdn/token', 'billing/db', 'shared/smtp'])
    await write(`secret/data/${name}`, { data: { password: `made-up for ${name}` } });
  await write('sys/auth/userpass', { type: 'userpass' });
  for (const name of ['ada', 'bob'])
    await write(`auth/userpass/users/${name}`, { password: 'pw', token_policies: 'web' });
});
afterAll(async () => {
  await browser?.close();
  await node?.close();
});

/** Runs a test in a new browser profile. */
function browserTest(name: string, test: (page: Page) => Promise<void>): void {
  it(name, async (context) => {
    if (executable === undefined) context.skip('chromium is not installed');
    const { page, errors } = await openSeparateConsolePage(browser, node.http);
    await test(page);
    await page.context().close();
    expect(errors).toEqual([]);
  });
}

const waitForUser = (page: Page, name: string): Promise<void> => page.getByText(`userpass-${name}`).waitFor();

const listSections = (page: Page): Promise<string[]> =>
  page.getByRole('navigation', { name: 'Sections' }).getByRole('link').allInnerTexts();
const listActions = (page: Page): Promise<string[]> => page.locator('main button, main .button').allInnerTexts();
const follow = (page: Page, name: string): Promise<void> =>
  page.getByRole('link', { name, exact: true }).first().click();

async function copy(page: Page, name: string, label = 'Copy'): Promise<string> {
  await page.getByRole('button', { name: `${label} ${name}`, exact: true }).click();
  await page.getByRole('button', { name: `Copied ${name}`, exact: true }).waitFor();
  return await page.evaluate('navigator.clipboard.readText()');
}

async function search(page: Page, text: string): Promise<void> {
  await page.getByLabel('Find a secret').fill(text);
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: text }).waitFor();
}

describe('a narrow policy', () => {
  browserTest('lets the developer find and copy a secret, and reload', async (page) => {
    await logInWithPassword(page, 'ada', 'pw');
    const mine = page.getByRole('region', { name: 'My secrets' }).getByRole('link');
    await mine.first().waitFor();
    expect((await mine.allInnerTexts()).slice(0, 2)).toEqual(['secret/web/db', 'secret/web/cdn/token']);
    expect(await page.locator('main').innerText()).not.toMatch(/Not checked|Guided setup|signing-key|billing/);
    expect(await listSections(page)).toEqual(['Home', 'Environments', 'Secrets', 'Tools']);
    await page.getByText('Nothing was checked').waitFor();

    const line = await copy(page, 'for secret/web/db', 'Copy command');
    const token = (await write('auth/userpass/login/ada', { password: 'pw' })).auth.client_token;
    const env = {
      PATH: process.env['PATH'],
      LOCKSTEP_ADDR: node.http,
      LOCKSTEP_CACERT: node.caFile,
      LOCKSTEP_TOKEN: token,
    };
    const args = line.replace('COMMAND', 'printenv password').split(' ').slice(1);
    const cli = join(repositoryRoot, 'scripts/bundle/cli.cjs');
    expect((await promisify(execFile)(process.execPath, [cli, ...args], { env })).stdout).toBe('made-up for web/db\n');

    for (const name of ['Secrets', 'secret/ versioned', 'web/', 'db']) await follow(page, name);
    expect(await copy(page, 'password')).toBe('made-up for web/db');
    await page.reload();
    await page.getByRole('button', { name: 'Show password' }).waitFor();
    await waitForUser(page, 'ada');
    expect(await listActions(page)).toEqual(['Copy command', 'Show', 'Copy']);
    await search(page, 'tok');
    await follow(page, 'secret/web/cdn/token');
    expect(await copy(page, 'password')).toBe('made-up for web/cdn/token');
    await page.evaluate("location.hash = '#/secrets/secret/web/signing-key'");
    await page.getByText('You do not have access').waitFor();
    expect(await listActions(page)).toEqual(['Copy the denial ID for an administrator']);
  });

  browserTest('needs no list capability', async (page) => {
    await write('sys/mounts/pki', { type: 'pki' });
    await write('pki/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '720h' });
    await write('pki/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    await write('sys/mounts/database', { type: 'database' });
    const policy = `path "secret/data/web/*" { capabilities = ["read"] }
      path "secret/+/shared/smtp" { capabilities = ["read"] }
      path "database/creds/orders" { capabilities = ["read"] }
      path "pki/issue/web" { capabilities = ["update"] }`;
    await write('sys/policies/acl/app', { policy });
    await logIn(page, (await write('auth/token/create', { policies: ['app'] })).auth.client_token);
    await page.locator('main code').first().waitFor();
    expect(await page.locator('main code').allInnerTexts()).toEqual([
      'lockstep run --env secret/shared/smtp -- COMMAND',
      'lockstep run --env secret/web/NAME -- COMMAND',
      'lockstep run --env DB=database/creds/orders -- COMMAND',
      'lockstep write pki/issue/web common_name=HOST',
    ]);
    expect(await listSections(page)).toEqual([
      'Home',
      'Environments',
      'Secrets',
      'Certificates',
      'Credentials',
      'Tools',
    ]);
    await follow(page, 'secret/web/*');
    await page.getByLabel('Name of the secret').fill('db');
    await page.keyboard.press('Enter');
    expect(await copy(page, 'password')).toBe('made-up for web/db');
    await search(page, 'cdn/token');
    await page.getByRole('link', { name: 'secret/web/cdn/token' }).waitFor();

    await follow(page, 'Credentials');
    await page.getByText('database/orders').waitFor();
    expect(await page.getByText('Leases').count()).toBe(0);
    await follow(page, 'Certificates');
    await page.getByRole('button', { name: 'Issue' }).click();
    await page.getByLabel('Name', { exact: true }).fill('web.example.com');
    await page.keyboard.press('Enter');
    expect(await copy(page, 'the private key')).toContain('PRIVATE KEY');
    expect(await page.getByRole('alert').count()).toBe(0);
  });
});

browserTest('says that nothing was copied where the browser has no clipboard API', async (page) => {
  page.setDefaultTimeout(10_000);
  await page.addInitScript('delete Navigator.prototype.clipboard');
  await page.reload();
  await logInWithPassword(page, 'ada', 'pw');
  await follow(page, 'secret/web/db');
  await findButton(page, 'Copy password').click();
  await findButton(page, 'Not copied password').waitFor();
});

describe('session', () => {
  browserTest('is hidden from scripts, and is shared by all tabs until logout', async (page) => {
    const loginResponse = page.waitForResponse('**/login/ada');
    await logInWithPassword(page, 'ada', 'pw');
    expect(await (await loginResponse).text()).not.toContain('hvs.');
    await waitForUser(page, 'ada');
    expect(await page.evaluate('[localStorage.length, sessionStorage.length, document.cookie]')).toEqual([0, 0, '']);
    const cookies = await page.context().cookies();
    expect(cookies).toMatchObject([{ httpOnly: true, secure: true, sameSite: 'Strict', expires: -1 }]);
    expect(await page.evaluate("fetch('/v1/auth/token/lookup-self').then(({ status }) => status)")).toBe(403);

    const { page: tab } = await openConsolePage(page.context(), node.http);
    await waitForUser(tab, 'ada');
    await logOut(tab);
    await page.getByRole('heading', { name: /^Log in to/ }).waitFor();
    await page.context().addCookies(cookies);
    await page.reload();
    await logInWithPassword(page, 'bob', 'pw');
    await waitForUser(tab, 'bob');
  });

  browserTest("keeps an only copy at the same user's login in another tab, and at no other", async (page) => {
    page.context().setDefaultTimeout(10_000);
    await write('sys/policies/acl/locker', { policy: 'path "sys/namespaces/*" { capabilities = ["read", "update"] }' });
    await write('sys/namespaces/lab');
    await write('auth/userpass/users/kim', { password: 'pw', token_policies: 'locker' });
    await logInWithPassword(page, 'kim', 'pw');
    await waitForUser(page, 'kim');
    await open(page, '#/namespaces/lab');
    await findButton(page, 'Lock').click();
    await findButton(page.getByRole('dialog'), 'Lock').click();
    await findButton(page, 'Show the unlock key').click();
    const key = page.getByText(await page.locator('dialog .value').innerText());
    const logInElsewhere = async (name: string): Promise<void> => {
      const tab = await page.context().newPage();
      // The tab shows the login page, and the cookie stays valid until the login replaces it.
      await tab.route('**/lookup-self', (route) => route.fulfill({ status: 403, json: {} }), { times: 1 });
      await tab.goto(`${node.http}/ui/`);
      const release = await holdRequest(page, 'auth/token/lookup-self', () => logInWithPassword(tab, name, 'pw'));
      expect(await key.isVisible()).toBe(false);
      release();
      await waitForUser(page, name);
      await tab.close();
    };

    await logInElsewhere('kim');
    expect(await key.isVisible()).toBe(true);
    await logInElsewhere('bob');
    expect(await key.count()).toBe(0);
  });

  browserTest('says so if a logout does not revoke a token that is kept in memory', async (page) => {
    page.setDefaultTimeout(10_000);
    const logInWithoutCookie = async (): Promise<void> => {
      const { auth } = await write('auth/token/create', { policies: ['web'], num_uses: 1000 });
      await logIn(page, auth.client_token);
      await page.getByText('A reload ends this login').waitFor();
    };
    const warning = page.getByText('your token may not be revoked');
    await logInWithoutCookie();
    await logOut(page);
    expect(await warning.count()).toBe(0);
    await logInWithoutCookie();
    await page.route('**/revoke-self', (route) => route.abort());
    await logOut(page);
    await warning.waitFor();
  });

  browserTest('keeps a pasted token across a reload', async (page) => {
    await logIn(page, (await write('auth/userpass/login/ada', { password: 'pw' })).auth.client_token);
    await page.reload();
    await waitForUser(page, 'ada');
  });

  browserTest('is kept in memory if a proxy drops the cookie', async (page) => {
    await page.route('**/login/ada', async (route) => {
      const headers = { ...route.request().headers(), 'sec-fetch-site': 'same-origin' };
      const json: unknown = await (await route.fetch({ headers })).json();
      await page.context().clearCookies();
      await route.fulfill({ json });
    });
    await logInWithPassword(page, 'ada', 'pw');
    await page.getByRole('alert').getByText('dropped the session cookie').waitFor();
    await logInWithPassword(page, 'ada', 'pw');
    await page.getByText('A reload ends this login').waitFor();
  });

  browserTest('does not appear to end if the logout reaches no node', async (page) => {
    await logInWithPassword(page, 'ada', 'pw');
    await waitForUser(page, 'ada');
    await page.route('**/sys/console/session', (route) => route.abort());
    await page.getByRole('button', { name: 'Log out' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Log out' }).click();
    await page.getByRole('alert').getByText('no response from this node').waitFor();
    await waitForUser(page, 'ada');
  });

  browserTest('ends on an unattended page', async (page) => {
    await page.clock.install();
    await page.reload();
    const extended = page.waitForResponse('**/sys/console/session');
    await logInWithPassword(page, 'ada', 'pw');
    await extended;
    node.advance(31 * 60_000);
    await write('sys/policies/acl/later', { policy: '# The write records the new time.' });
    await page.clock.fastForward('31:00');
    await page.getByText('Your session has expired').waitFor();
  });
});
