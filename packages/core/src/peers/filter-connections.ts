import type { Server, Socket } from 'node:net';

/**
 * Closes connections that fail `isAllowed` before the server does any expensive TLS setup. Call after all `connection`
 * listeners are registered.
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
