// Uses the pages of services and hosts in a real browser, with a real agent.
// The later tests change what the earlier ones read.
import { readFileSync } from 'node:fs';
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type HostMachine, invite, prepareForServices } from '../integration/workloads/hosts/enrolled-host.fixture.ts';
import { enroll, Platform } from '../integration/workloads/hosts/self-enrollment.fixture.ts';
import { createShopTenant, rule } from '../integration/workloads/services/team.fixture.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../support/cluster/test-node.ts';
import { grantPolicy } from '../support/tenants.fixture.ts';
import { shortWaitTimeoutMs } from '../support/wait.ts';
import { runWithClusterFile } from './apply-cluster-file.ts';
import { findChromium, logIn, logInWithPassword, openBrowser, openSeparateConsolePage } from './browser.ts';
import { owner, seedServices, startHost } from './seed-services.ts';
import { enrollHost } from '../integration/workloads/services/diagnosis.fixture.ts';

const executable = findChromium();
const job = { github: { repository: 'example/shop', branch: 'main' } };
let node: TestNode;
let browser: Browser;
let host: HostMachine;

const write = (path: string, body: JsonFields = {}) => node.data('POST', path, body);
const readSecret = async (path: string) => (await node.data('GET', `secret/data/${path}`))['data'];

beforeAll(async () => {
  if (executable === undefined) return;
  [node, browser] = await Promise.all([startTestNode(), openBrowser(executable)]);
  await prepareForServices(node);
  await write('sys/auth/userpass', { type: 'userpass' });
  await seedServices(node);
  host = await startHost(node, 'web-1');
});
afterAll(async () => {
  await browser?.close();
  await host?.[Symbol.asyncDispose]();
  await node?.close();
});

function browserTest(name: string, test: (page: Page) => Promise<void>): void {
  it(name, async (context) => {
    if (executable === undefined) context.skip('chromium is not installed');
    const { page, errors } = await openSeparateConsolePage(browser, node.http);
    context.onTestFinished(() => page.context().close());
    await test(page);
    expect(errors).toEqual([]);
  });
}

const open = (page: Page, hash: string) => page.evaluate(`location.hash = ${JSON.stringify(hash)}`);
const follow = (within: Page | Locator, name: string) => within.getByRole('link', { name, exact: true }).click();
const press = (within: Page | Locator, name: string) => within.getByRole('button', { name, exact: true }).click();
const getRegion = (page: Page, name: string): Locator => page.getByRole('region', { name, exact: true });
const waitForRow = (within: Page | Locator, name: RegExp) => within.getByRole('row', { name }).first().waitFor();
const waitForTitle = (page: Page, name: string) => page.getByRole('heading', { level: 1, name }).waitFor();

async function logInAsOwner(page: Page): Promise<void> {
  await logInWithPassword(page, owner.username, owner.password);
  await follow(page, 'Service health');
  await getRegion(page, 'My services').waitFor();
}

async function copy(page: Page, name: string): Promise<string> {
  await press(page, `Copy ${name}`);
  await page.getByRole('button', { name: `Copied ${name}`, exact: true }).waitFor();
  return await page.evaluate('navigator.clipboard.readText()');
}

async function fill(page: Page, values: { readonly [label: string]: string }): Promise<void> {
  for (const [label, value] of Object.entries(values)) await page.getByLabel(label, { exact: true }).fill(value);
}

/** Returns the rows of the home page, once every check has ended. */
async function readChecks(page: Page): Promise<readonly string[]> {
  await getRegion(page, 'Checks')
    .getByRole('status')
    .getByText(/^\d+ check/)
    .waitFor();
  return await getRegion(page, 'Checks').getByRole('listitem').allTextContents();
}

