// The first packet of each side (MySQL source documentation, "Connection Phase"; MariaDB's "Connecting").
import { FieldReader, terminate } from '../field-reader.ts';
import { ProtocolError } from '../socket-reads.ts';
import { encodeInteger, throwIfError } from './packets.ts';

/** The capability flags that the relay reads or changes. It passes all others on. */
export const capabilities = {
  longPassword: 1 << 0,
  connectWithDb: 1 << 3,
  compress: 1 << 5,
  protocol41: 1 << 9,
  ssl: 1 << 11,
  secureConnection: 1 << 15,
  pluginAuth: 1 << 19,
  zstdCompression: 1 << 26,
  queryAttributes: 1 << 27,
  multiFactorAuthentication: 1 << 28,
} as const;

/** What MySQL 4.1 introduced. The relay requires it of both sides. */
export const baseCapabilities: number = capabilities.protocol41 | capabilities.secureConnection;

export const nonceBytes = 20;
const protocolVersion = 10;

/** Protocol::HandshakeV10, which the server sends first. */
export interface Greeting {
  readonly serverVersion: Buffer;
  /** A client names it in KILL QUERY. */
  readonly connectionId: number;
  readonly nonce: Buffer;
  readonly capabilities: number;
  /** The default collation and the status flags. */
  readonly serverState: Buffer;
  /** MariaDB has further capability flags in these ten bytes. */
  readonly reserved: Buffer;
  readonly plugin: string;
}

/** Protocol::HandshakeResponse41. */
export interface HandshakeResponse {
  readonly capabilities: number;
  /** The maximum packet size, the collation, and the reserved bytes with MariaDB's further capability flags. */
  readonly clientSettings: Buffer;
  readonly username: Buffer;
  readonly authResponse: Buffer;
  /** Empty for none. */
  readonly database: Buffer;
  readonly plugin: string;
  /** The encoded connection attributes. */
  readonly attributes: Buffer;
}

export const clientSettingsBytes = 28;

/** @throws {ProtocolError | DatabaseRefusal} */
export function parseGreeting(payload: Buffer): Greeting {
  throwIfError(payload);
  const fields = new FieldReader(payload);
  if (fields.readByte() !== protocolVersion) throw new ProtocolError('the server does not speak the MySQL protocol');
  const serverVersion = fields.readTerminated();
  const connectionId = fields.readBytes(4).readUInt32LE();
  const nonceStart = fields.readBytes(9).subarray(0, 8);
  const lowerFlags = fields.readBytes(2);
  const serverState = fields.readBytes(3);
  const flags = Buffer.concat([lowerFlags, fields.readBytes(2)]).readUInt32LE();
  const required = baseCapabilities | capabilities.pluginAuth;
  if ((flags & required) !== required) throw new ProtocolError('the server is older than MySQL 5.5');
  const nonceLength = fields.readByte();
  const reserved = fields.readBytes(10);
  const nonce = Buffer.concat([nonceStart, fields.readBytes(Math.max(13, nonceLength - 8))]).subarray(0, nonceBytes);
  const plugin = fields.readTerminated().toString();
  return { serverVersion, connectionId, nonce, capabilities: flags, serverState, reserved, plugin };
}

export function encodeGreeting(greeting: Greeting): Buffer {
  const flags = encodeFlags(greeting.capabilities);
  return Buffer.concat([
    Buffer.of(protocolVersion),
    terminate(greeting.serverVersion),
    encodeInteger(greeting.connectionId, 4),
    terminate(greeting.nonce.subarray(0, 8)),
    flags.subarray(0, 2),
    greeting.serverState,
    flags.subarray(2),
    Buffer.of(nonceBytes + 1),
    greeting.reserved,
    terminate(greeting.nonce.subarray(8)),
    terminate(greeting.plugin),
  ]);
}

/** Returns the capabilities of a HandshakeResponse or an SSLRequest. */
export function parseClientCapabilities(payload: Buffer): number {
  return new FieldReader(payload).readBytes(4).readUInt32LE();
}

/** @throws {ProtocolError} */
export function parseHandshakeResponse(payload: Buffer): HandshakeResponse {
  const fields = new FieldReader(payload);
  const flags = fields.readBytes(4).readUInt32LE();
  if ((flags & baseCapabilities) !== baseCapabilities) throw new ProtocolError('the client is older than MySQL 4.1');
  const readOptional = (flag: number): Buffer =>
    (flags & flag) === 0 || fields.isAtEnd ? Buffer.alloc(0) : fields.readTerminated();
  return {
    capabilities: flags,
    clientSettings: fields.readBytes(clientSettingsBytes),
    username: fields.readTerminated(),
    // Below 251, a length-encoded integer is also one byte, and the supported plugins send at most 32 bytes.
    authResponse: fields.readBytes(fields.readByte()),
    database: readOptional(capabilities.connectWithDb),
    plugin: readOptional(capabilities.pluginAuth).toString(),
    attributes: fields.readRest(),
  };
}

export function encodeHandshakeResponse(response: HandshakeResponse): Buffer {
  const hasDatabase = (response.capabilities & capabilities.connectWithDb) !== 0;
  return Buffer.concat([
    encodeSslRequest(response),
    terminate(response.username),
    Buffer.of(response.authResponse.length),
    response.authResponse,
    ...(hasDatabase ? [terminate(response.database)] : []),
    terminate(response.plugin),
    response.attributes,
  ]);
}

/** Protocol::SSLRequest is the start of the HandshakeResponse that follows it. */
export function encodeSslRequest(response: HandshakeResponse): Buffer {
  return Buffer.concat([encodeFlags(response.capabilities), response.clientSettings]);
}

/** JavaScript's bit operators return a negative number if the highest flag is set. */
function encodeFlags(flags: number): Buffer {
  return encodeInteger(flags >>> 0, 4);
}
