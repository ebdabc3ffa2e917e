// The packets of the connection phase (MySQL source documentation, "Client/Server Protocol", "Protocol Basics").
import type { Socket } from 'node:net';
import { FieldReader } from '../field-reader.ts';
import { loginMessageBytesMax } from '../limits.ts';
import { DatabaseRefusal } from '../database-refusal.ts';
import { ProtocolError, readBytes } from '../socket-reads.ts';

/** The first byte of a server's packet. */
export const packetTypes = { ok: 0x00, authMoreData: 0x01, authSwitchRequest: 0xfe, error: 0xff } as const;

/** The first byte of a client's command. */
export const commands = { quit: 0x01, query: 0x03, changeUser: 0x11 } as const;

/** A header has the length of the payload in three bytes, and then a sequence ID. */
export const headerBytes = 4;

export interface ErrorKind {
  readonly code: number;
  readonly sqlState: string;
}

/** The errors that the relay itself sends. */
export const errorKinds = {
  accessDenied: { code: 1045, sqlState: '28000' },
  notSupported: { code: 1235, sqlState: '42000' },
  unknown: { code: 1105, sqlState: 'HY000' },
} as const;

/** Access is denied (two forms), or the account is locked (in MySQL and in MariaDB). */
const credentialErrorCodes: ReadonlySet<number> = new Set([1045, 1698, 3118, 4151]);

/** One side of an exchange. Each packet, in either direction, has the next sequence ID. */
export class PacketStream {
  /** It is replaced when TLS starts. */
  socket: Socket;
  #sequenceId = 0;

  constructor(socket: Socket) {
    this.socket = socket;
  }

  /** @throws {ProtocolError} */
  async read(): Promise<Buffer> {
    const header = await readBytes(this.socket, headerBytes);
    const length = header.readUIntLE(0, 3);
    if (length > loginMessageBytesMax) throw new ProtocolError('a packet is too long');
    this.#sequenceId = header.readUInt8(3) + 1;
    return await readBytes(this.socket, length);
  }

  write(...fields: readonly Buffer[]): void {
    this.socket.write(encodePacket(this.#sequenceId, Buffer.concat(fields)));
    this.#sequenceId += 1;
  }

  /** Starts a new exchange. */
  writeCommand(command: number, ...fields: readonly Buffer[]): void {
    this.#sequenceId = 0;
    this.write(Buffer.of(command), ...fields);
  }
}

export function encodePacket(sequenceId: number, payload: Buffer): Buffer {
  return Buffer.concat([encodeInteger(payload.length, 3), Buffer.of(sequenceId % 256), payload]);
}

export function encodeInteger(value: number, bytes: number): Buffer {
  const encoded = Buffer.alloc(bytes);
  encoded.writeUIntLE(value, 0, bytes);
  return encoded;
}

/** Encodes the payload of an ERR_Packet from the relay itself. One that replaces the greeting has no SQL state. */
export function encodeError({ code, sqlState }: ErrorKind, message: string): Buffer {
  const text = `${sqlState === '' ? '' : `#${sqlState}`}lockstep relay: ${message}`;
  return Buffer.concat([Buffer.of(packetTypes.error), encodeInteger(code, 2), Buffer.from(text)]);
}

/** @throws {DatabaseRefusal} If the payload is an ERR_Packet. */
export function throwIfError(payload: Buffer): void {
  const fields = new FieldReader(payload);
  if (fields.readByte() !== packetTypes.error) return;
  const code = fields.readBytes(2).readUInt16LE();
  const message = fields
    .readRest()
    .toString()
    .replace(/^#.{5}/, '');
  throw new DatabaseRefusal(message, payload, credentialErrorCodes.has(code));
}