/** Runs a command as the developer. `drift` computes the same plan as `plan`, and fails if it has a change. */
async function runAsOwner(command: 'plan' | 'drift', yaml: string): Promise<string> {
  const login = `auth/userpass/login/${owner.username}`;
  const token = await node.client.with({ token: '' }).write(login, { password: owner.password }, 'auth.client_token');
  return await runWithClusterFile(node, [command], yaml, { LOCKSTEP_TOKEN: token });
}

describe('an operator', () => {
  browserTest('starts with what needs attention, and finds the other pages by job', async (page) => {
    await node.client.write('auth/approle/role/never-used', {});
    await logIn(page, node.rootToken);
    const rows = await readChecks(page);
    expect(rows[0]).toMatch(/^AttentionService health.*shop-orders: .*the secret does not exist/);
    expect(rows[1]).toMatch(/^AttentionHost agents.*web-1 reports a problem with 1 service/);
    expect(rows[2]).toMatch(/^AttentionLast snapshot/);
    expect(rows).toContain('OKNodes1 of 1 node healthy');
    expect(rows).toContainEqual(expect.stringMatching(/^OKUnused access.*recording began/));
    await follow(page.getByRole('group', { name: 'Deploy' }), 'Services');
    await waitForRow(page, /^billing-invoices billing Kubernetes billing\/invoices/);
    await waitForRow(page, /^shop-web shop Host group web OK$/);
  });

  browserTest('sees no success for a check that failed, was denied or saw only a part', async (page) => {
    const policy = ['sys/mounts', 'sys/hosts'].map((path) => rule(path, 'read')).join('');
    const denied = rule('sys/services/*', 'read') + rule('sys/service-health', 'deny');
    await page.route('**/v1/sys/hosts?*', (route) => route.fulfill({ status: 500, json: { errors: ['broken'] } }));
    await logIn(page, (await grantPolicy(node.client, 'partial', policy + denied)).token);
    expect(await readChecks(page)).toEqual([
      'Not checkedService healthPermission denied',
      'Not checkedHost agentsbroken',
      expect.stringMatching(/^IncompleteCertificate authorities.*mounts? not fully checked/),
    ]);
    await page.getByText('3 checks could not be completed').waitFor();
  });

  browserTest('takes the YAML of a service that has every kind of setting', async (page) => {
    const from = 'secret/shop/orders';
    await write('sys/services/0123', {
      owner: 'shop',
      runs_on: { hosts: ['edge', 'batch'] },
      env_from: [from],
      env: { PORT: { value: '1.10' }, NULL: { value: 'null' }, KEY: `${from}#key` },
      require: [],
      files: { 'app.conf': { from, template: '  # key: {{key}} \n\n' } },
      allow: { 'secret/data/shop/orders': ['read'] },
      peers: ['shop-web'],
      rollout: { max_parallel: 2 },
    });
    await logIn(page, node.rootToken);
    await open(page, '#/services/0123');
    const yaml = await copy(page, 'the cluster file');
    expect(await runWithClusterFile(node, ['drift'], yaml)).toBe('ok');
    await node.call('DELETE', 'sys/services/0123');
    expect(await runWithClusterFile(node, ['drift'], yaml)).toContain('0123');
  });

  browserTest("sees each host's services, version and last contact", async (page) => {
    await invite(node, 'web', 'web-2');
    await logIn(page, node.rootToken);
    await follow(page, 'Hosts');
    await waitForRow(page, /^web-1 web shop-orders not ready .*shop\/stripe.* shop-web delivered 9\.9\.9 .* ago$/);
    await waitForRow(page, /^web-2 invited web never$/);
    await follow(page, 'shop-web');
    await waitForRow(getRegion(page, 'Hosts'), /^web-1 delivered secret\/shop\/orders/);
  });

  browserTest('sees whom the deletion of a service would deny', async (page) => {
    await logIn(page, node.rootToken);
    await open(page, '#/services/shop-web');
    await page.getByRole('button', { name: 'Delete' }).click();
    await page
      .getByRole('dialog')
      .getByRole('region', { name: 'Affected uses' })
      .getByText('shop-web')
      .first()
      .waitFor();
  });

  browserTest('learns that a policy or role belongs to a service', async (page) => {
    await logIn(page, node.rootToken);
    for (const hash of ['#/access/policy/service%2Fshop-web', '#/access/method/spiffe/role/service-shop-web']) {
      await open(page, hash);
      await follow(page.getByRole('note'), 'shop-web');
      await getRegion(page, 'Check').waitFor();
    }
  });

  browserTest('can apply the YAML of a service instead of creating it', async (page) => {
    await write('sys/namespaces/staging');
    await prepareForServices(node, 'staging/');
    await page.goto(`${node.http}/ui/?namespace=staging`);
    await logIn(page, node.rootToken);
    for (const name of ['Services', 'New service']) await follow(page, name);
    await fill(page, { Name: 'shop-orders', Owner: 'shop', 'Host groups': 'web', 'Path 1': 'secret/shop/orders' });
    await page.getByText('lockstep apply --namespace=staging -f shop-orders.yaml').waitFor();
    const file = await copy(page, 'the cluster file');
    expect(await runWithClusterFile(node, ['apply', '-namespace=staging'], file)).toBe('ok');
    await open(page, '#/services/shop-orders');
    expect(await copy(page, 'the run command')).toBe(
      'lockstep run --namespace=staging --service shop-orders -- COMMAND',
    );
  });

  browserTest('sees the one broken service of 38 first, and no result without a check', async (page) => {
    const { admin } = await createShopTenant(node.client, 'production');
    for (let id = 1; id < 38; id++) await admin.write(`sys/services/shop-app-${id}`, { owner: 'shop', runs_on: job });
    await admin.write('sys/services/shop-worker', { owner: 'shop', runs_on: job, env: { API: 'flat/shop/typo' } });
    await page.goto(`${node.http}/ui/?namespace=production`);
    await logIn(page, node.rootToken);
    await follow(page, 'Services');
    await page.getByText('38 services: 1 failed, 37 OK').waitFor();
    expect(await page.getByRole('row').nth(1).innerText()).toMatch(/shop-worker.*Failed.*flat.shop.typo/s);
    await follow(page, 'Home');
    await page.getByRole('list', { name: 'Status' }).getByText('1 failed, 37 OK').waitFor();
    await page.route('**/v1/sys/service-health?*', (route) => route.abort());
    await follow(page, 'Services');
    await waitForRow(page, /^shop-app-1 .* Not checked$/);
  });

  browserTest('sees a broken service of a child namespace on the home page', async (page) => {
    await logIn(page, node.rootToken);
    expect((await readChecks(page))[0]).toContain('production/shop-worker: ');
  });

  browserTest('says so if the node has no service routes', async (page) => {
    const json = { errors: ['unsupported path: sys/services'] };
    await page.route('**/v1/sys/services?*', (route) => route.fulfill({ status: 404, json }));
    await logIn(page, node.rootToken);
    await waitForTitle(page, 'Home');
    await follow(page, 'Services');
    await page.getByText('Services are not available').waitFor();
  });
});

