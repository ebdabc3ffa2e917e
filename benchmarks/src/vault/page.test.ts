import { expect, test } from 'vitest';
import { runLoad } from '../load.ts';
import { buildLoadTestPlotSeries, renderHtmlReport } from './page.ts';

test('renders a self-contained page with escaped text and all plots', async () => {
  const result = await runLoad({
    workers: 1,
    ms: 5,
    send: () => new Promise((resolve) => setImmediate(() => resolve('applied'))),
  });
  const round = { ...result, counts: { applied: 500, refused: 7, unknown: 0 }, elapsedMs: 2_000 };
  const page = renderHtmlReport('pki-issue', { note: 'a < b' }, [
    buildLoadTestPlotSeries('Lockstep & co', [round, round]),
  ]);
  expect(page).not.toMatch(/<script|src=|href=|url\(|NaN,|undefined/);
  expect(page).toContain('a &lt; b');
  expect(page).toContain('<td>Lockstep &amp; co</td><td>1,000</td><td>250</td><td>15,000</td>');
  expect(page.match(/<svg /g)).toHaveLength(5);
});
