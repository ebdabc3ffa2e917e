import { beforeEach, describe, expect, test } from 'vitest';
import { pki } from '../engine.ts';
import { urlsPerCertificateFieldMax } from './urls.ts';
import {
  issue,
  parseIssuedCertificate,
  type RawFields,
  type TestPkiMount,
  getStringField,
  createTestPkiMount,
  getReplyData,
} from '../pki-mount.fixture.ts';

let mount: TestPkiMount;
beforeEach(async () => {
  mount = await createTestPkiMount({ root: { issuer_name: 'first' } });
});

describe('configuration rejects', () => {
  const cases: readonly (readonly [string, string, RawFields, string])[] = [
    [
      'an unknown default issuer',
      'config/issuers',
      { default: 'nobody' },
      'unable to find PKI issuer for reference: nobody',
    ],
    ['a missing default issuer', 'config/issuers', {}, 'Invalid issuer specification'],
    [
      'an invalid URL',
      'config/urls',
      { ocsp_servers: 'ocsp.example.com' },
      'ocsp_servers must hold http, https or ldap URLs',
    ],
    [
      'an unsupported URL scheme',
      'config/urls',
      { issuing_certificates: 'file:///etc/passwd' },
      'issuing_certificates must hold http',
    ],
    [
      'a URL with a space',
      'config/urls',
      { crl_distribution_points: 'http://a/ b' },
      'crl_distribution_points must hold http',
    ],
    [
      'too many URLs',
      'config/urls',
      { ocsp_servers: Array.from({ length: urlsPerCertificateFieldMax + 1 }, () => 'http://a/') },
      `ocsp_servers must have at most ${urlsPerCertificateFieldMax} elements`,
    ],
    [
      'an unknown template in a URL',
      'config/urls',
      { enable_templating: true, ocsp_servers: 'http://{{host}}/' },
      'a URL has {{host}}, which is not known',
    ],
    ['delta CRLs without auto_rebuild', 'config/crl', { enable_delta: true }, 'Delta CRLs cannot be enabled'],
    [
      'a grace period as long as the CRL expiry',
      'config/crl',
      { auto_rebuild: true, expiry: '12h' },
      'grace period (12h) must be strictly shorter than CRL expiry (12h)',
    ],
    ['an invalid cluster path', 'config/cluster', { path: 'here' }, 'invalid, non-URL path given to cluster: here'],
    ['an unknown default key', 'config/keys', { default: 'x' }, 'unable to find PKI key for reference: x'],
    ['a CRL expiry below the minimum', 'config/crl', { expiry: '299s' }, 'expiry must be at least 300s'],
    [
      'an unknown leaf_not_after_behavior',
      'issuer/first',
      { leaf_not_after_behavior: 'ignore' },
      'leaf_not_after_behavior must be one of err, truncate, permit',
    ],
    ['an unknown usage', 'issuer/first', { usage: 'everything' }, 'usage "everything" is not one of'],
    [
      'an unknown issuer in manual_chain',
      'issuer/first',
      { manual_chain: 'x' },
      'unable to find PKI issuer for reference: x',
    ],
    [
      'a signature algorithm that does not match the key',
      'issuer/first',
      { revocation_signature_algorithm: 'SHA256WithRSA' },
      'revocation_signature_algorithm "SHA256WithRSA" is not supported by the issuer',
    ],
    [
      'the reserved issuer name "default"',
      'issuer/first',
      { issuer_name: 'default' },
      'issuer_name must not be "default"',
    ],
  ];
  test.each(cases)('%s', async (_, path, fields, message) => {
    await expect(mount.request('write', path, fields)).rejects.toThrow(message);
  });

  test('an unknown issuer', async () => {
    await expect(mount.request('write', 'issuer/nobody', {})).rejects.toMatchObject({ code: 'not-found' });
    await expect(mount.request('read', 'issuer/nobody')).rejects.toMatchObject({ code: 'not-found' });
  });
});

