import { once } from 'node:events';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type RequestAttemptResult, RequestRetrier, type RequestAttemptParams } from './attempts.ts';
import type { ClientOptions, ErrorCode, Operation } from './client.ts';
import { EndpointPool } from './endpoints/endpoint-pool.ts';
import { returnDelayMsMax } from './endpoints/limits.ts';
import { requestBackoffMsInitial } from './limits.ts';

const refused = (code: ErrorCode): RequestAttemptResult<string> => ({ kind: 'refused', code, message: code });
const lost: RequestAttemptResult<string> = { kind: 'unknown', message: 'lost' };
const broken: RequestAttemptResult<string> = { kind: 'unknown', code: 'internal', message: 'broken' };
const unreached: RequestAttemptResult<string> = { kind: 'not-sent', message: 'unreached' };
const applied: RequestAttemptResult<string> = { kind: 'applied', data: 'x', address: 'a' };

const a = '127.0.0.10';
const b = '127.0.0.11';
const c = '127.0.0.12';
const d = '127.0.0.13';
const getIndex = ({ endpoint }: Pick<RequestAttemptParams, 'endpoint'>): number => Number(endpoint.address.host.at(-1));

/** By default, every probe succeeds, and none is reused, so only the results of the attempts move requests. */
function createRetrier(options: ClientOptions, isDown = (_index: number) => false, now?: () => number): RequestRetrier {
  let nowMs = 0;
  const pool = new EndpointPool(
    options,
    'http',
    async (endpoint) => (isDown(getIndex({ endpoint })) ? undefined : { status: 200, body: {} }),
    now ?? (() => (nowMs += 1_000)),
  );
  return new RequestRetrier(options, pool);
}

/** Runs one request against scripted attempt results. Returns the outcome and the attempts made. */
async function run(
  operation: Operation,
  script: readonly RequestAttemptResult<string>[],
  options: Partial<ClientOptions> = {},
) {
  const sent: RequestAttemptParams[] = [];
  const attempts = createRetrier({ addresses: [a, b, c], attemptsMax: 7, ...options });
  const outcome = await attempts.run(operation, {}, async (attemptContext) => {
    sent.push(attemptContext);
    return script[sent.length - 1] ?? script.at(-1) ?? applied;
  });
  return { outcome, sent, addresses: sent.map(getIndex).join('') };
}

describe('does not retry', () => {
  test.each<ErrorCode>(['invalid-input', 'denied', 'not-found', 'rate-limited', 'too-large'])('%s', async (code) => {
    const { outcome, addresses } = await run('write', [refused(code)]);
    expect(outcome).toEqual({ kind: 'refused', code, message: code });
    expect(addresses).toBe('0');
  });

  test('a write without an idempotency key that timed out, possibly after its first steps', async () => {
    expect((await run('write', [refused('deadline-exceeded')], { idempotencyKeys: 'none' })).addresses).toBe('0');
  });

  test('a write without an idempotency key whose response was lost', async () => {
    const { outcome, addresses } = await run('write', [lost], { idempotencyKeys: 'none' });
    expect(outcome).toEqual({ kind: 'unknown', message: 'lost' });
    expect(addresses).toBe('0');
  });

  test('a change of one node, such as sys/seal, on another node', async () => {
    const indexes: number[] = [];
    const send = async (attempt: RequestAttemptParams): Promise<RequestAttemptResult<string>> => {
      indexes.push(getIndex(attempt));
      return lost;
    };
    await createRetrier({ addresses: [a, b, c], attemptsMax: 3 }).run('write', {}, send, true);
    expect(indexes).toEqual([0, 0, 0]);
  });

  test.each(['each-write', 'none'] as const)('a write after an internal error, with the keys %s', async (keys) => {
    const { outcome, addresses } = await run('write', [broken, applied], { idempotencyKeys: keys });
    expect([outcome, addresses]).toEqual([{ kind: 'unknown', message: 'broken' }, '0']);
  });

  test('a read at a node that has answered it with an internal error', async () => {
    const failure = { kind: 'refused', code: 'internal', message: 'broken' };
    expect(await run('read', [broken])).toMatchObject({ outcome: failure, addresses: '012' });
    expect(await run('read', [broken, unreached])).toMatchObject({ outcome: failure, addresses: '012' });
    expect(await run('read', [broken], { addresses: [a] })).toMatchObject({ outcome: failure, addresses: '0' });
  });
});

