import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import { createDevCa } from '@lockstep/dev-cluster/node-certificates';
import type { Fields, FakeJwtIssuerState } from './scenario.ts';

/**
 * A loopback HTTPS server that publishes a JWK set at `/jwks` and acts as a Kubernetes API server with one service
 * account.
 */
export interface FakeJwtIssuer {
  /** Scenario variables with the issuer's URL, CA, public keys and signed tokens. */
  readonly variables: ReadonlyMap<string, string>;
  readonly update: (change: Partial<FakeJwtIssuerState>) => void;
  readonly close: () => void;
}

const host = '127.0.0.1';
const audience = 'lockstep';
const account = { username: 'system:serviceaccount:shop:web', uid: '6f1c2a52-0d0e-4c57-9a54-3f8f3b1d7a10' };
const tokenTtlSeconds = 7 * 86_400;

export async function startFakeJwtIssuer(nowMs: number): Promise<FakeJwtIssuer> {
  const ca = await createDevCa({ nowMs });
  const { certificatePem: cert, privateKeyPem: key } = await ca.issue({ name: 'issuer', host });
  const keys = {
    A: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
    B: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  };
  let state: FakeJwtIssuerState = { publishedKey: 'A', hasServiceAccount: true };
  const server = createServer({ cert, key }, (request, response) => {
    const kid = state.publishedKey;
    const jwk = { ...keys[kid].publicKey.export({ format: 'jwk' }), kid, alg: 'ES256', use: 'sig' };
    const url = `https://${request.headers.host}`;
    // The issuer ends in a slash, as Auth0's does.
    const documents = new Map<unknown, Fields>([
      ['/jwks', { keys: [jwk] }],
      ['/.well-known/openid-configuration', { issuer: `${url}/`, jwks_uri: `${url}/jwks` }],
    ]);
    const document = documents.get(request.url);
    const [status, body] = document === undefined ? serveKubernetes(request.url ?? '', state) : [200, document];
    request
      .resume()
      .on('end', () => response.writeHead(status, { 'Content-Type': 'application/json' }).end(JSON.stringify(body)));
  });
  // Never close idle connections. A client could be sending a request just as the server closes one.
  server.keepAliveTimeout = 0;
  await once(server.listen(0, host), 'listening');
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the issuer has no port');
  const iat = Math.floor(nowMs / 1000);
  const issue = (kid: 'A' | 'B', claims: Fields): string =>
    signJwt(keys[kid].privateKey, kid, {
      iss: 'issuer',
      aud: [audience],
      iat,
      nbf: iat,
      exp: iat + tokenTtlSeconds,
      ...claims,
    });
  const variables = {
    issuerUrl: `https://${host}:${address.port}`,
    issuerCa: ca.certificatePem,
    keyA: keys.A.publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    keyB: keys.B.publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    jwtInOps: issue('A', { sub: 'ann', groups: ['ops'] }),
    jwtInDev: issue('A', { sub: 'ann', groups: ['dev'] }),
    jwtInNoGroup: issue('A', { sub: 'ann', groups: [] }),
    jwtInUpperCase: issue('A', { sub: 'ANN', groups: ['OPS'] }),
    jwtByKeyB: issue('B', { sub: 'ann', groups: ['ops'] }),
    podJwt: issue('A', {
      sub: account.username,
      'kubernetes.io': { namespace: 'shop', serviceaccount: { name: 'web', uid: account.uid } },
    }),
  };
  return {
    variables: new Map(Object.entries(variables)),
    update: (change) => {
      state = { ...state, ...change };
    },
    close: () => server.close().closeAllConnections(),
  };
}

function serveKubernetes(
  url: string,
  { hasServiceAccount }: FakeJwtIssuerState,
): readonly [status: number, body: Fields] {
  if (!url.endsWith('/tokenreviews')) return [404, { kind: 'Status', reason: 'NotFound' }];
  const status = hasServiceAccount
    ? { authenticated: true, user: account, audiences: [audience] }
    : { user: {}, error: 'invalid bearer token' };
  return [201, { kind: 'TokenReview', apiVersion: 'authentication.k8s.io/v1', status }];
}

function signJwt(key: KeyObject, kid: string, claims: Fields): string {
  const input = [{ alg: 'ES256', kid }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `${input}.${sign('sha256', Buffer.from(input), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
}
