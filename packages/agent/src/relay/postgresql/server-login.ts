// The client's side of a login (PostgreSQL manual, "Message Flow", "Start-up").
import { hash } from 'node:crypto';
import type { Socket } from 'node:net';
import { requireAllowedMethod } from '@lockstep/database-connection/authentication-policy';
import type { Endpoint, EndpointHost } from '@lockstep/database-connection/endpoint';
import { negotiateTls } from '@lockstep/database-connection/negotiate-tls';
import type { Credential } from '../accounts/credential.ts';
import { connectToHost, type DatabaseServers } from '../database-servers.ts';
import { terminate } from '../field-reader.ts';
import { destroyOnFailure, ProtocolError } from '../socket-reads.ts';
import { BackendReader } from './backend-reader.ts';
import {
  authenticationCodes,
  backend,
  encodeMessage,
  encodeStartupMessage,
  frontend,
  type Message,
  type StartupMessage,
} from './messages.ts';
import { authenticateWithScram } from './scram.ts';

/** A session that is ready for its first query. */
export interface ServerSession {
  readonly socket: Socket;
  readonly host: EndpointHost;
  /** What the client must receive, up to the first ReadyForQuery. It has nothing of the authentication. */
  readonly messages: readonly Message[];
}

/** Opens a connection, with TLS if the endpoint says so. */
export async function openStream(servers: DatabaseServers, host: EndpointHost, signal: AbortSignal): Promise<Socket> {
  const socket = await connectToHost(host, signal);
  return await negotiateTls(socket, { tls: servers.getTlsMode(host), serverName: host.server_name }, signal);
}

/**
 * Logs in to the first suitable host, with a client's protocol version and parameters but the account's name.
 *
 * @throws {DatabaseRefusal} If a server has answered with an error.
 */
export async function logIn(
  credential: Credential,
  startup: StartupMessage,
  signal: AbortSignal,
): Promise<ServerSession> {
  const { servers, username } = credential;
  const parameters = new Map(startup.parameters).set('user', Buffer.from(username));
  if (!parameters.get('database')?.length) parameters.set('database', Buffer.from(servers.endpoint.database));
  return await servers.tryHosts(async (host, hostSignal) => {
    const socket = await openStream(servers, host, hostSignal);
    socket.write(encodeStartupMessage({ version: startup.version, parameters }));
    const messages = await destroyOnFailure(socket, startSession(socket, host, credential), hostSignal);
    return { socket, host, messages };
  }, signal);
}

async function startSession(socket: Socket, host: EndpointHost, credential: Credential): Promise<readonly Message[]> {
  const reader = new BackendReader(socket);
  await authenticate(reader, host, credential);
  const messages = await reader.readSessionStart();
  await requireTarget(socket, credential.servers.endpoint.target);
  return messages;
}

/** Answers one authentication request. A second one, for example for a weaker method, is a violation. */
async function authenticate(reader: BackendReader, host: EndpointHost, credential: Credential): Promise<void> {
  const { socket } = reader;
  const { servers, password } = credential;
  const { code, data } = await reader.readAuthentication();
  switch (code) {
    case authenticationCodes.ok:
      return requireAllowedMethod(servers.authentication, 'none', false);
    case authenticationCodes.cleartextPassword:
      requireAllowedMethod(servers.authentication, 'password', false);
      if (!servers.mayRevealPassword(host, socket))
        throw new Error(
          "the server asks for the password itself, but has no verified certificate; set sslmode=verify-full, or else require_auth=password, in the connection's client_url",
        );
      socket.write(encodeMessage(frontend.password, terminate(password.reveal())));
      break;
    case authenticationCodes.md5Password:
      requireAllowedMethod(servers.authentication, 'md5', false);
      socket.write(encodeMessage(frontend.password, terminate(computeMd5Response(credential, data))));
      break;
    case authenticationCodes.sasl:
      await authenticateWithScram(reader, data, credential);
      break;
    default:
      throw new ProtocolError(`the server asks for an unsupported authentication method (${code}); use scram-sha-256`);
  }
  await reader.expectAuthentication(authenticationCodes.ok);
}

function computeMd5Response({ username, password }: Credential, salt: Buffer): string {
  const verifier = hash('md5', Buffer.concat([password.reveal(), Buffer.from(username)]));
  return `md5${hash('md5', Buffer.concat([Buffer.from(verifier), salt]))}`;
}

/** Throws if the session is on a standby, or is read-only, and `target` excludes such sessions. */
async function requireTarget(socket: Socket, target: Endpoint['target']): Promise<void> {
  if (target === 'any') return;
  const condition =
    target === 'primary' ? 'pg_is_in_recovery()' : `current_setting('transaction_read_only')::pg_catalog.bool`;
  socket.write(encodeMessage(frontend.query, terminate(`SELECT 1 WHERE pg_catalog.${condition}`)));
  const result = await new BackendReader(socket).readUntilReady();
  if (result.some(({ type }) => type === backend.dataRow)) throw new Error('the server is read-only');
}
