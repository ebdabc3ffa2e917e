// An HTTPS server that does no work. Its parent sends the certificate and key, and receives the port.
import { createServer, type ServerOptions } from 'node:https';

process.once('message', (options: ServerOptions) => {
  const server = createServer(options, (_request, response) => {
    response.setHeader('Content-Type', 'application/json').end('{"sealed":false}');
  });
  server.listen(0, '127.0.0.1', () => process.send?.(server.address()));
});
process.on('disconnect', () => process.exit(0));