describe("a developer with only her team's policy", () => {
  browserTest('starts with her broken service, and has a menu in a narrow window', async (page) => {
    await page.setViewportSize({ width: 360, height: 700 });
    await logInWithPassword(page, owner.username, owner.password);
    expect(await readChecks(page)).toEqual([expect.stringMatching(/^AttentionService health1 failed, 2 OK/)]);
    await page.getByText('Your policies do not allow checking: host agents, nodes').waitFor();
    await follow(page, 'shop-orders');
    await waitForTitle(page, 'shop-orders');
    await press(page, 'Menu');
    await follow(page, 'Environments');
    await page.getByRole('navigation', { name: 'Sections' }).waitFor({ state: 'hidden' });
  });

  for (const [kind, inputs, place] of [
    ['Hosts', { 'Host groups': 'edge, batch' }, { hosts: ['batch', 'edge'] }],
    ['Kubernetes', { 'Service account': 'shop/cart' }, { kubernetes: 'shop/cart' }],
    ['GitHub Actions', { Repository: 'example/shop', Branch: 'main' }, job],
    ['GitLab CI', { Repository: 'a/b', Tag: '1.10' }, { gitlab: { repository: 'a/b', tag: '1.10' } }],
  ] as const)
    browserTest(`creates a service on ${kind}, whose YAML plans no change`, async (page) => {
      await logInAsOwner(page);
      await follow(page, 'New service');
      await page.getByLabel('Runs on').selectOption(kind);
      await press(page, 'Add a path');
      const path = 'secret/shop/orders';
      await fill(page, { Name: 'shop-cart', ...inputs, 'Path 1': path, 'Path 2': `${path}#key`, 'Variable 2': 'KEY' });
      await press(page, 'Create');
      await page.getByText('Created shop-cart').waitFor();
      const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Download')]);
      const yaml = readFileSync(await download.path(), 'utf8');
      expect(await runAsOwner('drift', yaml)).toBe('ok');
      if (kind === 'Hosts') expect(await runAsOwner('plan', yaml)).toBe('ok');
      const definition = { owner: 'shop', runs_on: place, env_from: [path], env: { KEY: `${path}#key` } };
      expect(await node.data('GET', 'sys/services/shop-cart')).toMatchObject(definition);
      await node.call('DELETE', 'sys/services/shop-cart');
    });

  browserTest('learns why a service is refused, and replaces none', async (page) => {
    const before = await node.data('GET', 'sys/services/shop-web');
    await logInAsOwner(page);
    await follow(page, 'New service');
    await press(page, 'Add a path');
    for (const [inputs, message] of [
      [{ Name: 'shop-web', 'Host groups': 'batch' }, 'already exists; nothing was changed'],
      [{ Name: 'shop-web/rollout' }, 'lower-case letters'],
      [{ Name: 'shop-new', 'Path 1': 'secret/invoices/smtp' }, 'invoices/smtp'],
      [{ 'Variable 1': 'A', 'Variable 2': 'A' }, 'appears twice'],
    ] as const) {
      await fill(page, inputs);
      await press(page, 'Create');
      await page.getByRole('alert').getByText(message).waitFor();
    }
    expect(await node.data('GET', 'sys/services/shop-web')).toEqual(before);
  });

  browserTest('finds her service, sees why it was denied, and adds the missing secret', async (page) => {
    await logInAsOwner(page);
    const mine = getRegion(page, 'My services');
    await waitForRow(mine, /^shop-orders .* Failed secret secret\/shop\/stripe: the secret does not exist$/);
    expect(await page.locator('main table').getByRole('link').allInnerTexts()).toEqual([
      'shop-orders',
      'shop-deploy',
      'shop-web',
    ]);
    await follow(mine, 'shop-orders');
    const verdict = getRegion(page, 'Check').getByRole('status');
    expect(await verdict.innerText()).toContain('secret/shop/stripe: the secret does not exist');
    await waitForRow(getRegion(page, 'Recent denials'), /read secret\/shop\/stripe on web-1 the secret does not exist/);
    await waitForRow(getRegion(page, 'Secrets'), /^secret\/shop\/stripe ?#key Variable STRIPE_KEY Failed$/);
    await waitForRow(getRegion(page, 'Hosts'), /^web-1 not ready/);

    await press(verdict, 'Add the secret: secret/shop/stripe');
    await page.getByLabel('Value of key').and(page.locator(':focus')).waitFor();
    await press(page, 'Save');
    await page.getByRole('alert').getByText('Enter a value for "key"').waitFor();
    await page.getByLabel('Value of key').fill('made-up-stripe');
    await press(page, 'Save');
    await verdict.getByText('The check found nothing missing').waitFor();
    await waitForRow(getRegion(page, 'Hosts'), /^web-1 delivered/);
    expect(host.read('run/shop-orders/env')).toMatch(/STRIPE_KEY=.?made-up-stripe/);
    // A service that has only KV secrets gets no token.
    expect(await getRegion(page, 'Credentials').innerText()).toContain('0 tokens and 0 leases');
    expect(await copy(page, "the agent's line")).toBe('services: [shop-orders]');
    expect(await page.getByRole('alert').count()).toBe(0);
  });

  browserTest('adds a field without losing others, and replaces a deleted secret', async (page) => {
    for (const name of ['mail', 'gone']) await write(`secret/data/shop/${name}`, { data: { user: 'shop', port: 25 } });
    await node.call('DELETE', 'secret/data/shop/gone');
    const env = {
      MAIL_USER: 'secret/shop/mail#user',
      MAIL_PASSWORD: 'secret/shop/mail#password',
      GONE: 'secret/shop/gone',
    };
    await write('sys/services/shop-mail', { owner: 'shop', runs_on: job, env, require: [] });
    await logInAsOwner(page);
    await follow(page, 'shop-mail');
    for (const row of [/MAIL_USER OK$/, /MAIL_PASSWORD Failed$/]) await waitForRow(getRegion(page, 'Secrets'), row);
    await press(page, 'Add the field: secret/shop/mail');
    await page.getByLabel('Value of password').fill('made-up');
    await write('secret/data/shop/mail', { data: { user: 'changed', port: 25 } });
    await press(page, 'Save');
    await page.getByRole('alert').getByText('there is a newer change to user').waitFor();
    await press(page, 'Save');
    await waitForRow(getRegion(page, 'Secrets'), /MAIL_PASSWORD OK$/);
    expect(await readSecret('shop/mail')).toEqual({ user: 'changed', port: 25, password: 'made-up' });
    await press(page, 'Add the secret: secret/shop/gone');
    await page.getByLabel('Field', { exact: true }).fill('token');
    await page.getByLabel('Value of token').fill('made-up');
    await press(page, 'Save');
    await page.getByText('The check found nothing missing').waitFor();
    expect(await readSecret('shop/gone')).toEqual({ token: 'made-up' });
    expect(await copy(page, "the job's lines")).toMatch(/id-token: write.*run: lockstep run --service shop-mail --/s);
  });

  browserTest('must confirm the removal of a field that a service requires', async (page) => {
    await logInAsOwner(page);
    await open(page, '#/secrets/secret/shop/orders?edit=yes');
    await page.getByLabel('Value of key').fill('');
    const save = page.getByRole('button', { name: /^Save as version/ });
    await save.click();
    await page.getByRole('alert').getByText('the field "key"').waitFor();
    await page.getByLabel('Save although this breaks a service').check();
    await save.click();
    await expect.poll(() => readSecret('shop/orders')).toEqual({ key: '' });
    await write('secret/rollback/shop/orders', { version: 1 });
  });

  browserTest('fills a required field that a write has emptied', async (page) => {
    await write('secret/data/shop/emptied', { data: { key: 'made-up' } });
    await write('sys/services/shop-emptied', { owner: 'shop', runs_on: job, env: { KEY: 'secret/shop/emptied#key' } });
    await write('secret/data/shop/emptied', { data: { key: '' }, options: { force: true } });
    await logInAsOwner(page);
    await follow(page, 'shop-emptied');
    await press(page, 'Add the field: secret/shop/emptied');
    await page.getByLabel('Value of key').fill('made-up-new');
    await press(page, 'Save');
    await page.getByText('The check found nothing missing').waitFor({ timeout: 10_000 });
    expect(await readSecret('shop/emptied')).toEqual({ key: 'made-up-new' });
    await node.data('DELETE', 'sys/services/shop-emptied');
  });

  browserTest('does not replace a field that someone has added meanwhile, also in a narrow window', async (page) => {
    await write('sys/services/shop-race', { owner: 'shop', runs_on: job, env: { KEY: 'secret/shop/race#key' } });
    await page.setViewportSize({ width: 360, height: 700 });
    await logInAsOwner(page);
    await follow(page, 'shop-race');
    await getRegion(page, 'Credentials').waitFor();
    await getRegion(page, 'Check').getByRole('button').click();
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360);
    await page.getByLabel('Value of key').fill('mine');
    await write('secret/data/shop/race', { data: { key: 'theirs' } });
    await press(page, 'Save');
    await page.getByRole('alert').getByText('there is a newer change to key').waitFor();
    await press(page, 'Save');
    expect(await page.getByLabel('Replace the newer change').and(page.locator(':invalid')).count()).toBe(1);
    expect(await readSecret('shop/race')).toEqual({ key: 'theirs' });
  });
});

