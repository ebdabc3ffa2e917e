import { Duplex } from 'node:stream';
import { Server } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { catchGrpcStreamErrors } from './catch-stream-errors.ts';

test('destroys the stream instead of throwing if the handler fails', () => {
  const server = new Server({ 'grpc.enable_channelz': 0 });
  const handleStream = (stream: Duplex): void => {
    const handler: unknown = Reflect.get(server, '_streamHandler');
    if (typeof handler === 'function') Reflect.apply(handler, server, [[], stream, { ':path': '/a/b' }]);
  };
  expect(() => handleStream(new Duplex())).toThrow(TypeError);
  catchGrpcStreamErrors(server);
  const stream = new Duplex();
  handleStream(stream);
  expect(stream.destroyed).toBe(true);
});
