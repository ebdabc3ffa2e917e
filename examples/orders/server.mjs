// The application of the guides in docs/start. It has no code for Lockstep: it reads variables and a file.
import { readFileSync, watchFile } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { text } from 'node:stream/consumers';

const { ENVIRONMENT, PAYMENT_KEY = '', DATABASE_URL, DB_USERNAME, TLS_FILE = '', PORT = '3000' } = process.env;
if (!PAYMENT_KEY) throw new Error('PAYMENT_KEY is not set');
const { pool } = DATABASE_URL || DB_USERNAME ? await import('./database.mjs') : {};

/** `POST /orders` adds an order, `GET /orders` lists the orders, and other paths show the settings. */
async function respond(/** @type {import('node:http').IncomingMessage} */ request) {
  if (request.url !== '/orders') return { environment: ENVIRONMENT, paymentKeyEndsIn: PAYMENT_KEY.slice(-4) };
  if (!pool) throw new Error('neither DATABASE_URL nor DB_USERNAME is set');
  if (request.method === 'POST') await pool.query('INSERT INTO orders (item) VALUES ($1)', [await text(request)]);
  return (await pool.query('SELECT id, item FROM orders ORDER BY id')).rows;
}

const readTls = () => ({ key: readFileSync(TLS_FILE), cert: readFileSync(TLS_FILE) });
const secureServer = TLS_FILE ? createHttpsServer(readTls()) : undefined;
const server = secureServer ?? createHttpServer();
// The agent replaces the file when it renews the certificate.
if (secureServer) watchFile(TLS_FILE, ({ size }) => size > 0 && secureServer.setSecureContext(readTls()));

server.on('request', (request, response) => {
  respond(request).then(
    (body) => response.end(`${JSON.stringify(body)}\n`),
    (error) => response.writeHead(500).end(`${error.message}\n`),
  );
});
server.listen(Number(PORT), '127.0.0.1', () => {
  console.log(`orders (${ENVIRONMENT}) listens on ${TLS_FILE ? 'https' : 'http'}://localhost:${PORT}`);
});
