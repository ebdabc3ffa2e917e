// Waits for a connection's first TLS record (RFC 8446, section 5.1), and leaves it in the socket's buffer for OpenSSL.
// A ClientHello with a post-quantum key share spans two TCP segments, so its first bytes do not suffice.
import type { Socket } from 'node:net';
import { tlsHandshakeTimeoutMs } from './limits.ts';

const handshakeContentType = 22;
const headerBytes = 5;
const fragmentBytesMax = 2 ** 14;

/** Returns true if the socket has buffered a whole record, or bytes that OpenSSL will reject. */
export function hasFirstRecord(socket: Socket): boolean {
  const bytes: unknown = socket.read();
  if (!Buffer.isBuffer(bytes)) return false;
  socket.unshift(bytes);
  return isComplete(bytes);
}

/** Calls `onRecord` once `hasFirstRecord` is true. Closes the socket if it ends first, or if the record is late. */
export function awaitFirstRecord(socket: Socket, onRecord: () => void): void {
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
    if (!isComplete(received)) return;
    stop();
    socket.unshift(received);
    onRecord();
  };
  socket.on('readable', onReadable).on('end', close).on('close', stop);
}

function isComplete(bytes: Buffer): boolean {
  if (bytes.length < headerBytes) return false;
  const length = bytes.readUInt16BE(3);
  return bytes[0] !== handshakeContentType || length > fragmentBytesMax || bytes.length >= headerBytes + length;
}
