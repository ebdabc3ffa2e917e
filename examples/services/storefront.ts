// A frontend that checks an API key from a watched secret, and calls the orders service over mutual TLS.
import { createHash, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { manageCertificate, watchSecret } from '@lockstep/client';
import { disconnect, lockstep, requireEnv } from './connect.ts';

const certificate = await manageCertificate(lockstep, {
  mount: 'shop-pki',
  role: 'storefront',
  common_name: 'storefront.internal',
});
const agent = certificate.createAgent();
const orders = { host: '127.0.0.1', port: requireEnv('ORDERS_PORT'), servername: 'orders.internal', agent };
const settings = await watchSecret(lockstep, { path: 'shop/storefront' });

const server = createServer((request, response) => {
  handle(request, response).catch((error: unknown) => {
    console.error(String(error));
    response.writeHead(502).end();
  });
});
await once(server.listen(Number(requireEnv('STOREFRONT_PORT')), '127.0.0.1'), 'listening');
console.log('storefront is listening');

await Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
await once(server.close(), 'close');
agent.destroy();
await Promise.all([settings.close(), certificate.close()]);
await disconnect();

async function handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
  if (!isAuthorized(request.headers.authorization ?? '')) {
    response.writeHead(401).end();
    return;
  }
  const upstream = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ ...orders, signal: AbortSignal.timeout(10_000) }, resolve).on('error', reject);
  });
  const body = await text(upstream);
  response.writeHead(upstream.statusCode ?? 502).end(body);
}

/** The secret lists every valid key, so that a new key can be added before the old one is removed. */
function isAuthorized(header: string): boolean {
  const hash = (value: string): Buffer => createHash('sha256').update(value).digest();
  const keys = Object.values(settings.value ?? {}).filter((key) => typeof key === 'string');
  return keys.some((key) => timingSafeEqual(hash(`Bearer ${key}`), hash(header)));
}
