import { inspect } from 'node:util';
import { type DatabaseCredentials, type DatabasePool, type JsonObject, managePool } from '@lockstep/client';
import { expect, test } from 'vitest';
import { pause, waitUntil } from '../../../support/wait.ts';
import type { CredentialRotationFixture } from './rotation.fixture.ts';

/** A database server that is configured as the connection `database/config/test`, and its driver. */
export interface PoolTestTarget<Pool extends DatabasePool> {
  readonly cluster: CredentialRotationFixture;
  readonly creationStatements: string;
  /** Creates a pool of one connection. */
  readonly createPool: (credentials: DatabaseCredentials) => Pool;
  readonly getCurrentUser: (pool: Pick<Pool, 'query'>) => Promise<string>;
  /** Checks out a connection, and returns functions that query its user and release it. */
  readonly checkOut: (pool: Pool) => Promise<{ readonly getUser: () => Promise<string>; readonly release: () => void }>;
}

/** Defines the tests of `managePool` that every driver must pass. */
export function definePoolTests<Pool extends DatabasePool>(getTarget: () => PoolTestTarget<Pool>): void {
  const options = { concurrent: true };
  test('renews the lease, replaces it before its maximum TTL, and revokes it on close', options, () =>
    checkReplacement(getTarget()),
  );
  test('finishes checked-out and queued work before it revokes the previous lease', options, () =>
    checkDraining(getTarget()),
  );
  test('recovers from the revocation of its token, and reports no password', options, () =>
    checkRevocation(getTarget()),
  );
  test('revokes the lease on close if a connection is never released', options, () => checkDrainTimeout(getTarget()));
  test('rejects and leaves no lease if the first pool cannot connect', options, () => checkFailedStart(getTarget()));
}

async function openPool<Pool extends DatabasePool>(
  target: PoolTestTarget<Pool>,
  role: string,
  settings: { readonly role?: JsonObject; readonly drainTimeoutMs?: number } = {},
) {
  const { cluster, creationStatements: creation_statements } = target;
  const path = `database/creds/${role}`;
  await cluster.write(`database/roles/${role}`, {
    db_name: 'test',
    creation_statements,
    default_ttl: '1h',
    ...settings.role,
  });
  const client = await cluster.logIn(
    role,
    `path "${path}" { capabilities = ["read"] }
     path "sys/leases/revoke/${path}/*" { capabilities = ["update"] }`,
  );
  const errors: string[] = [];
  const accounts: DatabaseCredentials[] = [];
  const database = await managePool(client, {
    role,
    createPool: (credentials) => {
      accounts.push(credentials);
      return target.createPool(credentials);
    },
    onError: (error) => void errors.push(inspect(error, { depth: 9 })),
    drainTimeoutMs: settings.drainTimeoutMs ?? 30_000,
  });
  const getUser = (): Promise<string> => database.use(target.getCurrentUser);
  return { client, database, errors, accounts, getUser, listLeases: () => cluster.listLeases(path) };
}

async function checkReplacement<Pool extends DatabasePool>(target: PoolTestTarget<Pool>): Promise<void> {
  const role = { default_ttl: 4, max_ttl: 7 };
  const { database, accounts, listLeases } = await openPool(target, 'short', { role });
  const isRenewed = async (): Promise<boolean> => {
    const [lease_id] = await listLeases();
    return typeof (await target.cluster.write('sys/leases/lookup', { lease_id }))['last_renewal'] === 'string';
  };
  await waitFor(isRenewed);
  await waitFor(async () => (await target.getCurrentUser(database)) !== accounts[0]?.user);
  await database.close();
  expect(await listLeases()).toEqual([]);
  await expect(database.query('SELECT 1')).rejects.toThrow('is closed');
}

async function checkDraining<Pool extends DatabasePool>(target: PoolTestTarget<Pool>): Promise<void> {
  const { database, accounts, errors, getUser, listLeases } = await openPool(target, 'drained');
  const resume = Promise.withResolvers<void>();
  const checkedOut = Promise.withResolvers<void>();
  const transaction = database.use(async (pool) => {
    const connection = await target.checkOut(pool);
    checkedOut.resolve();
    await resume.promise;
    return await connection.getUser().finally(connection.release);
  });
  await checkedOut.promise;
  const queued = getUser();
  // Make the pool replace its account: shorten the role's TTL, then simulate a login error. The error triggers a lease
  // renewal, which now grants less than the original TTL.
  await target.cluster.write('database/roles/drained', { default_ttl: '30m' });
  await database.use(() => Promise.reject(Object.assign(new Error(), { code: '28P01' }))).catch(() => undefined);
  await waitFor(
    async () => accounts.length === 2 && (await Promise.race([getUser(), pause(20)])) === accounts[1]?.user,
  );
  expect(await listLeases()).toHaveLength(2);
  resume.resolve();
  expect(await Promise.all([transaction, queued])).toEqual([accounts[0]?.user, accounts[0]?.user]);
  await waitFor(async () => (await listLeases()).length === 1);
  await database.close();
  expect([await listLeases(), errors]).toEqual([[], []]);
}

async function checkRevocation<Pool extends DatabasePool>(target: PoolTestTarget<Pool>): Promise<void> {
  const { client, database, accounts, errors, getUser, listLeases } = await openPool(target, 'revoked');
  await client.request('write', 'auth/token/revoke-self');
  await waitFor(async () => (await getUser()) === accounts[1]?.user);
  await database.close();
  await waitFor(async () => (await listLeases()).length === 0);
  for (const { password } of accounts) expect(errors.join()).not.toContain(password);
}

async function checkDrainTimeout<Pool extends DatabasePool>(target: PoolTestTarget<Pool>): Promise<void> {
  const { database, errors, listLeases } = await openPool(target, 'stuck', { drainTimeoutMs: 100 });
  const connection = await new Promise<{ readonly getUser: () => Promise<string> }>((resolve) => {
    void database.use((pool) => new Promise(() => resolve(target.checkOut(pool))));
  });
  await database.close();
  expect(await listLeases()).toEqual([]);
  expect(errors.join()).toContain('still in use');
  await expect(connection.getUser()).rejects.toThrow();
}

async function checkFailedStart<Pool extends DatabasePool>(target: PoolTestTarget<Pool>): Promise<void> {
  const withWrongPassword = (credentials: DatabaseCredentials): Pool =>
    target.createPool({ ...credentials, password: 'wrong' });
  await expect(openPool({ ...target, createPool: withWrongPassword }, 'wrong')).rejects.toThrow(
    /denied|authentication/,
  );
  const withLeak = ({ password }: DatabaseCredentials): Pool => {
    throw Object.assign(new Error(`invalid URL db://app:${password}@`), { input: password });
  };
  const error = await openPool({ ...target, createPool: withLeak }, 'wrong2').catch((thrown: unknown) => thrown);
  expect(error).toEqual(Object.assign(new Error('invalid URL db://app:[secret]@'), { code: '' }));
  for (const role of ['wrong', 'wrong2']) expect(await target.cluster.listLeases(`database/creds/${role}`)).toEqual([]);
}

/** Waits for a condition. An exception counts as false, because a short lease can expire on a busy machine. */
async function waitFor(condition: () => Promise<boolean>): Promise<void> {
  await waitUntil(() => condition().catch(() => false), String(condition));
}
