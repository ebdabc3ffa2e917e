import { setTimeout as pause } from 'node:timers/promises';
import { usualLockout } from '@lockstep/contract/lockout';
import type { Advisory, Place } from './place.fixture.ts';
import { text } from './text.fixture.ts';

interface RoleLogin {
  readonly [name: string]: string;
  readonly role_id: string;
  readonly secret_id: string;
}

async function role(place: Place, secretId: { readonly [name: string]: unknown } = {}): Promise<RoleLogin> {
  const name = place.fresh('Role');
  await place.must('POST', `auth/approle/role/${name}`, { role_id: name });
  const issued = await place.must('POST', `auth/approle/role/${name}/secret-id`, secretId);
  return { role_id: name, secret_id: text(issued, 'secret_id') };
}

async function logIn(place: Place, body: RoleLogin, localAddress = '127.0.0.1'): Promise<number> {
  return await place.status('POST', 'auth/approle/login', { token: '', body, localAddress });
}

async function tokenCount(place: Place): Promise<number> {
  const { keys } = await place.must('LIST', 'auth/token/accessors');
  return Array.isArray(keys) ? keys.length : 0;
}

/** Advisories for AppRole login. */
const roleAdvisories: readonly Advisory[] = [
  {
    name: 'accepts a single-use secret ID once, and only on an exact match (CVE-2025-6014, B71)',
    outcome: async (place) => {
      const login = await role(place, { num_uses: 1 });
      const { role_id, secret_id } = login;
      const near = [
        { role_id: `${role_id}\n`, secret_id },
        { role_id, secret_id: ` ${secret_id}` },
        { role_id, secret_id: secret_id.toUpperCase() },
        { role_id, secret_id: (await role(place)).secret_id },
      ];
      const refused = await Promise.all(near.map((one) => logIn(place, one)));
      return [...refused, await logIn(place, login), await logIn(place, login)];
    },
    expected: [400, 400, 400, 400, 200, 400],
  },
  {
    name: 'rejects an expired secret ID without waiting for a tidy (CVE-2026-115362)',
    outcome: async (place) => {
      const login = await role(place, { ttl: '1s' });
      for (let tries = 0; tries < 100; tries++) {
        if ((await logIn(place, login)) === 400) return ['refused'];
        await pause(100);
      }
      return ['accepted'];
    },
    expected: ['refused'],
  },
  {
    name: 'prevents a role from destroying the secret IDs of another role (CVE-2023-24999)',
    outcome: async (place) => {
      const [mine, other] = [await role(place), await role(place)];
      const { secret_id } = other;
      const { secret_id_accessor } = await place.must('POST', `auth/approle/role/${other.role_id}/secret-id/lookup`, {
        secret_id,
      });
      const body = { secret_id_accessor };
      const path = `auth/approle/role/${mine.role_id}/secret-id-accessor/destroy`;
      return [(await place.status('POST', path, { body })) >= 400, await logIn(place, other)];
    },
    expected: [true, 200],
  },
  {
    name: 'creates no token if a login fails its final check (CVE-2026-46405)',
    outcome: async (place) => {
      const login = await role(place, { cidr_list: '127.0.0.1/32' });
      const before = await tokenCount(place);
      const tries = Array.from({ length: 20 }, () => logIn(place, login, '127.0.0.2'));
      const isRefused = (await Promise.all(tries)).every((status) => status === 400);
      return [isRefused, (await tokenCount(place)) - before];
    },
    expected: [true, 0],
  },
];

interface Refusal {
  readonly said: string;
  readonly ms: number;
}

async function wrongLogin(place: Place, user: string): Promise<Refusal> {
  const begunMs = performance.now();
  const asked = { token: '', body: { password: 'wrong' } };
  const { status, body } = await place.ask('POST', `auth/userpass/login/${user}`, asked);
  return { said: JSON.stringify([status, body['errors']]), ms: performance.now() - begunMs };
}

function median(refusals: readonly Refusal[]): number {
  const sorted = refusals.map(({ ms }) => ms).toSorted((one, other) => one - other);
  return sorted[Math.floor(sorted.length / 2)] ?? Number.NaN;
}

/** Number of users to time. Each gets one attempt fewer than the lockout threshold. */
const peopleTried = 4;
/** Maximum ratio between median login latencies. Skipping the password hash exceeds it, but machine load does not. */
const slowerMax = 3;

/** Advisories for userpass login. */
const passwordAdvisories: readonly Advisory[] = [
  {
    name: 'returns the same error for known and unknown users (CVE-2025-6011)',
    outcome: async (place) => {
      const name = place.fresh('ann');
      await place.must('POST', `auth/userpass/users/${name}`, { password: 'right' });
      const answers = await Promise.all(
        [name, place.fresh('nobody')].map((user) =>
          place.ask('POST', `auth/userpass/login/${user}`, { token: '', body: { password: 'wrong' } }),
        ),
      );
      const [known, unknown] = answers.map(({ status, body }) => JSON.stringify([status, body['errors']]));
      return [known === unknown, answers[0]?.status];
    },
    expected: [true, 400],
  },
  {
    name: 'rejects known, unknown and locked-out users with the same response and latency (CVE-2025-6011, CVE-2025-54999)',
    outcome: async (place) => {
      const people = Array.from({ length: peopleTried }, () => place.fresh('ann'));
      const locked = place.fresh('locked');
      for (const name of [...people, locked])
        await place.must('POST', `auth/userpass/users/${name}`, { password: 'right' });
      for (let tries = 0; tries < usualLockout.threshold; tries++) await wrongLogin(place, locked);
      const [known, unknown, lockedOut]: [Refusal[], Refusal[], Refusal[]] = [[], [], []];
      // Interleave the attempts so that background load affects all three groups equally.
      for (let tries = 1; tries < usualLockout.threshold; tries++)
        for (const name of people) {
          known.push(await wrongLogin(place, name));
          unknown.push(await wrongLogin(place, place.fresh('nobody')));
          lockedOut.push(await wrongLogin(place, locked));
        }
      const kinds = [known, unknown, lockedOut];
      const medians = kinds.map(median);
      return [
        new Set(kinds.flat().map(({ said }) => said)).size,
        Math.max(...medians) < slowerMax * Math.min(...medians) ? 'similar latency' : medians,
        await place.status('POST', `auth/userpass/login/${locked}`, { token: '', body: { password: 'right' } }),
      ];
    },
    expected: [1, 'similar latency', 400],
  },
  {
    name: 'counts failed logins across case variants of a username (CVE-2025-6004)',
    outcome: async (place) => {
      const name = place.fresh('bob');
      await place.must('POST', `auth/userpass/users/${name}`, { password: 'right' });
      const tryIt = async (user: string, password: string): Promise<number> =>
        await place.status('POST', `auth/userpass/login/${user}`, { token: '', body: { password } });
      const spellings = [name, name.toUpperCase(), `B${name.slice(1)}`, name, name.toUpperCase()];
      for (const spelling of spellings) await tryIt(spelling, 'wrong');
      return [(await tryIt(name, 'right')) >= 400, (await tryIt(name.toUpperCase(), 'right')) >= 400];
    },
    expected: [true, true],
  },
];

export const loginAdvisories: readonly Advisory[] = [...roleAdvisories, ...passwordAdvisories];