describe('retries', () => {
  test("a read with the caller's idempotency key like a write, because it may create a lease", async () => {
    const keys: unknown[] = [];
    const retrier = createRetrier({ addresses: [a, b], attemptsMax: 2 });
    const outcome = await retrier.run('read', { idempotencyKey: 'k' }, async ({ idempotencyKey }) => {
      keys.push(idempotencyKey);
      return lost;
    });
    expect([keys, outcome]).toEqual([['k', 'k'], { kind: 'unknown', message: 'lost' }]);
  });

  test.each<ErrorCode>(['no-leader', 'not-initialized', 'sealed', 'unavailable', 'contended'])(
    '%s, at the next address',
    async (code) => {
      const { outcome, addresses } = await run('write', [refused(code), refused(code), applied], {
        idempotencyKeys: 'none',
      });
      expect(outcome).toMatchObject({ kind: 'applied', data: 'x' });
      expect(addresses).toBe('012');
    },
  );

  test.each<[Operation, RequestAttemptResult<string>]>([
    ['read', broken],
    ['read', refused('corrupt')],
    ['write', refused('disk-full')],
  ])('a %s at another node after %j', async (operation, fault) => {
    expect(await run(operation, [fault, applied])).toMatchObject({ outcome: applied, addresses: '01' });
  });

  test("a node's timeout, three times and only while a second remains", async () => {
    expect((await run('write', [refused('deadline-exceeded')])).addresses).toBe('0120');
    expect((await run('write', [refused('deadline-exceeded')], { deadlineMs: 900 })).addresses).toBe('0');
  });

  test('an address that cannot be reached, even for a write without a key', async () => {
    expect((await run('write', [unreached, applied], { idempotencyKeys: 'none' })).addresses).toBe('01');
  });

  test('a write whose response was lost, with the same idempotency key', async () => {
    const { outcome, sent } = await run('write', [lost, applied]);
    expect(outcome.kind).toBe('applied');
    expect(sent[0]?.idempotencyKey).toMatch(/^[0-9a-f-]{36}$/);
    expect(sent[1]?.idempotencyKey).toBe(sent[0]?.idempotencyKey);
  });

  test('with rising numbers, also if the caller repeats its key with another client', async () => {
    const numbers: number[] = [];
    const send = async ({ attemptNumber }: RequestAttemptParams): Promise<RequestAttemptResult<string>> => {
      numbers.push(attemptNumber);
      return lost;
    };
    for (const _ of [1, 2])
      await createRetrier({ addresses: [a, b], attemptsMax: 2 }).run('write', { idempotencyKey: 'k' }, send);
    expect(new Set(numbers).size).toBe(4);
    expect(numbers).toEqual(numbers.toSorted((left, right) => left - right));
  });

  test('a read whose response was lost, without an idempotency key', async () => {
    const { outcome, sent } = await run('list', [lost, applied]);
    expect(outcome.kind).toBe('applied');
    expect(sent.map(({ idempotencyKey }) => idempotencyKey)).toEqual([undefined, undefined]);
  });
});

describe('retry limits and outcomes', () => {
  test('reports a write as unknown if a refusal follows a lost response', async () => {
    expect((await run('write', [lost, refused('denied')])).outcome).toEqual({ kind: 'unknown', message: 'lost' });
    expect((await run('write', [lost, unreached])).outcome).toEqual({ kind: 'unknown', message: 'lost' });
    expect((await run('read', [lost, refused('denied')])).outcome).toEqual({
      kind: 'refused',
      code: 'denied',
      message: 'denied',
    });
  });

  test('stops after attemptsMax attempts', async () => {
    const { outcome, addresses } = await run('write', [unreached]);
    expect(outcome).toEqual({ kind: 'refused', code: 'unavailable', subcode: 'not-sent', message: 'unreached' });
    expect(addresses).toBe('0120120');
  });

  test('applies the deadline to all attempts and backoff delays', async () => {
    const { outcome, sent } = await run('write', [refused('no-leader')], { deadlineMs: 120, attemptsMax: 1000 });
    expect(outcome).toMatchObject({ kind: 'refused', code: 'no-leader' });
    // Each round of three attempts is followed by a delay, and the deadline has room for only a few delays.
    expect(sent.length).toBeLessThanOrEqual(3 * (1 + 120 / (requestBackoffMsInitial / 2)));
    expect(Math.max(...sent.map(({ timeoutMs }) => timeoutMs))).toBeLessThanOrEqual(120);
    expect((await run('write', [applied], { deadlineMs: 0 })).outcome).toMatchObject({
      kind: 'refused',
      code: 'unavailable',
    });
  });

  test('starts with the address that responded last', async () => {
    const attempts = createRetrier({ addresses: [a, b] });
    const triedAddresses: number[] = [];
    const once = async (reply: (address: number) => RequestAttemptResult<string>): Promise<unknown> =>
      await attempts.run('read', {}, async (attempt) => {
        const address = getIndex(attempt);
        triedAddresses.push(address);
        return reply(address);
      });
    await once((address) => (address === 0 ? unreached : applied));
    await once(() => applied);
    expect(triedAddresses).toEqual([0, 1, 1]);
  });

  test('reserves time for other nodes if one hangs', async () => {
    const { sent } = await run('write', [lost, lost, applied], { deadlineMs: 8000 });
    expect(sent[0]?.timeoutMs).toBeCloseTo(4000, -3);
    expect((await run('write', [applied], { deadlineMs: 8000, addresses: [a] })).sent[0]?.timeoutMs).toBeGreaterThan(
      7900,
    );
  });
});

