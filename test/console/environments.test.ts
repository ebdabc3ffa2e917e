// Compares the keys of environments in a real browser.
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { rule } from '../integration/workloads/services/team.fixture.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { grantPolicy } from '../support/tenants.fixture.ts';
import type { TestClient } from '../support/test-client.ts';
import { findChromium, logIn, openBrowser, openSeparateConsolePage } from './browser.ts';
import { seedEnvironments } from './seed-services.ts';

const executable = findChromium();
const value = 'made-up';
let node: TestNode;
let browser: Browser;
let root: TestClient;

beforeAll(async () => {
  if (executable === undefined) return;
  [node, browser] = await Promise.all([startTestNode(), openBrowser(executable)]);
  root = node.client;
  await root.write('sys/mounts/secret', { type: 'kv-v2' });
  await seedEnvironments(node);
});
afterAll(async () => {
  await browser?.close();
  await node?.close();
});

/** Logs in with a policy, or else as root, and requires that no response contains a value. */
function browserTest(name: string, test: (page: Page, urls: string[]) => Promise<void>, policy?: string): void {
  it(name, async (context) => {
    if (executable === undefined) context.skip('chromium is not installed');
    const { page, errors } = await openSeparateConsolePage(browser, node.http);
    context.onTestFinished(() => page.context().close());
    const urls: string[] = [];
    const bodies: Promise<string>[] = [];
    page.on('request', (request) => urls.push(request.url()));
    page.on('requestfinished', (request) =>
      bodies.push(
        request
          .response()
          .then((one) => one!.text())
          .catch(() => ''),
      ),
    );
    await page.evaluate("location.hash = '#/tools'");
    await logIn(page, (policy === undefined ? root : await grantPolicy(root, 'member', policy)).token);
    await test(page, urls);
    const received = (await Promise.all(bodies)).join();
    expect(received).toContain('"subkeys"');
    expect(received).not.toContain(value);
    expect(errors).toEqual([]);
  });
}

const follow = (page: Page, name: string) => page.getByRole('link', { name, exact: true }).first().click();
const readVerdict = (page: Page) => page.locator('.verdict').innerText();

async function compare(page: Page, paths: string): Promise<void> {
  // A single path starts no comparison, whose requests the tests would count.
  await page.evaluate("location.hash = '#/environments/one-path'");
  await page.locator('summary', { hasText: 'one-path' }).click();
  await page.getByLabel('Paths').fill(paths);
  await page.getByRole('button', { name: 'Compare' }).click();
}

