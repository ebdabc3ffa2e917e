// Two people use temporary access in a real browser. The later tests continue with the pages of the first.
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { prepareNamespace, rule } from '../integration/workloads/services/team.fixture.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { logInNewUser } from '../support/tenants.fixture.ts';
import type { TestClient } from '../support/test-client.ts';
import { shortWaitTimeoutMs } from '../support/wait.ts';
import { type ConsolePage, findChromium, logInWithPassword, openBrowser, openSeparateConsolePage } from './browser.ts';

const executable = findChromium();
let node: TestNode;
let browser: Browser;
let root: TestClient;
let ann: ConsolePage & { readonly session: TestClient };
let ben: ConsolePage;

beforeAll(async () => {
  if (executable === undefined) return;
  [node, browser] = await Promise.all([startTestNode(), openBrowser(executable)]);
  root = node.client;
  await prepareNamespace(root);
  await root.write('flat/shop/orders', { key: 'made-up' });
  await root.write('sys/policies/acl/shop-read', { policy: rule('flat/shop/*', 'read') });
  await root.write('identity/group/name/shop-production', { policies: ['shop-read'] });
  const addMember = async (user: string, group: string) => {
    const { session, entityId } = await logInNewUser(root, user);
    await root.write(`identity/entity/id/${entityId}`, { name: user });
    await root.write(`identity/group/name/${group}`, { member_entity_ids: [entityId] });
    return { session, ...(await openSeparateConsolePage(browser, node.http)) };
  };
  ann = await addMember('ann', 'shop');
  ben = await addMember('ben', 'leads');
  const parties = { requesters: ['shop'], approvers: ['leads'], emergency: ['shop'] };
  await root.write('sys/access-rules/shop-production', { ...parties, auth_mount: 'userpass', max_ttl: '4h' });
});
beforeEach(({ skip }) => skip(executable === undefined, 'chromium is not installed'));
afterEach(() => expect([ann, ben].flatMap((one) => one?.errors ?? [])).toEqual([]));
afterAll(async () => {
  await browser?.close();
  await node?.close();
});

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const waitForRow = (page: Page, name: RegExp) => page.getByRole('row', { name }).waitFor();
const readSecret = () => ann.session.status('GET', 'flat/shop/orders');

async function openRequests(page: Page, user: string): Promise<void> {
  await logInWithPassword(page, user, 'correct horse');
  await page.getByRole('link', { name: 'Temporary access' }).click();
}

async function decide(page: Page, action: string, fields: Record<string, string> = {}): Promise<void> {
  await page.getByRole('button', { name: `${action} ann's` }).click();
  for (const [label, value] of Object.entries(fields)) await page.getByLabel(label).fill(value);
  await press(page, action);
}

test('one person asks, another approves, and the first ends the access', async () => {
  await openRequests(ann.page, 'ann');
  await press(ann.page, 'Request access');
  await ann.page.getByLabel('Reason').fill('Orders fail since 14:00, see INC-1234');
  await ann.page.getByLabel('Duration').fill('5h');
  await press(ann.page, 'Send request');
  await ann.page.getByRole('alert').getByText('4h').waitFor();
  await ann.page.getByLabel('Duration').fill('150m');
  await press(ann.page, 'Send request');
  await waitForRow(ann.page, /^ann .* shop-production for 150 minutes .*INC-1234 Awaits approval End /);
  expect(await readSecret()).toBe(403);

  await logInWithPassword(ben.page, 'ben', 'correct horse');
  await ben.page.getByText('ann asks for shop-production').waitFor();
  await ben.page.getByRole('link', { name: 'Access requests' }).click();
  await decide(ben.page, 'Approve', { 'Shorter duration': '20m' });
  await waitForRow(ann.page, /for 20 minutes .* Active .* Approved by ben/);
  expect(await readSecret()).toBe(200);
  await decide(ann.page, 'End');
  await waitForRow(ann.page, /Ended/);
  expect(await readSecret()).toBe(403);
});

test('a denied request gives no access', async () => {
  await ann.session.write('sys/access-requests', { group: 'shop-production', reason: 'Curious' });
  await decide(ben.page, 'Deny', { 'Your reason': 'Ask for the replica' });
  await waitForRow(ben.page, /Curious Denied .*Ask for the replica/);
  expect(await readSecret()).toBe(403);
});

