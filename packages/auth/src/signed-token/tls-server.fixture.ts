import { createServer, request as httpsRequest } from 'node:https';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';

/** A self-signed certificate for 127.0.0.1 and its key, for tests only: the key is public. */
export const privateKey = `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQglLtvoj5G+PWRnnDn
WC0FSxE037zc7cE604mNnM7gdHGhRANCAARhFUAOPrBN0cbHc/bKr1g56gDUnGDD
By1sqVjd3bOCvpn0JoOUUZ4M/fhBofDYza3Ki8TPcGD1iWXeQk0SpNCy
-----END PRIVATE KEY-----
`;
export const certificate = `-----BEGIN CERTIFICATE-----
MIIBtzCCAV2gAwIBAgIUFx2iyBoC46CUksM07mMFh7epUZYwCgYIKoZIzj0EAwIw
GjEYMBYGA1UEAwwPdGVzdCBhcGkgc2VydmVyMCAXDTI2MTIxNzE1NDUzMloYDzIx
MjYxMTIzMTU0NTMyWjAaMRgwFgYDVQQDDA90ZXN0IGFwaSBzZXJ2ZXIwWTATBgcq
hkjOPQIBBggqhkjOPQMBBwNCAARhFUAOPrBN0cbHc/bKr1g56gDUnGDDBy1sqVjd
3bOCvpn0JoOUUZ4M/fhBofDYza3Ki8TPcGD1iWXeQk0SpNCyo38wfTAdBgNVHQ4E
FgQU6mNf7YQdUf4eLv2c9xxxYtS2T0gwHwYDVR0jBBgwFoAU6mNf7YQdUf4eLv2c
9xxxYtS2T0gwDwYDVR0TAQH/BAUwAwEB/zAaBgNVHREEEzARhwR/AAABgglsb2Nh
bGhvc3QwDgYDVR0PAQH/BAQDAgKEMAoGCCqGSM49BAMCA0gAMEUCIDRzlMqum2az
N4Z7s/u7alAqgKlha7HNqT5g+zgSgdPmAiEA5UOuW/KVuzwBLUG1vAecDpjwDzdh
RIirvCCNdgi7Mtk=
-----END CERTIFICATE-----
`;

export interface TlsServer {
  readonly url: string;
  readonly close: () => Promise<void>;
}

/** Starts an HTTPS server on loopback. */
export async function listenTls(
  handle: (request: IncomingMessage, response: ServerResponse) => Promise<void>,
): Promise<TlsServer> {
  const server = createServer({ key: privateKey, cert: certificate }, (request, response) => {
    handle(request, response).catch((error: unknown) => response.writeHead(500).end(String(error)));
  });
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the server has no port');
  return {
    url: `https://127.0.0.1:${address.port}`,
    close: async () => {
      server.closeAllConnections();
      await new Promise((resolve) => {
        server.close(resolve);
      });
    },
  };
}

export async function readBody(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(chunk);
  return Buffer.concat(chunks).toString('utf8');
}

export function sendJson(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

/** A `Call.fetch` implementation for engine tests that makes real HTTPS requests. */
export const realFetch: Call['fetch'] = (url, options = {}) =>
  new Promise((resolve, reject) => {
    const { method = 'GET', headers = {}, body, ca, timeoutMs = 5_000 } = options;
    const signal = AbortSignal.timeout(timeoutMs);
    const fail = (cause: unknown): void => reject(new LockstepError('unavailable', 'no answer', { cause }));
    const request = httpsRequest(url, { method, headers, signal, ...(ca === undefined ? {} : { ca }) });
    request.on('error', fail);
    request.on('response', (incoming) => {
      readBody(incoming).then((text) => {
        resolve(new Response(text, { status: incoming.statusCode ?? 0 }));
      }, fail);
    });
    request.end(body);
  });