browserTest('rolls back a halted rollout, but not over a later write', async (page) => {
  const path = 'sys/services/shop-halted';
  const declare = (env: JsonFields) => write(path, { owner: 'shop', runs_on: { hosts: 'canary' }, env });
  const put = (data: JsonFields) => write('secret/data/shop/halted', { data });
  await put({ key: 'good' });
  await declare({ KEY: 'secret/shop/halted#key' });
  const agent = await enrollHost(node.client, 'canary-1', [], 'canary');
  const send = (body: JsonFields) => agent.write(`${path}/rollout`, body, 'data.id');
  const revision = await send({ revision: '' });
  const halt = async (): Promise<void> => {
    await send({ revision, trial: await send({ revision }), result: 'failed', error: 'the health check failed' });
    await send({ revision });
  };
  await put({ key: 'typo' });
  await halt();
  await logInAsOwner(page);
  await follow(page, 'shop-halted');
  await press(page, 'Roll back');
  const dialog = page.getByRole('dialog');
  await dialog.waitFor();
  await put({ key: 'typo', other: 'later' });
  await press(dialog, 'Roll back');
  await dialog.getByText('someone has changed this').waitFor();
  expect(await readSecret('shop/halted')).toEqual({ key: 'typo', other: 'later' });

  // Each definition requires a field that only its own version of the secret has.
  await declare({ KEY: 'secret/shop/halted#other' });
  await put({ other: 'later' });
  await halt();
  await press(dialog, 'Cancel');
  await page.getByText('the definition, from version 1 to 2').waitFor();
  await press(page, 'Roll back');
  await press(dialog, 'Roll back');
  await getRegion(page, 'Rollout').waitFor({ state: 'detached' });
  expect(await readSecret('shop/halted')).toEqual({ key: 'good' });
  expect(await node.data('GET', path)).toMatchObject({ version: 3, env: { KEY: 'secret/shop/halted#key' } });
  await node.call('DELETE', path);
});

