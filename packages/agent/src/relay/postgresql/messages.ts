// The messages of a login (PostgreSQL manual, "Frontend/Backend Protocol", "Message Formats").
import type { Duplex } from 'node:stream';
import { FieldReader, terminate } from '../field-reader.ts';
import { loginMessageBytesMax } from '../limits.ts';
import { ProtocolError, readBytes } from '../socket-reads.ts';

/** Every message but a client's first has a type, which is one letter. */
export interface Message {
  readonly type: string;
  readonly body: Buffer;
}

export const frontend = {
  copyData: 'd',
  copyDone: 'c',
  copyFail: 'f',
  execute: 'E',
  functionCall: 'F',
  password: 'p',
  query: 'Q',
  sync: 'S',
  terminate: 'X',
} as const;

export const backend = {
  authentication: 'R',
  backendKeyData: 'K',
  dataRow: 'D',
  errorResponse: 'E',
  negotiateProtocolVersion: 'v',
  noticeResponse: 'N',
  parameterStatus: 'S',
  readyForQuery: 'Z',
} as const;

/** The first field of an Authentication message. */
export const authenticationCodes = {
  ok: 0,
  cleartextPassword: 3,
  md5Password: 5,
  sasl: 10,
  saslContinue: 11,
  saslFinal: 12,
} as const;

export interface StartupMessage {
  readonly kind: 'startup';
  /** The major version is in the upper 16 bits. */
  readonly version: number;
  /** The names are decoded as Latin-1. The values stay bytes, because the client chooses their encoding. */
  readonly parameters: ReadonlyMap<string, Buffer>;
}

/** A client's first message. */
export type InitialMessage =
  | StartupMessage
  /** An SSLRequest or a GSSENCRequest. */
  | { readonly kind: 'encryption-request' }
  /** `key` is the body of the session's BackendKeyData. Its length varies since protocol 3.2. */
  | { readonly kind: 'cancel-request'; readonly key: Buffer };

export const protocolVersion3 = 0x3_0000;
const cancelRequestCode = 80_877_102;
const sslRequestCode = 80_877_103;
const gssEncRequestCode = 80_877_104;

/** @throws {ProtocolError} */
export async function readInitialMessage(socket: Duplex): Promise<InitialMessage> {
  const fields = new FieldReader(await readBody(socket));
  const code = fields.readBytes(4).readUInt32BE();
  if (code === sslRequestCode || code === gssEncRequestCode) return { kind: 'encryption-request' };
  if (code === cancelRequestCode) return { kind: 'cancel-request', key: fields.readRest() };
  if (code >>> 16 !== 3) throw new ProtocolError('only version 3 of the protocol is supported');
  const parameters = new Map<string, Buffer>();
  for (let name = fields.readTerminated(); name.length > 0; name = fields.readTerminated())
    parameters.set(name.toString('latin1'), fields.readTerminated());
  return { kind: 'startup', version: code, parameters };
}

/** @throws {ProtocolError} */
export async function readMessage(socket: Duplex): Promise<Message> {
  const type = (await readBytes(socket, 1)).toString('latin1');
  return { type, body: await readBody(socket) };
}

/** The length that precedes a body includes its own four bytes. */
async function readBody(socket: Duplex): Promise<Buffer> {
  const length = (await readBytes(socket, 4)).readUInt32BE();
  if (length < 4 || length > loginMessageBytesMax) throw new ProtocolError('a message has an invalid length');
  return await readBytes(socket, length - 4);
}

export function encodeMessage(type: string, ...fields: readonly Buffer[]): Buffer {
  return Buffer.concat([Buffer.from(type, 'latin1'), encodeBody(fields)]);
}

export function encodeStartupMessage({ version, parameters }: Omit<StartupMessage, 'kind'>): Buffer {
  const pairs = [...parameters].flatMap(([name, value]) => [terminate(Buffer.from(name, 'latin1')), terminate(value)]);
  return encodeBody([encodeInt32(version), ...pairs, Buffer.of(0)]);
}

export function encodeCancelRequest(key: Buffer): Buffer {
  return encodeBody([encodeInt32(cancelRequestCode), key]);
}

export function encodeInt32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function encodeBody(fields: readonly Buffer[]): Buffer {
  const body = Buffer.concat(fields);
  return Buffer.concat([encodeInt32(body.length + 4), body]);
}
