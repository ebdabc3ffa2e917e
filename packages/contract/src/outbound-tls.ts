// Bounds the work that an untrusted server can cause in a TLS client.
import type { Socket } from 'node:net';
import { Duplex, Writable } from 'node:stream';
import { DEFAULT_CIPHERS } from 'node:tls';

/**
 * The cipher suites of outbound connections. As in Go's crypto/tls, there is no DHE: the server chooses its group, and one
 * of 10,000 bits blocks the event loop for a second.
 */
export const outboundCiphers: string = `${DEFAULT_CIPHERS}:!kDHE`;

/** Wraps a connected socket for the `socket` option of `tls.connect`. Destroying either stream destroys the other. */
export type ReadPacer = (socket: Socket) => Duplex;

/** Share of a thread's time that the reads of one pacer may take, and the time that they may take at once. */
const timeShare = 0.25;
const burstMs = 10;

/**
 * Returns a pacer, whose sockets share a limit on the time that their data takes to process. Node.js verifies every
 * signature of a server's chain as soon as it is read, which can take half a second for each connection.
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
  socket.pipe(sink).once('finish', () => stream.push(null));
  socket.once('close', () => {
    if (!socket.readableEnded) stream.destroy(socket.errored ?? undefined);
  });
  return stream.on('error', () => undefined);
}
