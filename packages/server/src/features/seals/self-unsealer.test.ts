import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { openLog } from '../../telemetry/log.ts';
import { SelfUnsealer } from './self-unsealer.ts';

test.each([
  ['logs the error and retries if the node is still sealed', true, ['unseal-failed'], 1],
  ['ignores a seal failure if key shares have unsealed the node', false, [], 0],
])('%s', async (_claim, isStillSealed, told, again) => {
  const events: string[] = [];
  const timers: number[] = [];
  const refusal = Promise.withResolvers<void>();
  const keeper = { opensByItself: true, openByItself: () => refusal.promise };
  const unsealer = new SelfUnsealer({
    keeper,
    log: openLog({ node: 'n', wallMs: () => 0, write: (line) => events.push(JSON.parse(line).event) }),
    setTimer: (ms) => {
      timers.push(ms);
      return () => undefined;
    },
  });
  unsealer.wake();
  keeper.opensByItself = isStillSealed;
  refusal.reject(new Error('the KMS is unreachable'));
  await setImmediate();
  expect([events, timers.length]).toEqual([told, again]);
  await unsealer.close();
});
