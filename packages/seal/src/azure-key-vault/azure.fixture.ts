import {
  constants,
  createHash,
  generateKeyPairSync,
  type KeyObject,
  privateDecrypt,
  publicEncrypt,
  randomBytes,
} from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import { text } from 'node:stream/consumers';

/** TLS certificate for 127.0.0.1. For tests only: the private key is published. */
const certificate = {
  key: `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgz/2hwlX1qfaZtNhI
WrQgWk7Ayeaq+ZTHQC/EgGNF+7ihRANCAASRxGQ53cVwfQkNyjqbleLjo4cKPzUd
Bgu+43AjMBzQkYqp/fUU82v3OufnMSWotbQ3GSldP3EhPum8RAQTMk98
-----END PRIVATE KEY-----
`,
  cert: `-----BEGIN CERTIFICATE-----
MIIBsjCCAVmgAwIBAgIUN32j/S6aFD4/eD3ciO3XzuWRkLAwCgYIKoZIzj0EAwIw
GDEWMBQGA1UEAwwNbG9ja3N0ZXAgdGVzdDAgFw0yNjExMjQwOTA0NDlaGA8yMTI2
MTAzMTA5MDQ0OVowGDEWMBQGA1UEAwwNbG9ja3N0ZXAgdGVzdDBZMBMGByqGSM49
AgEGCCqGSM49AwEHA0IABJHEZDndxXB9CQ3KOpuV4uOjhwo/NR0GC77jcCMwHNCR
iqn99RTza/c65+cxJai1tDcZKV0/cSE+6bxEBBMyT3yjfzB9MB0GA1UdDgQWBBTq
oWu61b1RGWqDJd7HFfGEi6BlujAfBgNVHSMEGDAWgBTqoWu61b1RGWqDJd7HFfGE
i6BlujAaBgNVHREEEzARhwR/AAABgglsb2NhbGhvc3QwDwYDVR0TAQH/BAUwAwEB
/zAOBgNVHQ8BAf8EBAMCAoQwCgYIKoZIzj0EAwIDRwAwRAIgYvzW6GjnAioEl1k5
ynfMBUSH27vYjDpyuoIHLSOxNTUCIEG2PLOcBp1ZWlJ4W7NOUCdc8MVeGij2+lmR
ic7sL3i5
-----END CERTIFICATE-----
`,
};

/** A fake Azure Key Vault and token endpoint. Validates requests and wraps with a real RSA key. */
export interface AzureOfTests {
  readonly settings: {
    readonly vaultUrl: string;
    readonly keyName: string;
    readonly tenantId: string;
    readonly clientId: string;
    readonly clientSecret: string;
    readonly authorityHost: string;
    readonly caPem: string;
  };
  /** Key Vault requests received, in order, such as `POST /keys/unseal/<version>/wrapkey`. */
  readonly asked: readonly string[];
  /** If set, every key request fails with this HTTP status. */
  failWith: number | undefined;
  /** If true, wrap and unwrap responses contain truncated JSON. */
  isGarbling: boolean;
  /** Key requests wait for this promise before they get a response. */
  answersAfter: Promise<unknown>;
  /** Adds a key version. Older versions can still unwrap. */
  readonly rotateKey: () => void;
  readonly close: () => Promise<void>;
}

const tenantId = '11111111-1111-1111-1111-111111111111';
const clientId = '22222222-2222-2222-2222-222222222222';
const clientSecret = 'canary-client-secret';
const keyName = 'unseal';

interface Answer {
  readonly status: number;
  readonly body: object;
  readonly isCut?: boolean;
  readonly headers?: { readonly [name: string]: string };
}

