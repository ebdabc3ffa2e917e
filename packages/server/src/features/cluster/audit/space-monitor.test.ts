import { expect, test } from 'vitest';
import { createLogger } from '../../../telemetry/log.ts';
import { AuditSpaceMonitor } from './space-monitor.ts';

const GiB = 1024 ** 3;

test('reports the fullest volume, and logs once when it becomes low and when it recovers', async () => {
  const volumes = new Map([
    ['large', { bsize: GiB, blocks: 1_000, bavail: 50 }],
    ['small', { bsize: GiB, blocks: 5, bavail: 4 }],
  ]);
  const events: string[] = [];
  const monitor = new AuditSpaceMonitor({
    directories: ['large', 'missing', 'small'],
    log: createLogger({ node: 'test', wallMs: () => 0, write: (line) => void events.push(JSON.parse(line).event) }),
    setTimer: () => () => undefined,
    statfs: async (directory) => volumes.get(directory) ?? (await Promise.reject(new Error('ENOENT'))),
  });
  const lows: boolean[] = [];
  for (const bavail of [4, 0.9, 0.5, 1]) {
    volumes.set('small', { bsize: GiB, blocks: 5, bavail });
    await monitor.measure();
    lows.push(monitor.isLow);
  }
  expect(lows).toEqual([false, true, true, false]);
  expect(monitor.space).toEqual({ directory: 'small', freeBytes: GiB, warnBytes: GiB });
  expect(events).toEqual(['audit-disk-low', 'audit-disk-ok']);
});
