// The application of the guides in docs/start. It has no code for Lockstep: it reads variables and files.
import { readFileSync, watchFile } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { text } from 'node:stream/consumers';

const { ENVIRONMENT, PAYMENT_KEY = '', SEARCH_URL, DATABASE_URL, CONFIG_FILE, PORT = '3000' } = process.env;
if (!PAYMENT_KEY) throw new Error('PAYMENT_KEY is not set');
const { pool } = DATABASE_URL ? await import('./database.mjs') : {};
const { tlsFile, title = 'orders' } = CONFIG_FILE ? JSON.parse(readFileSync(CONFIG_FILE, 'utf8')) : {};

/** `POST /orders` adds an order, `GET /orders` lists the orders, and other paths show the settings. */
async function respond(/** @type {import('node:http').IncomingMessage} */ request) {
  if (request.url !== '/orders') return { paymentKeyEndsIn: PAYMENT_KEY.slice(-4), search: SEARCH_URL };
  if (!pool) throw new Error('DATABASE_URL is not set');
  if (request.method === 'POST') await pool.query('INSERT INTO orders (item) VALUES ($1)', [await text(request)]);
  return (await pool.query('SELECT id, item FROM orders ORDER BY id')).rows;
}

/** @type {import('node:http').RequestListener} */
function handleRequest(request, response) {
  respond(request).then(
    (body) => response.end(`${JSON.stringify(body)}\n`),
    (error) => response.writeHead(500).end(`${error.message}\n`),
  );
}

createHttpServer(handleRequest).listen(Number(PORT), '127.0.0.1', () => {
  console.log(`orders (${ENVIRONMENT}) listens on http://localhost:${PORT}`);
});

if (tlsFile) {
  const readTls = () => ({ key: readFileSync(tlsFile), cert: readFileSync(tlsFile) });
  const server = createHttpsServer(readTls(), handleRequest);
  // Lockstep replaces the file when it renews the certificate.
  watchFile(tlsFile, ({ size }) => size > 0 && server.setSecureContext(readTls()));
  const port = Number(PORT) + 443;
  server.listen(port, '127.0.0.1', () => console.log(`${title} listens on https://localhost:${port}`));
}
