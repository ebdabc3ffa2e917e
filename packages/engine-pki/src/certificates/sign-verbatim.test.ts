import '@lockstep/x509/reflect.fixture';
import { derTrue, encodeNamedBits, octetString, sequence, utf8String } from '@lockstep/x509/der';
import { oid } from '@lockstep/x509/der';
import * as oids from '@lockstep/x509/oids';
import { buildSubjectAttribute, buildCsrPem, type TestKeyPair, generateTestKeyPair } from '@lockstep/x509/csr.fixture';
import * as x509 from '@peculiar/x509';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  issue,
  type RawFields,
  getStringField,
  type TestPkiMount,
  createTestPkiMount,
  buildTestRoleFields,
} from '../pki-mount.fixture.ts';

let mount: TestPkiMount;
let key: TestKeyPair;
beforeAll(async () => {
  mount = await createTestPkiMount({ role: { max_ttl: '2h', ttl: '1h' } });
  key = await generateTestKeyPair({ type: 'ec', bits: 256 });
});

const subject = sequence(
  buildSubjectAttribute(oid('2.5.4.10'), utf8String('Anybody')),
  buildSubjectAttribute(oids.commonName, utf8String('evil.org')),
);
const mustStaple = sequence(oid('1.3.6.1.5.5.7.1.24'), octetString(sequence()));
const caConstraint = sequence(oids.basicConstraints, derTrue, octetString(sequence(derTrue)));
const usage = (...bits: number[]): ReturnType<typeof sequence> =>
  sequence(oids.keyUsage, derTrue, octetString(encodeNamedBits(bits)));

async function signRequest(csr: string, fields: RawFields = {}, path = 'sign-verbatim'): Promise<x509.X509Certificate> {
  return new x509.X509Certificate(getStringField(await issue(mount, { csr, ...fields }, path), 'certificate'));
}

describe('sign-verbatim', () => {
  test('keeps the CSR’s subject, names and extensions, but never issues a CA', async () => {
    const csr = buildCsrPem({ key, subject, names: { dns: ['a.evil.org'] }, extensions: [mustStaple, caConstraint] });
    const certificate = await signRequest(csr);
    expect(certificate.subject).toBe('O=Anybody, CN=evil.org');
    expect(certificate.getExtension(x509.SubjectAlternativeNameExtension)?.names.toJSON()).toEqual([
      { type: 'dns', value: 'a.evil.org' },
    ]);
    expect(certificate.getExtension('1.3.6.1.5.5.7.1.24')).not.toBeNull();
    expect(certificate.getExtension(x509.BasicConstraintsExtension)).toBeNull();
    const reply = await mount.request('write', 'sign-verbatim', { csr });
    expect(reply.warnings?.[0]).toContain('Basic Constraints extension that was ignored');
  });

  test('applies the requested usages only if the CSR has none', async () => {
    const fields = { key_usage: 'DigitalSignature', ext_key_usage: 'CodeSigning' };
    const plain = await signRequest(buildCsrPem({ key, subject }), fields);
    expect(plain.getExtension(x509.KeyUsagesExtension)?.usages).toBe(x509.KeyUsageFlags.digitalSignature);
    expect(plain.getExtension(x509.ExtendedKeyUsageExtension)?.usages).toEqual([x509.ExtendedKeyUsage.codeSigning]);
    const withCsrUsage = await signRequest(buildCsrPem({ key, subject, extensions: [usage(4)] }), fields);
    expect(withCsrUsage.getExtension(x509.KeyUsagesExtension)?.usages).toBe(x509.KeyUsageFlags.keyAgreement);
    expect(withCsrUsage.extensions.filter(({ type }) => type === '2.5.29.15')).toHaveLength(1);
  });

  test('applies the role’s TTL limits if a role is given', async () => {
    const csr = buildCsrPem({ key, subject });
    const getTtlHours = async (path: string, fields: RawFields = {}): Promise<number> =>
      ((await signRequest(csr, fields, path)).notAfter.getTime() - mount.nowMs()) / 3600_000;
    expect(await getTtlHours('sign-verbatim/web')).toBe(1);
    expect(await getTtlHours('sign-verbatim/web', { ttl: '9h' })).toBe(2);
    expect(await getTtlHours('sign-verbatim', { ttl: '9h' })).toBe(9);
  });

  test.each<readonly [string, string, () => RawFields, string]>([
    ['without a CSR', 'sign-verbatim', () => ({}), '"csr" is empty'],
    ['with an unknown role', 'sign-verbatim/none', () => ({ csr: buildCsrPem({ key }) }), 'unknown role: none'],
    [
      'with a CA key usage',
      'sign-verbatim',
      () => ({ csr: buildCsrPem({ key, extensions: [usage(0, 5)] }) }),
      'CertSign and CRLSign are for certificate authorities only',
    ],
    [
      'with unsupported signature_bits',
      'sign-verbatim',
      () => ({ csr: buildCsrPem({ key }), signature_bits: 1 }),
      'signature_bits',
    ],
  ])('rejects a request %s', async (_, path, fields, message) => {
    await expect(mount.request('write', path, fields())).rejects.toThrow(message);
  });

  test('does not store the certificate if the role sets no_store', async () => {
    await mount.request('write', 'roles/gone', buildTestRoleFields({ no_store: true }));
    const size = mount.state.size;
    await signRequest(buildCsrPem({ key, subject }), {}, 'sign-verbatim/gone');
    expect(mount.state.size).toBe(size);
  });
});
