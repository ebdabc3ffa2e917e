import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nextBasePort } from '../support/cluster/ports.ts';
import { TestCluster } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { type DevPostgresql, enableDatabaseEngine, startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  findChromium,
  logIn,
  openBrowser,
  type ConsolePage,
  openConsolePage,
  openSeparateConsolePage,
  logInWithPassword,
  closeOnlyCopy,
} from './browser.ts';
import { seedCluster } from './seed-cluster.ts';

// Tests the console in a real browser against real nodes. Elements are located by their visible text and role.
const executable = findChromium();
let cluster: TestCluster;
let browser: Browser;
let context: BrowserContext;
let folder = '';
let session: ConsolePage;
let consoleNode: TestNode;
let database: DevPostgresql | undefined;
const timeoutMs = 120_000;

beforeAll(async () => {
  if (executable === undefined) return;
  folder = mkdtempSync(join(tmpdir(), 'lockstep-console-'));
  cluster = await TestCluster.start({ directory: folder, nodes: 3, hasTls: true, hasKv: true });
  await seedCluster(cluster);
  const started = await startDevPostgresql(nextBasePort());
  // The database test is skipped if PostgreSQL cannot start, for example because of directory permissions.
  if (!('missing' in started)) {
    database = started;
    await enableDatabaseEngine(cluster, started);
  }
  const leader = await cluster.waitForLeader();
  consoleNode = cluster.nodes.find((node) => node !== leader) ?? leader;
  browser = await openBrowser(executable);
  context = await browser.newContext({
    ignoreHTTPSErrors: true,
    locale: 'en-GB',
    permissions: ['clipboard-read', 'clipboard-write'],
  });
  context.setDefaultTimeout(timeoutMs);
  session = await openConsolePage(context, consoleNode.http);
  await logIn(session.page, cluster.rootToken);
});
afterAll(async () => {
  if (executable === undefined) return;
  await browser?.close();
  await cluster?.stop();
  await database?.stop();
  rmSync(folder, { recursive: true, force: true });
});

function browserTest(name: string, test: (page: Page) => Promise<void>): void {
  it(name, async (context) => {
    if (executable === undefined) context.skip('chromium is not installed');
    if (name.includes('database') && database === undefined) context.skip('PostgreSQL can not run here');
    await test(session.page);
    expect(session.errors).toEqual([]);
  });
}

const open = async (page: Page, hash: string): Promise<void> => {
  await page.evaluate(`location.hash = ${JSON.stringify(hash)}`);
};
const waitForHeading = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole('heading', { level: 1, name }).waitFor();

