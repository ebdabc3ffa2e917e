import { expect, test } from 'vitest';
import { PipelineMonitor } from './pipeline-monitor.ts';

/**
 * Runs one tick for each letter: the pipeline works (w), fails with `internal` (i), or its device is full (f) or hung
 * (h).
 */
async function run(
  pipeline: string,
  sendRequest: (monitor: PipelineMonitor, audit: { hasUnacceptedLine: boolean }, tick: number) => void,
): Promise<string> {
  const audit = { acceptedCount: 0, hasUnacceptedLine: false };
  const monitor = new PipelineMonitor(audit);
  const resumed = Promise.withResolvers<void>();
  let state = '';
  let problems = '';
  monitor.probes.add(async () => {
    if (state === 'i') return false;
    if (state === 'h') await resumed.promise;
    audit.hasUnacceptedLine = state === 'f';
    if (state === 'w') audit.acceptedCount++;
    return true;
  });
  for (state of pipeline) {
    if (state === 'w') resumed.resolve();
    sendRequest(monitor, audit, problems.length);
    void monitor.tick();
    await new Promise(setImmediate);
    problems += monitor.problem?.[0] ?? '.';
  }
  return problems;
}

test('stays healthy while clients cause internal errors or unacceptable audit lines', async () => {
  expect(await run('w'.repeat(30), (monitor) => monitor.requestProbe())).toBe('.'.repeat(30));
  expect(
    await run('w'.repeat(30), (_, audit) => {
      audit.hasUnacceptedLine = true;
    }),
  ).toBe('.'.repeat(30));
});

test('sends no probe until a request fails', async () => {
  expect(await run('iiiii', () => undefined)).toBe('.....');
});

test.each([
  ['iiwww', '.....'],
  ['iiiiwwiwiwww', '..rrrrrrrrr.'],
  ['fffffffwwwww', '............'],
  ['ffffffffffffwfwwfwww', '.........aaaaaaaaaa.'],
  ['hhhhhhhhhhhhhhhhhwww', '.........aaaaaaaaaa.'],
])('after one failed request and no more traffic, reports %s as %s', async (pipeline, expected) => {
  const problems = await run(pipeline, (monitor, audit, tick) => {
    if (tick > 0) return;
    if (pipeline.startsWith('i')) monitor.requestProbe();
    else audit.hasUnacceptedLine = true;
  });
  expect(problems).toBe(expected);
});
