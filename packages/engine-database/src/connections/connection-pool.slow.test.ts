import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { queryObjects } from 'node:v8';
import { expect, test } from 'vitest';
import { ConnectionPool, type PooledConnection, requestsWaitingForConnectionMax } from './connection-pool.ts';

class FakeConnection implements PooledConnection {
  state: 'open' | 'broken' | 'closed' | 'destroyed' = 'open';
  isHealthy = (): boolean => this.state === 'open';
  close = (): void => {
    this.state = 'closed';
  };
  destroy = (): void => {
    this.state = 'destroyed';
  };
}

const size = { openMax: 1, idleMax: 1, lifetimeSeconds: 0 };
const { signal } = new AbortController();
const never = new Promise<never>(() => undefined);

function createPool(overrides: Partial<typeof size> = {}): {
  pool: ConnectionPool<FakeConnection>;
  connections: FakeConnection[];
} {
  const connections: FakeConnection[] = [];
  const connect = async (): Promise<FakeConnection> => {
    const connection = new FakeConnection();
    connections.push(connection);
    return connection;
  };
  return { pool: new ConnectionPool(connect, { ...size, ...overrides }), connections };
}

test('reuses one connection for all callers in FIFO order', async () => {
  const { pool, connections } = createPool();
  const served: number[] = [];
  const work = async (id: number): Promise<void> => void served.push(id);
  await Promise.all([1, 2, 3].map((id) => pool.use(signal, () => work(id))));
  expect(served).toEqual([1, 2, 3]);
  pool.close();
  expect(connections.map(({ state }) => state)).toEqual(['closed']);
});

test('frees the slot on abort even if the driver hangs', async () => {
  const { pool, connections } = createPool();
  const controller = new AbortController();
  const stuck = pool.use(controller.signal, () => never);
  const next = pool.use(signal, async () => 'served');
  controller.abort(new Error('enough'));
  await expect(stuck).rejects.toThrow('enough');
  expect(await next).toBe('served');
  expect(connections.map(({ state }) => state)).toEqual(['destroyed', 'open']);
});

test('discards a connection after a failed operation or a disconnect', async () => {
  const { pool, connections } = createPool();
  await expect(pool.use(signal, () => Promise.reject(new Error('no')))).rejects.toThrow('no');
  await pool.use(signal, async (connection) => {
    connection.state = 'broken';
  });
  expect(await pool.use(signal, async (connection) => connection === connections[2])).toBe(true);
});

test('frees the slot after a failed connection attempt', async () => {
  const pool = new ConnectionPool<FakeConnection>(() => Promise.reject(new Error('unreachable')), size);
  for (const _ of [1, 2, 3]) await expect(pool.use(signal, () => never)).rejects.toThrow('unreachable');
});

test('destroys a connection that is established after an abort', async () => {
  const late = Promise.withResolvers<FakeConnection>();
  const pool = new ConnectionPool(() => late.promise, size);
  const controller = new AbortController();
  const pending = pool.use(controller.signal, () => never);
  controller.abort(new Error('enough'));
  await expect(pending).rejects.toThrow('enough');
  const connection = new FakeConnection();
  late.resolve(connection);
  await expect.poll(() => connection.state).toBe('destroyed');
});

test('rejects callers immediately when the wait queue is full', async () => {
  const { pool } = createPool();
  const controller = new AbortController();
  const waiting = Array.from({ length: requestsWaitingForConnectionMax + 1 }, () =>
    pool.use(controller.signal, () => never),
  );
  await expect(pool.use(signal, () => never)).rejects.toMatchObject({ code: 'rate-limited' });
  controller.abort();
  await Promise.allSettled(waiting);
  expect(await pool.use(signal, async () => 'served')).toBe('served');
});

// Runs in a child process, because the test runner intercepts uncaught exceptions.
const program = `
  const { handleUncaughtDatabaseDriverError } = await import(${JSON.stringify(import.meta.resolve('@lockstep/contract/driver-errors'))});
  const { ConnectionPool } = await import(${JSON.stringify(new URL('connection-pool.ts', import.meta.url).href)});
  process.on('uncaughtException', (error) => handleUncaughtDatabaseDriverError(error) || process.exit(1));
  const never = new Promise(() => setTimeout(() => undefined, 60_000));
  const pool = new ConnectionPool(async () => {
    const socket = new EventTarget();
    const timer = setInterval(() => socket.dispatchEvent(new Event('data')), 1);
    return { socket, isHealthy: () => true, close: () => clearInterval(timer), destroy: () => clearInterval(timer) };
  }, { openMax: 1, idleMax: 1, lifetimeSeconds: 0 });
  const { signal } = new AbortController();
  await pool.use(signal, async () => undefined);
  const stuck = pool.use(signal, ({ socket }) => {
    socket.addEventListener('data', () => { throw new Error('the driver can not read it'); });
    return never;
  });
  console.log(await stuck.catch((error) => error.message));
  console.log(await pool.use(signal, async () => 'served'));
  process.exit();
`;

test('fails the caller and frees the slot if the driver throws in an event handler', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program]);
  expect(stdout.trim().split('\n')).toEqual(['the driver can not read it', 'served']);
});

test('keeps nothing of a finished operation while its connection stays open', async () => {
  class Account {
    readonly password = 'example';
  }
  const { pool } = createPool();
  for (let count = 0; count < 100; count++) await pool.use(signal, () => Promise.resolve(new Account()));
  // This function's frame can still refer to the last result.
  expect(queryObjects(Account, { format: 'count' })).toBeLessThanOrEqual(1);
  pool.close();
});
