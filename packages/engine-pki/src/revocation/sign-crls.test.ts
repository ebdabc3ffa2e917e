import { readCrl } from '@lockstep/x509/crl';
import { hasOpenssl, runOpenssl } from '@lockstep/x509/csr.fixture';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  issue,
  type RawFields,
  getStringField,
  type TestPkiMount,
  createTestPkiMount,
  getReplyData,
} from '../pki-mount.fixture.ts';

let mount: TestPkiMount;
beforeAll(async () => {
  mount = await createTestPkiMount();
});

const sign = async (path: string, fields: RawFields, engine = mount): Promise<RawFields> =>
  getReplyData(await engine.request('write', `issuer/default/${path}`, { format: 'der', ...fields }));
const listSerials = (created: RawFields): readonly string[] =>
  readCrl(Buffer.from(getStringField(created, 'crl'), 'base64'), 'crl').entries.map(({ serial }) => serial);

describe('CRL signing', () => {
  test('merges CRLs of the same issuer without duplicates', async () => {
    const { serial_number } = await issue(mount, { common_name: 'a.example.com' });
    await mount.request('write', 'revoke', { serial_number });
    const own = getStringField(getReplyData(await mount.request('read', 'cert/crl')), 'certificate');
    const revoked_certs = [{ serial_number: '0a:0b', revocation_time: '2026-01-01T00:00:00Z' }];
    const other = getStringField(await sign('sign-revocation-list', { revoked_certs, format: 'pem' }), 'crl');
    const merged = await sign('resign-crls', { crls: [own, other, other], crl_number: 7 });
    expect(listSerials(merged)).toEqual([String(serial_number).replaceAll(':', ''), '0a0b']);
    const otherMount = await createTestPkiMount();
    await expect(sign('resign-crls', { crls: [own] }, otherMount)).rejects.toThrow('that this issuer has not signed');
  });

  test('produces a custom CRL that OpenSSL accepts', async ({ skip }) => {
    if (!hasOpenssl) skip('openssl is not installed');
    const created = await sign('sign-revocation-list', { format: 'pem', crl_number: 5, delta_crl_base_number: 4 });
    const files = { 'c.pem': getStringField(created, 'crl'), 'r.pem': getStringField(mount.root, 'certificate') };
    const { output } = runOpenssl(['crl', '-in', 'c.pem', '-CAfile', 'r.pem', '-noout', '-text'], files);
    expect(output).toMatch(/Delta CRL Indicator: critical\s+4[^]*verify OK/);
  });

  test.each<readonly [RawFields, string]>([
    [{ revoked_certs: [{ revocation_time: 1 }] }, 'lacks the serial_number from entry 0'],
    [{ revoked_certs: [{ serial_number: '01' }] }, 'lacks the revocation_time from entry 0'],
    [
      { revoked_certs: [{ serial_number: 'zz', revocation_time: 1 }] },
      'serial_number from entry 0 must be hexadecimal',
    ],
    [{ revoked_certs: 'a' }, 'must be a list of at most'],
  ])('rejects %o', async (fields, message) => {
    await expect(sign('sign-revocation-list', fields)).rejects.toThrow(message);
  });
});