test.each([
  ['stays at a node whose subscription answers', 0, 0, true, 0],
  ['leaves a node whose subscription has ended', 0, 0, false, 1],
  ['leaves a node whose subscription is silent', 0, 5_000, true, 1],
  ['leaves a node that has answered only pings for a minute', 60_000, 60_000, true, 1],
])('after a timeout, a client %s', async (_, heartbeatMs, requestMs, isOpen, expected) => {
  let nowMs = 0;
  let probes = 0;
  const options = { addresses: [a, b], attemptsMax: 1, deadlineMs: 1_200 };
  const pool = new EndpointPool(
    options,
    'http',
    async () => {
      probes++;
      return { status: 200, body: {} };
    },
    () => nowMs,
  );
  const first = await pool.select();
  pool.record(first, applied);
  nowMs = heartbeatMs;
  pool.recordHeartbeat(first, isOpen);
  nowMs = requestMs;
  await new RequestRetrier(options, pool).run('read', {}, async ({ timeoutMs }) => {
    await once(AbortSignal.timeout(Math.ceil(timeoutMs * 0.6)), 'abort');
    return lost;
  });
  expect([getIndex({ endpoint: await pool.select() }), Math.sign(probes)]).toEqual([expected, expected]);
});

describe('a request that may queue', () => {
  /** Returns each attempt's node, and the second at which the client has cancelled it. */
  async function waitAtNodes(
    { heartbeatSeconds = 0, resultSeconds = 50 },
    isDown: (index: number) => boolean = () => false,
  ) {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const seen = { attempts: new Array<string>(), probes: 0 };
    const probe = (index: number): boolean => {
      seen.probes += 1;
      return isDown(index);
    };
    const retrier = createRetrier({ addresses: [a, b, c] }, probe, () => performance.now());
    const startMs = performance.now();
    const outcome = retrier.run<string>('write', { mayQueue: true }, (attempt) => {
      const at = seen.attempts.push(`node ${getIndex(attempt)}`) - 1;
      attempt.signal?.addEventListener('abort', () => {
        seen.attempts[at] += ` until ${Math.round((performance.now() - startMs) / 1_000)}`;
      });
      for (let second = 2; second <= heartbeatSeconds && at === 0; second += 2)
        setTimeout(() => attempt.onProgress?.('heartbeat'), 1_000 * second);
      return new Promise((resolve) => setTimeout(() => resolve(applied), at === 0 ? 1_000 * resultSeconds : 10_000));
    });
    await vi.advanceTimersByTimeAsync(55_000);
    return { ...seen, outcome: (await outcome).kind };
  }

  test('waits without a probe or a second attempt while heartbeats arrive', async () => {
    expect(await waitAtNodes({ heartbeatSeconds: 50 })).toEqual({
      attempts: ['node 0'],
      probes: 0,
      outcome: 'applied',
    });
  });

  test('leaves a node six seconds after its last heartbeat, even if the node passes its health check', async () => {
    expect((await waitAtNodes({ heartbeatSeconds: 20 })).attempts).toEqual(['node 0 until 26', 'node 1']);
  });

  test('gets more time after a silence, so that it succeeds at slow nodes without heartbeats', async () => {
    expect(await waitAtNodes({ resultSeconds: 10 })).toMatchObject({
      attempts: ['node 0 until 6', 'node 1'],
      outcome: 'applied',
    });
  });

  test('still leaves a node whose health check fails during that time', async () => {
    let probes = 0;
    const { attempts } = await waitAtNodes({}, (index) => index === 1 && ++probes > 1);
    expect(attempts).toEqual(['node 0 until 6', 'node 1 until 12', 'node 2']);
  });
});

