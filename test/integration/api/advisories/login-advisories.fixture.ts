import { setTimeout as pause } from 'node:timers/promises';
import { defaultLockout } from '@lockstep/contract/lockout';
import type { JsonFields, TestClient } from '../../../support/test-client.ts';
import { type AdvisoryTestCase, generateUniqueName } from './advisory-case.fixture.ts';
import { getStringField } from './string-field.fixture.ts';

interface RoleLogin {
  readonly [name: string]: string;
  readonly role_id: string;
  readonly secret_id: string;
}

async function createRole(target: TestClient, secretId: { readonly [name: string]: unknown } = {}): Promise<RoleLogin> {
  const name = generateUniqueName('Role');
  await target.write(`auth/approle/role/${name}`, { role_id: name });
  const issued = await target.write(`auth/approle/role/${name}/secret-id`, secretId);
  return { role_id: name, secret_id: getStringField(issued, 'secret_id') };
}

async function logIn(target: TestClient, body: RoleLogin, localAddress = '127.0.0.1'): Promise<number> {
  return await target.status('POST', 'auth/approle/login', { token: '', body, localAddress });
}

async function listAccessors(target: TestClient): Promise<ReadonlySet<unknown>> {
  const { keys } = await target.read<JsonFields>('auth/token/accessors?list=true');
  return new Set(Array.isArray(keys) ? keys : []);
}

/** Regression tests for published vulnerabilities in AppRole login. */
const roleAdvisories: readonly AdvisoryTestCase[] = [
  {
    name: 'accepts a single-use secret ID once, with or without surrounding whitespace (CVE-2025-6014, B71)',
    run: async (target) => {
      const login = await createRole(target, { num_uses: 1 });
      const { role_id, secret_id } = login;
      const nearMatches = [
        { role_id: `${role_id}x`, secret_id },
        { role_id, secret_id: `x${secret_id}` },
        { role_id, secret_id: secret_id.toUpperCase() },
        { role_id, secret_id: (await createRole(target)).secret_id },
      ];
      const refused = await Promise.all(nearMatches.map((one) => logIn(target, one)));
      const padded = { role_id: `${role_id}\n`, secret_id: ` ${secret_id}` };
      return [...refused, await logIn(target, padded), await logIn(target, login), await logIn(target, padded)];
    },
    expected: [400, 400, 400, 400, 200, 400, 400],
  },
  {
    name: 'rejects an expired secret ID without waiting for a tidy (CVE-2026-115362)',
    run: async (target) => {
      const login = await createRole(target, { ttl: '1s' });
      for (let attempts = 0; attempts < 100; attempts++) {
        if ((await logIn(target, login)) === 400) return ['refused'];
        await pause(100);
      }
      return ['accepted'];
    },
    expected: ['refused'],
  },
  {
    name: 'prevents a role from destroying the secret IDs of another role (CVE-2023-24999)',
    run: async (target) => {
      const mine = await createRole(target);
      const other = await createRole(target);
      const { secret_id } = other;
      const { secret_id_accessor } = await target.write(`auth/approle/role/${other.role_id}/secret-id/lookup`, {
        secret_id,
      });
      const body = { secret_id_accessor };
      const path = `auth/approle/role/${mine.role_id}/secret-id-accessor/destroy`;
      return [(await target.status('POST', path, { body })) >= 400, await logIn(target, other)];
    },
    expected: [true, 200],
  },
  {
    name: 'creates no token if a login fails its final check (CVE-2026-46405)',
    isExclusive: true,
    run: async (target) => {
      const login = await createRole(target, { cidr_list: '127.0.0.1/32' });
      const before = await listAccessors(target);
      const attempts = Array.from({ length: 20 }, () => logIn(target, login, '127.0.0.2'));
      const isRefused = (await Promise.all(attempts)).every((status) => status === 400);
      // The tokens of earlier cases can expire meanwhile, so the total may fall.
      return [isRefused, (await listAccessors(target)).difference(before).size];
    },
    expected: [true, 0],
  },
];

