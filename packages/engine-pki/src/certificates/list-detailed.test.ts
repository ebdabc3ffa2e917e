import { X509Certificate } from 'node:crypto';
import type { Reply } from '@lockstep/contract/engine';
import { namesPerCertificateMax } from '@lockstep/x509/limits';
import { describe, expect, test } from 'vitest';
import { certificateDetailsPageSizeMax, certificateDetailsPageBytesMax } from './list-detailed.ts';
import { issue, getStringField, type TestPkiMount, createTestPkiMount, getReplyData } from '../pki-mount.fixture.ts';

const list = (pki: TestPkiMount, fields: object = {}): Promise<Reply> =>
  pki.request('list', 'certs/detailed', { ...fields });
const getKeys = (reply: Reply): readonly string[] => getReplyData(reply)['keys'] as readonly string[];
const getKeyInfo = (reply: Reply) =>
  getReplyData(reply)['key_info'] as { readonly [serial: string]: { readonly [name: string]: unknown } };

describe('errors', () => {
  test('returns not-found for an empty mount', async () => {
    const { tryEngine } = await import('@lockstep/contract/try-engine');
    const { pki } = await import('../engine.ts');
    const empty = tryEngine(pki, { random: (size) => Buffer.alloc(size, 1), mountPath: 'pki/' });
    await expect(empty.request('list', 'certs/detailed', {})).rejects.toMatchObject({ code: 'not-found' });
  });

  test('rejects an excessive limit or an invalid `after`', async () => {
    const pki = await createTestPkiMount();
    await expect(list(pki, { limit: certificateDetailsPageSizeMax + 1 })).rejects.toMatchObject({
      code: 'invalid-input',
    });
    await expect(list(pki, { after: 'x' })).rejects.toMatchObject({ code: 'invalid-input' });
    expect(getKeys(await list(pki, { limit: certificateDetailsPageSizeMax })).length).toBe(1);
  });
});

describe('the detailed certificate list', () => {
  test('includes roots and revoked certificates', async () => {
    const pki = await createTestPkiMount();
    const leaf = await issue(pki, { common_name: 'a.example.com', alt_names: 'b.example.com', ip_sans: '' });
    const serial = getStringField(leaf, 'serial_number');
    await pki.request('write', 'revoke', { serial_number: serial });
    const reply = await list(pki);
    const x509 = new X509Certificate(getStringField(leaf, 'certificate'));
    expect(getKeys(reply).toSorted()).toEqual([serial, getStringField(pki.root, 'serial_number')].toSorted());
    expect(getKeyInfo(reply)[serial]).toEqual({
      common_name: 'a.example.com',
      issuer: 'CN=Trial Root',
      issuer_id: pki.root['issuer_id'],
      is_ca: false,
      key_type: 'ec',
      key_bits: 256,
      not_before: x509.validFromDate.toISOString().replace('.000', ''),
      not_after: x509.validToDate.toISOString().replace('.000', ''),
      dns_names: ['a.example.com', 'b.example.com'],
      names: ['a.example.com', 'b.example.com'],
      role: 'web',
      revocation_time: expect.any(Number),
      certificate: leaf['certificate'],
    });
    expect(getKeyInfo(reply)[serial]?.['revocation_time']).toBeGreaterThan(0);
    expect(getKeyInfo(reply)[getStringField(pki.root, 'serial_number')]).toMatchObject({
      common_name: 'Trial Root',
      revocation_time: 0,
    });
    expect(reply.warnings).toBeUndefined();
  });

  test('is paginated, with the next cursor in a warning', async () => {
    const pki = await createTestPkiMount();
    for (let at = 0; at < 4; at++) await issue(pki, { common_name: `n${at}.example.com` });
    const seen: string[] = [];
    for (let after = '', pages = 0; pages < 3; pages++) {
      const reply = await list(pki, { limit: 2, after });
      const keys = getKeys(reply);
      seen.push(...keys);
      after = keys.at(-1) ?? '';
      expect(reply.warnings).toEqual(
        pages === 2 ? undefined : [`the list was truncated after 2 keys; continue with after=${after}`],
      );
    }
    expect(seen).toEqual(getKeys(await list(pki)));
    expect(seen.length).toBe(5);
  });

  test('ends a page at the byte limit', async () => {
    const pki = await createTestPkiMount({ role: { allow_any_name: true, enforce_hostnames: false } });
    const label = 'x'.repeat(60);
    const names = Array.from(
      { length: namesPerCertificateMax - 1 },
      (_, at) => `${label}.${label}.${label}.${at}.example.com`,
    );
    const large = await issue(pki, { common_name: 'large.example.com', alt_names: names.join(',') });
    const bytes = new X509Certificate(getStringField(large, 'certificate')).raw.length;
    const count = Math.ceil(certificateDetailsPageBytesMax / bytes) + 1;
    for (let at = 1; at < count; at++)
      await issue(pki, { common_name: 'large.example.com', alt_names: names.join(',') });
    const first = await list(pki);
    const rest = await list(pki, { after: getKeys(first).at(-1) });
    const listed = Object.values(getKeyInfo(first)).map(
      ({ certificate }) => new X509Certificate(String(certificate)).raw.length,
    );
    expect(listed.reduce((sum, one) => sum + one)).toBeLessThanOrEqual(certificateDetailsPageBytesMax);
    expect(first.warnings?.[0]).toContain(`continue with after=${getKeys(first).at(-1)}`);
    expect(getKeys(first).length + getKeys(rest).length).toBe(count + 1);
    expect(rest.warnings).toBeUndefined();
  });
});
