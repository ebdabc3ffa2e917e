import { Duplex } from 'node:stream';
import type { Server } from '@grpc/grpc-js';
import { withErrorHandler } from './with-error-handler.ts';

/**
 * Prevents an uncaught exception when grpc-js responds to an unknown path on a stream that the client has reset. Call
 * before the first connection, on a server with channelz disabled.
 */
export function catchGrpcStreamErrors(server: Server): void {
  const name = '_streamHandler';
  const handler: unknown = Reflect.get(server, name);
  if (typeof handler !== 'function') throw new Error('unsupported grpc-js version: Server._streamHandler is missing');
  const handleStream = (...args: readonly unknown[]): void => void Reflect.apply(handler, server, args);
  const destroyStreams = (_error: unknown, ...args: readonly unknown[]): void => {
    for (const arg of args) if (arg instanceof Duplex) arg.destroy();
  };
  Reflect.set(server, name, withErrorHandler(handleStream, destroyStreams));
}
