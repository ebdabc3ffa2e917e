import { setImmediate } from 'node:timers/promises';
import { MessageChannel } from 'node:worker_threads';
import { defaultLineFormat } from '@lockstep/audit/line-format';
import { expect, onTestFinished, test } from 'vitest';
import { MainThreadClient } from './main-thread-client.ts';
import { getLineFormatIndex, type MainThreadMethods } from './protocol.ts';
import { ThreadChannel } from './thread-channel.ts';

test('divides a burst of audit lines among turns of the main thread, in order and while the device hangs', async () => {
  const { port1, port2 } = new MessageChannel();
  onTestFinished(() => port1.close());
  const client = new MainThreadClient(port1, { mainClockOriginMs: 0 });
  client.channel.serve({});
  const main = new ThreadChannel({ port: port2, beforeSend: () => undefined, onFault: () => expect.unreachable() });
  const written = Promise.withResolvers<undefined>();
  const received: string[] = [];
  main.serve<Pick<MainThreadMethods, 'audit' | 'ping'>>({
    ping: () => undefined,
    audit: async ([, formatted]) => {
      const line = formatted[getLineFormatIndex(defaultLineFormat)];
      if (line === undefined) return defaultLineFormat;
      return received.push(line) === 1 ? undefined : await written.promise;
    },
  });
  await client.recordAuditLine('request', () => 'first');
  const lines = Array.from({ length: 5_000 }, (_, at) => `${at}`);
  const recorded = Promise.all(lines.map((line) => client.recordAuditLine('request', () => line)));
  while (received.length <= lines.length) {
    const before = received.length;
    await setImmediate();
    expect(received.length - before).toBeLessThan(2_500);
  }
  written.resolve(undefined);
  await recorded;
  expect(received).toEqual(['first', ...lines]);
});