test('emergency access starts at once, and awaits a review', async () => {
  await press(ann.page, 'Take emergency access');
  await ann.page.getByLabel('Reason').fill('The shop is down');
  await press(ann.page, 'Take access');
  await waitForRow(ben.page, /Active .* Emergency, not reviewed/);
  expect(await readSecret()).toBe(200);
  await decide(ben.page, 'Approve');
  await waitForRow(ben.page, /Emergency, reviewed by ben/);
});

test("a reviewer's reason is kept when the request changes, and across navigation", async () => {
  await decide(ann.page, 'End');
  await ann.page.getByRole('dialog').waitFor({ state: 'detached' });
  const body = { group: 'shop-production', reason: 'Down again', emergency: true };
  const id = await ann.session.write('sys/access-requests', body, 'data.id');
  const { page } = ben;
  await page.getByRole('button', { name: "Deny ann's" }).click();
  await page.getByLabel('Your reason').fill('It was not down');
  await ann.session.write(`sys/access-requests/${id}/end`, {});
  await page.locator('tr', { hasText: 'Down again' }).getByText('Ended', { exact: true }).waitFor();
  expect(await page.getByRole('dialog').count()).toBe(1);
  await page.goBack();
  await press(page, 'Return to unfinished input');
  expect(await page.getByLabel('Your reason').inputValue()).toBe('It was not down');
  await press(page, 'Deny');
  await waitForRow(page, /Down again .*Emergency, reviewed by ben/);
});

test('"End" says that another request continues the access', async () => {
  const body = { group: 'shop-production', reason: 'Twice', emergency: true };
  for (let count = 0; count < 2; count++) await ann.session.write('sys/access-requests', body);
  const { page } = ben;
  await page.getByRole('button', { name: "End ann's" }).nth(1).click();
  await page.getByText(/ann keeps the access until .* through 1 other active request/).waitFor();
  await press(page, 'End');
  await page.getByText('ann still has access to shop-production through request').waitFor();
});

test('the reason of a request is kept when a rule adds a group', async () => {
  const { page } = ann;
  await press(page, 'Request access');
  await page.getByLabel('Reason').fill('Unsent');
  await page.goBack();
  await root.write('identity/group/name/billing', {});
  await root.write('sys/access-rules/billing', { requesters: ['shop'], approvers: ['leads'], auth_mount: 'userpass' });
  await press(page, 'Return to unfinished input');
  expect(await page.getByLabel('Reason').inputValue()).toBe('Unsent');
  expect(await page.getByLabel('Group').inputValue()).toBe('shop-production');
});

test('a restored "End" says that another request continues the access', async () => {
  await ann.session.write('sys/access-requests', { group: 'shop-production', reason: 'Again', emergency: true });
  const { page } = ben;
  await page.getByRole('row', { name: /Again/ }).getByRole('button', { name: "End ann's" }).click();
  await page.getByLabel('Your reason').fill('Unsent');
  await page.goBack();
  await press(page, 'Return to unfinished input');
  expect(await page.getByRole('dialog').innerText()).toMatch(/ann keeps the access until/);
});

test("an approver's open home page notices her first request", async () => {
  const { entityId } = await logInNewUser(root, 'cem');
  await root.write('identity/group/name/reviewers', { member_entity_ids: [entityId] });
  await root.write('identity/group/name/mail', {});
  await root.write('sys/access-rules/mail', {
    emergency: ['shop'],
    requesters: ['shop'],
    approvers: ['reviewers'],
    auth_mount: 'userpass',
  });
  const { page } = await openSeparateConsolePage(browser, node.http);
  await page.clock.install();
  await logInWithPassword(page, 'cem', 'correct horse');
  await page.getByText('Checked at').waitFor();
  await ann.session.write('sys/access-requests', { group: 'mail', reason: 'Down', emergency: true });
  const isShown = async (): Promise<boolean> => {
    await page.clock.fastForward(5_000);
    return await page.getByText('ann took emergency access to mail').isVisible();
  };
  await expect.poll(isShown, { interval: 500, timeout: shortWaitTimeoutMs }).toBe(true);
  await page.getByRole('link', { name: 'Temporary access' }).waitFor();
});
