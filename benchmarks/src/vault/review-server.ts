import { randomBytes, randomUUID } from 'node:crypto';
import { createServer } from 'node:https';
import { type DevCa } from '@lockstep/dev-cluster/node-certificates';

/** Fake Kubernetes API server that responds to TokenReview requests for one service account. */
export interface TokenReviewServer {
  readonly address: string;
  /** PEM certificate of the CA that issued the server's certificate. */
  readonly ca: string;
  readonly account: { readonly namespace: string; readonly name: string };
  /** The pod's token. */
  readonly jwt: string;
  readonly close: () => void;
}

const issuer = 'https://kubernetes.default.svc.cluster.local';
const account = { namespace: 'load', name: 'pod' };
const host = '127.0.0.1';
const daySeconds = 86_400;

/** Starts a fake Kubernetes API server that approves every TokenReview. */
export async function startTokenReviewServer(ca: DevCa, nowMs: number): Promise<TokenReviewServer> {
  const { certificatePem: cert, privateKeyPem: key } = await ca.issue({ name: 'kubernetes', host });
  const uid = randomUUID();
  const jwt = buildToken(uid, Math.floor(nowMs / 1000));
  const user = { username: `system:serviceaccount:${account.namespace}:${account.name}`, uid, groups: [] };
  const review = JSON.stringify({
    kind: 'TokenReview',
    apiVersion: 'authentication.k8s.io/v1',
    status: { authenticated: true, user, audiences: [issuer] },
  });
  // Accept the host's groups, although this process's clients offer only one.
  const server = createServer({ cert, key, ecdhCurve: 'auto' }, (request, response) => {
    request.resume();
    request.on('end', () => response.writeHead(201, { 'Content-Type': 'application/json' }).end(review));
  });
  await new Promise<void>((resolve) => {
    server.listen(0, host, resolve);
  });
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the server has no port');
  return {
    address: `https://${host}:${address.port}`,
    ca: ca.certificatePem,
    account,
    jwt,
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}

/** Builds a service account JWT with a random signature, which is never verified. */
function buildToken(uid: string, nowSeconds: number): string {
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const claims = {
    iss: issuer,
    aud: [issuer],
    sub: `system:serviceaccount:${account.namespace}:${account.name}`,
    iat: nowSeconds,
    nbf: nowSeconds,
    exp: nowSeconds + daySeconds,
    'kubernetes.io': { namespace: account.namespace, serviceaccount: { name: account.name, uid } },
  };
  return `${part({ alg: 'RS256', typ: 'JWT' })}.${part(claims)}.${randomBytes(256).toString('base64url')}`;
}
