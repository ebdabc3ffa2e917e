import type { Socket } from 'node:net';
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { limitHandshake } from '@lockstep/contract/outbound-tls';
import { untilAborted } from '@lockstep/contract/until-aborted';
import type { ResponseBudget } from '@lockstep/contract/outbound-network';
import { isLocalConnection, mayCarryPassword, PlaintextRefusedError } from '@lockstep/net/password-rule';
import type { PooledConnection } from '../connections/connection-pool.ts';
import { openSocket } from '../connections/open-socket.ts';
import { connectTimeoutMs } from '@lockstep/database-connection/limits';
import { statementTimeoutMs } from '../limits.ts';
import type { SqlSession } from '../statements/sql-session.ts';
import type { ServerAddress, ServerHost } from './server-address.ts';
import { ResultSizeLimit } from '../connections/limit-result-size.ts';

/**
 * Maximum packets that a MySQL server sends outside of queries, and their size.
 * A login needs five, one with an RSA key.
 */
const mysqlControlPacketLimits = { count: 16, bytes: 16_384 } as const;

interface Packet {
  readonly buffer: Buffer;
  readonly offset: number;
  readonly end: number;
}

export interface MysqlSession extends PooledConnection, SqlSession {}

/**
 * Connects and logs in. A connection without TLS must be one that may carry passwords, because the statements contain
 * those of new accounts.
 */
export async function openSession(
  host: ServerHost,
  address: ServerAddress,
  signal: AbortSignal,
): Promise<MysqlSession> {
  try {
    return await logIn(host, address, signal);
  } catch (error) {
    if (!(error instanceof HandshakeError)) throw error;
    if (!address.allowsPlaintext) throw new PlaintextRefusedError(error.message, "correct the server's TLS settings");
    return await logIn(host, { ...address, tlsUse: 'off' }, signal);
  }
}

/** The server offered TLS, for which the settings do not ask, and the handshake failed. */
class HandshakeError extends Error {}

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
  const login = { user, password, database, enableCleartextPlugin, ssl };
  // Load the driver on first use. Most nodes never need it, and every thread would load its 100 modules.
  const { createConnection } = await import('mysql2');
  const target = socketPath === undefined ? { host, port } : { path: socketPath };
  const socket = await openSocket(address.network, target, signal);
  const isLocal = isLocalConnection(target, socket);
  // Set `_host` so that Node.js verifies the server certificate against `serverName`. The MySQL driver does not pass
  // that name to TLS if it is an IP address.
  const stream = Object.assign(address.network.budget?.paceReads(socket) ?? socket, { _host: serverName });
  let isInHandshake = (): boolean => false;
  try {
    const driver = createConnection({
      ...login,
      host: serverName,
      stream,
      connectTimeout: connectTimeoutMs,
      // Without TLS, MySQL 8's default authentication needs the server's RSA public key, so allow fetching it, as Go's
      // driver does. A connection without TLS is local, or `allow_plaintext` has accepted the risk.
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
    isInHandshake = watchDriverHandshake(driver, stream);
    selectTlsAtGreeting(driver, socket, (isOffered) => shouldUseTls(address, { isLocal, isOffered }));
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
    if (address.tlsUse !== 'automatic' || !isInHandshake() || signal.aborted) throw error;
    throw new HandshakeError(`the TLS handshake failed (${error instanceof Error ? error.message.trim() : ''})`);
  }
}

/** Throws if the connection would have no TLS and must have it. */
function shouldUseTls(
  { tlsUse, allowsPlaintext }: ServerAddress,
  { isLocal, isOffered }: { readonly isLocal: boolean; readonly isOffered: boolean },
): boolean {
  // The driver refuses a server without TLS.
  if (tlsUse === 'required') return true;
  const isEncrypted = isOffered && (tlsUse === 'preferred' || (tlsUse === 'automatic' && !isLocal));
  if (mayCarryPassword({ isLocal, isEncrypted, allowsPlaintext })) return isEncrypted;
  throw tlsUse === 'off'
    ? new PlaintextRefusedError('connection_url turns TLS off', 'use tls=true')
    : new PlaintextRefusedError('the server does not offer TLS', 'turn TLS on there');
}

/** CLIENT_SSL among the capabilities of a greeting. */
const tlsCapability = 0x800;

/** Lets `select` decide about TLS when the server's greeting arrives. The driver can only require TLS or omit it. */
function selectTlsAtGreeting(driver: object, socket: Socket, select: (isOffered: boolean) => boolean): void {
  const handle: (packet?: Packet) => void = Reflect.get(driver, 'handlePacket').bind(driver);
  let isGreeted = false;
  const handlePacket = (packet?: Packet): void => {
    if (socket.destroyed && !isGreeted) return;
    const payload = isGreeted ? undefined : packet?.buffer.subarray(packet.offset, packet.end);
    // A server that refuses the client sends an error instead.
    if (payload === undefined || payload[0] === 0xff) return handle(packet);
    // The server's version ends with NUL. The connection ID, a part of the nonce and a filler precede the capabilities.
    const at = payload.indexOf(0, 1) + 14;
    try {
      const isOffered = at + 2 <= payload.length && (payload.readUInt16LE(at) & tlsCapability) !== 0;
      if (!select(isOffered)) Reflect.get(driver, 'config').ssl = false;
    } catch (error) {
      return void socket.destroy(error instanceof Error ? error : undefined);
    }
    isGreeted = true;
    handle(packet);
  };
  Object.assign(driver, { handlePacket });
}

/**
 * Limits the TLS handshake. The driver starts it itself, and then replaces its `stream` with the TLS socket.
 *
 * @returns A function that reports whether the handshake has started and not succeeded.
 */
function watchDriverHandshake(driver: object, stream: Duplex): () => boolean {
  type OnSecure = (error?: unknown) => void;
  const start: (onSecure: OnSecure) => void = Reflect.get(driver, 'startTLS').bind(driver);
  let isInHandshake = false;
  Reflect.set(driver, 'startTLS', (onSecure: OnSecure): void => {
    isInHandshake = true;
    start((error) => {
      if (!error) isInHandshake = false;
      onSecure(error);
    });
    limitHandshake(stream, Reflect.get(driver, 'stream'));
  });
  return () => isInHandshake;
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
