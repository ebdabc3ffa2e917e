// An administrator and a team's member work with leases, certificates and services in a real browser.
import { X509Certificate } from 'node:crypto';
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import type { Locator, Page, Route } from 'playwright-core';
import { afterAll, describe, expect } from 'vitest';
import { hire, password } from '../integration/access/team-people/people.fixture.ts';
import { HostMachine, invite } from '../integration/workloads/hosts/enrolled-host.fixture.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { type LargeInventory, seedLargeInventory } from '../support/large-inventory.fixture.ts';
import { closeOnlyCopy, logInWithPassword, logOut } from './browser.ts';
import { findButton, open, setUpTwoUsers } from './two-users.ts';

/** More than a page shows at first. */
const count = 120;
let database: PostgresqlTestServer | undefined;
let last: LargeInventory;

const browserTest = setUpTwoUsers(async ({ client: root }) => {
  database = await startPostgresql();
  last = await seedLargeInventory(root, database, count);
  await root.write('pki/roles/web', { allow_any_name: true, allow_ip_sans: true, key_type: 'ec', ttl: '1h' });
  await root.write('sys/teams/shop', {});
  await hire(root, 'tom');
  await root.write('database/roles/shop-dev', { db_name: 'main', creation_statements: 'CREATE ROLE "{{name}}"' });
  await root.write('secret/data/shop/dev/orders', { data: { key: 'made-up' } });
});
afterAll(() => database?.stop());

async function switchToMember(page: Page): Promise<void> {
  await logOut(page);
  await logInWithPassword(page, 'tom', password);
  await page.getByRole('navigation', { name: 'Sections' }).waitFor();
}

const getLeases = (page: Page): Locator => page.getByRole('region', { name: 'Leases' }).getByRole('listitem');
const searchLeases = async (node: TestNode, text: string): Promise<unknown> =>
  (await node.data('GET', `sys/leases/search?search=${text}`))['leases'];

browserTest('marks the roles that only a policy names', async ({ page, node }) => {
  await open(page, '#/credentials');
  expect(await page.getByRole('listitem').filter({ hasText: 'shop-dev' }).innerText()).not.toContain('may not exist');
  const policy =
    'path "+/creds/absent" { capabilities = ["read"] }\npath "pki/issue/absent" { capabilities = ["update"] }';
  await node.data('POST', 'sys/policies/acl/absent', { policy });
  await node.data('POST', 'auth/userpass/users/eve', { password, token_policies: ['absent'] });
  await logOut(page);
  await logInWithPassword(page, 'eve', password);
  await page.getByRole('navigation', { name: 'Sections' }).waitFor();
  await open(page, '#/');
  await page.getByRole('region', { name: 'My database roles' }).getByText('may not exist').waitFor();
  await open(page, '#/credentials');
  await page.getByRole('listitem').filter({ hasText: 'database/absent' }).getByText('may not exist').waitFor();
  await open(page, '#/certificates/pki');
  await findButton(page, 'Issue').click();
  await page.getByRole('dialog').getByText('may not exist').waitFor();
});

browserTest("drops the refusal of a role when another role's name is typed", async ({ page }) => {
  await switchToMember(page);
  await open(page, '#/credentials');
  const row = page.getByRole('listitem').filter({ hasText: 'database/shop-dev-*' }).first();
  await row.getByLabel('Role name').fill('other');
  await findButton(row, 'Get credentials').click();
  await row.getByText('permission denied').waitFor();
  await row.getByLabel('Role name').fill('shop-dev-orders');
  await row.getByText('permission denied').waitFor({ state: 'detached' });
});