describe('secrets', () => {
  browserTest('are found by name and by custom metadata', async (page) => {
    await page.keyboard.press('/');
    await page.keyboard.type('finance');
    await page.keyboard.press('Enter');
    await page.getByText('2 found', { exact: true }).waitFor();
    await page.getByRole('link', { name: /billing\/stripe/ }).click();
    await waitForHeading(page, 'stripe');
  });

  browserTest('can be copied while masked and revealed on request', async (page) => {
    await open(page, '#/secrets/secret/web/session-key');
    await waitForHeading(page, 'session-key');
    expect(await page.getByText('made-up-4').count()).toBe(0);
    await page.locator('.fields > div', { hasText: 'key' }).getByRole('button', { name: 'Copy' }).first().click();
    expect(await page.evaluate('navigator.clipboard.readText()')).toBe('made-up-4');
    expect(await page.getByText('made-up-4').count()).toBe(0);
    await page.getByRole('button', { name: 'Show key' }).click();
    await page.getByText('made-up-4').waitFor();
  });

  browserTest('can be edited, compared, deleted and undeleted', async (page) => {
    await open(page, '#/secrets/secret/web/session-key?edit=yes');
    await page.getByRole('button', { name: 'Edit as JSON' }).click();
    const json = page.getByLabel('The secret as JSON');
    await json.fill('{ "key": ');
    await page.getByRole('button', { name: 'Edit as rows' }).click();
    await page.getByRole('alert').waitFor();
    await json.fill('{ "user": "service-3", "key": "made-up-4", "retries": 3 }');
    await page.getByRole('button', { name: 'Edit as rows' }).click();
    await page.getByLabel('Value of key').fill('made-up-5');
    await page.getByRole('button', { name: 'Save as version 5' }).click();
    const versions = page.locator('.versions > li');
    await versions.nth(4).waitFor();
    await versions.nth(1).getByRole('button', { name: 'Compare' }).click();
    await page.getByRole('row', { name: /key .* changed/ }).waitFor();
    await versions.first().getByRole('button', { name: 'Delete' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
    await page.getByText('Version 5 is deleted').waitFor();
    await versions.first().getByRole('button', { name: 'Undelete' }).click();
    await page.getByRole('button', { name: 'Show key' }).waitFor();
  });

  browserTest('have editable metadata', async (page) => {
    await open(page, '#/secrets/secret/web/cdn-token');
    const save = async (values: { readonly [label: string]: string }): Promise<unknown> => {
      await page.getByRole('button', { name: 'Edit metadata' }).click();
      for (const [label, value] of Object.entries(values))
        await page.getByRole('dialog').getByLabel(label, { exact: true }).fill(value);
      await page.getByRole('button', { name: 'Save' }).click();
      await page.getByRole('dialog').waitFor({ state: 'detached' });
      const { body } = await consoleNode.call('GET', 'secret/metadata/web/cdn-token');
      return body['data'];
    };
    expect(await save({ 'Max versions': '5' })).toMatchObject({ max_versions: 5, custom_metadata: { owner: 'shop' } });
    expect(await save({ 'Custom metadata': 'owner=edge' })).toMatchObject({ max_versions: 5 });
    await page.getByRole('list', { name: 'Custom metadata' }).getByText('owner edge').waitFor();
    expect(JSON.stringify(await save({ 'Custom metadata': '' }))).not.toContain('owner');
  });

  browserTest('are protected from concurrent edits by check-and-set', async (page) => {
    await open(page, '#/secrets/secret/orders/db?edit=yes');
    await page.getByLabel('Value of user').fill('mine');
    await consoleNode.call('POST', 'secret/data/orders/db', { body: { data: { user: 'theirs' } } });
    await page.getByRole('button', { name: 'Save as version 4' }).click();
    await page
      .getByRole('alert')
      .getByText(/Saving again replaces the newer change to user/)
      .waitFor();
  });

  browserTest('are escaped if their names or values contain HTML', async (page) => {
    const name = '<img src=x onerror=alert(1)>';
    await consoleNode.call('POST', `team/data/${encodeURIComponent(name)}`, {
      body: {
        data: { '<script>alert(1)</script>': '<b>bold</b>' },
      },
    });
    await open(page, '#/secrets/team/');
    await page.getByRole('link', { name }).click();
    await waitForHeading(page, name);
    await page.getByText('<script>alert(1)</script>').waitFor();
    expect(await page.locator('main img, main script, main b:text-is("bold")').count()).toBe(0);
  });
});

describe('secret page', () => {
  const readMetadata = async (name: string): Promise<string> =>
    (await consoleNode.call('GET', `secret/metadata/${name}`)).text;

  browserTest('marks an earlier version, and names the latest', async (page) => {
    for (const key of ['first', 'second'])
      await consoleNode.call('POST', 'secret/data/earlier', { body: { data: { key } } });
    await open(page, '#/secrets/secret/earlier?version=1');
    const notice = page.getByRole('status').filter({ hasText: 'This is version 1' });
    expect(await notice.innerText()).toContain('the latest version, which is 2');
    await page.getByRole('link', { name: 'Version 2' }).click();
    await notice.waitFor({ state: 'detached' });
  });

  browserTest('offers no deletion of the latest version on the page of an earlier one', async (page) => {
    for (const key of ['first', 'second'])
      await consoleNode.call('POST', 'secret/data/kept', { body: { data: { key } } });
    await consoleNode.call('POST', 'secret/delete/kept', { body: { versions: [1] } });
    await open(page, '#/secrets/secret/kept?version=1');
    await page.getByText('Version 1 is deleted').waitFor();
    expect(
      await page
        .locator('header.title')
        .getByRole('button', { name: /^Delete/ })
        .allInnerTexts(),
    ).toEqual(['Delete permanently']);
    await page.getByRole('button', { name: 'Delete version 2' }).click();
    const dialog = page.getByRole('dialog', { name: 'Delete version 2 of secret/kept?' });
    await dialog.getByRole('button', { name: 'Delete' }).click();
    await dialog.waitFor({ state: 'detached' });
    expect(await readMetadata('kept')).toContain('"current_version":2');
  });

  browserTest('returns focus to the button that opened a dialog', async (page) => {
    await open(page, '#/secrets/secret/orders/queue');
    const button = page.getByRole('button', { name: 'Delete latest version' });
    await button.press('Enter');
    await page.getByRole('button', { name: 'Cancel' }).press('Enter');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    await expect.poll(() => button.evaluate((one) => one.matches(':focus'))).toBe(true);
  });

  browserTest('sends no request for a path that escapes the mount', async (page) => {
    const requestedUrls: string[] = [];
    page.on('request', (request) => requestedUrls.push(request.url()));
    await open(page, '#/secrets/secret/../../database/creds/app');
    await page.getByRole('alert').getByText('paths must not contain').first().waitFor();
    expect(requestedUrls.filter((url) => url.includes('/creds/'))).toEqual([]);
  });

  browserTest('allows editing without access to metadata or token lookup', async () => {
    const policy = 'path "secret/data/orders/*" { capabilities = ["read", "update"] }';
    await consoleNode.call('POST', 'sys/policies/acl/clerk', { body: { policy } });
    const created = await consoleNode.call('POST', 'auth/token/create', {
      body: {
        policies: ['clerk'],
        no_default_policy: true,
      },
    });
    const token = /"client_token":"([^"]+)"/.exec(created.text)?.[1] ?? '';
    const { page } = await openConsolePage(context, consoleNode.http);
    await logIn(page, token);
    await open(page, '#/secrets/secret/orders/queue?edit=yes');
    await page.getByLabel('Value of user').fill('clerk');
    await page.getByRole('button', { name: 'Save as version 4' }).click();
    await page.getByRole('button', { name: 'Show user' }).waitFor();
    await page.close();
    expect(await readMetadata('orders/queue')).toContain('"current_version":4');
  });
});

