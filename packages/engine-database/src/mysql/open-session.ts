import { createConnection } from 'mysql2/promise';
import { untilAborted } from '@lockstep/contract/until-aborted';
import type { PooledConnection } from '../connections/connection-pool.ts';
import { openSocket } from '../connections/open-socket.ts';
import { connectTimeoutMs, statementTimeoutMs } from '../limits.ts';
import type { SqlSession } from '../statements/sql-session.ts';
import type { ServerAddress } from './server-address.ts';

export interface MysqlSession extends PooledConnection, SqlSession {}

/**
 * Connects and logs in. Uses its own socket, because the driver's `destroy` leaves the socket open and queries pending.
 */
export async function openSession(address: ServerAddress, signal: AbortSignal): Promise<MysqlSession> {
  const { host, port, socketPath, serverName, ...login } = address;
  const socket = await openSocket(socketPath === undefined ? { host, port } : { path: socketPath }, signal);
  // Set `_host` so that Node.js verifies the server certificate against `serverName`. The MySQL driver does not pass
  // that name to TLS if it is an IP address.
  const stream = Object.assign(socket, { _host: serverName });
  try {
    // The driver can emit `error` events both before and after its promise settles.
    const connecting = createConnection({ ...login, host: serverName, stream, connectTimeout: connectTimeoutMs });
    const connection = await untilAborted(connecting, signal);
    let isReusable = true;
    const markBroken = (): void => {
      isReusable = false;
    };
    connection.on('error', markBroken).on('end', markBroken);
    // Set a lock timeout so that abandoned statements do not wait forever. Also enable backslash escapes, because our
    // SQL escaping depends on them.
    const settings = `SET SESSION lock_wait_timeout = ${Math.ceil(statementTimeoutMs / 1_000)},
      sql_mode = REPLACE(@@sql_mode, 'NO_BACKSLASH_ESCAPES', '')`;
    await untilAborted(connection.query(settings), signal);
    return {
      query: async (text, values = []) => {
        if (changesSession.test(text)) isReusable = false;
        const [rows] = await connection.query(text, [...values]);
        return Array.isArray(rows) ? rows.flatMap((row) => (isRow(row) ? [row] : [])) : [];
      },
      isHealthy: () => isReusable && !stream.destroyed,
      close: () => {
        stream.setTimeout(connectTimeoutMs, () => stream.destroy());
        void connection.end();
      },
      destroy: () => void stream.destroy(),
    };
  } catch (error) {
    stream.destroy();
    throw error;
  }
}

/** Matches statements that may change session state. A connection that ran one is not reused. */
const changesSession = /^\s*(?!(create|alter|drop|grant|revoke|select|kill|insert|update|delete)\b)/i;

function isRow(row: unknown): row is { readonly [column: string]: unknown } {
  return typeof row === 'object' && row !== null && !Array.isArray(row);
}