describe('"Get credentials"', () => {
  async function getCredentials(page: Page, respond: (route: Route) => Promise<void>): Promise<void> {
    await page.route('**/v1/database/creds/shop-dev', respond);
    await open(page, '#/credentials');
    await findButton(page.getByRole('listitem').filter({ hasText: 'database/shop-dev' }), 'Get credentials').click();
  }

  const keyFields = {
    rsa_private_key: { rsa_private_key: 'made-up-key' },
    client_certificate: { client_certificate: 'made-up-certificate', private_key: 'made-up-key' },
  };
  for (const [type, fields] of Object.entries(keyFields))
    browserTest(`shows the masked fields of the credential type ${type}`, async ({ page }) => {
      await getCredentials(page, (route) => route.fulfill({ json: { data: { username: 'app', ...fields } } }));
      const dialog = page.getByRole('dialog');
      expect(await dialog.innerText()).not.toMatch(/password|made-up/i);
      for (const button of await findButton(dialog, /^Show the/).all()) await button.click();
      expect(await dialog.locator('code').allInnerTexts()).toEqual(['app', ...Object.values(fields)]);
    });
});

describe('a lease', () => {
  browserTest('is found among many, and is revoked after a question that names its holder', async ({ page, node }) => {
    await open(page, '#/credentials');
    await findButton(page, 'Show more').click();
    await expect.poll(() => getLeases(page).count()).toBe(count);
    await page.getByLabel('Find a lease').fill(last.lease.username);
    await expect.poll(() => getLeases(page).count()).toBe(1);
    await findButton(page, `Revoke ${last.lease.id}`).click();
    const dialog = page.getByRole('dialog', { name: `Revoke ${last.lease.username}?` });
    await dialog.getByText('It is held by mia.').waitFor();
    expect(await searchLeases(node, last.lease.username)).toHaveLength(1);
    await findButton(dialog, 'Revoke').click();
    await page.getByText('No matching leases').waitFor();
    await page.getByText('The leases of tokens were not searched').waitFor();
    expect(await searchLeases(node, last.lease.username)).toEqual([]);
  });

  browserTest('is found after an empty page', async ({ page }) => {
    const isFirstPage = (url: URL): boolean =>
      url.pathname.endsWith('/leases/search') && !url.searchParams.has('after');
    await page.route(isFirstPage, (route) => route.fulfill({ json: { data: { leases: [], next_after: 'a' } } }));
    await open(page, '#/credentials');
    await expect.poll(() => getLeases(page).count()).toBe(100);
  });

  browserTest("of the user's own token says that its revocation ends the session", async ({ page }) => {
    await open(page, '#/credentials');
    await page.getByRole('link', { name: 'Of tokens' }).click();
    await findButton(getLeases(page).filter({ hasText: 'Your own session' }), /^Revoke/).click();
    expect(await page.getByRole('dialog').innerText()).toMatch(/held by ada.*you will be logged out/s);
  });

  browserTest("is created once by a double click, and revoked by a team's member", async ({ page, node }) => {
    await switchToMember(page);
    await open(page, '#/credentials');
    await findButton(
      page.getByRole('listitem').filter({ hasText: 'database/shop-dev' }).first(),
      'Get credentials',
    ).dblclick();
    await findButton(page, 'Show the password').waitFor();
    await page.keyboard.press('Escape');
    await page.getByText('This is the only copy').waitFor();
    await findButton(page, 'Close for good').click();
    expect(await searchLeases(node, 'shop-dev')).toHaveLength(1);
    await findButton(getLeases(page), /^Revoke/).click();
    await findButton(page.getByRole('dialog'), 'Revoke').click();
    await page.getByText('No active leases').waitFor();
    expect(await searchLeases(node, 'shop-dev')).toEqual([]);
  });
});

