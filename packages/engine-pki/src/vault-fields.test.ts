// Expected values are those of Vault 2.0.1.
import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { describe, expect, test } from 'vitest';
import { pki } from './engine.ts';
import { issueAndDescribeWithOpenssl, runOpensslReq } from './openssl.fixture.ts';
import { createTestPkiMount, issue, parseIssuedCertificate, type RawFields } from './pki-mount.fixture.ts';

const settings: readonly (readonly [string, RawFields])[] = [
  ['config/acme', { max_ttl: 3600 }],
  ['config/acme', { challenge_permitted_ip_ranges: ['127.0.0.1', '127.1.0.1/16'] }],
  ['config/acme', { challenge_excluded_ip_ranges: ['::1'] }],
  ['config/crl', { max_crl_entries: -1 }],
  ['config/crl', { max_crl_entries: 100_000 }],
  ['roles/web', { serial_number_source: 'json' }],
];
const tidySettings = {
  enabled: true,
  tidy_revoked_cert_issuer_associations: true,
  tidy_move_legacy_ca_bundle: true,
  maintain_stored_certificate_counts: true,
  publish_stored_certificate_count_metrics: true,
  min_startup_backoff_duration: 60,
  max_startup_backoff_duration: 120,
  revocation_queue_safety_buffer: 3600,
};

test.each([...settings, ['config/auto-tidy', tidySettings] as const])('%s reads back %j', async (path, fields) => {
  const mount = await createTestPkiMount();
  await mount.request('write', path, fields);
  if (path.startsWith('config/')) await mount.request('write', path, {});
  expect((await mount.request('read', path)).data).toMatchObject(fields);
});

test('auto-tidy warns about a setting that has no effect, unless it has its default', async () => {
  const mount = tryEngine(pki, { random: randomBytes });
  const write = (fields: RawFields) => mount.request('write', 'config/auto-tidy', fields);
  expect((await write((await write({})).data ?? {})).warnings).toBeUndefined();
  expect((await write({ min_startup_backoff_duration: 60, tidy_revocation_queue: true })).warnings).toEqual([
    'tidy_revocation_queue is stored, but ignored: there is no revocation queue',
    'min_startup_backoff_duration is stored, but ignored: a restart does not start a tidy operation',
  ]);
});

test("enforce_leaf_not_after_behavior keeps an intermediate within its issuer's validity", async () => {
  const mount = tryEngine(pki, { random: randomBytes });
  const root = await issue(mount, { common_name: 'root', key_type: 'ec', ttl: '1h' }, 'root/generate/internal');
  const request = { csr: runOpensslReq('/CN=ca'), ttl: '2h', enforce_leaf_not_after_behavior: true };
  await expect(issue(mount, request, 'root/sign-intermediate')).rejects.toThrow('beyond the expiration of the CA');
  await mount.request('patch', 'issuer/default', { leaf_not_after_behavior: 'truncate' });
  expect((await issue(mount, request, 'root/sign-intermediate'))['expiration']).toBe(root['expiration']);
});

test.each<[string, RawFields]>([
  ['config/acme', { max_ttl: 0 }],
  ['config/acme', { challenge_permitted_ip_ranges: 'x' }],
  ['config/acme', { challenge_excluded_ip_ranges: '127.0.0.1/33' }],
  ['roles/web', { serial_number_source: 'csr' }],
  ['config/auto-tidy', { max_startup_backoff_duration: 1 }],
  ['config/auto-tidy', { min_startup_backoff_duration: 0 }],
  ['intermediate/generate/internal', { format: 'pkcs12_bundle' }],
])('%s rejects %j', async (path, fields) => {
  const request = tryEngine(pki, { random: randomBytes }).request('write', path, fields);
  await expect(request).rejects.toMatchObject({ code: 'invalid-input', field: Object.keys(fields)[0] });
});

test.each([
  ['json-csr', 'CN=a.example.com\nserialNumber=7'],
  ['json', 'CN=a.example.com'],
])('serial_number_source=%s signs a CSR as %j', async (serial_number_source, subject) => {
  const mount = await createTestPkiMount({ role: { serial_number_source, allowed_serial_numbers: '*' } });
  const csr = runOpensslReq('/CN=a.example.com/serialNumber=7');
  expect(parseIssuedCertificate(await issue(mount, { csr }, 'sign/web')).subject).toBe(subject);
});

test('a revocation beyond max_crl_entries is recorded, and the CRL fails until the limit is raised', async () => {
  const mount = await createTestPkiMount();
  await mount.request('write', 'config/crl', { max_crl_entries: 1 });
  for (const _ of [1, 2]) {
    await mount.request('read', 'crl');
    const { serial_number } = await issue(mount, { common_name: 'a.example.com' });
    expect(await issue(mount, { serial_number }, 'revoke')).toMatchObject({ state: 'revoked' });
  }
  await expect(mount.request('read', 'crl')).rejects.toThrow('revocation list size (2) exceeds configured maximum (1)');
  await mount.request('write', 'config/crl', { max_crl_entries: -1 });
  expect((await mount.request('read', 'crl')).http?.status).toBe(200);
});

describe('a URI name constraint that is not a domain', () => {
  const generate = (fields: RawFields): Promise<string> =>
    issueAndDescribeWithOpenssl({
      path: 'root/generate/internal',
      body: { common_name: 'r', key_type: 'ec', ...fields },
    });

  test('is written as given, with a warning', async () => {
    const text = await generate({
      permitted_uri_domains: 'https://a.example',
      excluded_uri_domains: 'ftp://a.example',
    });
    expect(text).toContain('Permitted:\nURI:https://a.example\nExcluded:\nURI:ftp://a.example');
    expect(text).toContain(
      'permitted_uri_domains contains "https://a.example", which is not a domain and matches no URI',
    );
  });

  test.each([
    { excluded_uri_domains: 'ftp://a.example' },
    { excluded_uri_domains: 'ftp://a.example', permitted_uri_domains: '.example' },
    { permitted_uri_domains: '127.0.0.1' },
    { permitted_uri_domains: 'a b' },
  ])('is refused in %j', async (fields) => {
    await expect(generate(fields)).rejects.toThrow('which is not a domain');
  });
});
