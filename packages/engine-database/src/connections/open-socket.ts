import { Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from 'node:tls';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { normalizeTlsOptions } from '@lockstep/net/tls-options';
import { limitResponseSize } from './limit-response-size.ts';

/** Opens a TCP or Unix socket. Destroys it if `signal` aborts before it connects. */
export async function openSocket(
  target: { readonly host: string; readonly port: number } | { readonly path: string },
  signal: AbortSignal,
): Promise<Socket> {
  const socket = new Socket();
  socket.setNoDelay(true);
  limitResponseSize(socket);
  return await waitUntilReady(socket, { event: 'connect', signal, begin: () => void socket.connect(target) });
}

/** Performs a TLS handshake on a connected socket. */
export async function upgradeToTls(
  socket: Socket,
  options: ConnectionOptions,
  signal: AbortSignal,
): Promise<TLSSocket> {
  const stream = connectTls({ ...normalizeTlsOptions(options), socket });
  return await waitUntilReady(stream, { event: 'secureConnect', signal, begin: () => undefined });
}

async function waitUntilReady<S extends Socket>(
  stream: S,
  options: { readonly event: string; readonly signal: AbortSignal; readonly begin: () => void },
): Promise<S> {
  const { promise, resolve, reject } = Promise.withResolvers<undefined>();
  const onClose = (): void => reject(new Error('the connection was closed'));
  stream.once(options.event, resolve).once('error', reject).once('close', onClose);
  // Prevent unhandled error events. The caller attaches its own listener for later errors.
  stream.on('error', () => undefined);
  options.begin();
  try {
    await untilAborted(promise, options.signal);
    return stream;
  } catch (error) {
    stream.destroy();
    throw error;
  } finally {
    stream.off('error', reject).off('close', onClose);
  }
}
