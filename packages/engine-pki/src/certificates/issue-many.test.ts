import { X509Certificate } from 'node:crypto';
import type { JsonObject } from '@lockstep/contract/json';
import { csrPem, trialKey } from '@lockstep/x509/trial-csr.fixture';
import { beforeAll, describe, expect, test } from 'vitest';
import { batchMax } from '../limits.ts';
import { type Raw, textOf, type TrialPki, trialPki, webRole } from '../trial-pki.fixture.ts';

let mount: TrialPki;
beforeAll(async () => {
  mount = await trialPki();
});

async function results(path: string, requests: readonly Raw[]): Promise<readonly JsonObject[]> {
  const { data } = await mount.request('write', path, { requests });
  const found = data?.['results'];
  if (!Array.isArray(found)) throw new Error('there are no results');
  return found;
}

describe('batch issuance', () => {
  test('returns a result or error for each request', async () => {
    const size = mount.state.size;
    const found = await results('issue-many/web', [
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
    expect(new X509Certificate(textOf(found[0] ?? {}, 'certificate')).subject).toBe('CN=a.example.com');
    expect(textOf(found[3] ?? {}, 'certificate')).toContain('PRIVATE KEY');
    expect(mount.state.size).toBe(size + 2 * 3 + 2);
  });

  test('signs CSRs', async () => {
    const keys = await Promise.all([0, 1].map(async () => await trialKey({ type: 'ec', bits: 256 })));
    const csrs = keys.map((key, at) => ({ csr: csrPem({ key, commonName: `${at}.example.com` }) }));
    const found = await results('sign-many/web', [...csrs, {}]);
    expect(found.map((result) => result['error'] === undefined)).toEqual([true, true, false]);
  });

  test('conflicts with a concurrent change to the role', async () => {
    const requests = [{ common_name: 'a.example.com' }, { common_name: 'b.example.com' }];
    const decision = await mount.decide('write', 'issue-many/web', { requests });
    await mount.request('write', 'roles/web', webRole({ ttl: '2h' }));
    expect(mount.record(decision).kind).toBe('conflict');
  });

  test('enforces the batch size limit', async () => {
    const one = { common_name: 'a.example.com' };
    const asked = (count: number): readonly Raw[] => Array.from({ length: count }, () => one);
    expect(await results('issue-many/web', asked(batchMax))).toHaveLength(batchMax);
    await expect(results('issue-many/web', asked(batchMax + 1))).rejects.toThrow(`must have from 1 to ${batchMax}`);
    await expect(results('issue-many/web', [])).rejects.toThrow(`must have from 1 to ${batchMax}`);
    await expect(mount.request('write', 'issue-many/web', { requests: ['a'] })).rejects.toThrow('a list of objects');
  });
});
