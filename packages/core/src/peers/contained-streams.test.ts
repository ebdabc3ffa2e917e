import { Duplex } from 'node:stream';
import { Server } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { containStreams } from './contained-streams.ts';

test('destroys the stream instead of throwing if the handler fails', () => {
  const server = new Server({ 'grpc.enable_channelz': 0 });
  const take = (stream: Duplex): void => {
    const handler: unknown = Reflect.get(server, '_streamHandler');
    if (typeof handler === 'function') Reflect.apply(handler, server, [[], stream, { ':path': '/a/b' }]);
  };
  expect(() => take(new Duplex())).toThrow(TypeError);
  containStreams(server);
  const stream = new Duplex();
  take(stream);
  expect(stream.destroyed).toBe(true);
});
