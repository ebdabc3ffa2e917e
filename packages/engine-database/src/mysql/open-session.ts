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
  // The driver does not pass an IP address to the TLS layer, so set `_host`, which Node.js then checks the server
  // certificate against.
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
    // Bound lock waits, so that an abandoned statement times out on the server. Enable backslash escapes, which value
    // escaping relies on.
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
