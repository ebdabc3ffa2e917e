// Uses the console in a real browser as a developer with a narrow policy.
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openRealNode, type RealNode } from '../support/real-node.fixture.ts';
import {
  findChromium,
  logIn,
  logInWithPassword,
  logOut,
  openBrowser,
  openConsolePage,
  openSeparateConsolePage,
} from './browser.ts';

const executable = findChromium();
let node: RealNode;
let browser: Browser;

async function write(path: string, body: { readonly [name: string]: unknown } = {}) {
  const response = await node.call('POST', path, { body });
  expect(response.status, response.text).toBeLessThan(300);
  return JSON.parse(response.text || '{}');
}

beforeAll(async () => {
  if (executable === undefined) return;
  [node, browser] = await Promise.all([openRealNode({ hasTls: true }), openBrowser(executable)]);
  await write('sys/auth/userpass', { type: 'userpass' });
  for (const name of ['ada', 'bob'])
    await write(`auth/userpass/users/${name}`, { password: 'pw', token_policies: 'web' });
}, 300_000);
afterAll(async () => {
  await browser?.close();
  await node?.close();
}, 60_000);

/** Runs a test in a new browser profile. */
function browserTest(name: string, test: (page: Page) => Promise<void>): void {
  it(name, { timeout: 180_000 }, async (context) => {
    if (executable === undefined) context.skip('chromium is not installed');
    const { page, errors } = await openSeparateConsolePage(browser, node.files.http);
    await test(page);
    await page.context().close();
    expect(errors).toEqual([]);
  });
}

const waitForUser = (page: Page, name: string): Promise<void> => page.getByText(`userpass-${name}`).waitFor();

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

    const { page: tab } = await openConsolePage(page.context(), node.files.http);
    await waitForUser(tab, 'ada');
    await logOut(tab);
    await page.getByRole('heading', { name: /^Log in to/ }).waitFor();
    await page.context().addCookies(cookies);
    await page.reload();
    await logInWithPassword(page, 'bob', 'pw');
    await waitForUser(tab, 'bob');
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
