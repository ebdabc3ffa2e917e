// Reviews access in a real browser, and contains a principal. The later tests change what the earlier ones read.
import { readFile } from 'node:fs/promises';
import { asObject, asString } from '@lockstep/console/api/fields';
import { type DevPostgresql, enableDatabaseEngine, startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { nextBasePort } from '../support/cluster/ports.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../support/cluster/test-node.ts';
import { findChromium, logIn, openBrowser, openSeparateConsolePage } from './browser.ts';
import { type SeededAccess, seedAccess } from './seed-access.ts';

const executable = findChromium();
const workload = 'spiffe://example.org/payments';
const secret = 'secret/data/payments/stripe';
let node: TestNode;
let browser: Browser;
let database: DevPostgresql;
let tokens: SeededAccess['tokens'];
let databaseUser: string;

const write = (path: string, body: JsonFields = {}) => node.data('POST', path, body);
const readStatus = async (token: string): Promise<number> => (await node.call('GET', secret, { token })).status;

async function createToken(policy: string): Promise<string> {
  const { body } = await node.call('POST', 'auth/token/create', { body: { policies: [policy] } });
  return asString(asObject(body['auth'])['client_token']);
}

beforeAll(async () => {
  if (executable === undefined) return;
  [node, browser] = await Promise.all([startTestNode({ hasTls: true }), openBrowser(executable)]);
  const started = await startDevPostgresql(nextBasePort());
  if ('missing' in started) throw new Error(started.missing);
  database = started;
  await enableDatabaseEngine(
    { caFile: node.caFile, rootToken: node.rootToken, waitForLeader: async () => node },
    database,
  );
  await write('sys/mounts/secret', { type: 'kv-v2' });
  ({ tokens } = await seedAccess(node));
  const { body } = await node.call('GET', 'database/creds/app', { token: tokens['web-2'] });
  databaseUser = asString(asObject(body['data'])['username']);
});
afterAll(async () => {
  await browser?.close();
  await node?.close();
  await database?.stop();
});

/** Runs a test in a new browser profile. `urls` collects the page's requests. */
function browserTest(
  name: string,
  test: (page: Page, urls: string[]) => Promise<void>,
  getToken = () => node.rootToken,
): void {
  it(name, async (context) => {
    if (executable === undefined) context.skip('chromium is not installed');
    const { page, errors } = await openSeparateConsolePage(browser, node.http);
    context.onTestFinished(() => page.context().close());
    const urls: string[] = [];
    page.on('request', (request) => urls.push(request.url()));
    await logIn(page, getToken());
    await test(page, urls);
    expect(errors).toEqual([]);
  });
}

const open = (page: Page, hash: string) => page.evaluate(`location.hash = ${JSON.stringify(hash)}`);
const follow = (within: Page | Locator, name: string) =>
  within.getByRole('link', { name, exact: true }).first().click();
const press = (within: Page | Locator, name: string) => within.getByRole('button', { name, exact: true }).click();
const getRegion = (page: Page, name: string): Locator => page.getByRole('region', { name, exact: true });
const waitForTitle = (page: Page, name: string) => page.getByRole('heading', { level: 1, name }).waitFor();

/** Lists the links on the way from a diagram's root to the node of `name`. */
async function traceDiagram(page: Page, name: string): Promise<string[]> {
  const link = page.getByRole('figure').getByRole('link', { name, exact: true });
  await link.waitFor();
  return await link.locator('xpath=ancestor::li/div//a').allInnerTexts();
}

describe('the access reports', () => {
  browserTest('lead from a secret to a reader, and on to all that the reader holds', async (page) => {
    await open(page, '#/secrets/secret/payments/stripe');
    const outdated = await getRegion(page, 'Who has not read version 2').innerText();
    expect(outdated).toContain(`${workload} on web-2`);
    expect(outdated).not.toContain('web-1');
    expect(await page.getByRole('note', { name: 'Evidence' }).innerText()).toMatch(/recorded in .* without gaps/);
    await follow(getRegion(page, 'Who did'), workload);
    const holds = await getRegion(page, 'Holds').innerText();
    expect(holds).toContain(databaseUser);
    for (const token of [tokens['web-1'], tokens['web-2']])
      expect(holds).toContain((await write('auth/token/lookup', { token }))['accessor']);
    await follow(getRegion(page, 'Has done'), 'secret/payments/stripe');
    await follow(page, 'Open the secret');
    await page.getByRole('button', { name: 'Show key' }).waitFor();
  });

  browserTest('link an author to her groups, policies and settings, also in a narrow window', async (page) => {
    await page.setViewportSize({ width: 360, height: 700 });
    await open(page, '#/secrets/secret/payments/stripe');
    expect(await traceDiagram(page, 'grace')).toEqual(['finance', 'accounting', 'treasury', 'grace']);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360);
    await page.locator('.versions > li').first().getByRole('link', { name: 'grace' }).click();
    await waitForTitle(page, 'grace');
    expect(await traceDiagram(page, 'finance')).toEqual(['treasury', 'accounting', 'finance']);
    await follow(page, 'Settings');
    await page.getByRole('button', { name: 'Save' }).waitFor();
    await follow(page, 'Access report');
    await follow(page, 'finance');
    await follow(getRegion(page, 'Who has it'), 'accounting');
    await follow(getRegion(page, 'Members'), 'linus');
    await waitForTitle(page, 'linus');
  });

  browserTest('find the holder of a token without putting the token in a URL', async (page, urls) => {
    await open(page, '#/access');
    await page.getByLabel('Secret, principal or credential').fill(tokens.linus);
    await press(page, 'Look up');
    await waitForTitle(page, 'linus');
    expect([...urls, page.url()].join()).not.toContain(tokens.linus);
  });

  browserTest('find the host that obtained a database user', async (page) => {
    await open(page, '#/access');
    await page.getByLabel('Secret, principal or credential').fill(databaseUser);
    await press(page, 'Look up');
    await follow(page.getByRole('status').filter({ hasText: workload }), 'web-2');
    await waitForTitle(page, 'web-2');
  });

  browserTest('page through and filter more principals than one response has', async (page) => {
    await write('sys/policies/acl/fleet', { policy: 'path "secret/data/fleet" { capabilities = ["read"] }' });
    for (let id = 100; id < 230; id += 1) await write(`auth/approle/role/node-${id}`, { token_policies: 'fleet' });
    await open(page, '#/access/path/secret%2Ffleet');
    const region = getRegion(page, 'Who can');
    await press(region, 'Next');
    await region.getByText(/^11–20 of 13\d$/).waitFor();
    expect(await region.getByRole('link', { name: 'node-' }).count()).toBe(10);
    await region.getByRole('searchbox').fill('node-229');
    await follow(region, 'node-229');
    await follow(page, 'Settings');
    await page.getByRole('button', { name: 'Save' }).waitFor();
  });

  browserTest('show who can obtain the access of a role', async (page) => {
    await write('sys/policies/acl/ledger', { policy: 'path "secret/data/ledger" { capabilities = ["read"] }' });
    await write('auth/approle/role/ledger', { token_policies: 'ledger' });
    await write('sys/policies/acl/issue', {
      policy: 'path "auth/approle/role/ledger/secret-id" { capabilities = ["update"] }',
    });
    await write('identity/group/name/issuers', { policies: 'issue' });
    await open(page, '#/access/path/secret%2Fledger');
    await follow(getRegion(page, 'Access through another principal'), 'issuers');
    await getRegion(page, 'Can become').getByText('only if it knows the role ID').waitFor();
  });

  browserTest('switch to the namespace of a linked object', async (page) => {
    await write('sys/namespaces/shop');
    await write('shop/identity/entity/name/clerk', { policies: ['absent'] });
    await open(page, '#/access/unused');
    await follow(getRegion(page, 'Policies that do not exist'), 'clerk');
    await getRegion(page, 'Policies').getByText('does not exist').waitFor();
    expect(page.url()).toContain('?namespace=shop#');
  });

  browserTest(
    'are neither requested nor shown without permission',
    async (page, urls) => {
      await open(page, '#/secrets/secret/payments/stripe');
      await page.getByRole('button', { name: 'Show key' }).waitFor();
      expect(await page.locator('main').innerText()).not.toMatch(/Who|readers|access/);
      expect(urls.filter((url) => /sys\/(access\/|containment|secret-rotations)/.test(url))).toEqual([]);
    },
    () => tokens.linus,
  );
});