describe('settings', () => {
  test('for URLs keep omitted lists unchanged', async () => {
    expect((await mount.request('read', 'config/urls')).data?.['ocsp_servers']).toEqual([]);
    await mount.request('write', 'config/urls', {
      ocsp_servers: 'http://a/ocsp',
      issuing_certificates: ['http://a/ca'],
    });
    await mount.request('write', 'config/urls', { issuing_certificates: 'http://b/ca' });
    expect((await mount.request('read', 'config/urls')).data).toMatchObject({
      ocsp_servers: ['http://a/ocsp'],
      issuing_certificates: ['http://b/ca'],
    });
  });

  test('for CRLs round-trip', async () => {
    expect((await mount.request('read', 'config/crl')).data?.['expiry']).toBe('72h');
    await mount.request('write', 'config/crl', {
      expiry: '5400s',
      auto_rebuild: true,
      auto_rebuild_grace_period: '5m',
    });
    await mount.request('write', 'config/crl', { ocsp_expiry: 90 });
    expect((await mount.request('read', 'config/crl')).data).toMatchObject({
      expiry: '5400s',
      auto_rebuild: true,
      auto_rebuild_grace_period: '5m',
      ocsp_expiry: '90',
    });
  });

  test('choose the default issuer by name', async () => {
    const second = await mount.request('write', 'root/generate/internal', {
      common_name: 'Second',
      key_type: 'ec',
      issuer_name: 'second',
      ttl: '720h',
    });
    await mount.request('write', 'config/issuers', { default: 'second' });
    expect((await mount.request('read', 'config/issuers')).data?.['default']).toBe(second.data?.['issuer_id']);
    expect(parseIssuedCertificate(await issue(mount, { common_name: 'a.example.com' })).issuer).toBe('CN=Second');
    const listed = await mount.request('list', 'issuers');
    expect(listed.data?.['keys']).toHaveLength(2);
    expect(listed.data?.['key_info']).toMatchObject({
      [getStringField(getReplyData(second), 'issuer_id')]: { issuer_name: 'second', is_default: true },
    });
  });

  test('rename an issuer, and free its old name', async () => {
    await mount.request('write', 'issuer/first', { issuer_name: 'renamed', leaf_not_after_behavior: 'truncate' });
    await expect(mount.request('read', 'issuer/first')).rejects.toMatchObject({ code: 'not-found' });
    expect((await mount.request('read', 'issuer/renamed')).data).toMatchObject({
      issuer_name: 'renamed',
      leaf_not_after_behavior: 'truncate',
    });
    await mount.request('patch', 'issuer/renamed', { ocsp_servers: 'http://a/' });
    expect((await mount.request('read', 'issuer/renamed')).data).toMatchObject({
      leaf_not_after_behavior: 'truncate',
      ocsp_servers: ['http://a/'],
    });
    await mount.request('write', 'root/generate/internal', {
      common_name: 'Second',
      key_type: 'ec',
      issuer_name: 'first',
    });
    await expect(mount.request('write', 'issuer/renamed', { issuer_name: 'first' })).rejects.toThrow(
      'issuer_name "first" is in use',
    );
  });
});

describe('URLs with templates', () => {
  const cdp = { crl_distribution_points: '{{cluster_aia_path}}/issuer/{{issuer_id}}/crl/der', enable_templating: true };

  test('require config/cluster', async () => {
    await mount.request('write', 'config/urls', cdp);
    await expect(issue(mount, { common_name: 'a.example.com' })).rejects.toThrow('config/cluster has no aia_path');
  });

  test('expand to the mount’s URL and the issuer ID', async () => {
    await mount.request('write', 'config/urls', cdp);
    await mount.request('write', 'config/cluster', { aia_path: 'http://pki.example.com/v1/pki/' });
    const { raw } = parseIssuedCertificate(await issue(mount, { common_name: 'a.example.com' }));
    expect(raw.toString('latin1')).toContain(
      `http://pki.example.com/v1/pki/issuer/${getStringField(mount.root, 'issuer_id')}/crl/der`,
    );
  });
});

describe('without a token', () => {
  const isAcme = (path: string): boolean => /(^|\/)acme\//.test(path);

  test('all ACME routes except new-eab are accessible', () => {
    const protectedPaths = pki.routes.filter(({ path, isPublic }) => isAcme(path) && !isPublic).map(({ path }) => path);
    expect(protectedPaths.every((path) => path.endsWith('acme/new-eab'))).toBe(true);
  });

  test('only certificate, chain, CRL and OCSP routes are accessible outside ACME', () => {
    const publicRoutes = pki.routes
      .filter(({ isPublic, path }) => isPublic && !isAcme(path))
      .map(({ operation, path }) => `${operation} ${path}`);
    expect(publicRoutes.sort()).toEqual([
      'list issuers',
      'read ca',
      'read ca/pem',
      'read ca_chain',
      'read cert/:serial',
      'read cert/:serial/raw',
      'read cert/:serial/raw/pem',
      'read cert/ca',
      'read cert/ca_chain',
      'read cert/crl',
      'read cert/delta-crl',
      'read crl',
      'read crl/delta',
      'read crl/delta/pem',
      'read crl/pem',
      'read issuer/:issuer_ref/crl',
      'read issuer/:issuer_ref/crl/delta',
      'read issuer/:issuer_ref/crl/delta/der',
      'read issuer/:issuer_ref/crl/delta/pem',
      'read issuer/:issuer_ref/crl/der',
      'read issuer/:issuer_ref/crl/pem',
      'read issuer/:issuer_ref/crl/shard/:shard/der',
      'read issuer/:issuer_ref/crl/shard/:shard/pem',
      'read issuer/:issuer_ref/der',
      'read issuer/:issuer_ref/json',
      'read issuer/:issuer_ref/p7c',
      'read issuer/:issuer_ref/pem',
      'read ocsp/:req*',
      'read trust-bundle',
      'read trust-bundle/pem',
      'write ocsp',
    ]);
  });
});

// The expected values are those of OpenBao 2.7.2 and Vault 2.0.1.
test.each([
  [{ key_type: 'ec' }, 'ECDSAWithSHA256'],
  [{ key_type: 'ed25519' }, 'Ed25519'],
  [{ key_type: 'rsa', use_pss: true, signature_bits: 384 }, 'SHA384WithRSAPSS'],
])('a root generated with %j has the revocation_signature_algorithm %s until an update', async (root, name) => {
  const own = await createTestPkiMount({ root });
  expect(getReplyData(await own.request('read', 'issuer/default'))['revocation_signature_algorithm']).toBe(name);
  expect(getReplyData(await own.request('write', 'issuer/default', {}))['revocation_signature_algorithm']).toBe('');
});
