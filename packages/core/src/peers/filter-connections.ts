import type { Server, Socket } from 'node:net';

/**
 * Closes connections that fail `isAllowed` before the server does any expensive TLS setup. Call after all `connection`
 * listeners are registered.
 */
export function filterConnections(server: Server, isAllowed: (socket: Socket) => boolean): void {
  interceptConnections(server, (socket, accept) => {
    if (isAllowed(socket)) accept();
    else socket.destroy();
  });
}

/**
 * Passes each new connection to `intercept`, which must eventually call `accept` or destroy the socket. Call after all
 * `connection` listeners are registered.
 */
export function interceptConnections(server: Server, intercept: (socket: Socket, accept: () => void) => void): void {
  const listeners = server.listeners('connection');
  server.removeAllListeners('connection');
  server.on('connection', (socket: Socket) => {
    // Add an error listener that is never removed. Other code may remove its own, and an unhandled error crashes the
    // process.
    socket.on('error', () => undefined);
    intercept(socket, () => {
      for (const listener of listeners) Reflect.apply(listener, server, [socket]);
    });
  });
}
