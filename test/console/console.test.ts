import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DevCluster, type DevNode } from '@lockstep/dev-cluster/dev-cluster';
import { type DevPostgresql, enableDatabase, startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { anyBasePort } from '@lockstep/dev-cluster/free-ports';
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { chromiumPath, logIn, openBrowser, type Visit, visit } from './browser.ts';
import { fillCluster } from './made-up.ts';

// The console in a real browser, against real nodes. Each page is used as a person would: by what it says, not by how it is built.
const executable = chromiumPath();
let cluster: DevCluster;
let browser: Browser;
let context: BrowserContext;
let folder = '';
let seen: Visit;
let served: DevNode;
let database: DevPostgresql | undefined;
const patienceMs = 120_000;

beforeAll(async () => {
  if (executable === undefined) return;
  folder = mkdtempSync(join(tmpdir(), 'lockstep-console-'));
  cluster = await DevCluster.start(
    { directory: folder, nodes: 3, basePort: anyBasePort(), plainHttp: false },
    { report: () => undefined },
  );
  await fillCluster(cluster);
  const started = await startDevPostgresql(anyBasePort());
  // Where it can't run, as in a folder that its user may not enter, the test that needs it says so.
  if (!('missing' in started)) {
    database = started;
    await enableDatabase(cluster, started);
  }
  const leader = await cluster.waitForLeader();
  served = cluster.nodes.find((node) => node !== leader) ?? leader;
  browser = await openBrowser(executable);
  context = await browser.newContext({
    ignoreHTTPSErrors: true,
    locale: 'en-GB',
    permissions: ['clipboard-read', 'clipboard-write'],
  });
  context.setDefaultTimeout(patienceMs);
  seen = await visit(context, served.http);
  await logIn(seen.page, cluster.rootToken);
}, 300_000);
afterAll(async () => {
  if (executable === undefined) return;
  await browser?.close();
  await cluster?.stop();
  await database?.stop();
  rmSync(folder, { recursive: true, force: true });
}, 60_000);

function inBrowser(claim: string, test: (page: Page) => Promise<void>): void {
  it(claim, { timeout: 2 * patienceMs }, async (context) => {
    if (executable === undefined) context.skip('chromium is not installed');
    if (claim.includes('database') && database === undefined) context.skip('PostgreSQL can not run here');
    await test(seen.page);
    expect(seen.faults).toEqual([]);
  });
}

const open = async (page: Page, hash: string): Promise<void> => {
  await page.evaluate(`location.hash = ${JSON.stringify(hash)}`);
};
const heading = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole('heading', { level: 1, name }).waitFor();

describe('secrets', () => {
  inBrowser('are found by name and by custom metadata', async (page) => {
    await page.keyboard.press('/');
    await page.keyboard.type('finance');
    await page.keyboard.press('Enter');
    await page.getByText('2 found among 7 secrets').waitFor();
    await page.getByRole('link', { name: /billing\/stripe/ }).click();
    await heading(page, 'stripe');
  });

  inBrowser('are copied without being shown, and shown when asked for', async (page) => {
    await open(page, '#/secrets/secret/web/session-key');
    await heading(page, 'session-key');
    expect(await page.getByText('made-up-4').count()).toBe(0);
    await page.locator('.fields > div', { hasText: 'key' }).getByRole('button', { name: 'Copy' }).first().click();
    expect(await page.evaluate('navigator.clipboard.readText()')).toBe('made-up-4');
    expect(await page.getByText('made-up-4').count()).toBe(0);
    await page.getByRole('button', { name: 'Show key' }).click();
    await page.getByText('made-up-4').waitFor();
  });

  inBrowser('are edited, compared, deleted and brought back', async (page) => {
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
    await page.getByText('Version 5 is deleted').waitFor();
    await versions.first().getByRole('button', { name: 'Bring back' }).click();
    await page.getByRole('button', { name: 'Show key' }).waitFor();
  });

  inBrowser('of an old version are not written over what somebody else wrote meanwhile', async (page) => {
    await open(page, '#/secrets/secret/orders/db?edit=yes');
    await page.getByLabel('Value of user').fill('mine');
    await cluster.call(served, 'POST', 'secret/data/orders/db', { data: { user: 'theirs' } });
    await page.getByRole('button', { name: 'Save as version 4' }).click();
    await page
      .getByRole('alert')
      .getByText(/check-and-set/)
      .waitFor();
  });

  inBrowser('may have names and values that look like a page', async (page) => {
    const name = '<img src=x onerror=alert(1)>';
    await cluster.call(served, 'POST', `team/data/${encodeURIComponent(name)}`, {
      data: { '<script>alert(1)</script>': '<b>bold</b>' },
    });
    await open(page, '#/secrets/team/');
    await page.getByRole('link', { name }).click();
    await heading(page, name);
    await page.getByText('<script>alert(1)</script>').waitFor();
    expect(await page.locator('main img, main script, main b').count()).toBe(0);
  });
});

describe('a secret', () => {
  const versionsOf = async (name: string): Promise<string> =>
    (await cluster.call(served, 'GET', `secret/metadata/${name}`)).text;

  inBrowser('of which an old version is deleted loses no other by one more click', async (page) => {
    for (const key of ['first', 'second']) await cluster.call(served, 'POST', 'secret/data/kept', { data: { key } });
    await cluster.call(served, 'POST', 'secret/delete/kept', { versions: [1] });
    await open(page, '#/secrets/secret/kept?version=1');
    await page.getByText('Version 1 is deleted').waitFor();
    await page.getByRole('button', { name: 'Delete', exact: true }).click();
    const dialog = page.getByRole('dialog', { name: 'Delete kept?' });
    await dialog.getByRole('button', { name: 'Delete' }).click();
    await dialog.waitFor({ state: 'detached' });
    expect(await versionsOf('kept')).toContain('"current_version":2');
  });

  inBrowser('gives the keyboard back to the button that opened a dialog', async (page) => {
    await open(page, '#/secrets/secret/orders/queue');
    const button = page.getByRole('button', { name: 'Delete', exact: true });
    await button.press('Enter');
    await page.getByRole('button', { name: 'Cancel' }).press('Enter');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    await expect.poll(() => button.evaluate((one) => one.matches(':focus'))).toBe(true);
  });

  inBrowser('whose link leads out of its mount is not asked for', async (page) => {
    const asked: string[] = [];
    page.on('request', (request) => asked.push(request.url()));
    await open(page, '#/secrets/secret/../../database/creds/app');
    await page.getByRole('alert').getByText('as a part').first().waitFor();
    expect(asked.filter((url) => url.includes('/creds/'))).toEqual([]);
  });

  inBrowser('is changed by who may not see its history, nor look up their own token', async () => {
    const policy = 'path "secret/data/orders/*" { capabilities = ["read", "update"] }';
    await cluster.call(served, 'POST', 'sys/policies/acl/clerk', { policy });
    const made = await cluster.call(served, 'POST', 'auth/token/create', {
      policies: ['clerk'],
      no_default_policy: true,
    });
    const token = /"client_token":"([^"]+)"/.exec(made.text)?.[1] ?? '';
    const { page } = await visit(context, served.http);
    await logIn(page, token);
    await open(page, '#/secrets/secret/orders/queue?edit=yes');
    await page.getByLabel('Value of user').fill('clerk');
    await page.getByRole('button', { name: 'Save as version 4' }).click();
    await page.getByRole('button', { name: 'Show user' }).waitFor();
    await page.close();
    expect(await versionsOf('orders/queue')).toContain('"current_version":4');
  });
});

