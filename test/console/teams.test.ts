// A member and a lead use their team's page in a real browser. The later tests continue with the pages of the first.
import { readFileSync } from 'node:fs';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { accept, hire, invite, password } from '../integration/access/team-people/people.fixture.ts';
import { createShop } from '../integration/access/teams/teams.fixture.ts';
import { logInWithJwt, prepareNamespace, rule } from '../integration/workloads/services/team.fixture.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { waitTimeoutMs } from '../support/wait.ts';
import {
  closeOnlyCopy,
  type ConsolePage,
  findChromium,
  logIn,
  logInWithPassword,
  openBrowser,
  openSeparateConsolePage,
} from './browser.ts';

const executable = findChromium();
let node: TestNode;
let browser: Browser;
let lead: ConsolePage;
let member: ConsolePage;
const denied: string[] = [];

beforeAll(async () => {
  if (executable === undefined) return;
  [node, browser] = await Promise.all([startTestNode(), openBrowser(executable)]);
  const root = node.client;
  await prepareNamespace(root);
  await root.write('sys/teams/shop', {});
  const ann = await hire(root, 'ann', { lead: true });
  await hire(ann, 'mia');
  await ann.write('secret/data/shop/dev/orders', { data: { DB_HOST: 'db1', SEARCH_URL: 'search' } });
  await ann.write('secret/data/shop/staging/orders', { data: { DB_HOST: 'db2', SEARCH_URL: 'search' } });
  await ann.write('secret/data/shop/production/orders', { data: { DB_HOST: 'db3' } });
  await ann.write('sys/services/shop-staging-orders', {
    env_from: ['secret/shop/staging/orders'],
    runs_on: { hosts: 'shop-staging-web' },
  });
  [lead, member] = await Promise.all([openPage(), openPage()]);
  await logInWithPassword(lead.page, 'ann', password);
  await logInWithPassword(member.page, 'mia', password);
  await member.page.getByRole('navigation', { name: 'Sections' }).waitFor();
  member.page.on('response', (response) => {
    if (response.status() === 403) denied.push(response.url());
  });
});
beforeEach(({ skip }) => skip(executable === undefined, 'chromium is not installed'));
afterEach(() => expect([lead, member].flatMap((one) => one?.errors ?? [])).toEqual([]));
afterAll(async () => {
  await browser?.close();
  await node?.close();
});

async function openPage(): Promise<ConsolePage> {
  const opened = await openSeparateConsolePage(browser, node.http);
  opened.page.setDefaultTimeout(9_000);
  return opened;
}
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const follow = (page: Page, name: string) => page.getByRole('link', { name, exact: true }).click();

test('a member starts at her team, and compares the values that she may read', async () => {
  const { page } = member;
  await page.getByRole('row', { name: 'SEARCH_URL Present Present Missing' }).waitFor();
  await page.getByRole('group', { name: 'staging' }).getByText('shop-staging-orders').waitFor();
  expect(await page.locator('body').innerText()).not.toMatch(/polic|entity|owner|mount|spiffe/i);
  await press(page, 'Compare values of orders');
  await page
    .getByRole('dialog')
    .getByRole('row', { name: /^DB_HOST .* changed$/ })
    .waitFor();
  expect(await page.getByRole('dialog').innerText()).not.toMatch(/production|SEARCH_URL|db1/);
  await press(page, 'Done');
});

test('a member meets no denial in the navigation or at a protected secret', async () => {
  const { page } = member;
  await follow(page, '1 key');
  await page.getByText('This environment is protected').waitFor();
  for (const link of await page.getByRole('navigation', { name: 'Sections' }).getByRole('link').all()) {
    await link.click();
    await page.locator('main h1').waitFor();
    await expect.poll(() => page.locator('.reading').count(), { timeout: 9_000 }).toBe(0);
  }
  await follow(page, 'Teams');
  await follow(page, 'Certificates');
  await follow(page, 'Issuers');
  await page.getByRole('columnheader', { name: 'Issuer' }).waitFor();
  await follow(page, 'Teams');
  await follow(page, 'shop-staging-orders');
  await page.getByText('Recent denials').waitFor();
  await follow(page, 'Teams');
  expect(denied).toEqual([]);
});

