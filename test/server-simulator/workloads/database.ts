// Invariants: no account remains after failed calls and rollbacks. Static and root passwords work and rotate.
import type { Response } from '../client.ts';
import { createScripts, isDurable } from '../script.ts';
import { SimulatedDatabase } from '../simulated-database.ts';
import type { Workload } from '../workload.ts';
import { allow, minuteMs, type World } from '../world.ts';
import type { ContainmentStatus } from '@lockstep/reports/containment-reports';
import { sleep } from '../platform/virtual-time.ts';

type Account = { username: string; password: string };

const ttlsSeconds = [600, 86_400];
/** The last name resembles that of a leased account, but the cluster did not create it. */
const permanentNames = ['admin', 'app', 'blue', 'green', 'v-root-600-abcdefghij0123456789-1700000000'];

const script = `
  write import/config/a plugin_name=postgresql-database-plugin connection_url=postgresql://{{username}}:{{password}}@127.0.0.1/a username=a password=a allowed_roles=a
  read config/a -> connection_details.password=
  write import/static-roles/a db_name=a username=b rotation_period=1h password=b last_rotation_ms=1
  read static-creds/a endpoint=true -> password=b endpoint.protocol=postgresql endpoint.database=a
  write import/config/b plugin_name=postgresql-database-plugin connection_url=postgresql://127.0.0.1/b username=c allowed_roles=b
  ! write import/static-roles/b db_name=b username=(a|b) rotation_period=1h password=b last_rotation_ms=1
  delete config/b
  delete static-roles/a
  ! read static-creds/a
  delete config/a`;

export const workload: Workload = {
  weight: 4,
  setUp: async (world) => {
    const { write, remove, fail } = world;
    const database = new SimulatedDatabase('a', world.secrets);
    const scripts = createScripts(world, 'database', script);
    const { passwords, connection } = database;
    for (const name of permanentNames) passwords.set(name, connection.password);
    await configure(world, database);
    const changes: readonly (readonly [path: string, data?: object])[] = [
      ...['rotate-role/app', 'rotate-role/blue', 'rotate-root/pg', 'reset/pg', 'try/pg/600'].map(
        (path) => [path] as const,
      ),
      ['static-roles/app', { rotation_period: '10m' }],
      ['static-roles/app', { rotation_period: '20m' }],
      ['config/pg', { rotation_schedule: '0 */3 * * *', rotation_window: '1h' }],
    ];
    const pending = createAccountsAfterRollbacks(world);
    return {
      operations: {
        createAccount: (random) => world.read(`db/creds/${random.pick(ttlsSeconds)}`),
        contestAccount: (_random, id) => contestAccount(world, database, id),
        containHolder: () => containHolder(world, database),
        change: (random) => {
          const [path, data] = random.pick(changes);
          if (random.chance(0.15)) database.unreliableUntilMs = performance.now() + 1_000;
          return write(`db/${path}`, data);
        },
      },
      eachRound: { runScript: scripts.run },
      check: async () => {
        await Promise.all(pending);
        await checkPasswords(world, database);
      },
      finish: async () => {
        const countLeases = async () =>
          (await Promise.all(ttlsSeconds.map((ttl) => world.list(`sys/leases/lookup/db/creds/${ttl}`)))).flat().length;
        const hasNoOrphan = async () => passwords.size <= permanentNames.length + (await countLeases());
        await world.settle(11 * minuteMs);
        await world.eventually(hasNoOrphan, 11 * minuteMs);
        await checkRoleTest(world);
        await write('db/config/pg', { allowed_roles: 'app,blue' });
        if ((await world.call('read', 'db/creds/600')).ok) fail('database/disallowed-role');
        for (const path of ['db/roles/86400', 'db/config/pg', 'sys/mounts/db']) await remove(path);
        const names = [...passwords.keys()].join();
        if (names !== permanentNames.join()) fail('database/final-accounts', names);
        await scripts.finish();
      },
    };
  },
};

/**
 * Few random steps run between a promotion and the next restore, which must not lose track of the new epoch's accounts.
 */
