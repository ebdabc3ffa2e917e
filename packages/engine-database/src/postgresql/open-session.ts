import type { Socket } from 'node:net';
import type { ResponseBudget } from '@lockstep/contract/outbound-network';
import { TLSSocket } from 'node:tls';
import { Client, type QueryResult, types } from 'pg';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { negotiateTls } from '@lockstep/database-connection/negotiate-tls';
import { isLocalConnection, type PasswordChannel } from '@lockstep/net/password-rule';
import { type PooledConnection } from '../connections/connection-pool.ts';
import { ResultSizeLimit } from '../connections/limit-result-size.ts';
import { openSocket } from '../connections/open-socket.ts';
import { enforceAuthenticationPolicy } from './authentication.ts';
import { patchPgBufferReader } from './patch-reader.ts';
import { enableStandardStringsSql } from './run-transaction.ts';
import type { ServerAddress, ServerHost } from './server-address.ts';

/** Maximum length of a PostgreSQL array as text, enough for 1,000 role names. */
const arrayLengthMax = 128 * 1024;

patchPgBufferReader();

export interface PostgresqlSession extends PooledConnection {
  readonly channel: PasswordChannel;
  /**
   * Runs a query. Without values it uses the simple query protocol, which allows multiple statements, and
   * returns the result of the last one.
   */
  readonly query: (text: string, values: readonly (string | number)[]) => Promise<QueryResult>;
}

/**
 * Connects and logs in. Passes `pg` an open socket, because `pg` cannot abort a connection attempt or reliably detect a
 * broken socket.
 */
