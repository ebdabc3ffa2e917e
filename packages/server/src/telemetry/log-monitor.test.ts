import { LockstepError } from '@lockstep/contract/errors';
import { expect, test } from 'vitest';
import { createLogger } from './log.ts';
import {
  LogMonitor,
  logMonitorQueueCharactersMax,
  logMonitorKeepAliveMs,
  logMonitorSlowClientTimeoutMs,
} from './log-monitor.ts';

function openMonitor(authorize: () => void = () => undefined) {
  const log = createLogger({ node: 'a', level: 'error', wallMs: () => 0, write: () => undefined });
  const monitor = new LogMonitor(log, { node: 'a', level: 'debug', format: 'standard', wallMs: () => 0, authorize });
  const chunks = monitor.read();
  const next = async (): Promise<string> => Buffer.from((await chunks.next()).value ?? '').toString();
  return { log, monitor, next };
}

test('drops and counts the lines that a slow reader has no room for', async () => {
  const { log, next } = openMonitor();
  for (let index = 0; index < 1_000; index++) log.debug('e', { padding: 'x'.repeat(1_000) });
  const text = await next();
  expect(text.length).toBeLessThan(logMonitorQueueCharactersMax + 2_000);
  expect(text).toContain(`monitor-lines-dropped: node=a lines=${1_000 - text.split(' e: ').length + 1}\n`);
});

test('withholds queued lines from a reader that has lost access', async () => {
  const { log, next } = openMonitor(() => {
    throw new LockstepError('denied', 'permission denied');
  });
  log.info('queued');
  expect(await next()).toMatch(/^[^\n]+monitor-ended: node=a reason="permission denied"\n$/);
  expect(await next()).toBe('');
});

test('keeps an idle reader connected, and unsubscribes a stalled one', async () => {
  const { log, monitor, next } = openMonitor();
  const waiting = next();
  monitor.check(performance.now() + logMonitorKeepAliveMs + 1);
  expect(await waiting).toBe('\n');
  expect(log.isEnabled('debug')).toBe(true);
  monitor.check(performance.now() + logMonitorSlowClientTimeoutMs + 1);
  expect(log.isEnabled('debug')).toBe(false);
});
