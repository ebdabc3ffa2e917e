import { expect, onTestFinished, test } from 'vitest';
import { enablePublicCa, toZone, waitForCertificate } from '../integration/api/public-ca/public-ca.fixture.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import { findChromium, logIn, openBrowser, openSeparateConsolePage } from './browser.ts';

test('the home page leads to an overdue certificate, whose page has the cause', async (context) => {
  const browser = await openBrowser(findChromium() ?? context.skip('chromium is not installed'));
  onTestFinished(() => browser.close());
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const root = node.client;
  await enablePublicCa(root, { directory_url: 'https://127.0.0.1:1/directory' }, toZone({ server: '127.0.0.1:1' }));
  await root.write('public/certificates/shop/web', { names: 'shop.example.com' });
  await waitForCertificate(root, ({ last_error: error }) => error !== '');
  node.advance(10 * 60_000);
  await expect.poll(() => root.read('public/overdue', 'data.total')).toBe(1);

  const { page, errors } = await openSeparateConsolePage(browser, node.http);
  await logIn(page, node.rootToken);
  await page.getByText('1 certificate overdue').waitFor();
  await page.getByRole('link', { name: 'public/certificates/shop/web' }).click();
  await page.getByRole('heading', { level: 1, name: 'shop/web' }).waitFor();
  await page.getByText('State ordering').waitFor();
  await page.getByText('Last error: no answer from 127.0.0.1:1').waitFor();
  await page.getByRole('button', { name: 'Renew now' }).waitFor();
  expect(errors).toEqual([]);
});
