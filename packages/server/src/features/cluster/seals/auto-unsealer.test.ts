import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { createLogger } from '../../../telemetry/log.ts';
import { AutoUnsealer } from './auto-unsealer.ts';

test.each([
  ['logs the error and retries if the node is still sealed', true, ['unseal-failed'], 1],
  ['ignores a seal failure if key shares have unsealed the node', false, [], 0],
])('%s', async (_name, isStillSealed, expectedEvents, expectedRetries) => {
  const events: string[] = [];
  const timers: number[] = [];
  const refusal = Promise.withResolvers<void>();
  const sealController = { canAutoUnseal: true, sealMismatch: undefined, autoUnseal: () => refusal.promise };
  const unsealer = new AutoUnsealer({
    sealController,
    log: createLogger({ node: 'n', wallMs: () => 0, write: (line) => events.push(JSON.parse(line).event) }),
    setTimer: (ms) => {
      timers.push(ms);
      return () => undefined;
    },
  });
  unsealer.wake();
  sealController.canAutoUnseal = isStillSealed;
  refusal.reject(new Error('the KMS is unreachable'));
  await setImmediate();
  expect([events, timers.length]).toEqual([expectedEvents, expectedRetries]);
  await unsealer.close();
});
