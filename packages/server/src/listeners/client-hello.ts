// Waits for a connection's whole ClientHello, and leaves it in the socket's buffer for OpenSSL.
// The message can span several TCP segments and several TLS records (RFC 8446, section 5.1).
import type { Socket } from 'node:net';
import { tlsHandshakeTimeoutMs } from './limits.ts';

/**
 * Bounds of a ClientHello, which is buffered until it is complete. One with a post-quantum key share has about 2 KiB.
 */
const clientHelloBytesMax = 32 * 1024;
const clientHelloRecordsMax = 64;

const handshakeContentType = 22;
const clientHelloType = 1;
const recordHeaderBytes = 5;
const messageHeaderBytes = 4;

/** Returns true if the socket has buffered a whole ClientHello. */
export function hasClientHello(socket: Socket): boolean {
  const bytes: unknown = socket.read();
  if (!Buffer.isBuffer(bytes)) return false;
  socket.unshift(bytes);
  return inspectRecords(bytes) === 'complete';
}

/** Returns true if the client has closed its side, and then discards what it has sent. */
export function hasClientLeft(socket: Socket): boolean {
  // `end` waits until the buffer is read, but only a stream that has ended returns fewer bytes than requested.
  return socket.read(socket.readableLength + 1) !== null;
}

/**
 * Calls `onComplete` once `hasClientHello` is true. Closes the socket if it ends first, sends anything else, or is
 * late.
 */
export function awaitClientHello(socket: Socket, onComplete: () => void): void {
  const close = (): void => void socket.destroy();
  const timer = setTimeout(close, tlsHandshakeTimeoutMs);
  let received = Buffer.alloc(0);
  const stop = (): void => {
    clearTimeout(timer);
    socket.off('readable', onReadable).off('end', close).off('close', stop);
  };
  const onReadable = (): void => {
    for (let chunk: unknown = socket.read(); Buffer.isBuffer(chunk); chunk = socket.read())
      received = Buffer.concat([received, chunk]);
    const status = inspectRecords(received);
    if (status === 'partial') return;
    stop();
    if (status === 'invalid') return close();
    socket.unshift(received);
    onComplete();
  };
  socket.on('readable', onReadable).on('end', close).on('close', stop);
  onReadable();
}

/** Invalid input must not reach OpenSSL, which may skip it and then answer a ClientHello whenever that arrives. */
function inspectRecords(bytes: Buffer): 'complete' | 'partial' | 'invalid' {
  const header = Buffer.alloc(messageHeaderBytes);
  let offset = 0;
  let messageBytes = 0;
  for (let count = 0; count < clientHelloRecordsMax; count++) {
    const start = offset + recordHeaderBytes;
    if (bytes.length < start) return 'partial';
    const end = start + bytes.readUInt16BE(offset + 3);
    if (bytes[offset] !== handshakeContentType || end === start || end > clientHelloBytesMax) return 'invalid';
    if (bytes.length < end) return 'partial';
    if (messageBytes < messageHeaderBytes) bytes.copy(header, messageBytes, start, end);
    messageBytes += end - start;
    // While the header is incomplete, its missing bytes are zero, so this is a lower bound.
    const expectedBytes = messageHeaderBytes + header.readUIntBE(1, 3);
    if (header[0] !== clientHelloType || expectedBytes > clientHelloBytesMax) return 'invalid';
    if (messageBytes >= expectedBytes) return 'complete';
    offset = end;
  }
  return 'invalid';
}
