// Reads the messages of a login. Bytes that follow them stay in the socket, where the copying finds them.
import type { Duplex } from 'node:stream';
import { untilAborted } from '@lockstep/contract/until-aborted';

/** A peer has violated its protocol, or has disconnected. */
export class ProtocolError extends Error {}

/**
 * Reads exactly `length` bytes.
 *
 * @throws {ProtocolError} If the connection closes first.
 */
export async function readBytes(socket: Duplex, length: number): Promise<Buffer> {
  if (length === 0) return Buffer.alloc(0);
  const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
  const attempt = (): void => {
    const bytes: Buffer | null = socket.destroyed ? null : socket.read(length);
    if (bytes === null && !socket.destroyed && !socket.readableEnded) return;
    socket.off('readable', attempt).off('end', attempt).off('close', attempt);
    if (bytes?.length === length) resolve(bytes);
    else reject(new ProtocolError('the connection was closed', { cause: socket.errored }));
  };
  socket.on('readable', attempt).on('end', attempt).on('close', attempt);
  attempt();
  return await promise;
}

/** Waits for an exchange on a socket. Destroys the socket if the exchange fails, or if `signal` aborts first. */
export async function destroyOnFailure<T>(socket: Duplex, exchange: Promise<T>, signal: AbortSignal): Promise<T> {
  try {
    return await untilAborted(exchange, signal);
  } catch (error) {
    socket.destroy();
    throw error;
  }
}
