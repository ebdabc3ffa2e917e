import type { Draw } from './draw.ts';
import type { Exchange } from './exchange.ts';
import { anyRequest } from './routes.ts';
import { jsonOf } from './values.ts';

const methods = ['GET', 'POST', 'PUT', 'LIST', 'DELETE', 'PATCH', 'HEAD', 'CONNECT', 'OPTIONS', 'LINK', 'SCAN', 'PRI'];
const methodOf = { read: 'GET', write: 'POST', patch: 'PATCH', list: 'LIST', scan: 'SCAN', delete: 'DELETE' } as const;
const pieces = ['%ff', '%2e%2e', '//', '%00', '%2F', '?list=true', '?help=1', '#', '\\', 'é', '?a=%zz', ';x', '%'];
const headers = [
  'Expect: 100-continue',
  'Expect: nothing',
  'Connection: upgrade\r\nUpgrade: h2c',
  'Connection: upgrade\r\nUpgrade: websocket',
  'Connection: close',
  'Transfer-Encoding: chunked',
  'Transfer-Encoding: gzip, chunked',
  'Content-Length: 0',
  'Content-Length: 99999999999',
  'Content-Type: application/merge-patch+json',
  'Content-Type: application/x-www-form-urlencoded',
  'Content-Encoding: gzip',
  'Trailer: X-Vault-Token',
  'X-Vault-Token: x',
  'X-Vault-Namespace: root',
  'X-Vault-Wrap-TTL: 60',
  'X-Lockstep-Timeout: 5ms',
  'Idempotency-Key: k',
  'Authorization: Bearer \xff',
  'Host: b',
  'Range: bytes=0-',
];

/** Generates up to four slightly malformed HTTP/1 requests for one connection. */
export function httpExchange(draw: Draw, token: string): Exchange {
  const requests = [request(draw, token), ...draw.some(3, () => request(draw, token))];
  const bytes = Buffer.concat(requests);
  return {
    port: 'http',
    tls: draw.chance(0.03) ? 'none' : 'nameless',
    packets: draw.packets(draw.chance(0.3) ? draw.mutated(bytes) : bytes),
    ending: draw.one(['finish', 'reset', 'reset after an answer', 'reset after an answer']),
  };
}

function request(draw: Draw, token: string): Buffer {
  const { operation, path, data } = anyRequest(draw);
  const method = draw.chance(0.9) ? methodOf[operation] : draw.one(methods);
  const piece = draw.chance(0.1) ? draw.one(pieces) : '';
  const target = method === 'CONNECT' ? 'a:443' : `/v1/${encodeURI(path)}${piece}`;
  const body = ['GET', 'LIST', 'SCAN'].includes(method) ? Buffer.alloc(0) : jsonOf(draw, data);
  const lines = [
    `${method} ${target} HTTP/1.${draw.chance(0.05) ? 0 : 1}`,
    'Host: a',
    ...(draw.chance(0.8) ? [`X-Vault-Token: ${token}`] : []),
    ...(draw.chance(0.9) ? [`Content-Length: ${body.length}`] : []),
    ...(method === 'PATCH' ? ['Content-Type: application/merge-patch+json'] : []),
    ...draw.some(2, () => (draw.chance(0.2) ? draw.one(headers) : 'Accept: */*')),
  ];
  return Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), body]);
}
