import { client, startProvider, type TestProvider } from '@lockstep/auth/jwt/provider.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { anyBasePort } from '@lockstep/dev-cluster/free-ports';
import { RealNode } from '../support/real-node.fixture.ts';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { chromiumPath, logIn, openBrowser, type Visit, visit } from './browser.ts';

// Tests the console's initialization, unseal and OIDC login screens.
const executable = chromiumPath();
const patienceMs = 120_000;
let node: RealNode;
let provider: TestProvider | undefined;
let browser: Browser;
let seen: Visit;
let shares: readonly unknown[] = [];

beforeAll(async () => {
  if (executable === undefined) return;
  const files = await openClusterFiles({
    directory: mkdtempSync(join(tmpdir(), 'lockstep-gates-')),
    nodes: 1,
    basePort: anyBasePort(),
    plainHttp: true,
  });
  node = new RealNode(files, { change: (config) => ({ ...config, seals: [] }) });
  await node.open();
  browser = await openBrowser(executable);
  const context = await browser.newContext({ ignoreHTTPSErrors: true, locale: 'en-GB' });
  context.setDefaultTimeout(patienceMs);
  seen = await visit(context, node.files.http);
}, 300_000);
afterAll(async () => {
  await browser?.close();
  await provider?.close();
  await node?.close();
}, 60_000);

function inBrowser(claim: string, test: (page: Page) => Promise<void>): void {
  it(claim, { timeout: 2 * patienceMs }, async (context) => {
    if (executable === undefined) context.skip('chromium is not installed');
    await test(seen.page);
    expect(seen.faults).toEqual([]);
  });
}

inBrowser('shows the init command for an uninitialized cluster', async (page) => {
  await page.getByText('lockstep operator init').waitFor();
  const made = await node.call('PUT', 'sys/init', { body: { secret_shares: 3, secret_threshold: 2 } });
  expect(made.status).toBe(200);
  node.rootToken = String(made.body['root_token']);
  shares = Array.isArray(made.body['keys']) ? made.body['keys'] : [];
});

inBrowser('unseals with valid key shares and rejects a malformed share', async (page) => {
  await node.call('PUT', 'sys/seal');
  await page.getByRole('heading', { name: 'This node is sealed' }).waitFor();
  const share = page.getByLabel('Key share', { exact: true });
  const give = page.getByRole('button', { name: 'Submit share' });
  await share.fill('no share');
  await give.click();
  await page.getByRole('alert').waitFor();
  await share.fill(String(shares[0]));
  await give.click();
  await page.getByText('1 of 2').waitFor();
  await share.fill(String(shares[1]));
  await give.click();
  await page.getByRole('heading', { name: /^Log in to/ }).waitFor();
});

inBrowser('logs in with OIDC in a popup window', async (page) => {
  const returnTo = `${new URL(node.files.http).origin}/ui/vault/auth/oidc/oidc/callback`;
  provider = await startProvider({}, [returnTo]);
  const write = async (path: string, body: { readonly [name: string]: unknown }): Promise<void> =>
    expect((await node.call('POST', path, { body })).status, path).toBeLessThan(300);
  await write('sys/auth/oidc', { type: 'oidc' });
  await write('auth/oidc/config', {
    oidc_discovery_url: provider.url,
    oidc_discovery_ca_pem: certificate,
    oidc_client_id: client.id,
    oidc_client_secret: client.secret,
    default_role: 'people',
  });
  await write('auth/oidc/role/people', {
    user_claim: 'sub',
    allowed_redirect_uris: returnTo,
    token_policies: 'default',
  });
  // Simulate callbacks from an unrelated login in another window.
  const other = await page.context().newPage();
  await other.goto(`${node.files.http}/ui/`);
  await other.evaluate(
    "void setInterval(() => new BroadcastChannel('lockstep-login').postMessage('?error=other&state=other'), 20)",
  );
  await page.getByRole('tab', { name: 'Token' }).focus();
  await page.keyboard.press('ArrowLeft');
  await page.getByRole('tab', { name: 'OIDC', selected: true }).waitFor();
  await page.getByRole('button', { name: 'Log in', exact: true }).click();
  await page.getByText('oidc-ann').or(page.getByRole('alert')).waitFor();
  expect(await page.getByRole('alert').allTextContents()).toEqual([]);
  await other.close();
});

inBrowser('pages and filters a folder of 10,000 secrets', async (page) => {
  await node.call('POST', 'sys/mounts/team', { body: { type: 'kv', options: { version: '2' } } });
  await fillFolder('team/data/devices', 10_000);
  await page.reload();
  await logIn(page, node.rootToken);
  await page.evaluate("location.hash = '#/secrets/team/devices/'");
  await page.getByRole('button', { name: /Show 400 more of 9,600/ }).waitFor();
  await page.getByLabel('Filter names').fill('device-0777');
  await page.getByText('10 match').waitFor();
  await page.getByRole('link', { name: 'device-07770' }).click();
  await page.getByRole('heading', { level: 1, name: 'device-07770' }).waitFor();
});

async function fillFolder(folder: string, count: number): Promise<void> {
  const names = Array.from({ length: count }, (_, at) => `device-${String(at).padStart(5, '0')}`).values();
  const write = async (): Promise<void> => {
    for (const name of names) {
      // fetch reuses connections. Opening one per request would take minutes.
      const answer = await fetch(`${node.files.http}/v1/${folder}/${name}`, {
        method: 'POST',
        headers: { 'X-Vault-Token': node.rootToken },
        body: JSON.stringify({ data: { key: name } }),
      });
      expect(answer.status, await answer.text()).toBe(200);
    }
  };
  await Promise.all(Array.from({ length: 100 }, write));
}
