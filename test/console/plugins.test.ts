// Tests the console with an unmodified auth plugin, and its GitHub login. Each test continues from the previous one.
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { acme, startGithubApi } from '../support/github-api.fixture.ts';
import { installRealPlugin } from '../support/real-plugins.ts';
import { createTemporaryFolder } from '../support/temporary-folder.ts';
import { findChromium, logIn, logOut, openBrowser, openSeparateConsolePage } from './browser.ts';

const executable = findChromium();
const folder = createTemporaryFolder('lockstep-console-plugins-');
const plugin = installRealPlugin('openbao-plugin-auth-userpass', join(folder.path, 'plugins'));
let node: TestNode;
let browser: Browser;
let page: Page;
let errors: readonly string[] = [];

beforeAll(async () => {
  if (executable === undefined || plugin === undefined) return;
  node = await startTestNode({ settings: { plugin_directory: join(folder.path, 'plugins') } });
  for (const version of ['v1.0.0', 'v1.1.0'])
    await node.data('POST', 'sys/plugins/catalog/auth/corp', { ...plugin, version });
  browser = await openBrowser(executable);
  ({ page, errors } = await openSeparateConsolePage(browser, node.http));
});
afterAll(async () => {
  await browser?.close();
  await node?.close();
  folder.remove();
});
beforeEach(({ skip }) => {
  if (browser === undefined) skip('needs chromium and the plugins of .ci/install-tools');
});
afterEach(() => expect(errors).toEqual([]));

const click = (name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();

test("mounts a plugin, and creates a user with the form from the plugin's description", async () => {
  await logIn(page, node.rootToken);
  await page.goto(`${node.http}/ui/#/access/enable`);
  await page.getByLabel('Path', { exact: true }).fill('staff');
  await page.getByLabel('Type', { exact: true }).selectOption('corp');
  await click('Enable');
  await page.getByText('Plugin corp v1.1.0').waitFor();
  await page.getByRole('link', { name: 'New user' }).click();
  await page.getByLabel('Name', { exact: true }).fill('ann');
  const password = page.getByLabel('Password', { exact: true });
  await password.fill('hunter2');
  expect(await password.getAttribute('type')).toBe('password');
  await click('Create');
  await page.getByRole('link', { name: 'ann' }).waitFor();
});

test("neither replaces a plugin's user with a new one, nor saves over another person's change", async () => {
  const before = await node.data('GET', 'auth/staff/users/ann');
  await page.getByRole('link', { name: 'New user' }).click();
  await page.getByLabel('Name', { exact: true }).fill('ann');
  await page.getByLabel('Password', { exact: true }).fill('other');
  await click('Create');
  await page.getByRole('alert').getByText('already exists').waitFor();
  expect(await node.data('GET', 'auth/staff/users/ann')).toEqual(before);
  await click('Cancel');
  await page.getByRole('link', { name: 'ann' }).click();
  await page.getByLabel('Password', { exact: true }).fill('other');
  await node.data('POST', 'auth/staff/users/ann', { token_ttl: '2h' });
  await click('Save');
  await page.getByRole('alert').getByText('there is a newer change to').waitFor();
  await click('Cancel');
});

test("selects another version in the mount's settings", async () => {
  await page.getByRole('link', { name: 'Mount settings' }).click();
  await page.getByText(/^More settings/).click();
  await page.getByLabel('Plugin version').fill('v1.0.0');
  await click('Save');
  await page.getByText('the plugin decides the effect').waitFor();
  await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click();
  await page.getByText('Plugin corp v1.0.0').waitFor();
});

test('logs in through a listed plugin', async () => {
  await node.data('POST', 'sys/auth/staff/tune', { listing_visibility: 'unauth' });
  await logOut(page);
  await page.getByRole('tab', { name: 'staff/', selected: true }).waitFor();
  await page.getByLabel('Login path').fill('login/ann');
  await page.getByLabel('Value of field 1').fill('hunter2');
  await click('Log in');
  await page.getByText('staff-ann').waitFor();
});

test("does not offer to change the password of a plugin's login", async () => {
  await page.goto(`${node.http}/ui/#/password`);
  await page.getByText('Log in with a userpass user name').waitFor();
  expect(await page.getByRole('link', { name: 'Change password' }).count()).toBe(0);
});

test("says that it cannot change the password of an unlisted plugin's login", async () => {
  await node.data('POST', 'sys/auth/staff/tune', { listing_visibility: 'hidden' });
  await page.reload();
  await page.getByRole('link', { name: 'Change password' }).click();
  await page.getByLabel('Current password').fill('hunter2');
  for (const input of await page.locator('[autocomplete=new-password]').all()) await input.fill('a made-up password');
  await click('Change password');
  await page.getByRole('alert').getByText('managed elsewhere').waitFor();
});

test('logs in with a GitHub token', async ({ onTestFinished }) => {
  const github = await startGithubApi();
  onTestFinished(github.close);
  github.users.set('ghp_of_bob', { login: 'bob', orgs: [acme], teams: [] });
  await node.data('POST', 'sys/auth/github', { type: 'github' });
  await node.data('POST', 'auth/github/config', { organization: 'acme', base_url: github.url });
  await logOut(page);
  await click('Other methods');
  await page.getByRole('tab', { name: 'GitHub' }).click();
  await page.getByLabel('GitHub token').fill('ghp_of_bob');
  await click('Log in');
  await page.getByText('github-bob').waitFor();
});