test('a member asks for production once, and reads it after the approval', async () => {
  await press(member.page, 'Request access');
  await member.page.getByLabel('Reason').fill('Repair <b>an order</b>');
  await member.page.getByRole('button', { name: 'Send request' }).dblclick();
  await lead.page.getByText('Repair <b>an order</b>').waitFor();
  await press(lead.page, "Approve mia's access to shop-production");
  await press(lead.page, 'Approve');
  await lead.page.getByRole('row', { name: /Active/ }).waitFor();
  await follow(member.page, '1 key');
  await press(member.page, 'Show DB_HOST');
  await member.page.getByText('db3').waitFor();
  expect(denied).toEqual([]);
});

test('a lead invites a person, and sees what to replace after a removal', async () => {
  const { page } = lead;
  await press(page, 'Add a person');
  await page.getByRole('textbox', { name: 'Name' }).fill('sam');
  await press(page, 'Add');
  await press(page, 'Show the invitation');
  const link = await page.locator('dialog code').innerText();
  await closeOnlyCopy(page);
  const sam = (await openPage()).page;
  await sam.goto(link);
  await sam.locator('input[autocomplete=new-password]').first().waitFor();
  for (const input of await sam.locator('input[type=password]').all()) await input.fill(password);
  await sam.locator('button[type=submit]').click();
  await sam.getByText('You are a member of this team').waitFor();

  await press(page, 'Remove sam');
  await press(page, 'Remove');
  await page.getByText('someone has changed this').waitFor();
  await press(page, 'Cancel');
  await press(page, 'Remove mia');
  await press(page, 'Remove');
  await page.getByRole('region', { name: 'Replace' }).getByText('secret/shop/staging/orders').waitFor();
});

test('a lead who is added as a member is told that she remains a lead', async () => {
  const { page } = await openPage();
  await logInWithPassword(page, 'ann', password);
  // The first addition changes a group, and the second changes nothing.
  for (let round = 0; round < 2; round += 1) {
    await press(page, 'Add a person');
    await page.getByRole('textbox', { name: 'Name' }).fill('ann');
    await press(page, 'Add');
    await page.getByRole('dialog', { name: 'ann remains a lead' }).waitFor();
    await press(page, 'Done');
  }
});

test('a lead is told the role that results from an addition', async () => {
  await invite(node.client, 'lou', { lead: true });
  const { page } = await openPage();
  await logInWithPassword(page, 'ann', password);
  await press(page, 'Add a person');
  await page.getByRole('textbox', { name: 'Name' }).fill('Ann');
  await press(page, 'Add');
  await page.getByRole('dialog', { name: 'Ann remains a lead' }).waitFor();
  await press(page, 'Done');
  await press(page, 'Add a person');
  await page.getByRole('textbox', { name: 'Name' }).fill('lou');
  await page.getByLabel('Replace the invitation of lou').check();
  await press(page, 'Add');
  await page.getByText('lou will be a member of shop').waitFor();
  await closeOnlyCopy(page);
  await page.getByRole('row', { name: /^lou invited member/ }).waitFor();
});

test("a card says why a service's check has failed", async () => {
  const { page } = await openPage();
  await logInWithPassword(page, 'ann', password);
  await page.getByRole('group', { name: 'staging' }).getByText('no host is enrolled').waitFor();
});

test('a lead must agree before an invitation replaces an earlier one', async () => {
  const earlier = await invite(node.client, 'zoe');
  const { page } = await openPage();
  await logInWithPassword(page, 'ann', password);
  await press(page, 'Add a person');
  await page.getByRole('textbox', { name: 'Name' }).fill(' Zoe');
  await press(page, 'Add');
  await page.getByLabel('Replace the invitation of zoe').check();
  await press(page, 'Add');
  await page.getByRole('dialog', { name: 'Invited zoe' }).waitFor();
  expect(await accept(node.client, 'zoe', earlier)).toBe(400);
});

test('an open page shows that an environment has become protected', async () => {
  await node.client.write('sys/teams/lab', { environments: { dev: { open: true } } });
  await hire(node.client, 'kim', {}, 'lab');
  const { page } = await openPage();
  await page.clock.install();
  await logInWithPassword(page, 'kim', password);
  const card = page.getByRole('group', { name: 'dev' });
  await expect.poll(() => card.innerText(), { timeout: 9_000 }).toMatch(/Open.*Services\s+None\s+Hosts\s+None/s);
  await node.client.write('sys/teams/lab', { environments: { dev: {} } });
  await page.clock.fastForward(30_000);
  await expect.poll(() => card.innerText(), { timeout: 9_000 }).toMatch(/Protected.*Hosts\s+You may not see them/s);
});

