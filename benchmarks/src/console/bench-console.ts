import { findChromium, logIn, openBrowser, openSeparateConsolePage } from '@lockstep/test/console/browser';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { type LargeInventory, seedLargeInventory } from '@lockstep/test/support/large-inventory.fixture';
import { describeMachine } from '@lockstep/test/support/machine';
import { startPostgresql } from '@lockstep/test/support/migration/engine-scenarios.fixture';
import { type Benchmark, BenchmarkError } from '../benchmark.ts';

type Page = Awaited<ReturnType<typeof openSeparateConsolePage>>['page'];

interface View {
  readonly name: string;
  readonly hash: string;
  /** The selector of a row that the page shows at first. */
  readonly row: string;
  /** Typed into the page's search box. The time then runs until one of the rows is left, and contains the text. */
  readonly search?: string;
}

const waitTimeoutMs = 60_000;

export const consoleBenchmark: Benchmark = {
  usage: `  console     time to the first rows of the console's lists and searches, in Chromium, on one node
    --items 10000     number of secrets, of leases and of certificates
    --rounds 5        number of measurements of each page
`,
  options: ['items', 'rounds'],
  run: async (args, report) => {
    const items = args.count('items', 10_000, 100_000);
    const rounds = args.count('rounds', 5, 100);
    const executable = findChromium();
    if (executable === undefined) throw new BenchmarkError('this benchmark needs Chromium or Chrome in /usr/bin');
    await using resources = new AsyncDisposableStack();
    const database = resources.adopt(await startPostgresql(), (server) => server.stop());
    const node = resources.adopt(await startTestNode(), (started) => started.close());
    report(`seeding ${items} secrets, leases and certificates`);
    const last = await seedLargeInventory(node.client, database, items);
    const browser = resources.adopt(await openBrowser(executable), (opened) => opened.close());
    const { page } = await openSeparateConsolePage(browser, node.http);
    await logIn(page, node.rootToken);
    const views = [];
    for (const view of listViews(last)) {
      const times = [];
      for (let round = 0; round < rounds; round++) times.push(await measureViewMs(page, view));
      times.sort((a, b) => a - b);
      const result = { name: view.name, median_ms: times[Math.floor(rounds / 2)], max_ms: times.at(-1) };
      report(`${result.name}: ${result.median_ms} ms`);
      views.push(result);
    }
    return { bench: 'console', items, rounds, machine: describeMachine(), views };
  },
};

function listViews({ secret, lease, certificate }: LargeInventory): readonly View[] {
  const findSecret = (text: string) => ({
    hash: `#/find?q=${encodeURIComponent(text)}`,
    row: `main a[href$="/${secret.path.split('/').at(-1)}"]`,
  });
  const leases = { hash: '#/credentials', row: 'section[aria-label="Leases"] li' };
  const certificates = { hash: '#/certificates/pki', row: 'main tbody tr' };
  return [
    { name: 'secrets: a folder with half of them', hash: '#/secrets/secret/flat/', row: 'main a[href*="/flat/key-"]' },
    { name: 'secrets: search by path', ...findSecret(secret.path) },
    { name: 'secrets: search by custom metadata', ...findSecret(secret.ticket) },
    { name: 'leases: list', ...leases },
    { name: 'leases: search by account', ...leases, search: lease.username },
    { name: 'certificates: list', ...certificates },
    { name: 'certificates: search by name', ...certificates, search: certificate.name },
    { name: 'certificates: search by serial number', ...certificates, search: certificate.serial },
  ];
}

/** Starts from an empty page, so that no row of the previous measurement is counted. */
async function measureViewMs(page: Page, { hash, row, search }: View): Promise<number> {
  const rows = `document.querySelectorAll(${JSON.stringify(row)})`;
  await page.evaluate(`location.hash = '#/tools'`);
  await waitInPage(page, `${rows}.length === 0`);
  const openedMs = performance.now();
  await page.evaluate(`location.hash = ${JSON.stringify(hash)}`);
  await waitInPage(page, `${rows}.length > 0`);
  if (search === undefined) return Math.round(performance.now() - openedMs);
  const box = page.locator('main input[type="search"]');
  await box.focus();
  const typedMs = performance.now();
  await page.keyboard.insertText(search);
  await waitInPage(page, `${rows}.length === 1 && ${rows}[0].textContent.includes(${JSON.stringify(search)})`);
  return Math.round(performance.now() - typedMs);
}

/** Tests an expression in each frame. A locator polls too rarely, and the page's CSP forbids `waitForFunction`. */
async function waitInPage(page: Page, condition: string): Promise<void> {
  const isMet = await page.evaluate(`new Promise((resolve) => {
    const deadlineMs = performance.now() + ${waitTimeoutMs};
    const check = () => {
      if (${condition}) resolve(true);
      else if (performance.now() > deadlineMs) resolve(false);
      else requestAnimationFrame(check);
    };
    check();
  })`);
  if (isMet !== true) throw new BenchmarkError(`${page.url()} did not reach ${condition}`);
}
