import { expect, test } from 'vitest';
import type { Client, JsonObject, Outcome } from '../client.ts';
import { FakeClock } from './fake-clock.fixture.ts';
import { type LoginConfig, ManagedToken } from './managed-token.ts';

const login = { path: 'auth/approle/login', data: () => ({}), onError: () => undefined };

/** Issues numbered tokens, so that days can pass and failures can be injected. */
class FakeCluster {
  readonly revoked: unknown[] = [];
  loginCount = 0;
  renewalCount = 0;
  isUnavailable = false;
  /** TTL that a renewal grants. */
  grantedSeconds: number;
  readonly #auth: JsonObject;

  constructor(seconds: number, renewable = true) {
    this.grantedSeconds = seconds;
    this.#auth = { lease_duration: seconds, renewable };
  }

  readonly request: Client['request'] = async (_operation, path, _data, options) => {
    if (this.isUnavailable) return { kind: 'refused', code: 'no-leader', message: 'no leader' };
    const respond = (auth: JsonObject): Outcome => ({ kind: 'applied', data: {}, address: 'a', auth });
    if (path === login.path) return respond({ ...this.#auth, client_token: `token-${++this.loginCount}` });
    if (path === 'auth/token/revoke-self') this.revoked.push(options?.token);
    else this.renewalCount++;
    return respond({ lease_duration: this.grantedSeconds });
  };
}

async function logIn(cluster: FakeCluster, config: LoginConfig = login) {
  const clock = new FakeClock();
  const token = new ManagedToken(cluster, config, clock.schedule);
  return { clock, token, first: await token.get() };
}

test('renews a one-year token daily without timer overflow', async () => {
  const cluster = new FakeCluster(365 * 86_400);
  const { clock } = await logIn(cluster);
  await clock.advance(3 * 86_400_000 + 1_000);
  expect([cluster.loginCount, cluster.renewalCount]).toEqual([1, 3]);
});

test('retries a renewal while there is no leader, and keeps the token', async () => {
  const cluster = new FakeCluster(60);
  const { clock } = await logIn(cluster);
  cluster.isUnavailable = true;
  await clock.advance(35_000);
  cluster.isUnavailable = false;
  await clock.advance(20_000);
  expect([cluster.loginCount, cluster.renewalCount]).toEqual([1, 1]);
});

test.each([
  ['a renewal grants less than the TTL', true],
  ['the token is not renewable', false],
])('logs in again before expiry if %s, and revokes both tokens at the end', async (_name, isRenewable) => {
  const cluster = new FakeCluster(60, isRenewable);
  const { clock, token } = await logIn(cluster);
  const { replacedSignal } = token;
  cluster.grantedSeconds = 59;
  await clock.advance(34_000);
  expect([await token.get(), replacedSignal.aborted, token.replacedSignal.aborted]).toEqual(['token-2', true, false]);
  expect(cluster.revoked).toEqual([]);
  await token.revoke();
  await clock.advance(600_000);
  expect([cluster.revoked, cluster.loginCount]).toEqual([['token-1', 'token-2'], 2]);
});

test('keeps using the token while the new login fails', async () => {
  const cluster = new FakeCluster(60, false);
  const errors: string[] = [];
  const { clock, token } = await logIn(cluster, { ...login, onError: ({ message }) => void errors.push(message) });
  cluster.isUnavailable = true;
  await clock.advance(34_000);
  expect([await token.get(), errors[0]]).toEqual(['token-1', expect.stringContaining('cannot renew the token')]);
});

test('retries the login after the credentials could not be read', async () => {
  let attempts = 0;
  const data = () => (++attempts === 1 ? Promise.reject(new Error('ENOENT')) : {});
  const { token, first } = await logIn(new FakeCluster(60), { ...login, data });
  expect(first).toMatchObject({ kind: 'refused', code: 'unavailable' });
  expect(await token.get()).toBe('token-1');
});
