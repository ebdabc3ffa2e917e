import { generateKeyPairSync, type KeyObject, randomUUID, sign } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';

/** Placeholder CA certificate. The configuration requires one, although the API server is never called. */
const caCertificate = `-----BEGIN CERTIFICATE-----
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

const issuer = 'https://kubernetes.default.svc.cluster.local';
/** Token TTL, longer than any injected clock skew. */
const ttlSeconds = 30 * 86_400;

/** Signs service account tokens for a simulated Kubernetes cluster. */
export class PodTokenSigner {
  readonly audience = 'lockstep';
  readonly publicKey: string;
  readonly #key: KeyObject;
  readonly #uid: string = randomUUID();

  constructor() {
    const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    this.publicKey = publicKey.export({ type: 'spki', format: 'pem' }).toString();
    this.#key = privateKey;
  }

  /** Kubernetes auth configuration that trusts this signer's key. */
  get config(): JsonObject {
    return {
      kubernetes_host: 'https://127.0.0.1:1',
      kubernetes_ca_cert: caCertificate,
      pem_keys: this.publicKey,
      issuer,
    };
  }

  /** Signs a token for a service account in the namespace `shop`. */
  signToken(service: string): string {
    const seconds = Math.floor(Date.now() / 1_000);
    const claims = {
      iss: issuer,
      aud: [this.audience],
      sub: `system:serviceaccount:shop:${service}`,
      iat: seconds,
      exp: seconds + ttlSeconds,
      'kubernetes.io': { namespace: 'shop', serviceaccount: { name: service, uid: this.#uid } },
    };
    const encodedParts = [{ alg: 'ES256' }, claims].map((part) =>
      Buffer.from(JSON.stringify(part)).toString('base64url'),
    );
    const signature = sign('sha256', Buffer.from(encodedParts.join('.')), {
      key: this.#key,
      dsaEncoding: 'ieee-p1363',
    });
    return [...encodedParts, signature.toString('base64url')].join('.');
  }
}