describe('the home page', () => {
  browserTest('reads the unused objects once, and does not call an unrecorded one unused', async (page, urls) => {
    const warning = page.getByText('The role "reports" names the unknown policy "paymnets"');
    await follow(page, 'Home');
    await warning.waitFor();
    await follow(page, 'Secrets');
    await waitForTitle(page, 'Secrets');
    await follow(page, 'Home');
    await warning.waitFor();
    expect(urls.filter((url) => url.includes('sys/access/unused'))).toHaveLength(1);
    await follow(page, 'Unused access');
    await getRegion(page, 'Secrets').getByText('secret/archive/fax').waitFor();
    expect(await page.locator('main').innerText()).not.toContain('Not used');
  });

  browserTest('lists a secret whose rotation date has passed', async (page) => {
    await follow(page, 'Home');
    await follow(page.getByRole('list', { name: 'Status' }), 'Secret rotation');
    await follow(page, 'secret/archive/fax');
    await page.getByText('Rotation is due in 6 days').waitFor();
    await press(page, 'Set rotation date');
    await page.getByLabel('Rotation period', { exact: true }).fill('1s');
    await press(page, 'Save');
    await page.getByText('Rotation is overdue').waitFor();
    await follow(page, 'Home');
    await page.getByText('overdue for rotation: secret/archive/fax').waitFor();
  });
});

