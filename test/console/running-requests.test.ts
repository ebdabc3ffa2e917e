// Tests what a team's member can do while a request runs, and what a page says after one has failed.
import type { Page, Route } from 'playwright-core';
import { expect } from 'vitest';
import { hire, password } from '../integration/access/team-people/people.fixture.ts';
import { prepareNamespace } from '../integration/workloads/services/team.fixture.ts';
import { getAt } from '../support/get-at.ts';
import type { TestClient } from '../support/test-client.ts';
import { logInWithPassword, logOut } from './browser.ts';
import { findButton, holdRequest, open, setUpTwoUsers, type TwoUsers } from './two-users.ts';

let lead: TestClient;

const browserTest = setUpTwoUsers(async ({ client: root }) => {
  await prepareNamespace(root);
  await root.write('sys/mounts/database', { type: 'database' });
  await root.write('sys/teams/shop', {});
  lead = await hire(root, 'ann', { lead: true });
  await hire(lead, 'mia');
  await root.write('sys/mounts/aws', { type: 'aws' });
  await root.write('aws/roles/app', {
    credential_type: 'assumed_role',
    role_arns: 'arn:aws:iam::123456789012:role/app',
  });
  await root.write('pki/roles/shop-dev', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
  for (const stage of ['dev', 'production'])
    await lead.write(`secret/data/shop/${stage}/orders`, { data: { HOST: stage, PORT: '1' } });
  await lead.write('sys/services/shop-dev-orders', { env_from: ['secret/shop/dev/orders'] });
});

function memberTest(name: string, test: (users: TwoUsers) => Promise<void>): void {
  browserTest(name, async (users) => {
    await logOut(users.page);
    await logInWithPassword(users.page, 'mia', password);
    await users.page.getByRole('heading', { name: 'People' }).waitFor();
    await test(users);
  });
}

const fail = (page: Page, path: string): Promise<unknown> =>
  page.route(`**/v1/${path}`, (route) => route.fulfill({ status: 500, json: { errors: ['broken'] } }));

const failures: readonly (readonly [string, (route: Route) => Promise<void>, string])[] = [
  ['a lost response', (route) => route.abort(), 'may or may not have taken effect'],
  ['an internal error', (route) => refuse(route, 500, 'internal'), 'may or may not have taken effect'],
  ['an outage of the database', (route) => refuse(route, 503, 'unavailable'), 'made-up failure'],
];

const refuse = (route: Route, status: number, code: string): Promise<void> =>
  route.fulfill({ status, headers: { 'X-Lockstep-Error': code }, json: { errors: ['made-up failure'] } });

for (const [name, respond, message] of failures)
  memberTest(`requests a database account only once after ${name}`, async ({ page }) => {
    let count = 0;
    await page.route('**/v1/database/creds/*', (route) => {
      count++;
      return respond(route);
    });
    await open(page, '#/credentials');
    const row = page.getByRole('listitem').filter({ hasText: 'database/shop-dev-*' }).first();
    await row.getByLabel('Role name').fill('shop-dev-orders');
    await findButton(row, 'Get credentials').click();
    expect(await row.getByRole('alert').innerText()).toContain(message);
    expect(count).toBe(1);
  });

browserTest('requests AWS credentials only once after a lost response', async ({ page }) => {
  let count = 0;
  await page.route('**/v1/aws/creds/app', (route) => {
    count++;
    return route.abort();
  });
  await open(page, '#/engines/aws/roles/app');
  await findButton(page, 'Generate credentials').click();
  await findButton(page.getByRole('dialog'), 'Generate credentials').click();
  await page.getByText('may or may not have taken effect').waitFor();
  expect(count).toBe(1);
});

memberTest('offers no "Cancel" for a deletion that has been sent', async ({ page }) => {
  await lead.write('secret/data/shop/dev/old', { data: { A: '1' } });
  await open(page, '#/secrets/secret/shop/dev/old');
  await findButton(page, 'Delete permanently').click();
  const dialog = page.getByRole('dialog');
  await dialog.getByRole('textbox').fill('shop/dev/old');
  const send = (): Promise<void> => findButton(dialog, 'Delete permanently').click();
  const release = await holdRequest(page, 'secret/metadata/shop/dev/old', send);
  expect(await findButton(dialog, 'Cancel').isDisabled()).toBe(true);
  release();
  await dialog.waitFor({ state: 'detached' });
});

memberTest('shows a private key although Escape was pressed during its request', async ({ page }) => {
  await open(page, '#/certificates/pki');
  await findButton(page, 'Issue').click();
  await page.getByLabel('Role').fill('shop-dev');
  await page.getByLabel('Name', { exact: true }).fill('web.example.com');
  const release = await holdRequest(page, 'pki/issue/shop-dev', () => page.keyboard.press('Enter'));
  for (let count = 0; count < 3; count++) await page.keyboard.press('Escape');
  release();
  await page.getByRole('dialog', { name: 'Certificate issued' }).waitFor();
});

memberTest('shows an unwrapped secret although a link was followed during its request', async ({ page, node }) => {
  const headers = { 'x-vault-wrap-ttl': '5m' };
  const { body } = await node.call('POST', 'sys/wrapping/wrap', { body: { A: '1' }, headers });
  await open(page, '#/tools/unwrap');
  await page.getByLabel('Wrapping token').fill(String(getAt(body, 'wrap_info.token')));
  await page.getByLabel('Operation').selectOption('unwrap');
  const release = await holdRequest(page, 'sys/wrapping/unwrap', () => findButton(page, 'Unwrap').click());
  await page.getByRole('link', { name: 'Hosts' }).click();
  release();
  await page.getByRole('dialog', { name: 'Unwrapped secret' }).waitFor();
});

memberTest('takes no text that a running save would discard', async ({ page }) => {
  await open(page, '#/secrets/secret/shop/dev/orders?edit=yes');
  await page.getByLabel('Value of PORT').fill('2');
  const release = await holdRequest(page, 'secret/data/shop/dev/orders', () => findButton(page, /^Save/).click());
  await page.getByLabel('Value of HOST').press('x');
  expect(await page.getByLabel('Value of HOST').inputValue()).toBe('dev');
  release();
  await findButton(page, 'Edit metadata').waitFor();
});

browserTest('saves nothing while "Copy from" reads, and keeps nothing after "Cancel"', async ({ page, node }) => {
  await node.data('POST', 'kv2/data/race/dev', { data: { A: '1', B: '2' } });
  await node.data('POST', 'kv2/data/race/production', { data: { A: '1' } });
  await open(page, '#/environments/kv2%2Frace%2Fdev/kv2%2Frace%2Fproduction');
  const add = findButton(page, 'Add B to kv2/race/production');
  await add.click();
  const release = await holdRequest(page, 'kv2/data/race/dev?*', () => findButton(page, 'Copy from dev').click());
  expect.soft(await findButton(page, 'Save').isDisabled()).toBe(true);
  await findButton(page, 'Cancel').click();
  const read = page.waitForEvent('requestfinished', (request) => request.url().includes('data/race/dev'));
  release();
  await read;
  await add.click();
  expect(await page.getByLabel('Value of B').inputValue()).toBe('');
});

memberTest('names no option of the CLI when a write would break a service', async ({ page }) => {
  await open(page, '#/secrets/secret/shop/dev/orders?edit=yes');
  await findButton(page, 'Remove PORT').click();
  await findButton(page, /^Save/).click();
  const refusal = await page.getByRole('alert').innerText();
  expect(refusal).toContain('"PORT", which service "shop-dev-orders" requires');
  expect(refusal).not.toMatch(/--force|kv patch/);
});

memberTest('reports the deletion of the secret whose metadata is edited', async ({ page }) => {
  await lead.write('secret/data/shop/dev/gone', { data: { A: '1' } });
  await open(page, '#/secrets/secret/shop/dev/gone');
  await findButton(page, 'Edit metadata').click();
  await page.getByLabel('Custom metadata').fill('a=b');
  await lead.call('DELETE', 'secret/metadata/shop/dev/gone');
  await findButton(page, 'Save').click();
  expect(await page.getByRole('alert').innerText()).toContain('the secret has been deleted');
});

memberTest("refreshes a service's page after a failed read", async ({ page }) => {
  await page.clock.install();
  await fail(page, 'sys/services/shop-dev-orders');
  await open(page, '#/services/shop-dev-orders');
  await page.getByText('broken').waitFor();
  await page.unrouteAll();
  const hasRecovered = async (): Promise<boolean> => {
    await page.clock.fastForward(30_000);
    return await findButton(page, 'Check again').isVisible();
  };
  await expect.poll(hasRecovered, { timeout: 5_000 }).toBe(true);
});

memberTest('does not take a failed read of the teams for having none', async ({ page }) => {
  await fail(page, 'sys/teams?*');
  await page.reload();
  await open(page, '#/teams');
  await page.getByText('broken').waitFor();
  expect(await page.getByText('You can see no team').count()).toBe(0);
});

memberTest("keeps a request's reason on the team's page, and uses the access once it is approved", async ({ page }) => {
  await findButton(page, 'Request access').click();
  await page.getByLabel('Reason').fill('Repair an order');
  await open(page, '#/hosts');
  await findButton(page, 'Return to unfinished input').click();
  expect(await page.getByLabel('Reason').inputValue()).toBe('Repair an order');
  const response = page.waitForResponse((one) => one.request().method() === 'POST');
  await findButton(page, 'Send request').click();
  const id = String(getAt(await (await response).json(), 'data.id'));
  await lead.write(`sys/access-requests/${id}/approve`, {});
  await findButton(page, 'Compare values of orders').click();
  await page.getByText('Differences between dev and production').waitFor();
});