export async function startAzure(): Promise<AzureOfTests> {
  const versions = new Map<string, KeyObject>();
  const asked: string[] = [];
  const token = randomBytes(16).toString('hex');
  const rotateKey = (): void => {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    versions.set(randomBytes(16).toString('hex'), privateKey);
  };
  rotateKey();
  const server = createServer(certificate, (request, response) => {
    void answer(request).then((given) => send(response, given));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  const origin = `https://127.0.0.1:${typeof address === 'object' ? address?.port : 0}`;
  const caPem = certificate.cert;
  const azure: AzureOfTests = {
    settings: { vaultUrl: origin, keyName, tenantId, clientId, clientSecret, authorityHost: origin, caPem },
    asked,
    failWith: undefined,
    isGarbling: false,
    answersAfter: Promise.resolve(),
    rotateKey,
    close: async () => {
      if (!server.listening) return;
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
  const answer = async (request: IncomingMessage): Promise<Answer> => {
    const { pathname } = new URL(request.url ?? '', origin);
    const body = await text(request);
    if (pathname.startsWith(`/${tenantId}/`)) return directory({ pathname, body, origin, token });
    asked.push(`${request.method} ${pathname}`);
    if (request.headers.authorization !== `Bearer ${token}`) return challenge(origin);
    await azure.answersAfter;
    if (azure.failWith !== undefined) return refusal(azure.failWith, 'Failed', 'injected failure');
    const said = vault({ pathname, body, origin, versions });
    return azure.isGarbling && pathname.endsWith('wrapkey') ? { ...said, isCut: true } : said;
  };
  return azure;
}

function refusal(status: number, code: string, message: string): Answer {
  return { status, body: { error: { code, message } } };
}

/** Builds the 401 challenge that directs an unauthenticated client to the token endpoint. */
function challenge(origin: string): Answer {
  const header = `Bearer authorization="${origin}/${tenantId}", resource="https://vault.azure.net"`;
  return { ...refusal(401, 'Unauthorized', 'a token is needed'), headers: { 'WWW-Authenticate': header } };
}

interface Asked {
  readonly pathname: string;
  readonly body: string;
  readonly origin: string;
}

/** Serves OpenID discovery and issues a token for valid client credentials. */
function directory({ pathname, body, origin, token }: Asked & { readonly token: string }): Answer {
  const tenant = `${origin}/${tenantId}`;
  if (pathname.endsWith('/.well-known/openid-configuration')) {
    const endpoints = {
      token_endpoint: `${tenant}/oauth2/v2.0/token`,
      authorization_endpoint: `${tenant}/oauth2/v2.0/authorize`,
      issuer: `${tenant}/v2.0`,
      jwks_uri: `${tenant}/discovery/v2.0/keys`,
    };
    return { status: 200, body: endpoints };
  }
  const form = new URLSearchParams(body);
  const isKnown =
    form.get('client_id') === clientId &&
    form.get('client_secret') === clientSecret &&
    form.get('grant_type') === 'client_credentials' &&
    form.get('scope')?.startsWith('https://vault.azure.net/.default') === true;
  return isKnown
    ? { status: 200, body: { token_type: 'Bearer', expires_in: 3600, access_token: token } }
    : { status: 401, body: { error: 'invalid_client', error_description: 'AADSTS7000215: Invalid client secret' } };
}

/** Serves `/keys/<name>/<version>` and its `/wrapkey` and `/unwrapkey` operations. */
function vault(of: Asked & { readonly versions: ReadonlyMap<string, KeyObject> }): Answer {
  const [, , name, asked = '', operation] = of.pathname.split('/');
  const version = asked === '' ? ([...of.versions.keys()].at(-1) ?? '') : asked;
  const key = of.versions.get(version);
  if (name !== keyName || key === undefined) return refusal(404, 'KeyNotFound', 'no such key');
  const kid = `${of.origin}/keys/${keyName}/${version}`;
  if (operation === undefined) {
    const { n, e } = key.export({ format: 'jwk' });
    return { status: 200, body: { key: { kid, kty: 'RSA', key_ops: ['wrapKey', 'unwrapKey'], n, e } } };
  }
  const { alg, value } = JSON.parse(of.body);
  if (alg !== 'RSA-OAEP-256') return refusal(400, 'BadParameter', `algorithm ${alg}`);
  const padding = { key, oaepHash: 'sha256', padding: constants.RSA_PKCS1_OAEP_PADDING };
  const given = Buffer.from(String(value), 'base64url');
  try {
    const result = operation === 'wrapkey' ? publicEncrypt(padding, given) : privateDecrypt(padding, given);
    return { status: 200, body: { kid, value: result.toString('base64url') } };
  } catch {
    return refusal(400, 'BadParameter', 'unwrap failed');
  }
}

function send(response: ServerResponse, { status, body, headers = {}, isCut = false }: Answer): void {
  const content = JSON.stringify(body).slice(0, isCut ? -1 : undefined);
  response.writeHead(status, {
    'Content-Type': 'application/json',
    'x-ms-request-id': createHash('sha256').update(content).digest('hex').slice(0, 16),
    ...headers,
  });
  response.end(content);
}
