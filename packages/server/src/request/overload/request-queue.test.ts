import { describe, expect, test } from 'vitest';
import { RequestQueue, type Slot } from './request-queue.ts';

const stepMs = 10;

/** A server on a fake clock. It completes the requests that the queue has started in order, at a fixed rate. */
class Simulation {
  nowMs = 0;
  perSecond: number;
  readonly latenciesMs = new Map<string, number[]>();
  readonly dropped = new Map<string, number>();
  readonly queue = new RequestQueue({ nowMs: () => this.nowMs, utilization: () => (this.running.length > 0 ? 1 : 0) });
  readonly running: { readonly slot: Slot; readonly client: string; readonly sentMs: number }[] = [];
  hungCount = 0;
  runningMax = 0;

  constructor(perSecond: number) {
    this.perSecond = perSecond;
  }

  /** `client` is the request's share, such as `tenant/token`. Those of `hung` never complete, and `gone` has left. */
  send(client: string, count: number, shareKeys = client.split('/')): void {
    const sentMs = this.nowMs;
    const start = (slot: Slot): void => {
      if (client === 'hung') this.hungCount += 1;
      else this.running.push({ slot, client, sentMs });
    };
    const drop = (): void => void this.dropped.set(client, (this.dropped.get(client) ?? 0) + 1);
    const isProtected = shareKeys[0] === 'renewal';
    for (let sent = 0; sent < count; sent++) {
      const slot = this.queue.tryStart();
      if (slot === undefined)
        this.queue.add({ shareKeys, isProtected, isAbandoned: () => client === 'gone', start, drop });
      else start(slot);
    }
  }

  /** @param load - Requests per second by client, or a function that sends the requests of one step. */
  run(seconds: number, load: { readonly [client: string]: number } | (() => void) = {}): void {
    for (let step = 0; step < (seconds * 1_000) / stepMs; step++) {
      this.nowMs += stepMs;
      if (typeof load === 'function') load();
      else for (const [client, rate] of Object.entries(load)) this.send(client, (rate * stepMs) / 1_000);
      for (const { slot, client, sentMs } of this.running.splice(0, (this.perSecond * stepMs) / 1_000)) {
        this.queue.complete(slot);
        this.latenciesMs.set(client, this.served(client));
        this.served(client).push(this.nowMs - sentMs);
      }
      this.queue.advance();
      this.runningMax = Math.max(this.runningMax, this.running.length);
    }
  }

  served(client: string): number[] {
    return this.latenciesMs.get(client) ?? [];
  }
}

describe('sheds nothing', () => {
  test.each<[string, (node: Simulation) => void]>([
    ['at 90% of its capacity', (node) => node.run(20, { a: 900 })],
    ['of a burst that takes five seconds to serve', (node) => node.send('a', 5_000)],
    [
      'when an election or a disk stalls all requests for three seconds',
      (node) => {
        node.run(2, { a: 500 });
        node.perSecond = 0;
        node.run(3, { a: 500 });
        node.perSecond = 1_000;
        node.run(10, { a: 500 });
      },
    ],
    [
      'when the process pauses for three seconds',
      (node) => {
        node.send('a', 1_000);
        node.run(0.3, { a: 500 });
        node.nowMs += 3_000;
        node.send('a', 1_500);
        node.run(10, { a: 500 });
      },
    ],
    [
      'of 300 waiting clients on a slow machine',
      (node) => {
        node.perSecond = 100;
        node.run(30, () => node.send('a', 300 - node.running.length - node.queue.waitingCount));
      },
    ],
  ])('%s', (_name, scenario) => {
    const node = new Simulation(1_000);
    scenario(node);
    node.run(10);
    expect([node.dropped.size, node.queue.waitingCount]).toEqual([0, 0]);
  });
});

describe('at three times its capacity', () => {
  test.each([300, 2_000])('keeps a goodput of %i per second, responds within a second, and recovers', (rate) => {
    const node = new Simulation(rate);
    node.run(20, { a: 3 * rate });
    const latencies = node.served('a').toSorted((a, b) => a - b);
    expect(latencies.length).toBeGreaterThan(0.98 * 20 * rate);
    expect(latencies[Math.floor(0.9 * latencies.length)]).toBeLessThan(500);
    expect(latencies.at(-1)).toBeLessThan(1_500);
    expect(node.runningMax).toBeLessThan(rate / 2);
    node.run(2);
    node.dropped.clear();
    node.send('a', rate);
    node.run(3);
    expect(node.dropped.size).toBe(0);
  });

  test('sheds only the requests of the token that exceeds its share', () => {
    const node = new Simulation(1_000);
    node.run(10, { 'team/greedy': 3_000, 'team/modest': 200, 'other/modest': 200 });
    expect([...node.dropped.keys()]).toEqual(['team/greedy']);
  });

  test('gives a tenant one share, however many tokens it has', () => {
    const node = new Simulation(1_000);
    let token = 0;
    node.run(10, () => {
      for (let count = 0; count < 30; count++) node.send('many', 1, ['many', String(token++)]);
      node.send('one', 30, ['one', 'token']);
    });
    expect(node.served('one').length).toBeGreaterThan(3_000);
  });
});

