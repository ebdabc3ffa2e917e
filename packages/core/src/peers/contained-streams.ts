import { Duplex } from 'node:stream';
import type { Server } from '@grpc/grpc-js';
import { contained } from './contained.ts';

/**
 * Prevents an uncaught exception when grpc-js responds to an unknown path on a stream that the client has reset. Call
 * before the first connection, on a server with channelz disabled.
 */
export function containStreams(server: Server): void {
  const name = '_streamHandler';
  const handler: unknown = Reflect.get(server, name);
  if (typeof handler !== 'function') throw new Error('unsupported grpc-js version: Server._streamHandler is missing');
  const take = (...given: readonly unknown[]): void => void Reflect.apply(handler, server, given);
  const end = (_fault: unknown, ...given: readonly unknown[]): void => {
    for (const one of given) if (one instanceof Duplex) one.destroy();
  };
  Reflect.set(server, name, contained(take, end));
}