test('a person whose rights come from a team is not said to have no policy', async () => {
  const { page } = await openPage();
  await logInWithPassword(page, 'ann', password);
  await follow(page, 'secret/shop/dev/');
  await follow(page, 'orders');
  const uses = page.getByRole('region', { name: 'Who did' });
  await uses.getByRole('row', { name: /^ann/ }).first().waitFor();
  expect(await uses.innerText()).not.toContain('no policy');
});

test('a lead who removes herself sees the result, although her login is deleted', async () => {
  await hire(node.client, 'eva', { lead: true });
  const { page } = await openPage();
  await logInWithPassword(page, 'eva', password);
  await press(page, 'Remove eva');
  await page.getByRole('dialog', { name: 'Remove yourself from shop?' }).waitFor();
  await press(page, 'Remove');
  await page.getByRole('heading', { name: /^Log in to/ }).waitFor();
  const result = await page.getByRole('status').first().innerText();
  expect(result).toMatch(/^Removed eva from shop\. .*The login is deleted\./);
  const [, path, id] = /lockstep read (\S+) id=(\S+)/.exec(result) ?? [];
  expect(await node.client.status('GET', `${path}?id=${id}`)).toBe(200);
});

test('a lead who removes herself and keeps her login is no longer shown as a lead', async () => {
  await hire(node.client, 'ida', { lead: true });
  await node.client.write('sys/teams/depot', {});
  await node.client.write('sys/teams/depot/people/add', { name: 'ida' });
  const { page } = await openPage();
  await logInWithPassword(page, 'ida', password);
  await page.getByRole('link', { name: /^shop/ }).click();
  await press(page, 'Remove ida');
  await press(page, 'Remove');
  await page.getByRole('dialog').getByText('lockstep read sys/teams/shop/people/exposures id=').waitFor();
  await press(page, 'Done');
  await page.getByText('You can see no team named shop').waitFor();
});

test('"Unused access" does not tell a member that there are none of the objects that she may not see', async () => {
  await node.client.write('auth/approle/role/idle', {});
  await hire(node.client, 'joe');
  const { page } = await openPage();
  await logInWithPassword(page, 'joe', password);
  await follow(page, 'Teams');
  await page.evaluate("location.hash = '#/access/unused'");
  expect(await page.getByRole('region', { name: 'Login roles' }).innerText()).toContain('None that you may see.');
});

test('a derived policy and group are read-only', async () => {
  const { page } = await openPage();
  await logIn(page, node.rootToken);
  for (const link of ['access/policy/team%2Fshop-dev', 'identity/group%2Fname/shop-leads']) {
    await follow(page, 'Teams');
    await page.goto(`${node.http}/ui/#/${link}`);
    await page.getByText('This is read-only').waitFor();
    await expect.poll(() => page.locator('.reading').count()).toBe(0);
    expect(await page.getByRole('button', { name: /^(Save|Delete)$/ }).count()).toBe(0);
  }
});

test('a team with 1,000 secrets costs a bounded number of requests, and no value is read', async () => {
  const write = (at: number) => node.client.write(`secret/data/shop/dev/s${at}`, { data: { KEY: 'made-up' } });
  for (let from = 1; from < 1_000; from += 111)
    await Promise.all(Array.from({ length: 111 }, (_, at) => write(from + at)));
  const { page } = lead;
  // The grid appears only after its 150 requests.
  page.setDefaultTimeout(waitTimeoutMs);
  const paths: string[] = [];
  page.on('request', (request) => paths.push(new URL(request.url()).pathname));
  await page.reload();
  await page.getByText('Secrets 1 to 50 of 1,000').waitFor();
  await page.getByRole('region', { name: 'Keys' }).waitFor();
  expect(paths.filter((path) => path.startsWith('/v1/secret/')).length).toBeLessThan(160);
  expect(paths.filter((path) => path.startsWith('/v1/secret/data/'))).toEqual([]);
});

test('a member is told what she may not see', async () => {
  const root = node.client;
  await root.write('sys/auth/userpass/tune', { listing_visibility: 'unauth' });
  await root.write('sys/policies/acl/other', { policy: rule('secret/data/other', 'read') });
  await root.write('auth/userpass/users/tom', { password, token_policies: 'other' });
  await root.obtainToken('auth/userpass/login/tom', { password });
  await root.write('sys/teams/shop/people/add', { name: 'tom' });
  const { page } = await openPage();
  await logInWithPassword(page, 'tom', password);
  for (const title of ['Service health', 'Host agents'])
    await page
      .getByRole('listitem')
      .filter({ hasText: title })
      .getByText(/^Only the .* were checked/)
      .waitFor();
  await page.getByText('IncompleteHost agents').waitFor();
  await page.evaluate('location.hash = "#/access"');
  await page.getByRole('link', { name: 'userpass/' }).click();
  await page.getByText('You do not have access to auth/userpass/').waitFor();
});

