// The control: a `node:https` server without any of Lockstep's code. Its arguments are a certificate file and a key
// file. It sends its port to its parent, and exits with the parent.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { bareWork } from './bare-work.ts';

const [cert, key] = process.argv.slice(2).map((file) => readFileSync(file));
const handlers = new Map(Object.entries(bareWork).map(([name, prepare]) => [`/v1/${name}`, prepare()]));
// Like both servers, it asks for an optional client certificate.
const server = createServer({ cert, key, requestCert: true, rejectUnauthorized: false }, (request, response) => {
  const handler = handlers.get(request.url ?? '');
  const body = JSON.stringify(handler?.() ?? {});
  response.writeHead(handler ? 200 : 404, { 'Content-Type': 'application/json', 'Content-Length': body.length });
  response.end(body);
});
server.listen(0, '127.0.0.1', () => process.send?.(server.address() ?? {}));
process.once('disconnect', () => process.exit());