browserTest('shows the hosts that have enrolled themselves, their rule and the barred ones', async (page) => {
  const platform = new Platform();
  await platform.enable(node.client, 'cloud', ['web']);
  await write('sys/enrollment-rules/scaled', { auth_mount: 'cloud', role: 'web', remove_after: '30m' });
  for (const name of ['i-1', 'i-2']) await enroll(node.client, 'scaled', { jwt: platform.sign(name) });
  await write('sys/hosts/groups/scaled/remove', { name: 'i-2' });
  await page.clock.install();
  await logIn(page, node.rootToken);
  await open(page, '#/hosts');
  await waitForRow(page, /^i-1 scaled enrolled itself/);
  await page.getByText('Machines that enroll themselves').click();
  await waitForRow(page, /^scaled cloud web 2000 after 30 minutes$/);
  await waitForRow(page, /^i-2 lockstep host allow i-2$/);
  await write('sys/hosts/groups/scaled/remove', { name: 'i-1' });
  await write('sys/enrollment-rules/scaled', { auth_mount: 'cloud', role: 'web', remove_after: '45m' });
  await page.clock.fastForward(30_000);
  page.setDefaultTimeout(shortWaitTimeoutMs);
  await waitForRow(page, /^scaled cloud web 2000 after 45 minutes$/);
  await waitForRow(page, /^i-1 lockstep host allow i-1$/);
});