describe('overloaded nodes', () => {
  const shed = (retryAfterMs: number): RequestAttemptResult<string> => ({
    kind: 'refused',
    code: 'unavailable',
    message: 'overloaded',
    retryAfterMs,
    subcode: 'overloaded',
  });

  test('are tried again only after Retry-After', async () => {
    const start = performance.now();
    const { addresses } = await run('write', [shed(150), unreached, unreached, applied]);
    expect(addresses).toBe('0120');
    expect(performance.now() - start).toBeGreaterThan(145);
  });

  test('are not tried again if Retry-After exceeds the deadline', async () => {
    const { outcome, addresses } = await run('write', [shed(60_000)]);
    expect([outcome, addresses]).toEqual([shed(60_000), '012']);
  });

  test('get no retry of a request that may queue, and keep the client until the fourth refusal', async () => {
    const retrier = createRetrier({ addresses: [a, b] });
    const tried = new Array<number>();
    const send = async (attempt: RequestAttemptParams) => {
      tried.push(getIndex(attempt));
      return shed(1);
    };
    for (const _ of [1, 2, 3, 4, 5]) expect(await retrier.run('write', { mayQueue: true }, send)).toEqual(shed(1));
    expect(tried).toEqual([0, 0, 0, 0, 1]);
  });

  test('get 100 retries, and then one for every ten successes', async () => {
    const retrier = createRetrier({ addresses: [a, b], attemptsMax: 2 });
    const countAttempts = async (requests: number, result: RequestAttemptResult<string>): Promise<number> => {
      let attempts = 0;
      const send = async (): Promise<RequestAttemptResult<string>> => {
        attempts += 1;
        return result;
      };
      for (let sent = 0; sent < requests; sent++) await retrier.run('read', {}, send);
      return attempts;
    };
    expect(await countAttempts(300, shed(1_000))).toBe(400);
    expect(await countAttempts(1, refused('no-leader'))).toBe(2);
    await countAttempts(55, applied);
    expect(await countAttempts(300, shed(1_000))).toBe(305);
  });

  test('are the only ones with a budget, so any number of requests fail over from a quarantined node', async () => {
    const retrier = createRetrier({ addresses: [a, b] });
    const send = async (attempt: RequestAttemptParams): Promise<RequestAttemptResult<string>> =>
      getIndex(attempt) === 0 ? refused('unavailable') : applied;
    const outcomes = await Promise.all(Array.from({ length: 300 }, () => retrier.run('read', {}, send)));
    expect(outcomes.filter(({ kind }) => kind !== 'applied').length).toBe(0);
  });
});

test('a client needs an address', () => {
  expect(() => createRetrier({ addresses: [] })).toThrow('a client needs at least one address');
});

describe('with fallback addresses', () => {
  /** Addresses 0 and 1 are preferred. `request` takes the addresses that are down, and returns those that it tried. */
  function openRetrier(extra: Partial<ClientOptions> = {}) {
    const options = { addresses: [a, b], fallbackAddresses: [c, d], ...extra };
    let nowMs = 0;
    let unreachable = '';
    const retrier = createRetrier(
      options,
      (index) => unreachable.includes(String(index)),
      () => nowMs,
    );
    const request = async (down: string): Promise<string> => {
      let tried = '';
      unreachable = down;
      nowMs += 1_000;
      await retrier.run('write', {}, async (attempt) => {
        const address = getIndex(attempt);
        tried += address;
        return down.includes(String(address)) ? unreached : applied;
      });
      // Let the probes in the background end.
      await new Promise(setImmediate);
      return tried;
    };
    return { request, wait: () => (nowMs += returnDelayMsMax) };
  }

  test('uses one only after every preferred address has failed, and keeps it', async () => {
    const { request } = openRetrier();
    expect([await request('0'), await request('01'), await request('')]).toEqual(['01', '12', '2']);
  });

  test('stays in its region while the nodes restart one at a time', async () => {
    const { request } = openRetrier();
    expect([await request('0'), await request('1'), await request('0')]).toEqual(['01', '10', '01']);
  });

  test('probes one preferred address in each interval, and returns when one works', async () => {
    const { request, wait } = openRetrier();
    await request('012');
    wait();
    expect(await Promise.all([request('01'), request('01')])).toEqual(['3', '3']);
    wait();
    expect([await request('0'), await request('0')]).toEqual(['3', '1']);
  });

  test('returns at once if the fallback addresses fail', async () => {
    const { request } = openRetrier();
    await request('01');
    expect(await request('23')).toBe('20');
  });

  test('does not spend the only attempt of a request on an address that has failed', async () => {
    const { request, wait } = openRetrier({ attemptsMax: 1 });
    await request('01');
    await request('01');
    wait();
    expect(await request('01')).toBe('2');
  });
});