/** Creates a team, and opens its page as its lead. */
async function openNewTeam(team: string, prepare: () => Promise<unknown>): Promise<Page> {
  await node.client.write(`sys/teams/${team}`, {});
  await hire(node.client, `${team}-lead`, { lead: true }, team);
  await prepare();
  const { page } = await openPage();
  await logInWithPassword(page, `${team}-lead`, password);
  return page;
}

/** Adds an external group to a team, whose member obtains a certificate. Returns a check of its revocation. */
async function joinThroughGroup(team: string, name: string): Promise<() => Promise<boolean>> {
  const root = node.client;
  const group = `${team}-staff`;
  const role = { role_type: 'jwt', user_claim: 'sub', groups_claim: 'groups', bound_audiences: ['lockstep'] };
  await root.write('auth/jwt/role/staff', role);
  const canonical_id = await root.write('identity/group', { name: group, type: 'external' }, 'data.id');
  const mount_accessor = await root.read('sys/auth/jwt', 'data.accessor');
  await root.write('identity/group-alias', { name: group, canonical_id, mount_accessor });
  await root.write(`sys/teams/${team}/people/add`, { name: group, group: true });
  await root.write(`pki/roles/${team}-dev`, { allow_any_name: true, key_type: 'ec', ttl: '1h' });
  const person = await logInWithJwt(root, 'staff', { sub: name, groups: [group] });
  const serial = await person.write(`pki/issue/${team}-dev`, { common_name: 'a' }, 'data.serial_number');
  return async () => (await root.read(`pki/cert/${serial}`, 'data.revocation_time')) !== 0;
}

test("the removal of a group does not claim to end its people's certificates, and offers to revoke them", async () => {
  let isRevoked = async (): Promise<boolean> => false;
  const page = await openNewTeam('mail', async () => (isRevoked = await joinThroughGroup('mail', 'eli')));
  await press(page, 'Remove mail-staff');
  await page.getByText('Their certificates stay valid').waitFor();
  await press(page, 'Remove');
  await press(page, 'Revoke the certificates');
  expect(await isRevoked()).toBe(false);
  const dialog = page.getByRole('dialog', { name: 'Revoke the certificates of the people of mail-staff?' });
  await dialog.getByRole('button', { name: 'Revoke the certificates' }).click();
  await page.getByText('Revoked 1 certificate.').waitFor();
  expect(await isRevoked()).toBe(true);
  await page.getByRole('region', { name: 'Replace' }).getByText('pki/cert/').waitFor();
});

test('"Remove" acts on its own row, although others have the same name', async () => {
  let isRevoked = async (): Promise<boolean> => true;
  const page = await openNewTeam('ads', async () => {
    await invite(node.client, 'noa', {}, 'ads');
    isRevoked = await joinThroughGroup('ads', 'noa');
    await hire(node.client, 'max', {}, 'ads');
    await logInWithJwt(node.client, 'staff', { sub: 'max', groups: [] });
    await node.client.write('sys/teams/ads/people/add', { name: 'max', auth_mount: 'jwt' });
  });
  await press(page, 'Remove noa');
  await press(page, 'Remove');
  await page.getByRole('dialog', { name: 'Withdrew the invitation of noa' }).waitFor();
  expect(await isRevoked()).toBe(false);
  await press(page, 'Done');
  await page.getByRole('row', { name: /^noa/ }).waitFor({ state: 'detached' });
  const id = await node.client.read<string>('identity/entity/name/max', 'data.id');
  await page
    .getByRole('row', { name: `max ID ${id}` })
    .getByRole('button')
    .click();
  await press(page, 'Remove');
  await page.getByText('The login is deleted').waitFor();
  await press(page, 'Done');
  await page.getByRole('row', { name: /^max member/ }).waitFor();
});