describe('folders', () => {
  browserTest('show a message when empty', async (page) => {
    await consoleNode.call('POST', 'sys/mounts/nothing', { body: { type: 'kv', options: { version: '2' } } });
    await open(page, '#/secrets/nothing/');
    await page.getByText('This folder is empty').waitFor();
  });
});

describe('other pages', () => {
  browserTest('issues, renews and revokes database credentials', async (page) => {
    await open(page, '#/credentials');
    await page.getByRole('button', { name: 'Get credentials' }).click();
    await page.getByRole('button', { name: 'Show the password' }).waitFor();
    await closeOnlyCopy(page);
    const lease = page.getByRole('listitem').filter({ hasText: 'database/creds/app/' });
    await open(page, '#/credentials?below=database/creds/app/');
    await lease.getByRole('button', { name: 'Renew' }).click();
    await lease.getByRole('button', { name: 'Revoke' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Revoke' }).click();
    await page.getByText('No active leases').waitFor();
  });

  browserTest('searches the audit log', async (page) => {
    await consoleNode.call('GET', 'secret/data/monitoring/pagerduty');
    await open(page, '#/audit');
    await page.getByLabel('Path').fill('secret/data/monitoring/*');
    await page.getByLabel('Operation').selectOption('read');
    await page.getByRole('button', { name: 'Search', exact: true }).click();
    await page
      .getByRole('row', { name: /root from 127.0.0.1 read secret\/data\/monitoring\/pagerduty succeeded/ })
      .first()
      .waitFor();
    await page.getByLabel('Outcome').selectOption('refused');
    await page.getByRole('button', { name: 'Search', exact: true }).click();
    await page.getByText(/^No (recent )?matching requests/).waitFor();
    await page.getByLabel('Since').fill('yesterday');
    await page.getByRole('button', { name: 'Search', exact: true }).click();
    await page.getByText('must be like').waitFor();
  });

  browserTest('shows certificate expiry, and issues and revokes certificates', async (page) => {
    await open(page, '#/certificates');
    await page.getByRole('group', { name: /Certificates expiring in the next 30 days/ }).waitFor();
    await page.getByRole('button', { name: 'Issue' }).click();
    await page.getByLabel('Name', { exact: true }).fill('shop.example.com');
    await page.getByLabel('TTL').fill('2h');
    await page.getByRole('dialog').getByRole('button', { name: 'Issue' }).click();
    await page.getByRole('heading', { name: 'Certificate issued' }).waitFor();
    const serial = await page.getByRole('dialog').locator('code').innerText();
    await closeOnlyCopy(page);
    await page
      .getByRole('row', { name: `shop.example.com ${serial}` })
      .getByRole('button', { name: 'Revoke' })
      .click();
    await page.getByRole('dialog').getByRole('button', { name: 'Revoke' }).click();
    await page.getByRole('row', { name: /shop\.example\.com .* revoked/ }).waitFor();
  });

  browserTest("shows a mount's issuers and the next step of their rotation", async (page) => {
    const write = (path: string, body = {}): Promise<unknown> => consoleNode.call('POST', path, { body });
    await write('sys/mounts/rotating', { type: 'pki' });
    await write('rotating/root/generate/internal', {
      common_name: 'Root',
      issuer_name: 'first',
      key_type: 'ec',
      ttl: '720h',
    });
    await write('rotating/config/rotation', { enabled: true, ttl: '720h' });
    await write('rotating/rotation/start');
    // The page reads the list of mounts when it opens.
    await open(page, '#/access');
    await page.getByLabel('Path').waitFor();
    await open(page, '#/certificates/rotating');
    await page.getByRole('link', { name: 'Issuers' }).click();
    await page.getByText('The next CA will be activated on').waitFor();
    await page.getByRole('row', { name: /first .* default/ }).waitFor();
    for (const name of ['next', 'chain only']) await page.getByRole('cell', { name, exact: true }).waitFor();
    await consoleNode.call('DELETE', 'sys/mounts/rotating');
  });

  browserTest("shows a SPIFFE mount's issuers, and a federation that fails", async (page) => {
    const write = (path: string, body = {}): Promise<unknown> => consoleNode.call('POST', path, { body });
    await write('sys/mounts/fleet', { type: 'spiffe' });
    await open(page, '#/engines/fleet/-issuers');
    await page.getByRole('link', { name: 'Set the trust domain' }).waitFor();
    await write('fleet/config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' });
    await write('fleet/config', { key_lifetime: '30h' });
    await write('fleet/federation/partner.example', { endpoint_url: 'https://127.0.0.1:1/', defer_bundle_fetch: true });
    await expect.poll(async () => (await consoleNode.call('GET', 'fleet/rotation')).text).toContain('partner.example');
    await open(page, '#/');
    await page.getByText('fleet/ cannot fetch the bundle of partner.example').waitFor();
    await open(page, '#/engines/fleet');
    await page.getByRole('link', { name: 'Issuers' }).click();
    await page.getByText('The bundle of partner.example has never been fetched').waitFor();
    for (const name of ['active', 'prepared']) await page.getByRole('cell', { name, exact: true }).waitFor();
    await consoleNode.call('DELETE', 'sys/mounts/fleet');
  });

  browserTest('explains access and rejects an invalid policy', async (page) => {
    await open(page, '#/access');
    await page.getByLabel('Path').fill('secret/data/web/app');
    await page.getByRole('button', { name: 'Check' }).click();
    await page.getByText('This token can do everything.').waitFor();
    await page.getByRole('link', { name: 'web', exact: true }).click();
    await page.getByLabel("The policy's rules").fill('path "secret/data/web/*" { capabilities = ["fly"] }');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByRole('alert').waitFor();
  });
});

describe('cluster failures', () => {
  browserTest('keeps working after the leader is killed', async (page) => {
    await open(page, '#/cluster');
    await page.getByText('3 of 3 voters are reachable').waitFor();
    const leader = await cluster.waitForLeader();
    await leader.process.kill();
    await page.getByText('2 of 3 voters are reachable').waitFor();
    await open(page, '#/secrets/secret/billing/stripe');
    await waitForHeading(page, 'stripe');
    await leader.open();
    await leader.waitUntilReady();
  });

  browserTest('reports an unreachable node and reconnects', async (page) => {
    await consoleNode.process.kill();
    await page.getByText('this node is unreachable').waitFor();
    await consoleNode.open();
    await consoleNode.waitUntilReady();
    await page.getByText('this node is unreachable').waitFor({ state: 'detached' });
    await open(page, '#/secrets/secret/orders/queue');
    await waitForHeading(page, 'queue');
  });
});

describe('session', () => {
  browserTest('enforces policies and ends when the token is revoked', async () => {
    const { page } = await openSeparateConsolePage(browser, consoleNode.http);
    await logInWithPassword(page, 'ada', 'lovelace-1815');
    await page.getByText('userpass-ada').waitFor();
    // The nodes share a host, so the browser sends each of them the cookie, as it would behind a load balancer.
    for (const { http } of cluster.nodes) {
      await page.goto(`${http}/ui/`);
      await page.getByText('userpass-ada').waitFor();
    }
    await open(page, '#/secrets/secret/billing/stripe');
    await page.getByText('You do not have access to this value').waitFor();
    await open(page, '#/secrets/secret/web/cdn-token');
    await waitForHeading(page, 'cdn-token');
    await consoleNode.call('POST', 'sys/leases/revoke-prefix/auth/userpass', { body: {} });
    await open(page, '#/access');
    await page.getByText('Your session has expired or was revoked. Log in again.').waitFor();
    await page.close();
  });

  browserTest('is isolated from a cross-origin opener', async () => {
    const foreignPage = await context.newPage();
    await foreignPage.goto('data:text/html,<p>A cross-origin page');
    const opened = context.waitForEvent('page');
    await foreignPage.evaluate(`void (globalThis.console_ = open(${JSON.stringify(`${consoleNode.http}/ui/`)}))`);
    const page = await opened;
    await waitForHeading(page, /^Log in to/);
    expect(await foreignPage.evaluate('console_.closed')).toBe(true);
    expect(await page.evaluate('opener')).toBe(null);
    await page.close();
    await foreignPage.close();
  });

  browserTest('stores nothing in the browser for a root token', async (page) => {
    await open(page, '#/tools/wrap');
    await page.getByLabel('Secret', { exact: true }).fill('unsaved');
    expect(await context.cookies()).toEqual([]);
    expect(await page.evaluate('[localStorage.length, sessionStorage.length, document.cookie]')).toEqual([0, 0, '']);
    expect(page.url()).not.toContain(cluster.rootToken);
    await page.getByRole('button', { name: 'Log out' }).press('Enter');
    await page.getByRole('dialog').getByRole('button', { name: 'Log out' }).press('Enter');
    await waitForHeading(page, /^Log in to/);
    await expect
      .poll(() => page.getByLabel('Token', { exact: true }).evaluate((one) => one.matches(':focus')))
      .toBe(true);
    await page.reload();
    await waitForHeading(page, /^Log in to/);
  });
});