describe('renewals', () => {
  const renewFleet = (node: Simulation): void => {
    for (let host = 0; host < 1_000; host++) node.send('fleet', 1, ['renewal', 'shop', String(host)]);
  };

  test('of a whole fleet go before a flood of reads, and none is shed', () => {
    const node = new Simulation(1_000);
    node.run(3, { 'ordinary/shop/reader': 3_000 });
    renewFleet(node);
    node.run(3, { 'ordinary/shop/reader': 3_000 });
    expect([[...node.dropped.keys()], node.served('fleet').length]).toEqual([['ordinary/shop/reader'], 1_000]);
  });

  test('stay in a queue that overflows during an election', () => {
    const node = new Simulation(0);
    renewFleet(node);
    node.run(5, { 'ordinary/shop/reader': 3_000 });
    node.perSecond = 1_000;
    node.run(3, { 'ordinary/shop/reader': 3_000 });
    expect(node.served('fleet').length).toBe(1_000);
  });

  test.each([1, 100_000])('from %i flooding tokens of one tenant delay no other tenant', (tokens) => {
    const node = new Simulation(1_000);
    let sent = 0;
    node.run(10, () => {
      for (let count = 0; count < 30; count++) node.send('flood', 1, ['renewal', 'greedy', String(sent++ % tokens)]);
      node.send('ordinary/shop/reader', 3);
      node.send('renewal/shop/host', 1);
    });
    expect([...node.dropped.keys()]).toEqual(['flood']);
    for (const client of ['ordinary/shop/reader', 'renewal/shop/host'])
      expect(Math.max(...node.served(client))).toBeLessThan(500);
  });
});

test('serves another client at once while hung requests fill the window', () => {
  const node = new Simulation(1_000);
  node.send('hung', 1_000);
  node.run(0.1, { a: 100 });
  expect(node.served('a').length).toBeGreaterThan(0);
  node.run(10);
  expect(node.hungCount).toBe(1_000);
});

test('serves a tenant at once while the hung requests of many tokens of another fill the window', () => {
  const node = new Simulation(1_000);
  let token = 0;
  node.run(10, () => {
    for (let count = 0; count < 10; count++) node.send('hung', 1, ['ordinary', 'greedy', String(token++ % 50)]);
    if (node.nowMs % 330 === 0) node.send('ordinary/modest/token', 1);
  });
  const latenciesMs = node.served('ordinary/modest/token');
  expect(latenciesMs.length).toBe(30);
  expect(Math.max(...latenciesMs)).toBeLessThanOrEqual(stepMs);
});

test('starts a priority request while the stuck requests of many tokens hold every slot of a busy thread', () => {
  const node = new Simulation(0);
  for (let token = 0; token < 300; token++) node.send('stuck', 1, ['ordinary', String(token)]);
  node.run(2);
  node.send('health', 1, ['priority', 'address']);
  node.run(0.1);
  expect(node.running.map(({ client }) => client)).toContain('health');
});

test('starts a health check while stuck renewals hold as many slots as stuck ordinary requests', () => {
  const node = new Simulation(0);
  for (const kind of ['ordinary', 'priority']) node.send('stuck', 500, [kind, 'tenant', 'token']);
  node.run(1);
  for (let count = 0; count < 2; count++) {
    node.send('health', 1, ['priority', 'unauthenticated', 'address']);
    node.run(0.1);
  }
  expect(node.running.filter(({ client }) => client === 'health')).toHaveLength(2);
});

test('serves periodic bursts within its capacity again after an overload', () => {
  const node = new Simulation(1_000);
  node.run(3, { flood: 3_000 });
  node.run(0.5);
  for (let burst = 0; burst < 10; burst++) {
    node.send('burst', 600);
    node.run(0.9);
  }
  expect([...node.dropped.keys()]).toEqual(['flood']);
});

test('does not start a request whose client has gone', () => {
  const node = new Simulation(1_000);
  node.send('a', 200);
  node.send('gone', 5);
  node.run(1);
  expect([node.served('a').length, node.served('gone').length, node.dropped.get('gone')]).toEqual([200, 0, 5]);
});

test('bounds the running and waiting requests while nothing completes', () => {
  const node = new Simulation(0);
  node.run(10, { a: 2_000 });
  expect(node.runningMax).toBeLessThan(200);
  expect(node.queue.waitingCount).toBe(8_192);
});

test('counts a combined request by its weight, in the window and among the shares', () => {
  const { queue } = new Simulation(0);
  const first = [1, 2, 3, 4, 5].flatMap(() => queue.tryStart(32) ?? []);
  expect(first).toHaveLength(4);
  const started = { combined: 0, single: 0 };
  for (let sent = 0; sent < 100; sent++)
    for (const [client, weight] of [
      ['combined', 32],
      ['single', 1],
    ] as const) {
      const start = (): void => {
        started[client] += weight;
      };
      queue.add({
        shareKeys: [client],
        weight,
        isProtected: false,
        isAbandoned: () => false,
        start,
        drop: () => undefined,
      });
    }
  for (const slot of first) queue.complete(slot);
  queue.advance();
  expect(started).toEqual({ combined: 64, single: 64 });
});
