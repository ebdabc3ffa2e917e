// Bounds the work that an untrusted server can cause in a TLS client.
import type { Socket } from 'node:net';
import { Duplex, Writable } from 'node:stream';
import { DEFAULT_CIPHERS, type TLSSocket } from 'node:tls';

/**
 * The cipher suites of outbound connections. As in Go's crypto/tls, there is no DHE: the server chooses its group, and
 * one of 10,000 bits blocks the event loop for a second.
 */
export const outboundCiphers: string = `${DEFAULT_CIPHERS}:!kDHE`;

/** Wraps a connected socket for the `socket` option of `tls.connect`. Destroying either stream destroys the other. */
export type ReadPacer = (socket: Socket) => Duplex;

/** Share of a thread's time that the reads of one pacer may take, and the time that they may take at once. */
const timeShare = 0.25;
const burstMs = 10;

/**
 * Returns a pacer, whose sockets share a limit on the time that their data takes to process. Node.js verifies every
 * signature of a server's chain as soon as it is read, which can take half a second for each connection, even
 * with {@link limitHandshake}.
 */
export function createReadPacer(): ReadPacer {
  const waiting: (() => void)[] = [];
  let resumeAtMs = 0;
  const runWaiting = (): void => {
    while (waiting.length > 0) {
      const startMs = performance.now();
      if (startMs < resumeAtMs) return void setTimeout(runWaiting, resumeAtMs - startMs);
      waiting[0]?.();
      waiting.shift();
      resumeAtMs = Math.max(resumeAtMs, startMs - burstMs / timeShare) + (performance.now() - startMs) / timeShare;
    }
  };
  return (socket) =>
    wrapSocket(socket, (read) => {
      if (waiting.push(read) === 1) runWaiting();
    });
}

/** Passes each received chunk on when `schedule` calls its argument, which never throws. */
function wrapSocket(socket: Socket, schedule: (read: () => void) => void): Duplex {
  let readNext: (() => void) | undefined;
  const stream: Duplex = new Duplex({
    allowHalfOpen: false,
    read: () => {
      if (readNext !== undefined) process.nextTick(readNext);
      readNext = undefined;
    },
    // The server may have closed the connection while its last chunk waits.
    write: (chunk, _, done) => (socket.writable ? void socket.write(chunk, done) : done()),
    final: (done) => void socket.end(() => done()),
    destroy: (error, done) => {
      socket.destroy();
      // As with a socket, the error of a failed handshake must precede the `close` event.
      setImmediate(done, error);
    },
  });
  const deliver = (chunk: Buffer, done: () => void): void => {
    readNext = done;
    try {
      if (!stream.destroyed) stream.push(chunk);
    } catch (error) {
      stream.destroy(error instanceof Error ? error : undefined);
    }
  };
  const sink = new Writable({ write: (chunk: Buffer, _, done) => schedule(() => deliver(chunk, done)) });
  const destroy = (): void => void stream.destroy(socket.errored ?? undefined);
  socket.pipe(sink).once('finish', () => (socket.readableEnded ? stream.push(null) : destroy()));
  socket.once('close', () => {
    if (socket.readableEnded) return;
    // Some servers reset the connection after a complete response, which may still wait.
    if (Reflect.get(socket.errored ?? {}, 'code') === 'ECONNRESET') sink.end();
    else destroy();
  });
  return stream.on('error', () => undefined);
}

/** OpenSSL accepts a chain of 100 KiB, which can take longer to verify than Raft's election timeout. */
const handshakeBytesMax = 32 * 1024;
/** A record starts with its type, a version and a 16-bit length (RFC 8446, section 5.1). */
const recordHeaderBytes = 5;
const handshakeRecordType = 22;

/**
 * Destroys `secure` before it reads more than 32 KiB in handshakes, including renegotiations. The error has the code
 * `TLS_HANDSHAKE_TOO_LARGE`. Call it directly after `tls.connect`.
 *
 * @param stream - The `socket` option of `secure`. The limit applies only if a {@link ReadPacer} returned it.
 */
export function limitHandshake(stream: Duplex, secure: TLSSocket): void {
  const header = Buffer.alloc(recordHeaderBytes);
  let at = 0;
  let filled = 0;
  let bytes = 0;
  let isEstablished = false;
  secure.once('secureConnect', () => {
    isEstablished = true;
  });
  stream.prependListener('data', (chunk: Buffer) => {
    while (at < chunk.length) {
      header[filled++] = chunk.readUInt8(at++);
      if (filled < recordHeaderBytes) continue;
      const length = header.readUInt16BE(3);
      // TLS 1.3 sends its handshake in records with the type of application data, but it cannot renegotiate.
      if (!isEstablished || header[0] === handshakeRecordType) bytes += length;
      at += length;
      filled = 0;
    }
    at -= chunk.length;
    if (bytes <= handshakeBytesMax) return;
    const error = new Error(`the server's TLS handshake exceeds ${handshakeBytesMax} bytes`);
    secure.destroy(Object.assign(error, { code: 'TLS_HANDSHAKE_TOO_LARGE' }));
  });
}
