import { X509Certificate } from 'node:crypto';
import type { JsonObject } from '@lockstep/contract/json';
import { buildCsrPem, generateTestKeyPair } from '@lockstep/x509/csr.fixture';
import { beforeAll, describe, expect, test } from 'vitest';
import { certificatesPerBatchMax } from './issue-many.ts';
import {
  type RawFields,
  getStringField,
  type TestPkiMount,
  createTestPkiMount,
  buildTestRoleFields,
} from '../pki-mount.fixture.ts';

let mount: TestPkiMount;
beforeAll(async () => {
  mount = await createTestPkiMount();
});

async function runBatch(path: string, requests: readonly RawFields[]): Promise<readonly JsonObject[]> {
  const { data } = await mount.request('write', path, { requests });
  const found = data?.['results'];
  if (!Array.isArray(found)) throw new Error('there are no results');
  return found;
}

describe('batch issuance', () => {
  test('returns a result or error for each request', async () => {
    const size = mount.state.size;
    const found = await runBatch('issue-many/web', [
      { common_name: 'a.example.com', ttl: '1h' },
      { common_name: 'evil.org' },
      { common_name: 'b.example.com', ttl: 'soon' },
      { common_name: 'c.example.com', format: 'pem_bundle', role: 'another' },
    ]);
    expect(found.map((result) => result['error_code'])).toEqual([
      undefined,
      'invalid-input',
      'invalid-input',
      undefined,
    ]);
    expect(found[1]?.['error']).toContain('common name evil.org not allowed by this role');
    expect(new X509Certificate(getStringField(found[0] ?? {}, 'certificate')).subject).toBe('CN=a.example.com');
    expect(getStringField(found[3] ?? {}, 'certificate')).toContain('PRIVATE KEY');
    expect(mount.state.size).toBe(size + 2 * 3 + 2);
  });

  test('refuses an item with an unknown field', async () => {
    const [result] = await runBatch('issue-many/web', [{ common_name: 'a.example.com', tll: '1m' }]);
    expect(result?.['error']).toContain('the field "tll" is unknown');
  });

  test('signs CSRs', async () => {
    const keys = await Promise.all([0, 1].map(async () => await generateTestKeyPair({ type: 'ec', bits: 256 })));
    const csrs = keys.map((key, at) => ({ csr: buildCsrPem({ key, commonName: `${at}.example.com` }) }));
    const found = await runBatch('sign-many/web', [...csrs, {}]);
    expect(found.map((result) => result['error'] === undefined)).toEqual([true, true, false]);
  });

  test('conflicts with a concurrent change to the role', async () => {
    const requests = [{ common_name: 'a.example.com' }, { common_name: 'b.example.com' }];
    const decision = await mount.decide('write', 'issue-many/web', { requests });
    await mount.request('write', 'roles/web', buildTestRoleFields({ ttl: '2h' }));
    expect(mount.record(decision).kind).toBe('conflict');
  });

  test('enforces the batch size limit', async () => {
    const one = { common_name: 'a.example.com' };
    const buildRequests = (count: number): readonly RawFields[] => Array.from({ length: count }, () => one);
    expect(await runBatch('issue-many/web', buildRequests(certificatesPerBatchMax))).toHaveLength(
      certificatesPerBatchMax,
    );
    await expect(runBatch('issue-many/web', buildRequests(certificatesPerBatchMax + 1))).rejects.toThrow(
      `must have from 1 to ${certificatesPerBatchMax}`,
    );
    await expect(runBatch('issue-many/web', [])).rejects.toThrow(`must have from 1 to ${certificatesPerBatchMax}`);
    await expect(mount.request('write', 'issue-many/web', { requests: ['a'] })).rejects.toThrow('a list of objects');
  });
});