function createAccountsAfterRollbacks({ events, call }: World): readonly Promise<Response>[] {
  const pending: Promise<Response>[] = [];
  events.on('response', ({ path, machine }, { ok }) => {
    if (ok && path === 'sys/leases/resume') pending.push(call('read', 'db/creds/600', {}, { machine }));
  });
  return pending;
}

/** Creates two static roles for one account at the same time. The account must get at most one. */
async function contestAccount(world: World, { passwords }: SimulatedDatabase, id: number): Promise<void> {
  const username = `contested-${id}`;
  const paths = [`db/static-roles/${username}-a`, `db/static-roles/${username}-b`];
  const role = { db_name: 'pg', username, rotation_period: '700h', password: 'known', last_rotation_ms: 1 };
  passwords.set(username, role.password);
  try {
    const responses = await Promise.all(
      paths.map((path) => world.call('write', path.replace('db/', 'db/import/'), role)),
    );
    if (responses.every((response) => response.ok && isDurable(world, response))) world.fail('database/shared-account');
  } finally {
    passwords.delete(username);
    for (const path of paths) await world.call('delete', path);
  }
}

/** Contains a token whose account cannot be dropped. The state must be `ending` until the lease is deleted by force. */
async function containHolder(world: World, database: SimulatedDatabase): Promise<void> {
  const { auth, sentMs } = await world.write('auth/token/create', { policies: ['db'], ttl: '1h' });
  const { data, lease_id } = await world.read<Account>('db/creds/86400', {}, { token: auth.client_token });
  database.undroppable.add(data.username);
  try {
    const request = { principal: auth.client_token };
    await world.write('sys/containment/contain', request);
    await sleep(2_500);
    const status = await world.write<ContainmentStatus>('sys/containment/status', request);
    const isStored = (await world.call('write', 'sys/leases/lookup', { lease_id })).ok;
    if (status.data.containment.state !== 'ending' && isStored && isDurable(world, { sentMs, receivedMs: Infinity }))
      world.fail('containment-revoke/lease', lease_id);
    await world.write(`sys/leases/revoke-force/${lease_id}`);
  } finally {
    database.undroppable.delete(data.username);
    database.passwords.delete(data.username);
  }
}

/** The lease of a role's test must end with the test, long before it expires. */
async function checkRoleTest({ write, list, eventually, fail }: World): Promise<void> {
  await write('db/try/pg/600');
  const hasEnded = async (): Promise<boolean> => (await list('sys/leases/lookup/db/try/pg/600')).length === 0;
  if (!(await eventually(hasEnded))) fail('database/test-lease');
}

async function configure({ write }: World, { connection }: SimulatedDatabase): Promise<void> {
  await write('sys/mounts/db', { type: 'database' });
  await write('sys/policies/acl/db', allow('db/creds/*'));
  await write('db/config/pg', connection);
  const db_name = 'pg';
  const creation_statements = `CREATE ROLE "{{name}}" PASSWORD '{{password}}'`;
  for (const ttl of ttlsSeconds)
    await write(`db/roles/${ttl}`, { db_name, creation_statements, default_ttl: ttl, max_ttl: 2 * ttl });
  await write('db/static-roles/app', { db_name, username: 'app', rotation_period: '700h' });
  // A shorter period must move the timer.
  await write('db/static-roles/app', { rotation_period: '10m' });
  const schedule = { rotation_schedule: '0 */3 * * *', rotation_window: '1h' };
  await write('db/static-roles/blue', { db_name, username: 'blue', second_username: 'green', ...schedule });
}

async function checkPasswords({ call, eventually, fail }: World, { passwords }: SimulatedDatabase): Promise<void> {
  const works = async (role: string): Promise<boolean> => {
    const { ok, data } = await call<Account>('read', `db/static-creds/${role}`);
    return ok && passwords.get(data.username) === data.password;
  };
  for (const role of ['app', 'blue']) if (!(await eventually(() => works(role)))) fail('database/wrong-password', role);
  // A rotation also proves that the cluster has the root password.
  const before = passwords.get('app');
  if (!(await eventually(() => passwords.get('app') !== before, 11 * minuteMs))) fail('database/stops-rotating');
}
