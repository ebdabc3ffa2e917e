import { setImmediate as settled } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Client, ErrorCode, Outcome } from './client.ts';
import { type ScheduleTimer, createAuthenticatedClient } from './authenticated-client.ts';

const applied = { kind: 'applied', data: {}, address: 'a' } as const;
const refused = (code: ErrorCode): Outcome => ({ kind: 'refused', code, message: code });
const login = { path: 'auth/approle/login', data: () => ({}) };

/** A clock that tests advance manually. */
class FakeClock {
  #nowMs = 0;
  readonly #waiting = new Set<{ readonly atMs: number; readonly work: () => void }>();

  readonly schedule: ScheduleTimer = (ms, work) => {
    // Like setTimeout, fire after 1 ms if the delay overflows 32 bits.
    const item = { atMs: this.#nowMs + (ms > 2 ** 31 - 1 ? 1 : ms), work };
    this.#waiting.add(item);
    return () => this.#waiting.delete(item);
  };

  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    for (;;) {
      await settled();
      const [next] = [...this.#waiting].filter(({ atMs }) => atMs <= endMs).sort((a, b) => a.atMs - b.atMs);
      if (next === undefined) break;
      this.#waiting.delete(next);
      this.#nowMs = next.atMs;
      next.work();
    }
    this.#nowMs = endMs;
  }
}

/** Issues tokens and leases with a fixed TTL. Revoking a token invalidates its leases. */
class FakeCluster {
  readonly requestedPaths: string[] = [];
  isUnavailable = false;
  #token = 0;
  #lease = 0;
  readonly #seconds: number;

  constructor(seconds: number) {
    this.#seconds = seconds;
  }

  readonly client: Client = {
    request: async (_operation, path, data, options) => {
      this.requestedPaths.push(path);
      return this.#respond(path, data?.['lease_id'], options?.token);
    },
    issueCertificate: () => Promise.reject(new Error('unexpected call')),
    close: () => undefined,
  };

  count(path: string): number {
    return this.requestedPaths.filter((item) => item === path).length;
  }

  revokeToken(): void {
    this.#token++;
  }

  #respond(path: string, leaseId: unknown, token: string | undefined): Outcome {
    const auth = { client_token: `${this.#token}`, lease_duration: this.#seconds, renewable: true };
    if (this.isUnavailable) return refused('no-leader');
    if (path === login.path) return { ...applied, auth };
    if (token !== `${this.#token}`) return refused('denied');
    if (path === 'auth/token/renew-self') return { ...applied, auth };
    const lease = (id: string): Outcome => ({
      ...applied,
      lease: { id, durationSeconds: this.#seconds, isRenewable: true },
    });
    if (path === 'sys/leases/renew')
      return leaseId === `${this.#token}/${this.#lease}` ? lease(leaseId) : refused('invalid-input');
    return lease(`${this.#token}/${++this.#lease}`);
  }
}

test('renews one-year tokens and leases daily without timer overflow', async () => {
  const cluster = new FakeCluster(365 * 86_400);
  const clock = new FakeClock();
  const service = createAuthenticatedClient(cluster.client, login, clock.schedule);
  service.maintainLease('database/creds/web', () => undefined);
  await clock.advance(3 * 86_400_000 + 1_000);
  expect([cluster.count('auth/token/renew-self'), cluster.count('sys/leases/renew')]).toEqual([3, 3]);
  service.close();
});

test('retries renewal while there is no leader and keeps the token and lease', async () => {
  const cluster = new FakeCluster(60);
  const clock = new FakeClock();
  const service = createAuthenticatedClient(cluster.client, login, clock.schedule);
  let changes = 0;
  service.maintainLease('database/creds/web', () => changes++);
  await clock.advance(39_000);
  cluster.isUnavailable = true;
  await clock.advance(6_000);
  cluster.isUnavailable = false;
  await clock.advance(60_000);
  expect([changes, cluster.count(login.path)]).toEqual([1, 1]);
  service.close();
});

test('fetches leased secrets again immediately after a new login', async () => {
  const cluster = new FakeCluster(3_600);
  const clock = new FakeClock();
  const service = createAuthenticatedClient(cluster.client, login, clock.schedule);
  let changes = 0;
  const lease = service.maintainLease('database/creds/web', () => changes++);
  await clock.advance(1_000);
  cluster.revokeToken();
  await service.request('read', 'secret/data/a');
  await clock.advance(10);
  expect([changes, cluster.count(login.path)]).toEqual([2, 2]);
  await lease.release();
  await clock.advance(86_400_000);
  expect(changes).toBe(2);
  service.close();
});

test('retries the login after the credentials could not be read', async () => {
  let attempts = 0;
  const data = () => (++attempts === 1 ? Promise.reject(new Error('ENOENT')) : {});
  const session = createAuthenticatedClient(new FakeCluster(60).client, { ...login, data }, new FakeClock().schedule);
  expect(await session.request('read', 'kv/a')).toMatchObject({ kind: 'refused', code: 'unavailable' });
  expect(await session.request('read', 'kv/a')).toMatchObject({ kind: 'applied' });
});
