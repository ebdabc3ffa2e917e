import type { Database } from '@lockstep/database-plugin/database';
import { CircuitBreaker } from './circuit-breaker.ts';
import { withConnectTimeout } from '@lockstep/database-connection/connect-timeout';

/** Time that a probe allows for a pooled connection, before it opens a new one. Slow statements may occupy the pool. */
const pooledProbeTimeoutMs = 1_000;
/**
 * Timeout of a probe on a new connection. The connect timeout usually ends it earlier; this allows for several hosts.
 */
const probeTimeoutMs = 30_000;

/** A database with the circuit breaker that watches its calls. */
export interface MonitoredDatabase {
  readonly database: Database;
  readonly breaker: CircuitBreaker;
}

/** Opens a connection's database. `open` is called again for each probe that needs a new connection. */
export function openMonitoredDatabase(name: string, open: () => Database): MonitoredDatabase {
  const pooled = open();
  const breaker = new CircuitBreaker(name, (signal) => probeDatabase(pooled, open, signal));
  const { listUsers } = pooled;
  const database: Database = {
    verify: (signal) => breaker.watch(signal, (watched) => pooled.verify(watched)),
    createUser: (user, signal) => breaker.watch(signal, (watched) => pooled.createUser(user, watched)),
    changeUser: (user, signal) => breaker.watch(signal, (watched) => pooled.changeUser(user, watched)),
    extendUser: (user, signal) => breaker.watch(signal, (watched) => pooled.extendUser(user, watched)),
    dropUser: (user, signal) => breaker.watch(signal, (watched) => pooled.dropUser(user, watched)),
    ...(listUsers === undefined ? {} : { listUsers: (signal) => breaker.watch(signal, listUsers) }),
    canLogIn: (account, signal) => breaker.watch(signal, (watched) => pooled.canLogIn(account, watched)),
    close: async () => {
      await Promise.all([breaker.dispose(), pooled.close()]);
    },
  };
  return { database, breaker };
}

/**
 * Tries the pool, and then a new connection. Either can fail while the database works: slow statements may occupy the
 * pool, and the server may be at its connection limit.
 */
async function probeDatabase(pooled: Database, open: () => Database, signal: AbortSignal): Promise<void> {
  try {
    await pooled.verify(withConnectTimeout(signal, pooledProbeTimeoutMs));
  } catch {
    signal.throwIfAborted();
    const fresh = open();
    try {
      await fresh.verify(withConnectTimeout(signal, probeTimeoutMs));
    } finally {
      await fresh.close();
    }
  }
}