describe('folders', () => {
  inBrowser('that hold nothing say so', async (page) => {
    await cluster.call(served, 'POST', 'sys/mounts/nothing', { type: 'kv', options: { version: '2' } });
    await open(page, '#/secrets/nothing/');
    await page.getByText('This folder is empty').waitFor();
  });
});

describe('other pages', () => {
  inBrowser('a login to a database is given out, renewed and taken back', async (page) => {
    await open(page, '#/credentials');
    await page.getByRole('button', { name: 'Get a login' }).click();
    await page.getByRole('button', { name: 'Show the password' }).waitFor();
    const lease = page.getByRole('listitem').filter({ hasText: 'database/creds/app/' });
    await open(page, '#/credentials?below=database/creds/app/');
    await lease.getByRole('button', { name: 'Renew' }).click();
    await lease.getByRole('button', { name: 'Revoke' }).click();
    await page.getByText('Nothing is lent out here').waitFor();
  });

  inBrowser('the audit tells who did what', async (page) => {
    await cluster.call(served, 'GET', 'secret/data/monitoring/pagerduty');
    await open(page, '#/audit');
    await page.getByLabel('Path').fill('secret/data/monitoring/*');
    await page.getByLabel('Asked to').selectOption('read');
    await page.getByRole('button', { name: 'Search' }).click();
    await page
      .getByRole('row', { name: /root read secret\/data\/monitoring\/pagerduty answered/ })
      .first()
      .waitFor();
    await page.getByLabel('Since').fill('yesterday');
    await page.getByRole('button', { name: 'Search' }).click();
    await page.getByText('must be like').waitFor();
  });

  inBrowser('certificates are seen by when they end, issued and revoked', async (page) => {
    await open(page, '#/certificates');
    await page.getByRole('group', { name: /What ends in the next 30 days/ }).waitFor();
    await page.getByRole('button', { name: 'Issue' }).click();
    await page.getByLabel('Name', { exact: true }).fill('shop.example.com');
    await page.getByLabel('For how long').fill('2h');
    await page.getByRole('dialog').getByRole('button', { name: 'Issue' }).click();
    await page.getByRole('heading', { name: 'Here it is, once' }).waitFor();
    await page.getByRole('button', { name: 'Done' }).click();
    await page
      .getByRole('row', { name: /shop\.example\.com/ })
      .getByRole('button', { name: 'Revoke' })
      .click();
    await page.getByRole('dialog').getByRole('button', { name: 'Revoke' }).click();
    await page.getByRole('row', { name: /shop\.example\.com .* revoked/ }).waitFor();
  });

  inBrowser('policies are written, and explained', async (page) => {
    await open(page, '#/access');
    await page.getByLabel('Path').fill('secret/data/web/app');
    await page.getByRole('button', { name: 'Ask' }).click();
    await page.getByText('It may do everything.').waitFor();
    await page.getByRole('link', { name: 'web', exact: true }).click();
    await page.getByLabel("The policy's rules").fill('path "secret/data/web/*" { capabilities = ["fly"] }');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByRole('alert').waitFor();
  });
});