test('the lists of a removal can be downloaded, and read again', async () => {
  const page = await openNewTeam('docs', async () => {
    const uma = await hire(node.client, 'uma', {}, 'docs');
    await uma.write('secret/data/docs/dev/search', { data: { KEY: 'made-up' } });
  });
  await press(page, 'Remove uma');
  await press(page, 'Remove');
  const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Download the lists')]);
  expect(readFileSync(await download.path(), 'utf8')).toMatch(/^Replace +secret secret\/docs\/dev\/search$/m);
  const [, path, id] = /lockstep read (\S+) id=(\S+)/.exec(await page.getByRole('dialog').innerText()) ?? [];
  expect(await node.client.read(`${path}?id=${id}`)).toMatchObject({ replace: [{ name: 'secret/docs/dev/search' }] });
});

test("a card has the hosts of the environment's places, and says who may not see them", async () => {
  const root = node.client;
  const page = await openNewTeam('pay', async () => {
    await root.write('sys/teams/pay', {
      environments: { dev: { open: true }, production: { runs_on: [{ hosts: 'web' }] } },
    });
    await root.write('sys/hosts/groups/web/invite', { name: 'web-1' });
  });
  const readCard = (one: Page, name: string) =>
    expect.poll(() => one.getByRole('group', { name }).innerText(), { timeout: 9_000 });
  await readCard(page, 'production').toMatch(/Hosts\s+You may not see them/);
  await root.write('sys/policies/acl/auditor', { policy: rule('sys/teams/pay', 'read') + rule('sys/hosts', 'read') });
  await root.write('auth/userpass/users/aud', { password, token_policies: 'auditor' });
  const auditor = (await openPage()).page;
  await logInWithPassword(auditor, 'aud', password);
  await follow(auditor, 'Teams');
  await readCard(auditor, 'production').toMatch(/Hosts\s+web-1/);
  await readCard(auditor, 'dev').toMatch(/Hosts\s+None/);
});

test("an administrator's open page shows the first request that she can see", async () => {
  const { member: mia } = await createShop(node, 'first');
  const { page } = await openPage();
  await page.goto(`${node.http}/ui/?namespace=first#/teams/shop`);
  await logIn(page, node.rootToken);
  await page.getByText('No open request is visible to you').waitFor();
  await mia.write('sys/access-requests', { group: 'shop-production', reason: 'The first one' });
  await page.getByText('The first one').waitFor();
  await page.getByRole('link', { name: 'Temporary access' }).waitFor();
});

test('"Add a person" is refused after a removal, although the list behind it was refreshed', async () => {
  const page = await openNewTeam('toll', () => hire(node.client, 'uma', {}, 'toll'));
  await page.getByRole('button', { name: 'Remove uma' }).waitFor();
  // The page's timers must start with the replaced clock.
  await page.clock.install();
  await page.reload();
  await page.getByRole('button', { name: 'Remove uma' }).waitFor();
  await press(page, 'Add a person');
  await page.getByRole('textbox', { name: 'Name' }).fill('uma');
  await node.client.write('sys/teams/toll/people/remove', { name: 'uma' });
  await page.clock.runFor(31_000);
  await page.locator('[aria-label="Remove uma"]').waitFor({ state: 'detached' });
  await press(page, 'Add');
  await page.getByRole('alert').getByText('someone has changed this').waitFor();
  expect(JSON.stringify(await node.client.read('sys/teams/toll/people/list'))).not.toContain('uma');
});

test('"Revoke the certificates" revokes none that the list has not shown', async () => {
  let isRevoked = async (): Promise<boolean> => true;
  const page = await openNewTeam('bank', async () => {
    isRevoked = await joinThroughGroup('bank', 'eve');
    await node.client.write('sys/teams/bank/people/add', { name: 'eve', auth_mount: 'jwt' });
  });
  await press(page, 'Remove bank-staff');
  await press(page, 'Remove');
  await press(page, 'Revoke the certificates');
  const eve = await logInWithJwt(node.client, 'staff', { sub: 'eve', groups: ['bank-staff'] });
  await eve.write('pki/issue/bank-dev', { common_name: 'b' });
  const dialog = page.getByRole('dialog', { name: 'Revoke the certificates of the people of bank-staff?' });
  await dialog.getByRole('button', { name: 'Revoke the certificates' }).click();
  await dialog.getByText('they have obtained another certificate').waitFor();
  expect(await isRevoked()).toBe(false);
});

