import { createConnection } from 'mysql2/promise';
import { untilAborted } from '@lockstep/contract/until-aborted';
import type { Link } from '../connections/connection-pool.ts';
import { openSocket } from '../connections/open-socket.ts';
import { connectTimeoutMs, statementTimeoutMs } from '../limits.ts';
import type { SqlSession } from '../statements/sql-session.ts';
import type { ServerAddress } from './server-address.ts';

export interface MysqlSession extends Link, SqlSession {}

/** Logs in. The socket is ours, since the library leaves one open, and its callers waiting, that it was told to destroy. */
export async function openSession(address: ServerAddress, signal: AbortSignal): Promise<MysqlSession> {
  const { host, port, socketPath, serverName, ...login } = address;
  const socket = await openSocket(socketPath === undefined ? { host, port } : { path: socketPath }, signal);
  // By this Node finds the name that the server's certificate must have; the library tells it no address of numbers.
  const stream = Object.assign(socket, { _host: serverName });
  try {
    // Its `error` events may come before its promise is settled, and after.
    const connecting = createConnection({ ...login, host: serverName, stream, connectTimeout: connectTimeoutMs });
    const connection = await untilAborted(connecting, signal);
    let isSound = true;
    const broken = (): void => {
      isSound = false;
    };
    connection.on('error', broken).on('end', broken);
    // What is cut off here may wait for a lock there: it gives up by itself. And in texts a backslash escapes, as values are escaped for it.
    const settings = `SET SESSION lock_wait_timeout = ${Math.ceil(statementTimeoutMs / 1_000)},
      sql_mode = REPLACE(@@sql_mode, 'NO_BACKSLASH_ESCAPES', '')`;
    await untilAborted(connection.query(settings), signal);
    return {
      query: async (text, values = []) => {
        if (changesSession.test(text)) isSound = false;
        const [rows] = await connection.query(text, [...values]);
        return Array.isArray(rows) ? rows.flatMap((row) => (isRow(row) ? [row] : [])) : [];
      },
      isSound: () => isSound && !stream.destroyed,
      leave: () => {
        stream.setTimeout(connectTimeoutMs, () => stream.destroy());
        void connection.end();
      },
      cut: () => void stream.destroy(),
    };
  } catch (error) {
    stream.destroy();
    throw error;
  }
}

/** Whoever comes next must not find what a role's statements have set: such a connection serves once. */
const changesSession = /^\s*(?!(create|alter|drop|grant|revoke|select|kill|insert|update|delete)\b)/i;

function isRow(row: unknown): row is { readonly [column: string]: unknown } {
  return typeof row === 'object' && row !== null && !Array.isArray(row);
}
