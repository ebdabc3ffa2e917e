import { expect, it, onTestFinished, vi } from 'vitest';
import { openSession } from '../login/session.ts';
import { DeliveryClient } from '../service/delivery-client.ts';
import { openAgentContext } from '../workload/context.ts';
import { createLoggedHealth } from '../workload/item-health.ts';
import { createReportSender, startHostReports, hostReportBurst } from './host-report.ts';

it.each([
  { writeSeconds: 3, expected: ['3'] },
  { writeSeconds: 15, expected: ['11', '15'] },
])(
  'combines the changes of up to ten seconds while files are written: $writeSeconds s',
  async ({ writeSeconds, expected }) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const connection = { addresses: ['127.0.0.1:1'] };
    const sent = new Set<unknown>();
    const context = openAgentContext({ connection, now: Date.now, log: () => undefined });
    let second = 0;
    const reports = startHostReports(context, {
      session: openSession(context.client, { connection, login: { method: 'token', token: () => '' } }),
      deliveries: new DeliveryClient({
        request: async (_operation, _path, { report } = {}) => {
          sent.add(Object(report).agent_version);
          return { kind: 'applied', data: { services: [] }, address: '' };
        },
      }),
      health: createLoggedHealth(context.log, { item: 'report' }),
      hasServices: () => false,
      getReport: () => ({ agent_version: `${second}`, services: [] }),
    });
    context.busyDirectories.add('orders');
    await vi.advanceTimersByTimeAsync(0);
    while (second < writeSeconds) {
      second += 1;
      reports.noteChange();
      await vi.advanceTimersByTimeAsync(second === 1 ? 750 : 1_000);
    }
    context.busyDirectories.clear();
    await vi.advanceTimersByTimeAsync(1_000);
    expect([...sent]).toEqual(expected);
  },
);

it("reports a service's recovery within 30 seconds, while another service's error keeps changing", async () => {
  const sent: { readonly second: number; readonly services: unknown }[] = [];
  let second = 0;
  const send = createReportSender(
    async ({ services }) => void sent.push({ second, services }),
    () => (second + 60) * 1_000,
  );
  const recovered = { name: 'orders', version: 1, ready: true, error: '' };
  for (; second < 60; second++) {
    const orders = second < 10 ? { ...recovered, ready: false, error: 'missing' } : recovered;
    const noisy = { name: 'noisy', version: 1, ready: false, error: `attempt ${second}` };
    await send({ agent_version: '1', services: [orders, noisy] }, second * 1_000, new AbortController().signal);
  }
  expect(sent).toHaveLength(hostReportBurst + 1);
  expect(sent.at(-1)?.services).toContainEqual(recovered);
  expect(sent.at(-1)?.second).toBeLessThanOrEqual(40);
});

it.each([
  ['all services are ready', 3, '', [3, 63, 123]],
  ['a service has not started for a minute', Infinity, '', [60, 120]],
  ['a service has failed for 15 seconds, and another has not started', Infinity, 'denied', [15, 75]],
])('sends its first report when %s, and then one each minute', async (_, readySecond, error, expected) => {
  const seconds: number[] = [];
  let second = 0;
  const send = createReportSender(
    async () => void seconds.push(second),
    () => (second + 60) * 1_000,
  );
  for (; second <= 125; second++) {
    const services = [1, 2, readySecond].map((at) => ({
      name: `${at}`,
      version: 1,
      ready: second >= at,
      error: at === 1 ? error : '',
    }));
    await send({ agent_version: '1', services }, second * 1_000, new AbortController().signal);
  }
  expect(seconds).toEqual(expected);
});

it('sends its first report once a starting service has changed its revision', async () => {
  const seconds: number[] = [];
  let second = 0;
  const send = createReportSender(
    async () => void seconds.push(second),
    () => (second + 60) * 1_000,
  );
  for (const revision of [undefined, '', 'first', 'first', 'second']) {
    const services = [{ name: 'orders', version: 1, ready: false, error: '', revision }];
    await send({ agent_version: '1', services }, ++second * 1_000, new AbortController().signal);
  }
  expect(seconds).toEqual([5]);
});

it('sends only the ID of an unchanged report, and the whole report if the server has another', async () => {
  const sent: unknown[] = [];
  let storedId: unknown;
  const send = createReportSender(
    async ({ id, repeats, services }) => {
      sent.push(services);
      if (repeats !== undefined && repeats !== storedId) return { code: 'failed-precondition', message: '' };
      storedId = id ?? storedId;
      return undefined;
    },
    () => 0,
  );
  const services = [{ name: 'orders', version: 1, ready: true, error: '' }];
  for (const minute of [1, 2, 3, 4]) {
    if (minute === 3) storedId = 'restored';
    await send({ agent_version: '1', services }, minute * 60_000, new AbortController().signal);
  }
  expect(sent).toEqual([services, undefined, undefined, services, undefined]);
});
