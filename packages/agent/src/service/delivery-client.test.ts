import { setImmediate } from 'node:timers/promises';
import type { JsonObject, Outcome } from '@lockstep/client/client';
import { expect, onTestFinished, test } from 'vitest';
import { DeliveryClient } from './delivery-client.ts';

const { signal } = new AbortController();
const applied = (data: JsonObject): Outcome => ({ kind: 'applied', data, address: '' });

/** `sent` has the names of each request's services, or else its path. */
function open(respond: (names: readonly string[]) => Outcome) {
  const sent: string[] = [];
  const timers = new Map<() => void, number>();
  const schedule = (ms: number, work: () => void) => {
    timers.set(work, ms);
    return () => void timers.delete(work);
  };
  /** Runs three rounds of the timers that are shorter than `delayMsMax`. */
  const runTimers = async (delayMsMax: number): Promise<void> => {
    for (const _ of [1, 2, 3]) {
      [...timers].find(([, ms]) => ms < delayMsMax)?.[0]();
      await setImmediate();
    }
  };
  const client = new DeliveryClient(
    {
      request: async (_operation, path, { services } = {}) => {
        const names = Array.isArray(services) ? services.map(({ name }) => name) : [];
        sent.push(names.join() || path);
        return respond(names);
      },
    },
    { schedule },
  );
  onTestFinished(() => client.stop());
  return { client, sent, runTimers };
}

test('a service that is always deferred does not keep the first place', async () => {
  const { client, sent, runTimers } = open((names) =>
    applied({
      services: names.map((name, at) => (at === 0 && name === 'calm' ? { absent: true } : { deferred: true })),
    }),
  );
  for (const name of ['hot', 'calm']) void client.request({ name }, signal);
  await runTimers(1_000);
  expect(sent.slice(0, 3)).toEqual(['hot,calm', 'calm,hot', 'hot']);
});

test.each<[string, Outcome, number]>([
  ['ends the backoff after an outage', { kind: 'unknown', message: '' }, 2],
  [
    'does not shorten Retry-After',
    { kind: 'refused', code: 'unavailable', subcode: 'overloaded', message: '', retryAfterMs: 1_000 },
    1,
  ],
])('a change %s', async (_, failure, count) => {
  const { client, sent, runTimers } = open(() => failure);
  client.request({ name: 'orders' }, signal).catch(() => undefined);
  await runTimers(20);
  client.noteChange();
  await runTimers(20);
  expect(sent).toHaveLength(count);
});

test("a running host obeys a quota's Retry-After", async () => {
  const { client, sent, runTimers } = open(() => ({
    kind: 'refused',
    code: 'rate-limited',
    message: '',
    retryAfterMs: 60_000,
  }));
  client.request({ name: 'orders', held: 'tag' }, signal).catch(() => undefined);
  await runTimers(60_000);
  expect(sent).toHaveLength(1);
  await runTimers(61_000);
  expect(sent.length).toBeGreaterThan(1);
});

test('a large report fails without the services', async () => {
  const { client, sent, runTimers } = open((names) =>
    names.length > 0 ? applied({ services: [{ absent: true }] }) : { kind: 'unknown', message: '' },
  );
  const results = Promise.allSettled([
    client.report({ id: 'x'.repeat(10_000) }, signal),
    client.request({ name: 'orders' }, signal),
  ]);
  await runTimers(20);
  expect([sent, (await results).map(({ status }) => status)]).toEqual([
    ['sys/hosts/self', 'orders'],
    ['rejected', 'fulfilled'],
  ]);
});
