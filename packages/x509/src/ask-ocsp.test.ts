import { expect, test } from 'vitest';
import { type OcspStatus, readOcspResponse, writeOcspRequest } from './ask-ocsp.ts';
import { type ParsedCertificate, parseCertificate } from './parse-certificate.ts';
import { pemBlocks } from './pem.ts';
import { hasOpenssl, openssl, runWith } from './trial-csr.fixture.ts';

const purposes = '[appointed]\nextendedKeyUsage=OCSPSigning\n[leaf]\nextendedKeyUsage=serverAuth\n';

/**
 * Creates a CA, two leaf certificates and two responder certificates, only one of which is authorized for OCSP signing.
 */
const script = `set -e
openssl ecparam -name prime256v1 -genkey -noout -out key
openssl req -x509 -new -key key -subj /CN=authority -days 3 -out authority
issue() { openssl ecparam -name prime256v1 -genkey -noout -out key-$1
  openssl req -new -key key-$1 -subj /CN=$1 -out csr
  openssl x509 -req -in csr -CA authority -CAkey key -set_serial $2 -days 3 -extfile purposes -extensions $3 -out $1; }
{ issue good 0x0a0b leaf; issue gone 0x0c leaf; issue appointed 0x0d appointed; issue unauthorized 0x0e leaf; } 2> log
cat authority good gone appointed unauthorized key-appointed key-unauthorized`;

const index = [
  'V\t491231235959Z\t\t0A0B\tunknown\t/CN=good',
  'R\t491231235959Z\t260101000000Z\t0C\tunknown\t/CN=gone',
  '',
];

test('parses OpenSSL responses and accepts only authorized responders', ({
  skip,
}) => {
  if (!hasOpenssl) skip('there is no openssl command');
  const { output } = runWith('sh', ['-c', script], { purposes });
  const blocks = output.match(/-----BEGIN [^-]+-----[^-]+-----END [^-]+-----/g) ?? [];
  const [authority = '', good = '', gone = '', appointed = '', stranger = '', ...keys] = blocks;
  const read = (pem: string): ParsedCertificate =>
    parseCertificate(pemBlocks(pem, 'pem')[0]?.der ?? Buffer.alloc(0), 'it');
  const issuer = read(authority);
  const ask = (about: string, signer: string): OcspStatus => {
    const key = keys[signer === appointed ? 0 : 1] ?? '';
    const question = { issuer, serial: read(about).serial };
    const files = { authority, signer, key, index: index.join('\n'), asked: writeOcspRequest(question) };
    const options = '-index index -CA authority -rsigner signer -rkey key -reqin asked -respout made -ndays 1';
    const { made } = openssl(['ocsp', ...options.split(' ')], files);
    return readOcspResponse(made, question, { alsoTrusted: [], nowMs: Date.now() });
  };
  expect([ask(good, appointed).status, ask(gone, appointed).status, ask(stranger, appointed).status]).toEqual([
    'good',
    'revoked',
    'unknown',
  ]);
  expect(() => ask(good, stranger)).toThrow('it is not signed by the issuer or an authorized responder');
  expect(ask(good, appointed).nextUpdateMs).toBeGreaterThan(Date.now());
  for (const hex of ['', '30030a0106', '30030a0100', '3000']) {
    const noAnswer = Buffer.from(hex, 'hex');
    const question = { issuer, serial: '01' };
    expect(() => readOcspResponse(noAnswer, question, { alsoTrusted: [], nowMs: 0 }), hex).toThrow('malformed DER');
  }
});