test("a team's page counts the open requests for other access", async () => {
  const { member: mia } = await createShop(node, 'other');
  await node.client.with({ namespace: 'other' }).write('sys/teams/blog', {});
  await mia.write('sys/access-requests', { group: 'shop-production', reason: 'An outage' });
  const { page } = await openPage();
  await page.goto(`${node.http}/ui/?namespace=other#/teams/blog`);
  await logIn(page, node.rootToken);
  await page.getByRole('link', { name: '1 open request for other access' }).waitFor();
});

test('the removal of a lead says whether she is the last one', async () => {
  const page = await openNewTeam('solo', () => invite(node.client, 'invited-lead', { lead: true }, 'solo'));
  const readQuestion = async (name: string): Promise<string> => {
    await press(page, `Remove ${name}`);
    const text = await page.getByRole('dialog').innerText();
    await press(page, 'Cancel');
    return text;
  };
  expect(await readQuestion('solo-lead')).toContain('last lead');
  expect(await readQuestion('invited-lead')).not.toContain('last lead');
  await hire(node.client, 'second-lead', { lead: true }, 'solo');
  await page.reload();
  expect(await readQuestion('solo-lead')).not.toContain('last lead');
});

test('the cards follow a change of the team behind an open dialog', async () => {
  const page = await openNewTeam('mill', async () => undefined);
  await page.getByRole('button', { name: 'Add a person' }).waitFor();
  await page.clock.install();
  await page.reload();
  await press(page, 'Add a person');
  await page.getByRole('textbox', { name: 'Name' }).fill('typed');
  const card = page.locator('.team-environments [aria-label=dev]');
  expect(await card.innerText()).toContain('Open');
  await node.client.write('sys/teams/mill', { environments: { dev: {} } });
  await page.clock.fastForward(30_000);
  await card.getByText('Protected').waitFor();
  expect(await page.getByRole('textbox', { name: 'Name' }).inputValue()).toBe('typed');
});

test('a failed refresh of the session keeps an open dialog', async () => {
  const page = await openNewTeam('kiln', async () => undefined);
  await page.getByRole('button', { name: 'Add a person' }).waitFor();
  await page.clock.install();
  await page.reload();
  await press(page, 'Add a person');
  const dialog = await page.locator('dialog[open]').elementHandle();
  await page.route(
    '**/sys/internal/ui/resultant-acl*',
    (route) => route.fulfill({ status: 500, json: { errors: [] } }),
    {
      times: 1,
    },
  );
  await node.client.write('sys/teams/kiln', { environments: { dev: {} } });
  const failed = page.waitForResponse((response) => response.status() === 500);
  await page.clock.fastForward(30_000);
  await failed;
  await page.clock.fastForward(30_000);
  await page.locator('.team-environments [aria-label=dev]').getByText('Protected').waitFor();
  expect(await dialog?.evaluate((element) => element.isConnected)).toBe(true);
});

test('"Add a person" asks for what the CLI takes as an option', async () => {
  const page = await openNewTeam('dock', async () => {
    await node.client.write('sys/teams/yard', {});
    await hire(await hire(node.client, 'yard-lead', { lead: true }, 'yard'), 'guest-of-yard', {}, 'yard');
    const mount_accessor = await node.client.read('sys/auth/jwt', 'data.accessor');
    await node.client.write('identity/entity-alias', { name: 'jwt-only', mount_accessor });
  });
  for (const [name, refusal, label, value] of [
    ['guest-of-yard', 'invited by a lead of the team "yard"', 'Inviting team', 'yard'],
    ['jwt-only', 'in use at auth/jwt', 'Auth mount', 'jwt'],
  ] as const) {
    await press(page, 'Add a person');
    await page.getByRole('textbox', { name: 'Name' }).fill(name);
    await press(page, 'Add');
    const message = await page.getByRole('dialog').getByRole('alert').innerText();
    expect(message).toContain(refusal);
    expect(message).not.toContain('--');
    await page.getByLabel(label).fill(value);
    await press(page, 'Add');
    await page.getByRole('dialog', { name: `Added ${name}` }).waitFor();
    await press(page, 'Done');
  }
});

test('"Add a person" names the newer change that refuses it', async () => {
  const page = await openNewTeam('wharf', () => hire(node.client, 'ilse', {}, 'wharf'));
  await page.getByRole('button', { name: 'Remove ilse' }).waitFor();
  await press(page, 'Add a person');
  await page.getByRole('textbox', { name: 'Name' }).fill('vic');
  await hire(node.client, 'xia', { lead: true }, 'wharf');
  await press(page, 'Add');
  await page.getByRole('dialog').getByRole('alert').getByText('people > xia (added)').waitFor();
});