browserTest('marks only the fields that cause a failure', async (page) => {
  const { admin } = await createShopTenant(node.client, 'fields');
  await admin.write('sys/policies/acl/shop', { policy: rule('*', 'read') });
  await admin.write('sys/mounts/database', { type: 'database' });
  await admin.write('database/config/main', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: 'postgresql://{{username}}:{{password}}@127.0.0.1:1/shop?sslmode=verify-full',
    username: 'admin',
    password: 'made-up',
    allowed_roles: ['r'],
    verify_connection: false,
  });
  await admin.write('database/roles/r', { db_name: 'main', creation_statements: ['CREATE ROLE "{{name}}"'] });
  await admin.write('flat/mail', { host: 'mail', key: '' });
  await admin.write('flat/tuning', { level: '1', LD_PRELOAD: '/tmp/a.so' });
  const env = {
    DB_USER: 'database/creds/r#username',
    DB_PASS: 'database/creds/r#passwd',
    MAIL_HOST: 'flat/mail#host',
    MAIL_KEY: 'flat/mail#key',
    LEVEL: 'flat/tuning#level',
  };
  await admin.write('sys/services/shop-api', {
    owner: 'shop',
    runs_on: job,
    env,
    env_from: ['flat/tuning'],
    require: ['MAIL_KEY'],
  });
  await page.goto(`${node.http}/ui/?namespace=fields#/services/shop-api`);
  await logIn(page, node.rootToken);
  const secrets = getRegion(page, 'Secrets');
  await waitForRow(secrets, /DB_PASS Failed$/);
  const rows = (await secrets.getByRole('row').allInnerTexts()).slice(1);
  expect(
    rows
      .map((row) =>
        row
          .replace(/.*Variables?/s, '')
          .trim()
          .replace(/\s+/, ' '),
      )
      .sort(),
  ).toEqual(['* Failed', 'DB_PASS Failed', 'DB_USER', 'LEVEL OK', 'MAIL_HOST OK', 'MAIL_KEY Failed']);
});

