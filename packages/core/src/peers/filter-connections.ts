import type { Server, Socket } from 'node:net';

/**
 * Closes rejected connections before the server's listeners run, because creating a TLS socket costs ten times as much.
 * Call after all `connection` listeners are registered.
 */
export function filterConnections(server: Server, isAllowed: (socket: Socket) => boolean): void {
  const listeners = server.listeners('connection');
  server.removeAllListeners('connection');
  server.on('connection', (socket: Socket) => {
    // Keep a permanent error listener, because later owners of the socket may remove theirs.
    socket.on('error', () => undefined);
    if (isAllowed(socket)) for (const listener of listeners) Reflect.apply(listener, server, [socket]);
    else socket.destroy();
  });
}