describe('a certificate', () => {
  browserTest('that lasts two years is found by its name or serial number, and revoked', async ({ page, node }) => {
    await node.data('POST', 'sys/mounts/long', { type: 'pki', config: { max_lease_ttl: '87600h' } });
    await node.data('POST', 'long/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '87600h' });
    await node.data('POST', 'long/roles/web', { allow_any_name: true, key_type: 'ec' });
    const issued = await node.data('POST', 'long/issue/web', { common_name: 'printer.example.com', ttl: '17520h' });
    const serial = String(issued['serial_number']);
    await open(page, '#/certificates/long');
    await page.getByText('No certificates expire in this period').waitFor();
    const row = page.getByRole('row', { name: serial });
    for (const text of ['PRINT', serial.replaceAll(':', '')]) {
      await page.getByLabel('Find a certificate').fill('unknown');
      await page.getByText('No matching certificates').waitFor();
      await page.getByLabel('Find a certificate').fill(text);
      await row.waitFor();
    }
    await findButton(row, /^Revoke/).click();
    await findButton(page.getByRole('dialog').filter({ hasText: serial }), 'Revoke').click();
    await row.getByText('revoked').waitFor();
    expect((await node.data('GET', `long/cert/${serial}`))['revocation_time']).toBeGreaterThan(0);
  });

  browserTest('names its requester before its revocation, or says why it cannot', async ({ page, node }) => {
    const root = node.client;
    await root.write('sys/mounts/asked/pki', { type: 'pki' });
    await root.write('asked/pki/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '48h' });
    await root.write('asked/pki/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    await root.write('sys/policies/acl/asker', {
      policy: ['asked/*', 'sys/access/*']
        .map((path) => `path "${path}" { capabilities = ["read", "list", "update"] }`)
        .join('\n'),
    });
    await root.write('auth/userpass/users/rae', { password, token_policies: 'asker' });
    const rae = await root.obtainToken('auth/userpass/login/rae', { password });
    await rae.write('asked/pki/issue/web', { common_name: 'of-rae.example.com' });
    await root.write('asked/pki/issue/web', { common_name: 'of-root.example.com' });
    const expectQuestion = async (name: string, text: string): Promise<void> => {
      await open(page, '#/certificates/asked%2Fpki');
      await findButton(page, `Revoke ${name}.example.com`).click();
      await page.getByRole('dialog').getByText(text).waitFor();
      await findButton(page, 'Cancel').click();
    };
    await expectQuestion('of-rae', 'It was requested by rae.');
    await expectQuestion('of-root', 'No entity of this namespace is known to have requested it.');
    await logOut(page);
    await logInWithPassword(page, 'rae', password);
    await page.getByRole('navigation', { name: 'Sections' }).waitFor();
    await expectQuestion('of-rae', 'Its requester could not be looked up, because that needs sudo');
  });

  browserTest('search continues past its first page, and a mistyped mount shows no other', async ({ page }) => {
    await open(page, '#/certificates/pki');
    await page.getByLabel('Find a certificate').fill('host-');
    await page.locator('.histogram').waitFor({ state: 'detached' });
    await page.getByRole('group', { name: 'Expiry window' }).waitFor({ state: 'detached' });
    await findButton(page, 'Show more').click();
    await expect.poll(() => page.locator('tbody tr').count()).toBe(count);
    await open(page, '#/certificates/pkj');
    await page.getByText('No certificate authority that you may use is at pkj').waitFor();
  });

  browserTest('is issued for an IP address from restored input, and shows its expiry', async ({ page, node }) => {
    await open(page, '#/certificates/pki');
    await findButton(page, 'Issue').click();
    await page.getByLabel('Name', { exact: true }).fill('router.example.com ');
    await page.getByLabel('IP addresses').fill('192.0.2.1, 192.0.2.2');
    await open(page, '#/hosts');
    await page.getByRole('heading', { level: 1, name: 'Hosts' }).waitFor();
    await open(page, '#/certificates/pki');
    await findButton(page.getByRole('dialog'), 'Issue').click();
    const dialog = page.getByRole('dialog', { name: 'Certificate issued' });
    const stored = await node.data('GET', `pki/cert/${await dialog.locator('code').innerText()}`);
    const { subjectAltName, validToDate } = new X509Certificate(String(stored['certificate']));
    expect(subjectAltName).toBe('DNS:router.example.com, IP Address:192.0.2.1, IP Address:192.0.2.2');
    expect(await dialog.innerText()).toContain(validToDate.toLocaleTimeString('en-GB', { timeStyle: 'short' }));
    await closeOnlyCopy(page);
  });
});

describe('a service', () => {
  const source = 'secret/shop/dev/orders#key';

  browserTest("with a mistyped path is repaired and deleted by a team's member", async ({ page, node }) => {
    const expectPlainWords = async (): Promise<void> =>
      expect(await page.locator('main').innerText()).not.toMatch(/polic|owner|spiffe/i);
    await switchToMember(page);
    await open(page, '#/services?new=yes');
    await page.getByLabel('Name', { exact: true }).fill('shop-dev-orders');
    await page.getByLabel('Path 1').fill('secret/shop/dev/ordres#key');
    await page.getByLabel('Variable 1').fill('KEY');
    await expectPlainWords();
    await findButton(page, 'Create').click();
    await page.getByRole('link', { name: 'Check the service' }).click();
    await page.getByRole('region', { name: 'Check' }).getByText('secret/shop/dev/ordres').first().waitFor();
    await page.getByText(/^Version 1, changed .* by tom$/).waitFor();
    await page.getByText('Recent denials').waitFor();
    await expectPlainWords();
    await findButton(page, 'Edit').click();
    await page.getByLabel('Path 1').fill(source);
    await findButton(page, 'Save').click();
    await page.getByRole('row', { name: /dev\/orders ?#key Variable KEY OK$/ }).waitFor();
    await page.getByText('Details', { exact: true }).click();
    await page.getByText('SPIFFE ID').waitFor();
    await open(page, '#/services');
    await page.getByText(/^Checked at/).waitFor();
    await expectPlainWords();
    await page.getByRole('link', { name: 'shop-dev-orders' }).click();
    await findButton(page, 'Delete').click();
    await page.getByLabel('Type shop-dev-orders to confirm').fill('shop-dev-orders');
    await findButton(page.getByRole('dialog'), 'Delete').click();
    await page.getByText('No services that you may see').waitFor();
    expect((await node.call('GET', 'sys/services/shop-dev-orders')).status).toBe(404);
  });

  browserTest(
    "keeps its other settings and a colleague's change, and is not deleted unseen",
    async ({ page, node }) => {
      const path = 'sys/services/shop-dev-mail';
      const files = { 'key.txt': { from: 'secret/shop/dev/orders', field: 'key' } };
      const declare = (env: object) => node.data('POST', path, { env: { PORT: { value: '25' }, ...env }, files });
      await declare({ KEY: 'secret/shop/dev/typo#key' });
      await open(page, '#/services/shop-dev-mail');
      await findButton(page, 'Edit').click();
      await page.getByLabel('Path 1').fill(source);
      await declare({ A: source, KEY: 'secret/shop/dev/typo#key' });
      await findButton(page, 'Save').click();
      await page.getByText('Not saved: there is a newer change to A').waitFor();
      expect(await page.getByLabel('Variable 1').inputValue()).toBe('A');
      await findButton(page, 'Save').click();
      await page.getByText(/^Version 3,/).waitFor();
      expect(await node.data('GET', path)).toMatchObject({
        env: { A: source, KEY: source, PORT: { value: '25' } },
        files,
      });
      await findButton(page, 'Delete').click();
      await declare({ B: source });
      await page.getByLabel('Type shop-dev-mail to confirm').fill('shop-dev-mail');
      await findButton(page.getByRole('dialog'), 'Delete').click();
      await page.getByText('someone has changed this').waitFor();
      expect((await node.call('GET', path)).status).toBe(200);
    },
  );

  browserTest('and the hosts are checked again without a click', async ({ page, node }) => {
    const path = 'sys/services/shop-dev-late';
    await node.data('POST', path, { env: { KEY: 'secret/shop/dev/late#key' } });
    await page.clock.install();
    const waitForPoll = async (shown: Locator): Promise<void> => {
      const poll = async (): Promise<boolean> => {
        await page.clock.fastForward(31_000);
        return await shown.waitFor({ timeout: 2_000 }).then(
          () => true,
          () => false,
        );
      };
      await expect.poll(poll).toBe(true);
    };
    await open(page, '#/services/shop-dev-late');
    await page.getByRole('row', { name: /Variable KEY Failed$/ }).waitFor();
    await node.data('POST', 'secret/data/shop/dev/late', { data: { key: 'made-up' } });
    await waitForPoll(page.getByRole('row', { name: /Variable KEY OK$/ }));
    await open(page, '#/hosts');
    await page.getByText('No host that you may see').waitFor();
    await page.getByText(/^Checked at/).waitFor();
    await invite(node, 'shop-dev', 'web-9');
    await waitForPoll(page.getByRole('row', { name: /^web-9 invited/ }));
  });
});

browserTest("links both spellings of an audit row's host to its report", async ({ page, node }) => {
  await HostMachine.enrollIn(node, 'shop-dev', 'web1');
  for (const host of ['web1', 'host-web1']) {
    const data = { requests: [{ request_id: host, time: '2026-03-01T00:00:00Z', host }] };
    await page.route('**/v1/sys/audit-query?*', (route) => route.fulfill({ json: { data } }));
    await open(page, `#/audit?host=${host}`);
    await page.getByRole('link', { name: host, exact: true }).click();
    await page.getByRole('heading', { name: 'host-web1', level: 1 }).waitFor();
  }
});

browserTest('does not shorten a lease that its holder has renewed since', async ({ page, node: { client: root } }) => {
  const role = { db_name: 'main', creation_statements: 'CREATE ROLE "{{name}}"', default_ttl: '1h', max_ttl: '24h' };
  await root.write('database/roles/long', role);
  const lease = { lease_id: await root.read<string>('database/creds/long', 'lease_id') };
  await open(page, '#/credentials?below=database/creds/long/');
  await findButton(page, /^Renew/).waitFor();
  await root.write('sys/leases/renew', { ...lease, increment: '20h' });
  const readExpiryMs = async (): Promise<number> =>
    Date.parse(await root.write<string>('sys/leases/lookup', lease, 'data.expire_time'));
  const expiryMs = await readExpiryMs();
  await Promise.all([page.waitForResponse('**/sys/leases/renew'), findButton(page, /^Renew/).click()]);
  expect(await readExpiryMs()).toBeGreaterThan(expiryMs);
});

browserTest("asks before a logout drops the session's accounts", async ({ page, node }) => {
  await node.client.write('database/roles/own', { db_name: 'main', creation_statements: 'CREATE ROLE "{{name}}"' });
  await open(page, '#/credentials');
  await findButton(page.getByRole('listitem').filter({ hasText: 'database/own' }), 'Get credentials').click();
  await page.getByRole('dialog').waitFor();
  await closeOnlyCopy(page);
  await page.reload();
  await findButton(page, 'Log out').click();
  await page.getByRole('dialog').getByText('database accounts').waitFor();
  expect(await searchLeases(node, 'creds/own')).toHaveLength(1);
});

browserTest('names the roles and the holders of accounts before a deletion', async ({ page, node }) => {
  await node.client.write('database/roles/held', { db_name: 'main', creation_statements: 'CREATE ROLE "{{name}}"' });
  await node.client.write('auth/userpass/users/sam', { password, token_policies: 'administrator' });
  const sam = await node.client.obtainToken('auth/userpass/login/sam', { password });
  await sam.read('database/creds/held');
  for (const [hash, text] of [
    ['#/engines/database/config/main', /It is used by .*role held.*leases are held by .*sam/],
    ['#/engines/database/roles/held', /leases are held by sam\./],
  ] as const) {
    await open(page, hash);
    await page.getByRole('heading', { level: 1, name: hash.slice(-4) }).waitFor();
    await findButton(page, 'Delete').click();
    await page.getByRole('dialog').getByText(text).waitFor();
    await findButton(page.getByRole('dialog'), 'Cancel').click();
  }
});

browserTest('offers no change of a derived policy', async ({ page, node }) => {
  await node.client.write('sys/services/shop-dev-derived', { env_from: ['secret/shop/dev/orders'] });
  for (const name of ['service%2Fshop-dev-derived', 'hosts-shop-dev']) {
    await open(page, `#/access/policy/${name}`);
    await page.getByRole('heading', { level: 1, name: decodeURIComponent(name) }).waitFor();
    await page.getByText('Only the server can write or delete it').waitFor();
    await expect.poll(() => findButton(page, /^(Delete|Save)$/).count()).toBe(0);
  }
});
