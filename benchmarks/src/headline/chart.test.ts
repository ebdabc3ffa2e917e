import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { chartDataFile, chartFile, renderChart } from './chart.ts';

it("shows the recorded results in the README's chart", async () => {
  await expect(renderChart(JSON.parse(readFileSync(chartDataFile, 'utf8')))).toMatchFileSnapshot(chartFile);
});

it('refuses to leave out a scenario', () => {
  expect(() => renderChart({ scenarios: {} })).toThrow('the results lack the scenario pki-issue');
});
