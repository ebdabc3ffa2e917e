// `npm run generate -- screenshots` captures the light and dark images for docs/operations/console.md.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { enableDatabaseEngine, startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { nextBasePort } from '@lockstep/dev-cluster/free-ports';
import type { Browser, Page } from 'playwright-core';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { findChromium, logIn, openBrowser, openConsolePage } from './browser.ts';
import { seedCluster } from './seed-cluster.ts';

const folder = join(repositoryRoot, 'docs', 'images');
const shots: readonly { readonly name: string; readonly hash: string; readonly ready: string }[] = [
  { name: 'find', hash: '#/find?q=shop', ready: 'found among' },
  { name: 'secret', hash: '#/secrets/secret/web/session-key', ready: 'Versions' },
  { name: 'certificates', hash: '#/certificates', ready: 'node-1.example.com' },
  { name: 'credentials', hash: '#/credentials', ready: 'Leases' },
  { name: 'access', hash: '#/access/policy/web', ready: 'deny' },
  { name: 'audit', hash: '#/audit?path=secret%2F*', ready: 'secret/metadata' },
  { name: 'cluster', hash: '#/cluster', ready: 'voters are reachable' },
];
/** Duration of the load that populates the graphs. */
const loadDurationMs = 20_000;

const executable = findChromium();
if (executable === undefined) throw new Error('Chromium is not installed; install the Debian package chromium');
const data = mkdtempSync(join(tmpdir(), 'lockstep-pictures-'));
const cluster = await DevCluster.start(
  { directory: data, nodes: 3, basePort: nextBasePort(), plainHttp: false },
  { report: (line) => console.log(line) },
);
const database = await startDevPostgresql(nextBasePort());
const browser = await openBrowser(executable);
try {
  await seedCluster(cluster);
  if ('missing' in database) throw new Error(database.missing);
  await enableDatabaseEngine(cluster, database);
  mkdirSync(folder, { recursive: true });
  for (const colorScheme of ['light', 'dark'] as const) await takeScreenshots(browser, colorScheme);
} finally {
  await browser.close();
  await cluster.stop();
  if (!('missing' in database)) await database.stop();
  rmSync(data, { recursive: true, force: true });
}

async function takeScreenshots(browser: Browser, colorScheme: 'light' | 'dark'): Promise<void> {
  const context = await browser.newContext({
    ignoreHTTPSErrors: true,
    locale: 'en-GB',
    colorScheme,
    viewport: { width: 1180, height: 760 },
  });
  const { page } = await openConsolePage(context, cluster.nodes[0]?.http ?? '');
  await page.getByRole('heading', { name: /^Log in to/ }).waitFor();
  await page.screenshot({ path: join(folder, `console-login-${colorScheme}.png`) });
  await logIn(page, cluster.rootToken);
  for (const { name, hash, ready } of shots) {
    await page.evaluate(`location.hash = ${JSON.stringify(hash)}`);
    await page.getByText(ready).first().waitFor();
    if (name === 'credentials') {
      await page.getByRole('button', { name: 'Get credentials' }).click();
      await page.getByText('database/creds/app/').first().waitFor();
    }
    if (name === 'cluster') await generateLoad(page);
    await page.waitForLoadState('networkidle');
    await page.screenshot({ path: join(folder, `console-${name}-${colorScheme}.png`) });
    console.log(`${name}, ${colorScheme}`);
  }
  await context.close();
}

async function generateLoad(page: Page): Promise<void> {
  const until = performance.now() + loadDurationMs;
  const [node] = cluster.nodes;
  while (node !== undefined && performance.now() < until) {
    await cluster.call(node, 'POST', 'pki/issue/web', { common_name: 'node-1.example.com', ttl: '24h' });
    await cluster.call(node, 'GET', 'secret/data/orders/db');
  }
  await page.getByText('voters are reachable').waitFor();
}