describe('searches and leases', () => {
  browserTest('accept both spellings of a path, and link to the host', async (page) => {
    await open(page, `#/find?q=${secret}`);
    await page.getByRole('link', { name: 'secret/payments/stripe' }).waitFor();
    await page.getByText('Searched for secret/payments/stripe').waitFor();
    await open(page, '#/audit?path=secret/payments/stripe');
    await page.getByText(`Searched for ${secret}, and the same name under metadata/`).waitFor();
    await follow(page.getByRole('row', { name: workload }), 'web-1');
    await waitForTitle(page, 'web-1');
    await open(page, '#/credentials?below=database/');
    await follow(page.getByRole('listitem').filter({ hasText: databaseUser }), 'web-2');
    await getRegion(page, 'Holds').getByText(databaseUser).waitFor();
  });
});

describe('a change', () => {
  browserTest('that deletes something first names the callers that depend on it', async (page) => {
    for (const [hash, button, caller] of [
      ['#/access/policy/payments', 'Delete', 'web-2'],
      ['#/identity/entity%2Fname/grace', 'Delete', 'grace'],
      ['#/access/method/spiffe/role/payments', 'Delete', 'web-2'],
      ['#/identity/group%2Fname/treasury', 'Delete', 'grace'],
      ['#/engines/database/-settings', 'Disable this mount', 'web-2'],
      ['#/secrets/secret/payments/stripe', 'Delete latest version', 'web-2'],
      ['#/secrets/secret/payments/stripe', 'Delete version 2', 'web-1'],
    ] as const) {
      await open(page, hash);
      await press(page, button);
      expect(await getRegion(page, 'Affected uses').innerText(), hash).toContain(caller);
      await press(page.getByRole('dialog'), 'Cancel');
    }
  });

  browserTest('waits for the check, and reports its failure', async (page) => {
    const failure = Promise.withResolvers<void>();
    await page.route('**/sys/access/impact', (route) => failure.promise.then(() => route.abort()));
    await open(page, '#/access/policy/payments');
    await press(page, 'Delete');
    const confirm = page.getByRole('dialog').getByRole('button', { name: 'Delete' });
    expect(await confirm.isDisabled()).toBe(true);
    failure.resolve();
    await page.getByRole('alert').getByText('The check failed').waitFor();
    expect(await confirm.isDisabled()).toBe(false);
  });

  browserTest('of a policy names the denied callers, and its tightened text denies none', async (page) => {
    await open(page, '#/access/policy/payments');
    await page.getByLabel("The policy's rules").fill('path "database/creds/app" { capabilities = ["read"] }');
    await press(page, 'Save');
    await page.getByText('This change affects 2 callers').waitFor();
    await press(page, 'Cancel');
    await follow(page, 'Tighten');
    await page.getByRole('row', { name: /archive.* removed/ }).waitFor();
    await press(page, 'Save');
    await page.getByText('No recorded use would be denied').waitFor();
    await press(page.getByRole('dialog'), 'Save');
    await waitForTitle(page, 'Access');
    expect((await node.data('GET', 'sys/policies/acl/payments'))['policy']).not.toContain('archive');
    expect(await readStatus(tokens['web-1'])).toBe(200);
  });
});

