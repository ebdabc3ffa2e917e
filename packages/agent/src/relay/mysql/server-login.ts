// The client's side of the connection phase (MySQL source documentation, "Connection Phase").
import { TLSSocket } from 'node:tls';
import { upgradeToTls } from '@lockstep/net/upgrade-to-tls';
import type { Credential } from '../accounts/credential.ts';
import { isUnixSocket } from '../database-servers.ts';
import { FieldReader, terminate } from '../field-reader.ts';
import { authenticationPacketsMax } from '../limits.ts';
import { destroyOnFailure, ProtocolError } from '../socket-reads.ts';
import {
  cachingSha2Messages,
  cachingSha2Password,
  clearPassword,
  computeScramble,
  encryptPassword,
  isScramblePlugin,
  selectInitialPlugin,
} from './auth-plugins.ts';
import type { GreetedConnection } from './greeted-connection.ts';
import {
  capabilities,
  encodeHandshakeResponse,
  encodeSslRequest,
  type HandshakeResponse,
  nonceBytes,
} from './handshake.ts';
import { commands, packetTypes, throwIfError } from './packets.ts';

/** A server is a replica, and the endpoint asks for one that can write. */
export class ReadOnlyServerError extends Error {}

/**
 * Logs in with a client's capabilities, database and attributes, but as the account. Destroys the connection if that
 * fails.
 *
 * @returns The server's OK_Packet.
 * @throws {DatabaseRefusal} If the server has answered with an error.
 */
export async function logIn(
  connection: GreetedConnection,
  { credential, client }: { readonly credential: Credential; readonly client: HandshakeResponse },
  signal: AbortSignal,
): Promise<Buffer> {
  const { stream, greeting, servers } = connection;
  const exchange = async (): Promise<Buffer> => {
    const plugin = selectInitialPlugin(greeting.plugin);
    const response = await startTls(
      connection,
      {
        ...client,
        capabilities: (client.capabilities | capabilities.pluginAuth) & ~capabilities.multiFactorAuthentication,
        username: Buffer.from(credential.username),
        authResponse: computeScramble(plugin, credential.password, greeting.nonce),
        plugin,
      },
      signal,
    );
    stream.write(encodeHandshakeResponse(response));
    const ok = await authenticate(connection, credential, plugin);
    if (servers.endpoint.target !== 'any') await requireWritable(connection, response);
    return ok;
  };
  // Destroying the plain socket also destroys the TLS socket above it.
  return await destroyOnFailure(stream.socket, exchange(), signal);
}

/** Starts TLS as far as the endpoint and the server allow, and returns the response that fits the result. */
async function startTls(
  { servers, host, stream, greeting }: GreetedConnection,
  response: HandshakeResponse,
  signal: AbortSignal,
): Promise<HandshakeResponse> {
  const tls = servers.getTlsMode(host);
  const isOffered = (greeting.capabilities & capabilities.ssl) !== 0;
  if (tls.kind === 'off' || (tls.kind === 'preferred' && !isOffered)) return response;
  if (!isOffered) throw new Error('the server does not support TLS, which the connection requires');
  if (stream.socket.readableLength > 0) throw new ProtocolError('the server sent unexpected data before TLS');
  const secured = { ...response, capabilities: response.capabilities | capabilities.ssl };
  stream.write(encodeSslRequest(secured));
  stream.socket = await upgradeToTls(stream.socket, { host: host.server_name, ...tls.options }, signal, undefined);
  return secured;
}

/** Answers the server's requests until it sends an OK_Packet, and returns that. */
async function authenticate(
  connection: GreetedConnection,
  credential: Credential,
  firstPlugin: string,
): Promise<Buffer> {
  const { stream } = connection;
  let plugin = firstPlugin;
  let { nonce } = connection.greeting;
  for (let count = 0; count < authenticationPacketsMax; count++) {
    const payload = await stream.read();
    throwIfError(payload);
    const fields = new FieldReader(payload);
    const type = fields.readByte();
    if (type === packetTypes.ok) return payload;
    if (type === packetTypes.authSwitchRequest) {
      plugin = fields.readTerminated().toString();
      nonce = isScramblePlugin(plugin) ? fields.readBytes(nonceBytes) : nonce;
      stream.write(answerAuthSwitch(connection, credential, { plugin, nonce }));
      continue;
    }
    const status = type === packetTypes.authMoreData && plugin === cachingSha2Password ? fields.readByte() : undefined;
    if (status === cachingSha2Messages.performFullAuthentication) await sendPassword(connection, credential, nonce);
    else if (status !== cachingSha2Messages.fastAuthSuccess) break;
  }
  throw new ProtocolError('the server did not complete the authentication exchange');
}

function answerAuthSwitch(
  connection: GreetedConnection,
  { password }: Credential,
  { plugin, nonce }: { readonly plugin: string; readonly nonce: Buffer },
): Buffer {
  if (isScramblePlugin(plugin)) return computeScramble(plugin, password, nonce);
  if (plugin !== clearPassword)
    throw new ProtocolError(
      `the account's authentication plugin ${JSON.stringify(plugin.slice(0, 64))} is not supported; use caching_sha2_password or mysql_native_password`,
    );
  requireTrustedServer(connection);
  return terminate(password.reveal());
}

/** `caching_sha2_password` needs the password itself at an account's first login, and after the server's restart. */
async function sendPassword(connection: GreetedConnection, { password }: Credential, nonce: Buffer): Promise<void> {
  const { stream, host } = connection;
  // Encryption with a key that the server sends does not protect the password from that server.
  requireTrustedServer(connection);
  if (stream.socket instanceof TLSSocket || isUnixSocket(host)) return stream.write(terminate(password.reveal()));
  stream.write(Buffer.of(cachingSha2Messages.requestPublicKey));
  const payload = await stream.read();
  throwIfError(payload);
  stream.write(encryptPassword(password, nonce, payload.subarray(1).toString()));
}

function requireTrustedServer({ servers, host, stream }: GreetedConnection): void {
  if (servers.mayRevealPassword(host, stream.socket)) return;
  throw new Error(
    "the server asks for the password itself, but has no verified certificate; set the connection's tls_ca, or else allowCleartextPasswords=true in its client_url",
  );
}

/**
 * Fails on a read-only server, because the variable cannot be 2, and otherwise changes nothing. The answer is one
 * packet, whereas the format of a result set depends on the client's capabilities.
 */
const requireWritableSql = `SET SESSION sql_notes =
  IF(CONCAT(@@read_only) IN ('0', 'OFF') AND CONCAT(@@innodb_read_only) IN ('0', 'OFF'), @@sql_notes, 2)`;
const wrongValueForVariableCode = 1231;
/** With query attributes, COM_QUERY starts with the number of parameters, and the number of their sets. */
const noQueryAttributes = Buffer.of(0, 1);

async function requireWritable({ stream, greeting }: GreetedConnection, response: HandshakeResponse): Promise<void> {
  const hasAttributes = (greeting.capabilities & response.capabilities & capabilities.queryAttributes) !== 0;
  stream.writeCommand(commands.query, ...(hasAttributes ? [noQueryAttributes] : []), Buffer.from(requireWritableSql));
  const payload = await stream.read();
  const fields = new FieldReader(payload);
  if (fields.readByte() === packetTypes.error && fields.readBytes(2).readUInt16LE() === wrongValueForVariableCode)
    throw new ReadOnlyServerError('the server is read-only');
  throwIfError(payload);
}