export async function openSession(
  host: ServerHost,
  address: ServerAddress,
  signal: AbortSignal,
): Promise<PostgresqlSession> {
  const { socket, channel } = await openStream(host, address, signal);
  try {
    const session = await logIn({ socket, channel }, address, signal);
    await requireTargetSessionAttrs(session, address.target, signal);
    return session;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

/** Throws if the session is on a standby, or is read-only, and `target` excludes such sessions. */
export async function requireTargetSessionAttrs(
  session: PostgresqlSession,
  target: ServerAddress['target'],
  signal: AbortSignal,
): Promise<void> {
  if (target === 'any') return;
  // Avoid SQL operators such as `=` in this query, because the database's owner could override them through the search
  // path.
  const condition =
    target === 'primary' ? 'pg_is_in_recovery()' : `current_setting('transaction_read_only')::pg_catalog.bool`;
  const { rows } = await untilAborted(session.query(`SELECT 1 WHERE pg_catalog.${condition}`, []), signal);
  if (rows.length > 0) throw new Error('the server is read-only');
}

interface OpenStream {
  readonly socket: Socket;
  readonly channel: PasswordChannel;
}

async function logIn(
  { socket, channel }: OpenStream,
  address: ServerAddress,
  signal: AbortSignal,
): Promise<PostgresqlSession> {
  const { username: user, password, database, settings } = address;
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
  const { budget } = address.network;
  const limit = new ResultSizeLimit(socket, budget);
  const client = new Client({
    user,
    // Pass the password as a function. Given an empty string, `pg` would send the node's own PGPASSWORD or ~/.pgpass
    // entry.
    password: () => {
      authentication.checkRequest();
      return password;
    },
    ssl: false,
    sslnegotiation: 'postgres',
    enableChannelBinding: channel.isEncrypted && address.authentication.channelBinding !== 'disable',
    stream: () => stream,
    types: { getTypeParser: (oid: number) => getTypeParser(oid, limit) },
  });
  limitResults(client, limit);
  if (budget !== undefined) deriveKeyInTurn(client, budget, signal);
  destroyOnParseError(socket);
  // Replace the startup parameters. `pg` supports only a few, and takes defaults from PGOPTIONS and similar variables.
  Object.assign(client, { getStartupConf: () => ({ ...settings, user, database }) });
  const authentication = enforceAuthenticationPolicy(client.connection, address, { socket, channel });
  let isReusable = true;
  const markBroken = (): void => {
    isReusable = false;
  };
  client.on('error', markBroken).on('end', markBroken);
  await untilAborted(client.connect(), signal);
  authentication.checkCompletion();
  await untilAborted(client.query(enableStandardStringsSql), signal);
  return {
    channel,
    query: async (text, values) => {
      limit.reset();
      const result = await (values.length === 0 ? client.query(text) : client.query(text, [...values]));
      // Despite its declared type, the result of multiple statements is an array.
      return [result].flat().at(-1) ?? result;
    },
    isHealthy: () => isReusable,
    close: () => {
      stream.once('finish', () => stream.destroy());
      void client.end();
    },
    destroy: () => void stream.destroy(),
  };
}

/**
 * Parses `bool`, `int4` and `text[]`. Other values stay text, because some of the driver's parsers take quadratic time.
 */
function getTypeParser(oid: number, limit: ResultSizeLimit): (text: string) => unknown {
  if (![16, 23, 1009].includes(oid)) return String;
  const parse = types.getTypeParser(oid);
  return (text) => {
    if (text.length > arrayLengthMax) throw new Error(`an array or number exceeds ${arrayLengthMax} characters`);
    // An element of an array takes at least two characters.
    return oid !== 1009 || limit.admit(text.length / 2) ? parse(text) : null;
  };
}

/** The number of values as which an error counts. The driver captures a stack trace for each one. */
const errorWeight = 1_000;

function limitResults({ connection }: Client, limit: ResultSizeLimit): void {
  const emit = connection.emit.bind(connection);
  const seen = new Set<string>();
  let columns = 0;
  connection.emit = (event: string, message?: { readonly fieldCount?: number }): boolean => {
    if (['connect', 'error', 'end'].includes(event)) return emit(event, message);
    // The driver would start a key derivation for each SCRAM challenge, in the thread pool that disk writes use.
    if (event.startsWith('authentication') && seen.has(event))
      limit.reject('the server repeated an authentication message');
    seen.add(event);
    if (event === 'rowDescription') columns = message?.fieldCount ?? 0;
    const values = event === 'rowDescription' || event === 'dataRow' ? columns : 1;
    // Dropping `readyForQuery` too keeps a partial result from succeeding.
    return limit.admit(event === 'errorMessage' ? errorWeight : values) && emit(event, message);
  };
}

/** A server can demand 100,000 SCRAM iterations for each login, which run in the thread pool that disk writes use. */
function deriveKeyInTurn(client: Client, budget: ResponseBudget, signal: AbortSignal): void {
  const derive: (challenge: unknown) => Promise<void> = Reflect.get(client, '_handleAuthSASLContinue').bind(client);
  const fail = (error: unknown): boolean => client.connection.emit('error', error);
  Object.assign(client, {
    _handleAuthSASLContinue: (challenge: unknown) => void budget.runInTurn(signal, () => derive(challenge)).catch(fail),
  });
}

/** The driver keeps a malformed message in its buffer, and would throw again for each further chunk. */
function destroyOnParseError(socket: Socket): void {
  const emit = socket.emit.bind(socket);
  socket.emit = (event: string, ...values: unknown[]): boolean => {
    if (event !== 'data') return emit(event, ...values);
    try {
      return emit(event, values[0]);
    } catch (error) {
      socket.destroy(error instanceof Error ? error : undefined);
      return true;
    }
  };
}

async function openStream(
  { host, port, serverName }: ServerHost,
  { network, tls, allowsPlaintext }: ServerAddress,
  signal: AbortSignal,
): Promise<OpenStream> {
  const target = host.startsWith('/') ? { path: `${host}/.s.PGSQL.${port}` } : { host, port };
  const plain = await openSocket(network, target, signal);
  const isLocal = isLocalConnection(target, plain);
  const socket =
    'path' in target ? plain : await negotiateTls(plain, { tls, serverName, budget: network.budget }, signal);
  return { socket, channel: { isLocal, isEncrypted: socket instanceof TLSSocket, allowsPlaintext } };
}
