import type { Socket } from 'node:net';
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { limitHandshake } from '@lockstep/contract/outbound-tls';
import { untilAborted } from '@lockstep/contract/until-aborted';
import type { ResponseBudget } from '@lockstep/contract/outbound-network';
import type { PooledConnection } from '../connections/connection-pool.ts';
import { openSocket } from '../connections/open-socket.ts';
import { connectTimeoutMs } from '@lockstep/database-connection/limits';
import { statementTimeoutMs, mysqlControlPacketLimits } from '../limits.ts';
import type { SqlSession } from '../statements/sql-session.ts';
import type { ServerAddress, ServerHost } from './server-address.ts';
import { ResultSizeLimit } from '../connections/limit-result-size.ts';

interface Packet {
  readonly buffer: Buffer;
  readonly offset: number;
  readonly end: number;
}

export interface MysqlSession extends PooledConnection, SqlSession {}

/** Connects and logs in. If TLS is optional and the server lacks it, reconnects in plaintext. */
export async function openSession(
  host: ServerHost,
  address: ServerAddress,
  signal: AbortSignal,
): Promise<MysqlSession> {
  try {
    return await logIn(host, address, signal);
  } catch (error) {
    const lacksTls = error instanceof Error && 'code' in error && error.code === 'HANDSHAKE_NO_SSL_SUPPORT';
    if (!lacksTls || !address.isTlsOptional) throw error;
    const { ssl: _, ...plaintext } = address;
    return await logIn(host, plaintext, signal);
  }
}

/**
 * Throws if the server is read-only. An administrator account can write even to a read-only replica, which would make
 * it diverge from the primary.
 */
export async function requireWritable(session: SqlSession, signal: AbortSignal): Promise<void> {
  const sql = `SHOW GLOBAL VARIABLES WHERE Variable_name IN ('read_only', 'innodb_read_only') AND Value <> 'OFF'`;
  if ((await untilAborted(session.query(sql), signal)).length > 0) throw new Error('the server is read-only');
}

/**
 * Connects and logs in. Opens the socket itself, because the driver's `destroy` would leave it open with queries
 * pending.
 */
async function logIn(server: ServerHost, address: ServerAddress, signal: AbortSignal): Promise<MysqlSession> {
  const { host, port, socketPath, serverName } = server;
  const { user, password, database = '', ssl, enableCleartextPlugin } = address;
  const login = { user, password, database, enableCleartextPlugin, ...(ssl === undefined ? {} : { ssl }) };
  // Load the driver on first use. Most nodes never need it, and every thread would load its 100 modules.
  const { createConnection } = await import('mysql2');
  const socket = await openSocket(
    address.network,
    socketPath === undefined ? { host, port } : { path: socketPath },
    signal,
  );
  // Set `_host` so that Node.js verifies the server certificate against `serverName`. The MySQL driver does not pass
  // that name to TLS if it is an IP address.
  const stream = Object.assign(address.network.budget?.paceReads(socket) ?? socket, { _host: serverName });
  try {
    const driver = createConnection({
      ...login,
      host: serverName,
      stream,
      connectTimeout: connectTimeoutMs,
      // Without TLS, MySQL 8's default authentication needs the server's RSA public key, so allow fetching it, as Go's
      // driver does. This adds little risk: a connection without TLS already exposes every password that Lockstep sets.
      allowPublicKeyRetrieval: true,
      // The driver would compile and cache a parser for each list of columns that a server sends.
      disableEval: true,
      // One JSON value could hold millions of objects.
      jsonStrings: true,
      typeCast: ({ type }, parse) => {
        // The driver would build an array for every four bytes.
        if (type === 'GEOMETRY') throw new Error('a statement must not return a GEOMETRY value');
        return parse();
      },
    });
    limitDriverHandshake(driver, stream);
    const limit = limitPackets(driver, socket, address.network.budget);
    let isReusable = true;
    const markBroken = (): void => {
      isReusable = false;
    };
    driver.on('error', markBroken).on('end', markBroken);
    await untilAborted(once(driver, 'connect'), signal);
    const connection = driver.promise();
    for (const assignment of address.variables)
      await untilAborted(connection.query(`SET SESSION ${assignment}`), signal);
    // Set a lock timeout so that abandoned statements do not wait forever. Also enable backslash escapes, because our
    // SQL escaping depends on them.
    const settings = `SET SESSION lock_wait_timeout = ${Math.ceil(statementTimeoutMs / 1_000)},
      sql_mode = REPLACE(@@sql_mode, 'NO_BACKSLASH_ESCAPES', '')`;
    await untilAborted(connection.query(settings), signal);
    const session: MysqlSession = {
      query: async (text, values = []) => {
        if (changesSession.test(text)) isReusable = false;
        limit.reset();
        const [rows] = await connection.query(text, [...values]);
        return Array.isArray(rows) ? rows.flatMap((row) => (isRow(row) ? [row] : [])) : [];
      },
      isHealthy: () => isReusable && !socket.destroyed,
      close: () => {
        socket.setTimeout(connectTimeoutMs, () => stream.destroy());
        void connection.end();
      },
      destroy: () => void stream.destroy(),
    };
    if (address.requiresWritable) await requireWritable(session, signal);
    return session;
  } catch (error) {
    stream.destroy();
    throw error;
  }
}

/** The driver starts TLS itself, and then replaces its `stream` with the TLS socket. */
function limitDriverHandshake(driver: object, stream: Duplex): void {
  const start: (onSecure: unknown) => void = Reflect.get(driver, 'startTLS').bind(driver);
  Reflect.set(driver, 'startTLS', (onSecure: unknown): void => {
    start(onSecure);
    limitHandshake(stream, Reflect.get(driver, 'stream'));
  });
}

/** Matches statements that may change session state. A connection that ran one is not reused. */
const changesSession = /^\s*(?!(create|alter|drop|grant|revoke|select|show|kill|insert|update|delete)\b)/i;

function isRow(row: unknown): row is { readonly [column: string]: unknown } {
  return typeof row === 'object' && row !== null && !Array.isArray(row);
}

/** Checks each packet from the server before a connection of `mysql2` handles it. Call it before the login. */
function limitPackets(connection: object, socket: Socket, budget: ResponseBudget | undefined): ResultSizeLimit {
  const limit = new ResultSizeLimit(socket, budget);
  const handle: (packet?: Packet) => void = Reflect.get(connection, 'handlePacket').bind(connection);
  let controlPackets = 0;
  const handlePacket = (packet?: Packet): void => {
    // The driver passes no packet to start a command.
    if (packet === undefined) return handle();
    // Only a query has this property.
    const columns: unknown = Reflect.get(connection, '_command')?._fieldCount;
    const problem = columns === undefined ? findControlPacketProblem(packet, ++controlPackets) : undefined;
    if (problem !== undefined) limit.reject(problem);
    if (limit.admit(Number(columns ?? 0))) handle(packet);
  };
  // The driver would print a line for each packet that is out of order.
  Object.assign(connection, { handlePacket, _warnPacketsOutOfOrder: () => undefined });
  return limit;
}

function findControlPacketProblem({ buffer, offset, end }: Packet, count: number): string | undefined {
  if (count > mysqlControlPacketLimits.count || end - offset > mysqlControlPacketLimits.bytes)
    return 'the server sent too much data outside of queries';
  // The driver passes the server's key to `publicEncrypt`. Given a private key, that derives the public key in cubic
  // time.
  if (/-----BEGIN(?! (?:RSA )?PUBLIC KEY-----\r?\n)/.test(buffer.toString('latin1', offset, end)))
    return 'the server sent a PEM block that is not a public key';
  return undefined;
}
