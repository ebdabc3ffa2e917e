import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { defineHttp, get, list, type OperationRequest, post } from '../http-operation.ts';
import { getText, type MeasuredServer, type SetUp } from '../measured-server.ts';
import type { Operation } from '../operation.ts';

const p256 = { key_type: 'ec', key_bits: 256 };
const p384 = { key_type: 'ec', key_bits: 384 };
const rsa2048 = { key_type: 'rsa', key_bits: 2_048 };
const expect = 'BEGIN CERTIFICATE';
const manyCertificatesCount = 5_000;

const buildSubject = (n: number): { readonly common_name: string; readonly ttl: string } => ({
  common_name: `n${n}.example.com`,
  ttl: '24h',
});
export const issueCertificate = (n: number, path = 'pki/issue/leaf'): OperationRequest => post(path, buildSubject(n));

export const pkiOperations: readonly Operation[] = [
  defineHttp({ name: 'pki-issue-p256', count: 400, setUp: mountPki, request: (n) => issueCertificate(n), expect }),
  defineHttp({
    name: 'pki-issue-p384',
    count: 150,
    setUp: (server) => mountCa(server, 'pki-p384', p384),
    request: (n) => issueCertificate(n, 'pki-p384/issue/leaf'),
    expect,
    control: { work: 'issue-p384' },
  }),
  // The time to find an RSA key is random, so these two rows vary most between runs.
  defineHttp({
    name: 'pki-issue-rsa2048',
    count: 24,
    setUp: mountRsaPki,
    request: (n) => issueCertificate(n, 'pki-rsa/issue/leaf'),
    expect,
  }),
  defineHttp({
    name: 'pki-issue-rsa4096',
    count: 5,
    setUp: mountRsaPki,
    request: (n) => issueCertificate(n, 'pki-rsa/issue/large'),
    expect,
  }),
  defineHttp({
    name: 'pki-sign-p256',
    count: 300,
    setUp: generateCsr(mountPki, 'pki', p256),
    request: (n, csr) => post('pki/sign/leaf', { ...buildSubject(n), csr }),
    expect,
  }),
  defineHttp({
    name: 'pki-sign-rsa2048',
    count: 200,
    setUp: generateCsr(mountRsaPki, 'pki-rsa', rsa2048),
    request: (n, csr) => post('pki-rsa/sign/leaf', { ...buildSubject(n), csr }),
    expect,
  }),
  defineHttp({ name: 'pki-read-ca', count: 800, setUp: mountPki, request: () => get('pki/ca/pem', ''), expect }),
  defineHttp({
    name: 'pki-read-certificate',
    count: 800,
    setUp: (server) => issueSerials(server, 1),
    request: (_, [serial]) => get(`pki/cert/${serial}`),
    expect,
  }),
  defineHttp({
    name: 'pki-ocsp',
    count: 600,
    setUp: buildOcspRequest,
    request: (_, bytes) => ({
      method: 'POST',
      path: 'pki/ocsp',
      token: '',
      headers: { 'Content-Type': 'application/ocsp-request', 'Content-Length': String(bytes.length) },
      bytes,
    }),
    // The DER of the status `successful`, and the tag of the response that follows it (RFC 6960, section 4.2.1).
    expect: '\u000a\u0001\u0000\u00a0',
  }),
  defineHttp({
    name: 'pki-revoke',
    count: 100,
    setUp: issueSerials,
    request: (n, serials) => post('pki/revoke', { serial_number: serials[n] ?? '' }),
    expect: '"revocation_time"',
  }),
  defineHttp({
    name: 'pki-list-5000',
    count: 16,
    setUp: revokeMany,
    request: () => list('pki-many/certs'),
    expect: '"keys"',
  }),
  defineHttp({
    name: 'pki-crl-5000',
    count: 100,
    setUp: revokeMany,
    request: () => get('pki-many/crl/pem', ''),
    expect: 'BEGIN X509 CRL',
  }),
  defineHttp({
    name: 'pki-revoke-and-crl-5000',
    count: 4,
    setUp: async (server, total) => {
      await server.provide(revokeMany);
      return await issueAt(server, 'pki-many', total);
    },
    request: (n, serials) => [
      post('pki-many/revoke', { serial_number: serials[n] ?? '' }),
      get('pki-many/crl/pem', ''),
    ],
    expect: 'BEGIN X509 CRL',
  }),
];

/** Mounts a root CA, with the role `leaf` for keys of the same kind. */
export async function mountCa(server: MeasuredServer, mount: string, key: typeof p256 = p256): Promise<void> {
  await server.write(`sys/mounts/${mount}`, { type: 'pki', config: { max_lease_ttl: '87600h' } });
  await server.write(`${mount}/root/generate/internal`, { common_name: 'Root', ttl: '8760h', ...key });
  await server.write(`${mount}/roles/leaf`, { allow_any_name: true, max_ttl: '72h', ...key });
}

export async function mountPki(server: MeasuredServer): Promise<void> {
  await mountCa(server, 'pki');
}

async function mountRsaPki(server: MeasuredServer): Promise<void> {
  await mountCa(server, 'pki-rsa', rsa2048);
  await server.write('pki-rsa/roles/large', { allow_any_name: true, max_ttl: '72h', key_type: 'rsa', key_bits: 4_096 });
}

function generateCsr(setUp: SetUp<void>, mount: string, key: typeof p256): SetUp<string> {
  return async (server) => {
    await server.provide(setUp);
    return getText(
      await server.write(`${mount}/intermediate/generate/internal`, { common_name: 'csr.example.com', ...key }),
      'csr',
    );
  };
}

async function issueSerials(server: MeasuredServer, count: number): Promise<readonly string[]> {
  await server.provide(mountPki);
  return await issueAt(server, 'pki', count);
}

async function issueAt(server: MeasuredServer, mount: string, count: number): Promise<readonly string[]> {
  return await server.fill(count, (admin, n) =>
    admin.requestField('serial_number', 'POST', `${mount}/issue/leaf`, buildSubject(n)),
  );
}

/** Mounts a CA with 5,000 certificates, all of which are revoked. */
async function revokeMany(server: MeasuredServer): Promise<void> {
  await mountCa(server, 'pki-many');
  const serials = await issueAt(server, 'pki-many', manyCertificatesCount);
  // By default, OpenBao signs a new CRL for each revocation.
  await server.write('pki-many/config/crl', { auto_rebuild: true });
  await server.fill(serials.length, (admin, n) =>
    admin.request('POST', 'pki-many/revoke', { serial_number: serials[n] ?? '' }),
  );
  await server.write('pki-many/config/crl', { auto_rebuild: false });
  await server.request('GET', 'pki-many/crl/rotate');
}

/** Issues a certificate, and returns OpenSSL's request for its status. */
async function buildOcspRequest(server: MeasuredServer): Promise<Uint8Array> {
  await server.provide(mountPki);
  const issued = await server.write('pki/issue/leaf', buildSubject(0));
  const folder = createTemporaryFolder('lockstep-ocsp-');
  try {
    for (const field of ['issuing_ca', 'certificate']) writeFileSync(join(folder.path, field), getText(issued, field));
    const args = ['ocsp', '-issuer', 'issuing_ca', '-cert', 'certificate', '-no_nonce', '-reqout', '-'];
    return execFileSync('openssl', args, { cwd: folder.path });
  } finally {
    folder.remove();
  }
}
