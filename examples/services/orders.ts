// A backend that accepts only the storefront's certificate, and queries PostgreSQL with a leased account.
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import { checkServerIdentity, TLSSocket } from 'node:tls';
import { manageCertificate, managePool } from '@lockstep/client';
import pg from 'pg';
import { disconnect, lockstep, requireEnv } from './connect.ts';

const certificate = await manageCertificate(lockstep, {
  mount: 'shop-pki',
  role: 'orders',
  common_name: 'orders.internal',
});
const database = await managePool(lockstep, {
  role: 'app',
  // pg takes the server's address from PGHOST, PGPORT and PGDATABASE.
  createPool: (credentials) => new pg.Pool({ max: 4, ...credentials }),
});

const server = certificate.attach(createServer({ requestCert: true }));
server.on('request', (request, response) => {
  handle(request, response).catch((error: unknown) => {
    console.error(String(error));
    response.writeHead(500).end();
  });
});
await once(server.listen(Number(requireEnv('ORDERS_PORT')), '127.0.0.1'), 'listening');
console.log('orders is listening');

await Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
await once(server.close(), 'close');
await Promise.all([database.close(), certificate.close()]);
await disconnect();

async function handle({ socket }: IncomingMessage, response: ServerResponse): Promise<void> {
  // TLS has already verified the client's certificate against the CA. Authorize the client by the name in that
  // certificate.
  const peer = socket instanceof TLSSocket ? socket.getPeerCertificate() : undefined;
  if (peer === undefined || checkServerIdentity('storefront.internal', peer) !== undefined) {
    response.writeHead(403).end();
    return;
  }
  const { rows } = await database.query<{ account: string }>('SELECT current_user AS account');
  response.end(`${JSON.stringify({ databaseAccount: rows[0]?.account, clientCertificate: peer.serialNumber })}\n`);
}
