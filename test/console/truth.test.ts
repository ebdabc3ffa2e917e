// Tests that a page says only what it knows.
import type { Page, Route } from 'playwright-core';
import { expect } from 'vitest';
import { rule } from '../integration/workloads/services/team.fixture.ts';
import { logInNewUser } from '../support/tenants.fixture.ts';
import { logInWithPassword, logOut } from './browser.ts';
import { createCa, findButton, open, setUpTwoUsers, type TwoUsers } from './two-users.ts';

const browserTest = setUpTwoUsers(async (node) => {
  await createCa(node);
  await node.data('POST', 'sys/mounts/transit', { type: 'transit' });
  await node.data('POST', 'transit/keys/app', {});
});

browserTest("shows the server's warning about a shortened certificate", async ({ page }) => {
  await open(page, '#/certificates');
  await findButton(page, 'Issue').click();
  await page.getByLabel('Name', { exact: true }).fill('web.example.com');
  await page.getByLabel('TTL').fill('8760h');
  await page.keyboard.press('Enter');
  const dialog = page.getByRole('dialog', { name: 'Certificate issued' });
  expect(await dialog.getByRole('region', { name: 'Warnings' }).innerText()).toContain('720h');
  // The warning stays on other pages, so it must name its own request.
  expect(await dialog.getByRole('region', { name: 'Warnings' }).innerText()).toContain('pki/issue/web');
});

const warnings = [
  { name: 'a read', hash: '#/engines/pki/roles/web', path: 'pki/roles/web', method: 'GET' },
  { name: 'a save that opens another page', hash: '#/engines/pki/roles/web', path: 'pki/roles/web', method: 'POST' },
  { name: 'a save that stays', hash: '#/engines/transit/-settings', path: 'sys/mounts/transit/tune', method: 'POST' },
];

for (const { name, hash, path, method } of warnings)
  browserTest(`shows the warning of ${name}`, async ({ page }) => {
    await page.route(`**/v1/${path}`, async (route) => {
      if (route.request().method() !== method) return await route.continue();
      await route.fulfill({ json: { data: {}, warnings: ['<b>made-up</b>'] } });
    });
    await open(page, hash);
    if (method === 'POST') {
      await findButton(page, 'Save').click();
      await page.getByText(/^(New role|The settings are saved.)$/).waitFor();
    }
    expect(await page.getByRole('region', { name: 'Warnings' }).innerText()).toContain('<b>made-up</b>');
  });

const questions = [
  { hash: '#/access', label: 'Path', submit: 'Check', path: 'sys/capabilities-self', answer: 'This token can' },
  { hash: '#/tools', label: 'Plaintext', submit: 'Encrypt', path: 'transit/encrypt/app', answer: 'vault:v1:' },
];

for (const { hash, label, submit, path, answer } of questions)
  browserTest(`drops the answer of ${path} when its question changes or fails`, async ({ page }) => {
    await open(page, hash);
    for (const text of ['first', 'second']) {
      await page.getByLabel(label, { exact: true }).fill(text);
      await page.getByText(answer).waitFor({ state: 'detached' });
      await findButton(page, submit).click();
      await page.getByText(answer).waitFor();
    }
    await page.route(`**/v1/${path}`, (route) => route.abort());
    await findButton(page, submit).click();
    expect(await page.getByRole('alert').innerText()).toMatch(/^no response/);
    expect(await page.getByText(answer).count()).toBe(0);
  });

const searches = [
  { hash: '#/audit?path=a', path: 'sys/audit-query', ask: (page: Page) => findButton(page, 'Search').click() },
  { hash: '#/find?q=a', path: 'kv2/', ask: (page: Page) => page.getByLabel('Find a secret').press('Enter') },
];

for (const { hash, path, ask } of searches)
  browserTest(`searches again at ${hash}`, async ({ page }) => {
    let count = 0;
    page.on('requestfinished', (request) => (count += Number(request.url().includes(`/v1/${path}`))));
    await page.getByText('Checked at').waitFor();
    count = 0;
    await open(page, hash);
    await expect.poll(() => count).toBeGreaterThan(0);
    await page.locator('.reading').waitFor({ state: 'detached' });
    count = 0;
    await ask(page);
    await expect.poll(() => count).toBeGreaterThan(0);
  });

browserTest('saves the input after a cancelled confirmation, and only then reports success', async ({ page, node }) => {
  // A check that fails needs a confirmation.
  await page.route('**/v1/sys/access/impact', (route) => route.abort());
  await open(page, '#/engines/pki/-settings');
  await page.getByLabel('Description').fill('changed');
  await findButton(page, 'Save').click();
  await findButton(page.getByRole('dialog'), 'Cancel').click();
  await page.getByText('The changes are not saved').waitFor();
  expect(await page.getByText('The settings are saved').count()).toBe(0);
  await findButton(page, 'Save').click();
  await findButton(page.getByRole('dialog'), 'Save').click();
  await page.getByText('The settings are saved').waitFor();
  expect(await node.data('GET', 'sys/mounts/pki/tune')).toMatchObject({ description: 'changed' });
});