async function readRows(page: Page): Promise<readonly string[]> {
  const tree = await page.getByRole('table').ariaSnapshot();
  return [...tree.matchAll(/- '?row "(.*)"/g)].map((match) => match[1]!);
}

const listing = rule('secret/metadata/shop/*', 'list');
const subkeys = rule('secret/subkeys/shop/*', 'read');

browserTest(
  'marks missing, deleted and denied keys for a member who can read no value',
  async (page) => {
    await follow(page, 'Environments');
    expect(await readRows(page)).toEqual([
      'Secret and key dev staging production',
      'mail 2 keys Deleted 2 keys',
      'SMTP_PASSWORD Present Deleted Present',
      'SMTP_USER Present Deleted Present',
      'orders 3 keys 3 keys 2 keys',
      'DATABASE_URL Present Present Present',
      'SESSION_KEY Present Present Present',
      'WEBHOOK_SECRET Present Present Missing',
      'payments/stripe 1 key 1 key Denied',
      'API_KEY Present Present Denied',
      'search 1 key Missing Missing',
      'TOKEN Present Missing Missing',
    ]);
    expect(await readVerdict(page)).toMatch(/^4 of 7 keys are missing.*read on secret\/subkeys\/shop\/production/s);
    await page.getByLabel('Hide the keys').check();
    expect((await readRows(page)).join()).toMatch(/2 keys,WEBHOOK_SECRET.*API_KEY/);
    await page.setViewportSize({ width: 360, height: 700 });
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360);
  },
  listing + subkeys + rule('secret/subkeys/shop/production/payments/*', 'deny'),
);

browserTest(
  'calls nothing missing in an environment whose keys the member may not see',
  async (page, urls) => {
    await compare(page, 'secret/shop/dev, secret/shop/production, unknown');
    expect(await readRows(page)).toContain('TOKEN Present Denied Denied');
    expect(await readVerdict(page)).toMatch(/^The comparison is incomplete.*may not list.*mount does not exist/s);
    expect(urls.filter((url) => /v1\/secret.*production/.test(url))).toEqual([]);
  },
  rule('secret/+/shop/dev/*', 'read list') + rule('secret/data/shop/production/*', 'read'),
);

browserTest(
  'compares single secrets without the list capability',
  async (page) => {
    await compare(page, 'secret/shop/dev/orders, secret/shop/production/orders');
    expect(await readRows(page)).toContain('WEBHOOK_SECRET Present Missing');
  },
  subkeys,
);

browserTest('finds environments that are mounts, namespaces, top folders or secrets', async (page) => {
  for (const stage of ['qa', 'prod']) {
    await root.write(`sys/namespaces/${stage}`, {});
    for (const path of [`sys/mounts/teams/kv-${stage}`, `${stage}/sys/mounts/kv`])
      await root.write(path, { type: 'kv-v2' });
    for (const path of [
      `teams/kv-${stage}/data/a`,
      `${stage}/kv/data/a`,
      `secret/data/${stage}/a%20%231/b`,
      `secret/data/app/${stage}`,
    ])
      await root.write(path, { data: { both: { [value]: value }, [stage]: value } });
  }
  for (const path of ['teams/kv-qa/', 'qa/kv/', 'secret/qa/', 'secret/app/qa']) {
    await follow(page, 'Environments');
    await follow(page, path.replace('qa', '*'));
    await page.getByText(`${path}, ${path.replace('qa', 'prod')}`).waitFor();
    expect((await readRows(page)).slice(2), path).toEqual([
      'both Present Present',
      expect.stringMatching(/^prod Missing ?Add prod to \S*qa.* Present$/),
      expect.stringMatching(/^qa Present Missing ?Add qa to \S*prod/),
    ]);
  }
});

browserTest('reads nothing from a version 1 mount, and marks a destroyed secret', async (page) => {
  await root.write('sys/mounts/flat', { type: 'kv' });
  for (const path of ['flat/search', 'flat/subkeys/search']) await root.write(path, { TOKEN: value });
  await root.write('secret/data/old/search', { data: { TOKEN: value } });
  await root.write('secret/destroy/old/search', { versions: [1] });
  await compare(page, 'secret/shop/dev, flat, secret/old');
  expect(await readRows(page)).toContain('TOKEN Present Not KV 2 Destroyed');
});

browserTest('lists the secrets again when it checks their keys again', async (page) => {
  await root.write('secret/data/later/one/a', { data: { KEY: value } });
  await compare(page, 'secret/later/one, secret/later/two');
  await page.getByRole('button', { name: 'Add KEY to secret/later/two/a' }).click();
  await root.write('secret/data/later/one/b', { data: { NEW: value } });
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByRole('row', { name: 'KEY Present Present' }).waitFor();
  expect(await readVerdict(page)).toMatch(/^1 of 2 keys is missing/);
});

browserTest('names the mounts and namespaces that it did not search', async (page) => {
  await root.write('sys/mounts/unversioned', { type: 'kv' });
  for (const stage of ['dev', 'live']) await root.write(`sys/namespaces/eu-${stage}`, {});
  await page.route('**/v1/eu-dev/**', (route) => route.fulfill({ status: 500 }));
  await follow(page, 'Environments');
  await readVerdict(page);
  const text = await page.getByRole('main').innerText();
  expect.soft(text).toContain('KV version 1 mounts were not searched');
  expect(text).toContain('The namespaces eu-dev/, eu-live/ were not searched');
});

browserTest('does not take a failure for a missing key, and stops after three', async (page, urls) => {
  const failures = [{ status: 500 }, { status: 404, body: 'proxy' }, { status: 404, json: { errors: ['no handler'] } }];
  await page.route('**/subkeys/shop/production/**', (route) => route.fulfill(failures.pop()));
  await page.route('**/metadata/shop/production/**', (route) => route.fulfill({ status: 500 }));
  await compare(page, 'secret/shop/dev/, secret/shop/production/');
  expect((await readRows(page)).filter((row) => !row.endsWith('Failed'))).toEqual(['Secret and key dev production']);
  expect(await readVerdict(page)).toMatch(/^The comparison is incomplete.*the listing failed/s);
  expect(urls.filter((url) => url.includes('subkeys/shop/production'))).toHaveLength(3);
});

browserTest('bounds its requests, and says what it left out', async (page, urls) => {
  const names = Array.from({ length: 70 }, (_, id) => (id < 30 ? `${id}/a` : id));
  await Promise.all(names.map((name) => root.send('POST', `secret/data/large/${name}`, { data: { key: value } })));
  await page.evaluate("location.hash = '#/environments/secret%2Flarge%2F/secret%2Fempty%2F'");
  expect(await readVerdict(page)).toMatch(/^50 of 50 keys on this page.*only 20 folders/s);
  expect(urls.filter((url) => url.includes('/v1/secret/'))).toHaveLength(20 + 1 + 2 * 50);
  await page.getByRole('button', { name: 'Next' }).click();
  await page.getByText('9 of 9 keys on this page').waitFor();
  await compare(page, 'a, b, c, d, e, f, g');
  await page.getByText('Enter 2 to 6 different paths').waitFor();
});
