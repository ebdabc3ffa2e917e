import { expect, test } from 'vitest';
import { runLoad } from '../load.ts';
import { buildLoadTestPlotSeries, renderHtmlReport } from './page.ts';

test('renders a self-contained page with escaped text and all plots', async () => {
  const result = await runLoad({
    workers: 1,
    ms: 5,
    send: () => new Promise((resolve) => setImmediate(() => resolve('applied'))),
  });
  const page = renderHtmlReport('pki-issue', { note: 'a < b' }, [
    buildLoadTestPlotSeries('Lockstep & co', [result, result]),
  ]);
  expect(page).not.toMatch(/<script|src=|href=|url\(|NaN,|undefined/);
  expect(page).toContain('a &lt; b');
  expect(page).toContain('Lockstep &amp; co');
  expect(page.match(/<svg /g)).toHaveLength(5);
});