browserTest("lists a developer's services before 1,000 others, without a request for each", async (page) => {
  for (let id = 0; id < 1_000; id += 1) await write(`sys/services/app-${id}`, { owner: 'billing', runs_on: job });
  await write('sys/policies/acl/viewer', { policy: 'path "sys/services/*" { capabilities = ["read"] }' });
  await write(`auth/userpass/users/${owner.username}`, { token_policies: 'viewer' });
  const checked = new Set<string>();
  page.on('request', (request) => request.url().includes('/check') && checked.add(request.url()));
  await logInAsOwner(page);
  expect(await page.getByRole('heading', { level: 2 }).allInnerTexts()).toEqual([
    'My services 5',
    'Other services 1,001',
  ]);
  // Each request checks for two seconds, so a slow machine needs more requests. Each step has its own deadline.
  const countUnchecked = async (): Promise<number> => {
    const summary = await page.getByText(/^1,006 services: /).innerText();
    return Number(/(\d+) not checked/.exec(summary.replaceAll(',', ''))?.[1] ?? 0);
  };
  for (let left = await countUnchecked(); left > 0; left = await countUnchecked())
    await expect.poll(countUnchecked, { interval: 500 }).toBeLessThan(left);
  const others = getRegion(page, 'Other services');
  await others.getByRole('searchbox').fill('app-999');
  await waitForRow(others, /^app-999 .* OK$/);
  expect(checked.size).toBe(0);
  await others.getByRole('searchbox').fill('kubernetes');
  await follow(others, 'billing-invoices');
  await waitForRow(getRegion(page, 'Secrets'), /^secret\/invoices\/smtp File smtp\.json OK$/);
  expect(await copy(page, 'the volume')).toContain('volumeAttributes: { service: billing-invoices }');
});
