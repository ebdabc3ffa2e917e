import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { openLog } from '../../telemetry/log.ts';
import { SelfUnsealer } from './self-unsealer.ts';

test.each([
  ['a node that stays sealed says why, and tries again', true, ['unseal-failed'], 1],
  ['a node that was opened by shares meanwhile says nothing of its seals', false, [], 0],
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
  refusal.reject(new Error('the cloud is away'));
  await setImmediate();
  expect([events, timers.length]).toEqual([told, again]);
  await unsealer.close();
});
