// A trust domain whose certificates OpenSSL signs, for tests of the code that verifies SVIDs.
import { generateKeyPairSync, type KeyObject, randomUUID, X509Certificate } from 'node:crypto';
import { runOpenssl } from '@lockstep/x509/csr.fixture';

export interface TestSvid {
  readonly key: string;
  readonly pem: string;
  readonly der: Buffer;
}

export interface TestTrustDomain {
  readonly root: TestSvid;
  readonly jwtKey: KeyObject;
  /** The root and the JWT key, with the ID `k`, in the SPIFFE bundle format. */
  readonly bundle: string;
}

export const caExtensions = ['basicConstraints=critical,CA:TRUE', 'keyUsage=critical,keyCertSign'];
export const leafExtensions = ['basicConstraints=critical,CA:FALSE', 'keyUsage=critical,digitalSignature'];

/** Returns a certificate that is valid for a day from now. Without an issuer, it is self-signed. */
export function signTestSvid(
  names: string,
  issuer?: TestSvid,
  extensions: readonly string[] = leafExtensions,
): TestSvid {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const key = String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const { status, output, outputFile } = runOpenssl(
    [
      ...'req -x509 -new -config empty -key key -days 1 -out made -subj'.split(' '),
      `/CN=${randomUUID()}`,
      ...(issuer === undefined ? [] : ['-CA', 'ca', '-CAkey', 'ca-key']),
      ...[`subjectAltName=${names}`, ...extensions].flatMap((extension) => ['-addext', extension]),
    ],
    { key, empty: '', ca: issuer?.pem ?? '', 'ca-key': issuer?.key ?? '' },
  );
  if (status !== 0) throw new Error(output);
  return { key, pem: outputFile.toString(), der: new X509Certificate(outputFile).raw };
}

export function createTestTrustDomain(name: string, sequence = 1): TestTrustDomain {
  const root = signTestSvid(`URI:spiffe://${name}`, undefined, caExtensions);
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const keys = [
    {
      use: 'x509-svid',
      ...new X509Certificate(root.der).publicKey.export({ format: 'jwk' }),
      x5c: [root.der.toString('base64')],
    },
    { use: 'jwt-svid', kid: 'k', ...publicKey.export({ format: 'jwk' }) },
  ];
  return {
    root,
    jwtKey: privateKey,
    bundle: JSON.stringify({ keys, spiffe_sequence: sequence, spiffe_refresh_hint: 30 }),
  };
}
