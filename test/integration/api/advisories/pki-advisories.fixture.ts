import { buildCsrPem, generateTestKeyPair } from '@lockstep/x509/csr.fixture';
import type { JsonFields, TestClient } from '../../../support/test-client.ts';
import { type AdvisoryTestCase, generateUniqueName } from './advisory-case.fixture.ts';
import { getStringField } from './string-field.fixture.ts';

/** Mounts a PKI engine with a root CA and a role for subdomains of example.com. Returns the mount path. */
async function mountPki(target: TestClient, role: { readonly [name: string]: unknown } = {}): Promise<string> {
  const mount = generateUniqueName('pki');
  await target.write(`sys/mounts/${mount}`, { type: 'pki' });
  await target.write(`${mount}/root/generate/internal`, {
    common_name: 'Root',
    key_type: 'ec',
    issuer_name: 'ca',
  });
  await target.write(`${mount}/roles/web`, {
    allowed_domains: 'example.com',
    allow_subdomains: true,
    key_type: 'ec',
    ttl: '1h',
    ...role,
  });
  return mount;
}

const mergePatch = { 'content-type': 'application/merge-patch+json' };

/** DNS names that are malformed or only resemble allowed subdomains of example.com. */
const deceptiveNames = [
  '*.a.example.com',
  'a.*.example.com',
  'evilexample.com',
  'a.example.com.',
  'a..example.com',
  'a.example.com\u0000.evil.org',
  'ａ.example.com',
  'xn--a.example.com',
  `${'a'.repeat(64)}.example.com`,
  'a@evil.org@a.example.com',
];

/** Regression tests for published vulnerabilities in PKI engines. */
export const pkiAdvisories: readonly AdvisoryTestCase[] = [
  {
    name: 'denies issuer changes to a read-only token (CVE-2023-0665)',
    run: async (target) => {
      const mount = await mountPki(target);
      await target.write(`sys/policies/acl/${mount}`, {
        policy: `path "${mount}/issuer/*" { capabilities = ["read"] }`,
      });
      const token = await target.write('auth/token/create', { policies: [mount] }, 'auth.client_token');
      const change = { token, body: { usage: 'read-only' } };
      const attempts = [
        target.status('GET', `${mount}/issuer/ca`, { token }),
        target.status('PATCH', `${mount}/issuer/ca`, { ...change, headers: mergePatch }),
        target.status('POST', `${mount}/issuer/ca`, change),
        target.status('DELETE', `${mount}/issuer/ca`, { token }),
      ];
      const revoked = target.status('POST', `${mount}/issuer/ca/revoke`, { token });
      return await Promise.all([...attempts, revoked]);
    },
    expected: [200, 403, 403, 403, 403],
  },
  {
    name: 'keeps a revoked certificate in the CRL until it expires (CVE-2021-29653)',
    run: async (target) => {
      const mount = await mountPki(target);
      const serials = await Promise.all(
        Array.from({ length: 20 }, async (_, index) => {
          const issued = await target.write(`${mount}/issue/web`, { common_name: `h${index}.example.com` });
          const serial = getStringField(issued, 'serial_number');
          await target.write(`${mount}/revoke`, { serial_number: serial });
          return serial;
        }),
      );
      await target.read(`${mount}/crl/rotate`);
      await target.write(`${mount}/tidy`, {
        tidy_revoked_certs: true,
        tidy_cert_store: true,
        safety_buffer: '1s',
      });
      const pem = getStringField(await target.read<JsonFields>(`${mount}/cert/crl`), 'certificate');
      const list = Buffer.from(pem.replaceAll(/-----.*-----/g, ''), 'base64');
      return [serials.filter((serial) => !list.includes(Buffer.from(serial.replaceAll(':', ''), 'hex')))];
    },
    expected: [[]],
  },
  {
    name: 'rejects names crafted to bypass role restrictions (CVE-2022-25243)',
    run: async (target) => {
      const mount = await mountPki(target, { allow_wildcard_certificates: false });
      const issue = (body: object): Promise<number> =>
        target.status('POST', `${mount}/issue/web`, { body: { ...body } });
      const statuses = await Promise.all(
        deceptiveNames.flatMap((name) => [
          issue({ common_name: name }),
          issue({ common_name: 'a.example.com', alt_names: [name] }),
        ]),
      );
      return [new Set(statuses).size, statuses[0], await issue({ common_name: 'a.example.com' })];
    },
    expected: [1, 400, 200],
  },
  {
    name: 'rejects CSR IP addresses outside the CIDRs of the role (CVE-2026-115369)',
    run: async (target) => {
      const mount = await mountPki(target, { allow_ip_sans: true, allowed_ip_sans_cidr: '10.0.0.0/8' });
      const key = await generateTestKeyPair({ type: 'ec', bits: 256 });
      const sign = async (...ip: readonly number[]): Promise<number> => {
        const csr = buildCsrPem({ key, commonName: 'a.example.com', names: { ips: [Uint8Array.from(ip)] } });
        return await target.status('POST', `${mount}/sign/web`, { body: { csr } });
      };
      const mapped = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 192, 0, 2, 1];
      return [await sign(192, 0, 2, 1), await sign(...mapped), await sign(10, 0, 0, 1)];
    },
    expected: [400, 400, 200],
  },
  {
    name: 'preserves role restrictions when one field is patched (CVE-2023-5077)',
    run: async (target) => {
      const mount = await mountPki(target, { allowed_ip_sans_cidr: '10.0.0.0/8', require_cn: false });
      const patched = await target.status('PATCH', `${mount}/roles/web`, {
        headers: mergePatch,
        body: { max_ttl: '2h' },
      });
      const role = await target.read<JsonFields>(`${mount}/roles/web`);
      return [patched, role['max_ttl'], role['allowed_domains'], role['allowed_ip_sans_cidr'], role['require_cn']];
    },
    expected: [200, 7200, ['example.com'], ['10.0.0.0/8'], false],
  },
];
