// Administers a node through the console in a real browser, with the administrator policy from the documentation.
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type DevPostgresql, startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { nextBasePort } from '../support/cluster/ports.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import pg from 'pg';
import type { Browser, BrowserContext, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { runWithClusterFile } from './apply-cluster-file.ts';
import {
  type ConsolePage,
  chooseUnlistedMethod,
  findChromium,
  logIn,
  openBrowser,
  openConsolePage,
  openSeparateConsolePage,
  closeOnlyCopy,
} from './browser.ts';

const executable = findChromium();
const timeoutMs = 30_000;
const documentation = readFileSync(join(repositoryRoot, 'docs/reference/cluster-file.md'), 'utf8');
const adminPolicy = /admin: \|\n +(.*)/.exec(documentation)![1]!;
let node: TestNode;
let browser: Browser;
let context: BrowserContext;
let session: ConsolePage;
let database: DevPostgresql | undefined;

async function call(method: string, path: string, body?: { readonly [name: string]: unknown }) {
  const response = await node.call(method, path, body === undefined ? {} : { body });
  expect(response.status, response.text).toBeLessThan(300);
  return JSON.parse(response.text || '{}');
}

beforeAll(async () => {
  if (executable === undefined) return;
  const starting = startDevPostgresql(nextBasePort());
  [node, browser] = await Promise.all([startTestNode(), openBrowser(executable)]);
  await call('POST', 'sys/policies/acl/admin', { policy: adminPolicy });
  const { auth } = await call('POST', 'auth/token/create', { policies: ['admin'] });
  context = await browser.newContext({ locale: 'en-GB', permissions: ['clipboard-read', 'clipboard-write'] });
  context.setDefaultTimeout(timeoutMs);
  session = await openConsolePage(context, node.http);
  await logIn(session.page, auth.client_token);
  const started = await starting;
  if (!('missing' in started)) database = started;
});
afterAll(async () => {
  await browser?.close();
  await node?.close();
  await database?.stop();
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
const field = (page: Page, label: string): Locator => page.getByLabel(label, { exact: true });
const press = (scope: Page | Locator, name: string): Promise<void> =>
  scope.getByRole('button', { name, exact: true, disabled: false }).press('Enter');
const follow = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole('link', { name, exact: true }).first().press('Enter');

async function fill(page: Page, values: { readonly [label: string]: string }): Promise<void> {
  for (const [label, value] of Object.entries(values)) await field(page, label).fill(value);
}

async function copy(page: Page, name: string): Promise<string> {
  await press(page, `Copy ${name}`);
  await page.getByRole('button', { name: `Copied ${name}`, exact: true }).waitFor();
  return await page.evaluate('navigator.clipboard.readText()');
}

async function readClusterFile(page: Page): Promise<string> {
  await page.locator('summary', { hasText: 'Cluster file' }).press('Enter');
  return await field(page, 'Cluster file YAML').innerText();
}

/** Follows the CA guide and issues a certificate. Returns the chain, leaf first, and the cluster file. */
async function setUpCa(page: Page, mount: string, signer = '') {
  await follow(page, 'Home');
  await follow(page, /^Certificate authority/);
  await fill(page, { 'Mount path': mount });
  await press(page, 'Continue');
  await fill(page, { 'Common name': `CA of ${mount}` });
  await field(page, 'Signed by').selectOption(signer);
  await field(page, 'Key type').selectOption('ec');
  await press(page, 'Continue');
  await fill(page, { 'Allowed domains': 'shop.example.com, shop.example.org' });
  await field(page, 'Key type').selectOption('ec');
  await press(page, 'Continue');
  await press(page, 'Issue a certificate');
  await fill(page, { Name: 'www.shop.example.org', TTL: '1h' });
  await press(page, 'Issue');
  const pems = (await copy(page, 'the certificate and its chain')).split(/(?=-----BEGIN)/);
  await closeOnlyCopy(page);
  return { chain: pems.map((pem) => new X509Certificate(pem)), yaml: await readClusterFile(page) };
}

/** Follows the database guide, with a mistake that its test reveals, and logs in with new credentials. */
async function setUpDatabase(page: Page): Promise<string> {
  const { port, login } = database!;
  await follow(page, 'Home');
  await follow(page, /^Database/);
  await press(page, 'Continue');
  const url = `postgresql://{{username}}:{{password}}@127.0.0.1:${port}/postgres`;
  await fill(page, { Name: 'shop', 'Connection URL': url, Username: login.username, Password: login.password });
  await press(page, 'Continue');
  await fill(page, { 'Creation statements 2': 'GRANT SELECT ON missing TO "{{name}}"' });
  await press(page, 'Continue');
  await page.getByText('relation "missing" does not exist').waitFor();
  await press(page, 'Edit the role');
  await fill(page, { 'Creation statements 2': 'GRANT pg_monitor, pg_read_all_data TO "{{name}}"' });
  await press(page, 'Continue');
  await page.getByText('Dynamic credentials work with this database').waitFor();
  const yaml = await readClusterFile(page);
  await follow(page, 'Get credentials');
  await page.getByRole('heading', { level: 1, name: 'Credentials' }).waitFor();
  await press(page, 'Get credentials');
  const password = await copy(page, 'the password');
  const user = await page.locator('.given code').first().innerText();
  await closeOnlyCopy(page);
  const client = new pg.Client({ host: '127.0.0.1', port, database: 'postgres', user, password });
  await client.connect();
  const { rows } = await client.query("SELECT current_user AS name, pg_has_role('pg_monitor', 'member') AS granted");
  await client.end();
  expect(rows).toEqual([{ name: user, granted: true }]);
  return yaml;
}

/**
 * Focuses the submit button as soon as a form has the given label. Reports whether it has the focus three frames later.
 */
async function keepsFocus(page: Page, label: string, showForm: () => Promise<void>): Promise<unknown> {
  await page.evaluate(`void (window.keepsFocus = new Promise((resolve) => new MutationObserver(async (_, observer) => {
    const found = [...document.querySelectorAll('form label')].find((one) => one.textContent === ${JSON.stringify(label)});
    if (found === undefined) return;
    observer.disconnect();
    const button = found.closest('form').querySelector('[type=submit]');
    button.focus();
    for (let frame = 0; frame < 3; frame++) await new Promise((next) => requestAnimationFrame(() => setTimeout(next)));
    resolve(document.activeElement === button);
  }).observe(document.body, { childList: true, subtree: true })))`);
  await showForm();
  return await page.evaluate('window.keepsFocus');
}

describe('guided setup', () => {
  browserTest('does not move the focus after a form has appeared', async (page) => {
    expect(await keepsFocus(page, 'Mount path', () => open(page, '#/setup/database'))).toBe(true);
    await fill(page, { 'Mount path': 'focus' });
    expect(await keepsFocus(page, 'Connection URL', () => press(page, 'Continue'))).toBe(true);
    await call('DELETE', 'sys/mounts/focus');
  });

  browserTest('creates an intermediate CA', async (page) => {
    await call('POST', 'sys/mounts/root-ca', { type: 'pki', config: { max_lease_ttl: '87600h' } });
    const root = await call('POST', 'root-ca/root/generate/internal', {
      common_name: 'Root',
      key_type: 'ec',
      ttl: '87600h',
    });
    const { chain } = await setUpCa(page, 'services', 'root-ca');
    expect(chain[0]!.verify(chain[1]!.publicKey)).toBe(true);
    expect(chain[1]!.subject).toBe('CN=CA of services');
    expect(chain[1]!.verify(new X509Certificate(root.data.certificate).publicKey)).toBe(true);
  });

  browserTest('configures Kubernetes login without revealing the reviewer token', async (page) => {
    await open(page, '#/setup/kubernetes');
    await press(page, 'Continue');
    await fill(page, { 'Kubernetes host': 'https://127.0.0.1:1', 'Token reviewer JWT': 'made-up-token' });
    await press(page, 'Continue');
    await fill(page, { Name: 'web', 'Bound service account names': 'web', 'Bound service account namespaces': 'shop' });
    await press(page, 'Continue');
    await page.getByText('The login is configured').waitFor();
    expect(await readClusterFile(page)).toContain('env: AUTH_KUBERNETES_CONFIG_TOKEN_REVIEWER_JWT');
    expect(await page.content()).not.toContain('made-up-token');
    expect((await call('GET', 'auth/kubernetes/role/web')).data).toMatchObject({ token_ttl: 3600 });
    await open(page, '#/access/method/kubernetes/config');
    await press(page, 'Save');
    await page.getByRole('alert').getByText('Enter Token reviewer JWT again').waitFor();
  });
});

describe('generated forms', () => {
  browserTest('enable a method, and create and edit a user', async (page) => {
    await open(page, '#/access/enable');
    await fill(page, { Path: 'people' });
    await field(page, 'Type').selectOption('userpass');
    await press(page, 'Enable');
    await follow(page, 'New user');
    await fill(page, { Name: 'ada', Password: 'lovelace-1815', 'Add to Token policies': 'web, ops' });
    await press(page, 'Create');
    expect(await page.locator('input:invalid').count()).toBe(1);
    await field(page, 'Add to Token policies').press('Enter');
    await press(page, 'Create');
    await page
      .getByRole('region', { name: 'Warnings' })
      .getByText(/unknown policy.*ops/)
      .waitFor();
    await follow(page, 'ada');
    await fill(page, { 'Token TTL': '90m' });
    const saving = page.waitForRequest((request) => request.method() === 'POST' && request.url().endsWith('/ada'));
    await press(page, 'Save');
    expect((await saving).postDataJSON()).toEqual({ token_ttl: '90m' });
    await page.getByRole('link', { name: 'New user' }).waitFor();
    const { auth } = await call('POST', 'auth/people/login/ada', { password: 'lovelace-1815' });
    expect(auth).toMatchObject({ lease_duration: 5400, policies: ['default', 'ops', 'web'] });
  });

  browserTest('create an entity with an alias, and add it to a group', async (page) => {
    await call('POST', 'auth/people/users/mia', { password: 'made-up' });
    await call('POST', 'sys/policies/acl/auditor', { policy: '# Empty' });
    await follow(page, 'Identity');
    await follow(page, 'New entity');
    await fill(page, { Name: 'Mia', Metadata: 'team=shop' });
    await press(page, 'Create');
    await follow(page, 'Entity aliases');
    await follow(page, 'New entity alias');
    await fill(page, { Name: 'mia' });
    await field(page, 'Mount accessor').selectOption({ label: 'people/' });
    await field(page, 'Canonical ID').selectOption({ label: 'Mia' });
    await press(page, 'Create');
    await follow(page, 'Groups');
    await follow(page, 'New group');
    await fill(page, { Name: 'auditors', 'Add to Policies': 'udi' });
    await press(page, 'auditor');
    await fill(page, { 'Add to Member entity IDs': 'mia at peo' });
    await press(page, 'Mia (mia at people/)');
    await press(page, 'Create');
    await page.getByRole('link', { name: 'auditors' }).waitFor();
    expect((await call('POST', 'auth/people/login/mia', { password: 'made-up' })).auth.identity_policies).toEqual([
      'auditor',
    ]);
    await follow(page, 'Entities');
    await page.getByRole('link', { name: /ada at people\/$/ }).waitFor();
  });

  browserTest('disable a mount only after its path is typed', async (page) => {
    await call('POST', 'sys/mounts/old', { type: 'kv' });
    await open(page, '#/engines/old');
    await press(page, 'Disable this mount');
    await fill(page, { 'Type old to confirm': 'other' });
    await press(page.getByRole('dialog'), 'Disable this mount');
    await page.getByRole('alert').waitFor();
    await fill(page, { 'Type old to confirm': 'old' });
    await press(page.getByRole('dialog'), 'Disable this mount');
    await page.getByRole('heading', { level: 1, name: 'Engines' }).waitFor();
    expect((await call('GET', 'sys/mounts')).data).not.toHaveProperty('old/');
  });
});

describe('tools', () => {
  browserTest('encrypt and decrypt text', async (page) => {
    await call('POST', 'sys/mounts/transit', { type: 'transit' });
    await call('POST', 'transit/keys/orders', {});
    await open(page, '#/tools');
    await fill(page, { Plaintext: 'grüße' });
    await press(page, 'Encrypt');
    const ciphertext = await copy(page, 'ciphertext');
    expect((await call('POST', 'transit/decrypt/orders', { ciphertext })).data.plaintext).toBe('Z3LDvMOfZQ==');
    await field(page, 'Operation').selectOption('decrypt');
    await fill(page, { Ciphertext: ciphertext });
    await press(page, 'Decrypt');
    expect(await copy(page, 'plaintext')).toBe('grüße');
  });

  browserTest('wrap a secret that can be unwrapped once', async (page) => {
    await follow(page, 'Wrap');
    await fill(page, { Secret: 'made-up' });
    await press(page, 'Wrap');
    const token = await copy(page, 'token');
    await closeOnlyCopy(page);
    await follow(page, 'Unwrap');
    await fill(page, { 'Wrapping token': token });
    await press(page, 'Look up');
    await page.getByText('sys/wrapping/wrap').waitFor();
    await field(page, 'Operation').selectOption('unwrap');
    await press(page, 'Unwrap');
    expect(await copy(page, 'value')).toBe('made-up');
    await closeOnlyCopy(page);
    await press(page, 'Unwrap');
    await page.getByRole('alert').waitFor();
  });

  browserTest('import a .env file into an existing secret', async (page) => {
    await call('POST', 'sys/mounts/apps', { type: 'kv-v2' });
    await call('POST', 'apps/data/web', { data: { retries: 3, PORT: '80' } });
    await open(page, '#/secrets/apps/web?edit=yes');
    await press(page, 'Paste .env');
    const latin1 = Buffer.from('KEY=\xe9', 'latin1');
    await field(page, 'Or choose a file').setInputFiles({ name: '.env', mimeType: 'text/plain', buffer: latin1 });
    await page.getByText('The file .env is not UTF-8 text: line 1').waitFor();
    const text = '\uFEFF# Shop\r\nexport PORT=8080 # comment\r\nKEY="a#b\nc"\r\nURL=https://x/?a=b\r\n';
    const buffer = Buffer.from(text, 'utf16le');
    await field(page, 'Or choose a file').setInputFiles({ name: '.env', mimeType: 'text/plain', buffer });
    await expect.poll(() => field(page, 'Content').inputValue()).toContain('PORT');
    await press(page, 'Import');
    await press(page, 'Save as version 2');
    await page.getByRole('button', { name: 'Show KEY' }).waitFor();
    expect((await call('GET', 'apps/data/web')).data.data).toEqual({
      retries: 3,
      PORT: '8080',
      KEY: 'a#b\nc',
      URL: 'https://x/?a=b',
    });
  });
});

describe('pages', () => {
  browserTest('show what needs attention', async (page) => {
    await call('POST', 'sys/mounts/expiring', { type: 'pki' });
    await call('POST', 'expiring/root/generate/internal', { common_name: 'Old', key_type: 'ec', ttl: '245h' });
    await node.call('POST', 'auth/people/login/ada', { body: { password: 'wrong' } });
    await follow(page, 'Home');
    const row = (text: RegExp): Promise<void> => page.getByRole('listitem').filter({ hasText: text }).waitFor();
    await row(/^Attention.*CA of expiring\/ does not rotate, and expires at/);
    await row(/^Attention.*auth\/people\/ada from 127\.0\.0\.1/);
    await row(/^OK.*1 of 1 node healthy/);
    await row(/^OK.*No lease is stuck/);
    await row(/^AttentionLast snapshotNo snapshot was ever saved from the current nodes/);
    await node.call('GET', 'sys/storage/raft/snapshot');
    await follow(page, 'Tools');
    await page.getByRole('heading', { level: 1, name: 'Tools' }).waitFor();
    await follow(page, 'Home');
    await row(/^OKLast snapshotA snapshot was saved at/);
  });

  browserTest('list leases for the documented administrator policy', async (page) => {
    await call('POST', 'auth/people/login/ada', { password: 'lovelace-1815' });
    await follow(page, 'Credentials');
    await follow(page, 'Of tokens');
    await page.getByText('auth/people/login/ada/').first().waitFor();
    expect(await page.getByRole('alert').count()).toBe(0);
  });

  browserTest('do not report an empty list as refused in the audit log', async (page) => {
    expect((await node.call('LIST', 'expiring/roles')).status).toBe(404);
    expect((await node.call('LIST', 'expiring/certs/revoked')).status).toBe(404);
    await call('POST', 'sys/mounts/empty', { type: 'pki' });
    expect((await node.call('LIST', 'empty/issuers')).status).toBe(404);
    await open(page, '#/audit?operation=list');
    await page.getByRole('row', { name: /empty\/issuers/ }).waitFor();
    expect(await page.getByRole('row', { name: /(expiring|empty)\/.* refused/ }).count()).toBe(0);
  });

  browserTest('suggest only times that the audit search accepts', async (page) => {
    await open(page, '#/audit');
    const examples = (
      await page
        .locator('.field', { has: field(page, 'Since') })
        .locator('small')
        .innerText()
    ).split(/,? or /);
    expect(examples).toHaveLength(2);
    for (const since of examples) await call('GET', `sys/audit-query?since=${encodeURIComponent(since)}`);
  });
});

describe('namespaces', () => {
  const waitForNamespace = (page: Page, name: string): Promise<void> =>
    page.getByRole('button', { name: `Namespace ${name}`, exact: true }).waitFor();

  browserTest('are created and given an administrator by an operator', async (page) => {
    await follow(page, 'Namespaces');
    await follow(page, 'New namespace');
    await fill(page, { Name: 'shop', 'Custom metadata': 'owner=shop@example.com' });
    await press(page, 'Create');
    await follow(page, 'Quotas');
    await fill(page, { 'Max mounts': '5' });
    await press(page, 'Save');
    await page.getByText('The settings are saved').waitFor();
    expect((await call('GET', 'sys/quotas/namespace/shop')).data.max_mounts).toBe(5);
    expect(await runWithClusterFile(node, ['drift'], await readClusterFile(page))).toBe('ok');
    await follow(page, 'Outbound access');
    await fill(page, { 'Allowed addresses': '127.0.0.1' });
    await press(page, 'Save');
    await page.getByText('The settings are saved').waitFor();
    await press(page, 'Open');
    await waitForNamespace(page, 'shop');
    await open(page, '#/access/policy/');
    await fill(page, { Name: 'admin', "The policy's rules": adminPolicy });
    await press(page, 'Create');
    await follow(page, 'Enable a method');
    await fill(page, { Path: 'userpass' });
    await field(page, 'Type').selectOption('userpass');
    await press(page, 'Enable');
    await follow(page, 'New user');
    await fill(page, { Name: 'tess', Password: 'made-up', 'Add to Token policies': 'adm' });
    await press(page, 'admin');
    await press(page, 'Create');
    await page.getByRole('link', { name: 'tess' }).waitFor();
    expect((await call('GET', 'sys/auth')).data).not.toHaveProperty('userpass/');
    await press(page, 'Namespace shop');
    await press(page, 'root');
    await waitForNamespace(page, 'root');
  });

  browserTest('let a tenant administrator get a certificate and a database user', async () => {
    const { page, errors } = await openSeparateConsolePage(browser, node.http);
    await chooseUnlistedMethod(page, 'User name');
    await page.getByRole('textbox', { name: 'User name' }).fill('tess');
    await fill(page, { Password: 'made-up', Namespace: 'shop' });
    await press(page, 'Log in');
    await waitForNamespace(page, 'shop');

    // Every page of an empty namespace loads without an error.
    const links = await page.getByRole('navigation', { name: 'Sections' }).getByRole('link').allInnerTexts();
    expect(links).toContain('Audit');
    expect(links).not.toContain('Cluster');
    for (const name of [...links, 'Cluster']) {
      await open(page, `#/${name.toLowerCase()}`);
      await page.getByRole('heading', { level: 1, name }).waitFor();
      await expect.poll(() => page.locator('main').textContent()).not.toMatch(/Loading|Checking/);
      expect(await page.getByRole('alert').allInnerTexts(), name).toEqual([]);
      expect(await page.getByText('Not checked').count()).toBe(0);
    }

    const { chain, yaml } = await setUpCa(page, 'pki');
    const ca = new X509Certificate((await call('GET', 'shop/pki/cert/ca')).data.certificate);
    expect([ca.ca, ca.subject, chain[0]!.checkIssued(ca), chain[0]!.verify(ca.publicKey)]).toEqual([
      true,
      'CN=CA of pki',
      true,
      true,
    ]);
    expect(chain[0]!.checkHost('www.shop.example.org')).toBeDefined();
    const databaseYaml = await setUpDatabase(page);
    expect(databaseYaml).not.toContain(`password: ${database!.login.password}`);
    const drifts = [yaml, databaseYaml].map((file) => runWithClusterFile(node, ['drift', '-namespace=shop'], file));
    expect(await Promise.all(drifts)).toEqual(['ok', 'ok']);
    const rootMounts = Object.keys((await call('GET', 'sys/mounts')).data);
    expect(rootMounts.filter((path) => ['pki/', 'database/'].includes(path))).toEqual([]);
    expect(errors).toEqual([]);
    await page.close();
  });

  browserTest('are named in audit searches', async (page) => {
    await open(page, '#/audit?namespace=shop&operation=list');
    await page
      .getByRole('row', { name: /list shop\/ sys\/policies\/acl/ })
      .first()
      .waitFor();
    expect(await page.getByRole('row', { name: /empty\/issuers/ }).count()).toBe(0);
  });

  browserTest('keep input that follows a save while the settings reload', async (page) => {
    await call('POST', 'sys/namespaces/slow', {});
    await open(page, '#/namespaces/slow/quotas');
    await fill(page, { 'Max mounts': '05' });
    const reload = Promise.withResolvers<void>();
    await page.route('**/sys/quotas/namespace/slow', async (route) => {
      if (route.request().method() === 'GET') await reload.promise;
      await route.continue();
    });
    await press(page, 'Save');
    await page.getByText('The settings are saved').waitFor();
    await fill(page, { 'Max leases': '7' });
    await readClusterFile(page);
    reload.resolve();
    await expect.poll(() => field(page, 'Max mounts').inputValue()).toBe('5');
    await page.unrouteAll({ behavior: 'wait' });
    expect(await field(page, 'Max leases').inputValue()).toBe('7');
    expect(await field(page, 'Cluster file YAML').isVisible()).toBe(true);
  });

  browserTest('are selected by the name of a child, and reported if they do not exist', async (page) => {
    await call('POST', 'sys/namespaces/outer', {});
    await call('POST', 'outer/sys/namespaces/inner', {});
    const switchTo = async (text: string): Promise<void> => {
      await page.getByRole('button', { name: /^Namespace / }).press('Enter');
      await fill(page, { 'Full path': text });
      await press(page, 'Switch');
    };
    await switchTo('outer');
    await waitForNamespace(page, 'outer');
    await switchTo('inner');
    await waitForNamespace(page, 'outer/inner');
    await switchTo('outer');
    await waitForNamespace(page, 'outer');
    await switchTo('/inner');
    for (const hash of ['#/', '#/namespaces', '#/teams']) {
      await open(page, hash);
      await page.getByRole('alert').getByText('The namespace inner does not exist').waitFor();
    }
    await press(page, 'Switch to root');
    await waitForNamespace(page, 'root');
  });

  browserTest('are locked, unlocked and deleted', async (page) => {
    await call('POST', 'sys/namespaces/lab', {});
    await open(page, '#/namespaces/lab');
    await press(page, 'Lock');
    await press(page.getByRole('dialog'), 'Lock');
    const key = await copy(page, 'the unlock key');
    await closeOnlyCopy(page);
    await press(page, 'Namespace root');
    await fill(page, { 'Full path': 'lab' });
    await press(page, 'Switch');
    await follow(page, 'Secrets');
    // The error appears at once, instead of after the retries for an outage.
    await page.getByRole('alert').getByText('has been locked').waitFor({ timeout: 15_000 });
    await page.goBack();
    await page.goBack();
    await waitForNamespace(page, 'root');
    await press(page, 'Unlock');
    await fill(page, { 'Unlock key': key });
    await press(page.getByRole('dialog'), 'Unlock');
    await page.getByRole('button', { name: 'Lock', exact: true }).waitFor();
    await press(page, 'Delete');
    await fill(page, { 'Type lab to confirm': 'lab' });
    await press(page.getByRole('dialog'), 'Delete');
    await page.getByText('The namespace is deleted').waitFor();
    expect((await node.call('GET', 'sys/namespaces/lab')).status).toBe(404);
  });
});
