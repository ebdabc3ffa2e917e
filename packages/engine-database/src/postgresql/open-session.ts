import { isIP, type Socket } from 'node:net';
import { Client, type QueryResult } from 'pg';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { type PooledConnection } from '../connections/connection-pool.ts';
import { openSocket, upgradeToTls } from '../connections/open-socket.ts';
import { patchPgBufferReader } from './patch-reader.ts';
import { enableStandardStringsSql } from './run-transaction.ts';
import type { ServerAddress } from './server-address.ts';

patchPgBufferReader();

export interface PostgresqlSession extends PooledConnection {
  /** Runs a query. Without values it uses the simple query protocol, which allows multiple statements. */
  readonly query: (text: string, values: readonly (string | number)[]) => Promise<QueryResult>;
}

/**
 * Connects and logs in. Passes `pg` an open socket, because `pg` cannot abort a connection attempt or reliably detect a
 * broken socket.
 */
export async function openSession(address: ServerAddress, signal: AbortSignal): Promise<PostgresqlSession> {
  const socket = await openStream(address, signal);
  const { username: user, password, database, applicationName } = address;
  const stream = Object.assign(socket, {
    // `pg` waits for a `connect` event, so emit one for the already open socket.
    connect: () => {
      queueMicrotask(() => {
        socket.emit('connect');
        socket.resume();
      });
      return socket;
    },
  });
  const client = new Client({
    user,
    // Pass the password as a function. Given an empty string, `pg` would send the node's own PGPASSWORD or ~/.pgpass
    // entry.
    password: () => password,
    database,
    application_name: applicationName ?? 'lockstep',
    ssl: false,
    stream: () => stream,
  });
  let isReusable = true;
  const markBroken = (): void => {
    isReusable = false;
  };
  client.on('error', markBroken).on('end', markBroken);
  try {
    await untilAborted(client.connect(), signal);
    await untilAborted(client.query(enableStandardStringsSql), signal);
  } catch (error) {
    stream.destroy();
    throw error;
  }
  return {
    query: (text, values) => (values.length === 0 ? client.query(text) : client.query(text, [...values])),
    isHealthy: () => isReusable,
    close: () => {
      stream.once('finish', () => stream.destroy());
      void client.end();
    },
    destroy: () => void stream.destroy(),
  };
}

async function openStream({ host, port, tls }: ServerAddress, signal: AbortSignal): Promise<Socket> {
  const isLocal = host.startsWith('/');
  const socket = await openSocket(isLocal ? { path: `${host}/.s.PGSQL.${port}` } : { host, port }, signal);
  if (isLocal || tls.kind === 'off') return socket;
  try {
    if (!(await requestTls(socket, signal))) {
      if (tls.kind === 'preferred') return socket;
      throw new Error('the server does not support TLS, which sslmode requires');
    }
    return await upgradeToTls(
      socket,
      { host, ...(isIP(host) === 0 ? { servername: host } : {}), ...tls.options },
      signal,
    );
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

/** The SSLRequest message of the PostgreSQL protocol. */
const tlsRequest = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47]);

async function requestTls(socket: Socket, signal: AbortSignal): Promise<boolean> {
  const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
  const onClose = (): void => reject(new Error('the connection was closed'));
  socket.once('data', resolve).once('close', onClose);
  socket.write(tlsRequest);
  try {
    const response = (await untilAborted(promise, signal)).toString('latin1');
    // Accept exactly one byte. Extra bytes could be plaintext that an attacker injected before the TLS handshake.
    if (response === 'S' || response === 'N') return response === 'S';
    throw new Error('the server sent an unexpected response to the TLS request');
  } finally {
    socket.pause();
    socket.off('data', resolve).off('close', onClose);
  }
}
