import type { FuzzGenerator } from './fuzz-generator.ts';
import type { FuzzExchange } from './exchange.ts';
import { generateRequest } from './routes.ts';
import { encodeFuzzedJson } from './values.ts';

const methods = ['GET', 'POST', 'PUT', 'LIST', 'DELETE', 'PATCH', 'HEAD', 'CONNECT', 'OPTIONS', 'LINK', 'SCAN', 'PRI'];
const methodByOperation = {
  read: 'GET',
  write: 'POST',
  patch: 'PATCH',
  list: 'LIST',
  scan: 'SCAN',
  delete: 'DELETE',
} as const;
const pathSuffixes = [
  '%ff',
  '%2e%2e',
  '//',
  '%00',
  '%2F',
  '?list=true',
  '?help=1',
  '#',
  '\\',
  'é',
  '?a=%zz',
  ';x',
  '%',
];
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
export function generateHttpExchange(generator: FuzzGenerator, token: string): FuzzExchange {
  const requests = [
    generateHttpRequest(generator, token),
    ...generator.arrayUpTo(3, () => generateHttpRequest(generator, token)),
  ];
  const bytes = Buffer.concat(requests);
  return {
    port: 'http',
    tls: generator.chance(0.03) ? 'none' : 'anonymous',
    packets: generator.splitIntoPackets(generator.chance(0.3) ? generator.mutate(bytes) : bytes),
    ending: generator.pick(['finish', 'reset', 'reset after an answer', 'reset after an answer']),
  };
}

function generateHttpRequest(generator: FuzzGenerator, token: string): Buffer {
  const { operation, path, data } = generateRequest(generator);
  const method = generator.chance(0.9) ? methodByOperation[operation] : generator.pick(methods);
  const suffix = generator.chance(0.1) ? generator.pick(pathSuffixes) : '';
  const target = method === 'CONNECT' ? 'a:443' : `/v1/${encodeURI(path)}${suffix}`;
  const body = ['GET', 'LIST', 'SCAN'].includes(method) ? Buffer.alloc(0) : encodeFuzzedJson(generator, data);
  const lines = [
    `${method} ${target} HTTP/1.${generator.chance(0.05) ? 0 : 1}`,
    'Host: a',
    ...(generator.chance(0.8) ? [`X-Vault-Token: ${token}`] : []),
    ...(generator.chance(0.9) ? [`Content-Length: ${body.length}`] : []),
    ...(method === 'PATCH' ? ['Content-Type: application/merge-patch+json'] : []),
    ...generator.arrayUpTo(2, () => (generator.chance(0.2) ? generator.pick(headers) : 'Accept: */*')),
  ];
  return Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), body]);
}