describe('a containment', () => {
  async function confirm(page: Page, label: string): Promise<void> {
    await press(page, label);
    await press(page.getByRole('dialog'), label);
  }

  browserTest('cuts off a host after a dry run, lists what it read, and releases it', async (page) => {
    await open(page, '#/identity');
    await page.getByRole('link', { name: 'web-2' }).click();
    await follow(page, 'Contain or offboard');
    await page.getByLabel('Reason').fill('stolen disk');
    await press(page, 'Dry run');
    await getRegion(page, 'To revoke').getByText(databaseUser).waitFor();
    expect(await readStatus(tokens['web-2'])).toBe(200);
    await confirm(page, 'Contain');
    await page.getByText(/^Revoked: 2 tokens/).waitFor();
    expect([await readStatus(tokens['web-1']), await readStatus(tokens['web-2'])]).toEqual([200, 403]);
    await getRegion(page, 'Replace').getByRole('link', { name: 'payments/stripe' }).waitFor();
    await getRegion(page, 'Replace').getByText('not written since the block').waitFor();

    await follow(page, 'Home');
    await page.getByText('No revocation is outstanding').waitFor();
    await write(secret, { data: { key: 'made-up-3' } });
    await follow(page, 'Containments');
    await follow(page.getByRole('row', { name: 'Blocked' }), 'web-2');
    await getRegion(page, 'Replace').getByText('written after the block').waitFor();
    await press(page, 'Release');
    await page.getByRole('dialog').getByText('auth/corp').waitFor();
    await press(page.getByRole('dialog'), 'Release');
    await page.getByRole('status').getByText('Released', { exact: true }).waitFor();
    const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Export incident record')]);
    expect(JSON.parse(await readFile(await download.path(), 'utf8'))).toMatchObject({
      containment: { name: 'entity:web-2', reason: 'stolen disk' },
      replace: { items: [{ path: secret, is_written_after_block: true }] },
      valid_elsewhere: { total: 1 },
    });
    expect(await readStatus(tokens['web-2'])).toBe(403);
  });

  browserTest('offboards a person and spares her secret ID, but only after a new dry run', async (page) => {
    await open(page, '#/access/contain/grace');
    await press(page, 'Dry run');
    await page.getByText('1 credential that others may be using').waitFor();
    await page.getByLabel('Situation').selectOption('offboard');
    await getRegion(page, 'Dry run').waitFor({ state: 'detached' });
    await press(page, 'Dry run');
    await page.getByText('It spares 1 secret ID').waitFor();
    await confirm(page, 'Offboard');
    await page.getByText('Revoked: 1 token.').waitFor();
    expect(await readStatus(tokens.grace)).toBe(403);
    expect((await node.data('LIST', 'auth/approle/role/reports/secret-id'))['keys']).toHaveLength(1);
    await follow(page, 'grace');
    await follow(page, 'Contained: see the status');
  });

  browserTest(
    'starts from a leaked token, keeps it out of URLs, and rotates the account that it read',
    async (page, urls) => {
      const account = 'database/static-creds/ledger';
      const { username } = await node.data('GET', 'database/creds/app');
      await write('database/config/postgresql', { allowed_roles: 'app,ledger' });
      await write('database/static-roles/ledger', { db_name: 'postgresql', username, rotation_period: '24h' });
      await write('sys/policies/acl/ledger', { policy: `path "${account}" { capabilities = ["read"] }` });
      const token = await createToken('ledger');
      const { password } = asObject((await node.call('GET', account, { token })).body['data']);
      await open(page, '#/access/contain/nobody');
      await press(page, 'Dry run');
      await page.getByRole('alert').waitFor();
      await page.getByLabel('Principal or credential').fill(token);
      await press(page, 'Dry run');
      await confirm(page, 'Contain');
      await page.getByText('Revoked: 1 token.').waitFor();
      expect((await node.call('GET', account, { token })).status).toBe(403);
      await confirm(page, 'Rotate static accounts');
      await page.getByText(`Rotated ${account}.`).waitFor();
      expect((await node.data('GET', account))['password']).not.toBe(password);
      expect([...urls, page.url(), await page.content()].join()).not.toContain(token);
    },
  );
});