interface FailedLogin {
  readonly response: string;
  readonly ms: number;
}

async function timeFailedLogin(target: TestClient, user: string): Promise<FailedLogin> {
  const startMs = performance.now();
  const request = { token: '', body: { password: 'wrong' } };
  const { status, body } = await target.call('POST', `auth/userpass/login/${user}`, request);
  return { response: JSON.stringify([status, body['errors']]), ms: performance.now() - startMs };
}

function median(failures: readonly FailedLogin[]): number {
  const sorted = failures.map(({ ms }) => ms).toSorted((one, other) => one - other);
  return sorted[Math.floor(sorted.length / 2)] ?? Number.NaN;
}

/** Number of users whose failed logins are timed. Each user stays one failure below the lockout threshold. */
const userCount = 4;
/**
 * Maximum ratio between median login latencies. High enough to tolerate machine load, but low enough to detect a login
 * that skips password hashing.
 */
const latencyRatioMax = 3;

/** Regression tests for published vulnerabilities in userpass login. */
const passwordAdvisories: readonly AdvisoryTestCase[] = [
  {
    name: 'returns the same error for known and unknown users (CVE-2025-6011)',
    run: async (target) => {
      const name = generateUniqueName('ann');
      await target.write(`auth/userpass/users/${name}`, { password: 'right' });
      const responses = await Promise.all(
        [name, generateUniqueName('nobody')].map((user) =>
          target.call('POST', `auth/userpass/login/${user}`, { token: '', body: { password: 'wrong' } }),
        ),
      );
      const [known, unknown] = responses.map(({ status, body }) => JSON.stringify([status, body['errors']]));
      return [known === unknown, responses[0]?.status];
    },
    expected: [true, 400],
  },
  {
    name: 'rejects known, unknown and locked-out users with the same response and latency (CVE-2025-6011, CVE-2025-54999)',
    isExclusive: true,
    run: async (target) => {
      const users = Array.from({ length: userCount }, () => generateUniqueName('ann'));
      const locked = generateUniqueName('locked');
      for (const name of [...users, locked]) await target.write(`auth/userpass/users/${name}`, { password: 'right' });
      for (let attempts = 0; attempts < defaultLockout.threshold; attempts++) await timeFailedLogin(target, locked);
      const known: FailedLogin[] = [];
      const unknown: FailedLogin[] = [];
      const lockedOut: FailedLogin[] = [];
      // Interleave the attempts so that background load affects all three groups equally.
      for (let attempts = 1; attempts < defaultLockout.threshold; attempts++)
        for (const name of users) {
          known.push(await timeFailedLogin(target, name));
          unknown.push(await timeFailedLogin(target, generateUniqueName('nobody')));
          lockedOut.push(await timeFailedLogin(target, locked));
        }
      const kinds = [known, unknown, lockedOut];
      const medians = kinds.map(median);
      return [
        new Set(kinds.flat().map(({ response }) => response)).size,
        Math.max(...medians) < latencyRatioMax * Math.min(...medians) ? 'similar latency' : medians,
        await target.status('POST', `auth/userpass/login/${locked}`, { token: '', body: { password: 'right' } }),
      ];
    },
    expected: [1, 'similar latency', 400],
  },
  {
    name: 'counts failed logins across case variants of a username (CVE-2025-6004)',
    run: async (target) => {
      const name = generateUniqueName('bob');
      await target.write(`auth/userpass/users/${name}`, { password: 'right' });
      const tryLogin = async (user: string, password: string): Promise<number> =>
        await target.status('POST', `auth/userpass/login/${user}`, { token: '', body: { password } });
      const variants = [name, name.toUpperCase(), `B${name.slice(1)}`, name, name.toUpperCase()];
      for (const variant of variants) await tryLogin(variant, 'wrong');
      return [(await tryLogin(name, 'right')) >= 400, (await tryLogin(name.toUpperCase(), 'right')) >= 400];
    },
    expected: [true, true],
  },
];

export const loginAdvisories: readonly AdvisoryTestCase[] = [...roleAdvisories, ...passwordAdvisories];