describe('the cluster', () => {
  inBrowser('goes on when its leader is killed, and so does what one sees', async (page) => {
    await open(page, '#/cluster');
    await page.getByText('3 of 3 voters are there').waitFor();
    const leader = await cluster.waitForLeader();
    await leader.process.kill();
    await page.getByText('2 of 3 voters are there').waitFor();
    await open(page, '#/secrets/secret/billing/stripe');
    await heading(page, 'stripe');
    leader.process.start({ nodeArguments: cluster.nodeArguments });
    await cluster.waitUntilReady(leader);
  });

  inBrowser('may be out of reach for a while: the page says so, and goes on', async (page) => {
    await served.process.kill();
    await page.getByText('this node is away').waitFor();
    served.process.start({ nodeArguments: cluster.nodeArguments });
    await cluster.waitUntilReady(served);
    await page.getByText('this node is away').waitFor({ state: 'detached' });
    await open(page, '#/secrets/secret/orders/queue');
    await heading(page, 'queue');
  });
});

describe('who is logged in', () => {
  inBrowser(
    'sees only what their policies allow, and why not more; a token that was revoked ends the session',
    async () => {
      const { page } = await visit(context, served.http);
      await page.getByRole('tab', { name: 'User name' }).click();
      await page.getByLabel('User name', { exact: true }).last().fill('ada');
      await page.getByLabel('Password').fill('lovelace-1815');
      await page.getByRole('button', { name: 'Log in', exact: true }).click();
      await page.getByText('userpass-ada').waitFor();
      await open(page, '#/secrets/secret/billing/stripe');
      await page.getByText('You may not see this value').waitFor();
      await open(page, '#/secrets/secret/web/cdn-token');
      await heading(page, 'cdn-token');
      await cluster.call(served, 'POST', 'sys/leases/revoke-prefix/auth/userpass', {});
      await open(page, '#/access');
      await page.getByText('Your token has ended or was revoked. Log in again.').waitFor();
      await page.close();
    },
  );

  inBrowser("is out of reach of a stranger's page that opened the console", async () => {
    const stranger = await context.newPage();
    await stranger.goto('data:text/html,<p>A page of somebody else');
    const opened = context.waitForEvent('page');
    await stranger.evaluate(`void (globalThis.console_ = open(${JSON.stringify(`${served.http}/ui/`)}))`);
    const page = await opened;
    await heading(page, /^Log in to/);
    expect(await stranger.evaluate('console_.closed')).toBe(true);
    expect(await page.evaluate('opener')).toBe(null);
    await page.close();
    await stranger.close();
  });

  inBrowser('leaves nothing behind in the browser', async (page) => {
    expect(await page.evaluate('[localStorage.length, sessionStorage.length, document.cookie]')).toEqual([0, 0, '']);
    expect(page.url()).not.toContain(cluster.rootToken);
    await page.getByRole('button', { name: 'Log out' }).press('Enter');
    await heading(page, /^Log in to/);
    await expect
      .poll(() => page.getByLabel('Token', { exact: true }).evaluate((one) => one.matches(':focus')))
      .toBe(true);
    await page.reload();
    await heading(page, /^Log in to/);
  });
});