/** Logs in as a user who may read the reports, the entity `idle` and the policy `unheld`, and has no sudo. */
async function switchToReader({ page, node: { client: root } }: TwoUsers): Promise<void> {
  const paths = ['sys/access/*', 'sys/secret-rotations', 'identity/entity/name/idle', 'sys/policies/acl/unheld'];
  const policy = paths.map((path) => `path "${path}" { capabilities = ["read", "update"] }`).join('\n');
  await root.write('sys/policies/acl/reader', { policy });
  await root.write('auth/userpass/users/rex', { password: 'made-up', token_policies: 'reader' });
  await logOut(page);
  await logInWithPassword(page, 'rex', 'made-up');
  await page.getByRole('navigation', { name: 'Sections' }).waitFor();
}

browserTest("says what a principal's report has not searched without sudo", async (users) => {
  const { page, node } = users;
  await node.client.write('identity/entity/name/idle', {});
  await node.client.write('sys/policies/acl/unheld', { policy: '# None' });
  const readSection = (name: string): Promise<string> => page.getByRole('region', { name, exact: true }).innerText();
  await open(page, '#/access/principal/idle');
  expect(await readSection('Holds')).toContain('No live credential was found.');
  await switchToReader(users);
  await open(page, '#/access/principal/idle');
  expect(await readSection('Holds')).toContain('The credentials were not searched');
  expect(await readSection('Policies')).toContain('No policy that you may see was found.');
  await open(page, '#/access/principal/unheld');
  expect(await readSection('Who has it')).toContain('Nobody that you may see was found.');
});

browserTest('does not say that no secret is due after a partial search', async (users) => {
  const { page, node } = users;
  await node.client.write('kv2/metadata/due', { rotate_by: '2020-01-01' });
  await switchToReader(users);
  await open(page, '#/access/rotations');
  const list = page.getByRole('region', { name: 'Due within' });
  expect(await list.innerText()).toContain('No secret that you may see is due.');
  const data = { secrets: [], truncated: true };
  await page.route('**/v1/sys/secret-rotations?*', (route) => route.fulfill({ json: { data } }));
  await page.reload();
  expect(await list.innerText()).toContain('more secrets may be due');
});

browserTest('searches the audit log from local midnight', async ({ page }) => {
  const devTools = await page.context().newCDPSession(page);
  await devTools.send('Emulation.setTimezoneOverride', { timezoneId: 'Asia/Tokyo' });
  const request = page.waitForRequest('**/v1/sys/audit-query?*');
  await open(page, '#/audit?since=2026-03-01');
  const since = new URL((await request).url()).searchParams.get('since');
  expect(Date.parse(since ?? '')).toBe(Date.parse('2026-03-01T00:00+09:00'));
});

const lostOutcomes: { readonly [name: string]: (route: Route) => Promise<void> } = {
  'no response': (route) => route.abort(),
  'a 409': (route) => route.fulfill({ status: 409, json: { errors: ['leadership was lost'] } }),
  "a gateway's timeout": (route) => route.fulfill({ status: 504, body: 'timeout' }),
};

for (const [name, respond] of Object.entries(lostOutcomes))
  browserTest(`says that the outcome of a write is unknown after ${name}`, async ({ page }) => {
    await open(page, '#/secrets/kv2/new?edit=yes');
    await page.getByLabel('Field', { exact: true }).fill('A');
    await page.route('**/v1/kv2/data/new', respond);
    await findButton(page, 'Save').click();
    expect(await page.getByRole('alert').innerText()).toContain('may or may not have taken effect');
  });

for (const hash of ['#/', '#/cluster'])
  browserTest(`shows the time of the check at ${hash}, and says when a refresh has no answer`, async ({ page }) => {
    await page.clock.install();
    await page.reload();
    await open(page, hash);
    await page.getByText('Checked at').waitFor();
    await page.route('**/v1/**', () => undefined);
    const isMarked = async (): Promise<boolean> => {
      await page.clock.fastForward(10_000);
      return await page.getByText('This may be out of date').first().isVisible();
    };
    await expect.poll(isMarked).toBe(true);
    expect(await page.getByText(/^Checked at/).count()).toBe(0);
  });

browserTest(
  'calls a check incomplete if it can see only a part, whether or not there is more',
  async ({ page, node }) => {
    const root = node.client;
    const readStates = async (titles: readonly string[]): Promise<readonly string[]> => {
      const rows = page.getByRole('list', { name: 'Status' }).getByRole('listitem');
      const find = (name: string) => rows.filter({ has: page.getByRole('link', { name, exact: true }) });
      return await Promise.all(titles.map((title) => find(title).locator('.state').innerText()));
    };
    expect(await readStates(['Secret rotation', 'Service health'])).toEqual(['OK', 'OK']);
    await root.write('sys/policies/acl/reader', {
      policy: rule('sys/secret-rotations', 'read') + rule('sys/services/*', 'read'),
    });
    const { session, entityId } = await logInNewUser(root, 'kim', ['reader']);
    await root.write('identity/group/name/staff', { member_entity_ids: [entityId] });
    for (const name of ['leads', 'production']) await root.write(`identity/group/name/${name}`, {});
    await root.write('sys/access-rules/production', {
      requesters: ['staff'],
      approvers: ['leads'],
      auth_mount: 'userpass',
    });
    await logOut(page);
    await logInWithPassword(page, 'kim', 'correct horse');
    expect(await readStates(['Secret rotation', 'Service health', 'Access requests'])).toEqual(
      Array(3).fill('Incomplete'),
    );
    for (const path of ['sys/secret-rotations', 'sys/service-health', 'sys/access-requests?list=true']) {
      expect(await session.read(path), path).toMatchObject({ is_restricted: true });
      expect(await root.read(path), path).not.toHaveProperty('is_restricted');
    }
  },
);
