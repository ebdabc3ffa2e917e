import '@lockstep/x509/reflect.fixture';
import { X509Certificate } from 'node:crypto';
import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { encodeCounter } from '@lockstep/contract/counter';
import type { EngineHarness } from '@lockstep/contract/try-engine';
import { hasOpenssl, runOpenssl } from '@lockstep/x509/csr.fixture';
import * as x509 from '@peculiar/x509';
import { beforeEach, describe, expect, test } from 'vitest';
import { crlConfigKey } from '../keys.ts';
import { revocationCountKey } from '../keys.ts';
import { CrlEntryCache } from './revoked-entries.ts';
import { issue, type TestPkiMount, getStringField, createTestPkiMount, getReplyData } from '../pki-mount.fixture.ts';

let mount: TestPkiMount;
beforeEach(async () => {
  mount = await createTestPkiMount();
});

async function fetchCrl(engine: EngineHarness, path = 'crl'): Promise<x509.X509Crl> {
  const { raw } = await engine.request('read', path);
  if (raw === undefined) throw new Error('there is no CRL');
  return new x509.X509Crl(Buffer.from(raw.body));
}
const serials = (crl: x509.X509Crl): readonly string[] => crl.entries.map(({ serialNumber }) => serialNumber).sort();
const getCrlNumber = (crl: x509.X509Crl): bigint => {
  const value = Buffer.from(crl.getExtension('2.5.29.20')?.value ?? new ArrayBuffer(0));
  return BigInt(`0x${value.subarray(2).toString('hex')}`);
};
async function issueAndRevoke(engine: EngineHarness, ttl = '24h'): Promise<string> {
  const serial = getStringField(await issue(engine, { common_name: 'a.example.com', ttl }), 'serial_number');
  await engine.request('write', 'revoke', { serial_number: serial });
  return serial.replaceAll(':', '');
}

describe('a CRL', () => {
  test('is empty without a default issuer, and not found for an unknown issuer', async () => {
    const { tryEngine } = await import('@lockstep/contract/try-engine');
    const { pki } = await import('../engine.ts');
    const bare = tryEngine(pki, { random: (size) => Buffer.alloc(size) });
    for (const path of ['crl', 'crl/pem', 'ca', 'ca/pem', 'ca_chain'])
      expect((await bare.request('read', path)).raw?.body).toHaveLength(0);
    for (const path of ['cert/crl', 'cert/ca', 'cert/ca_chain'])
      await expect(bare.request('read', path)).rejects.toThrow('no default issuer currently configured');
    for (const path of ['issuer/none/crl', 'issuer/none/crl/der'])
      await expect(bare.request('read', path)).rejects.toMatchObject({ code: 'not-found' });
  });

  test('includes a revocation immediately', async () => {
    expect(serials(await fetchCrl(mount))).toEqual([]);
    const first = await issueAndRevoke(mount);
    expect(serials(await fetchCrl(mount))).toEqual([first]);
    const second = await issueAndRevoke(mount);
    expect(serials(await fetchCrl(mount))).toEqual([first, second].sort());
  });

  test('is the same in every format', async () => {
    const one = await issueAndRevoke(mount);
    const id = String(mount.root['issuer_id']);
    for (const path of ['crl', `issuer/${id}/crl/der`]) expect(serials(await fetchCrl(mount, path))).toEqual([one]);
    const pem = await mount.request('read', 'crl/pem');
    expect(pem.raw?.contentType).toBe('application/x-pem-file');
    const json = await mount.request('read', 'cert/crl');
    expect(json.data?.['certificate']).toBe(Buffer.from(pem.raw?.body ?? []).toString());
    expect((await mount.request('read', `issuer/${id}/crl`)).data?.['crl']).toBe(
      `${getStringField(json.data ?? {}, 'certificate')}\n`,
    );
    expect((await mount.request('read', 'crl')).raw?.contentType).toBe('application/pkix-crl');
  });

  test.for(['ec', 'ed25519', 'rsa'])(
    'signed with a key of type %s is enforced by OpenSSL',
    async (key_type, { skip }) => {
      const freshMount = await createTestPkiMount({ root: { key_type } });
      const good = await issue(freshMount, { common_name: 'a.example.com' });
      const bad = await issue(freshMount, { common_name: 'b.example.com' });
      await freshMount.request('write', 'revoke', { serial_number: bad['serial_number'] });
      freshMount.advance(1000);
      const crl = getStringField(getReplyData(await freshMount.request('read', 'cert/crl')), 'certificate');
      const root = getStringField(freshMount.root, 'certificate');
      expect(await new x509.X509Crl(crl).verify({ publicKey: new x509.X509Certificate(root) })).toBe(true);
      if (!hasOpenssl) skip('openssl is not installed');
      const files = {
        'r.pem': root,
        'c.pem': crl,
        'good.pem': getStringField(good, 'certificate'),
        'bad.pem': getStringField(bad, 'certificate'),
      };
      expect(runOpenssl(['crl', '-in', 'c.pem', '-noout', '-CAfile', 'r.pem'], files).output).toContain('verify OK');
      const check = (name: string): string =>
        runOpenssl(
          [
            'verify',
            '-x509_strict',
            '-crl_check',
            '-attime',
            String(freshMount.nowMs() / 1000),
            '-CRLfile',
            'c.pem',
            '-CAfile',
            'r.pem',
            name,
          ],
          files,
        ).output;
      expect(check('good.pem')).toContain('good.pem: OK');
      expect(check('bad.pem')).toContain('certificate revoked');
    },
  );

  test.each([false, true])('has a higher number and date after a rollback (auto_rebuild: %s)', async (auto_rebuild) => {
    await mount.request('write', 'config/crl', { auto_rebuild });
    const saved = mount.state.readable.get(crlConfigKey) ?? expect.unreachable();
    mount.advance(1_000);
    await mount.request('read', 'crl/rotate');
    const lost = await fetchCrl(mount);
    mount.advance(1_000);
    mount.state.transact(1, (state) => state.put(crlConfigKey, saved));
    mount.markRollback();
    const current = await fetchCrl(mount);
    expect(getCrlNumber(current)).toBeGreaterThan(getCrlNumber(lost));
    expect(getCrlNumber(current)).toBeLessThan(2n ** 159n);
    expect(current.thisUpdate.getTime()).toBeGreaterThan(lost.thisUpdate.getTime());
  });

  test('lists a revocation that reuses the sequence number of one that was rolled back', async () => {
    const id = String(mount.root['issuer_id']);
    const first = await issueAndRevoke(mount);
    const listKeys = () => mount.state.readable.keys({ prefix: '', limit: 1_000 });
    const saved = await listKeys();
    await issueAndRevoke(mount);
    await fetchCrl(mount);
    const lost = (await listKeys()).filter((key) => !saved.includes(key));
    mount.state.transact(99, (state) => {
      for (const key of lost) state.delete(key);
      state.put(revocationCountKey(id), encodeCounter(1));
    });
    mount.markRollback();
    const second = await issueAndRevoke(mount);
    expect(serials(await fetchCrl(mount))).toEqual([first, second].sort());
  });

  test('has a number that grows with each revocation, setting, rotation and minute', async () => {
    const numbers: bigint[] = [];
    const recordNumber = async (): Promise<void> => void numbers.push(getCrlNumber(await fetchCrl(mount)));
    await recordNumber();
    await issueAndRevoke(mount);
    await recordNumber();
    mount.advance(60_000);
    await recordNumber();
    await mount.request('write', 'config/crl', { expiry: '24h' });
    await recordNumber();
    await mount.request('read', 'crl/rotate');
    await recordNumber();
    await issueAndRevoke(mount);
    await recordNumber();
    mount.advance(3 * 86_400_000);
    await recordNumber();
    expect(numbers).toEqual([...numbers].sort((a, b) => (a < b ? -1 : 1)));
    expect(new Set(numbers).size).toBe(numbers.length);
  });

  test('is not signed again while nothing has changed', async () => {
    await issueAndRevoke(mount);
    const first = await mount.request('read', 'crl');
    mount.advance(5_000);
    expect((await mount.request('read', 'crl')).raw?.body).toBe(first.raw?.body);
    mount.advance(60_000);
    expect((await mount.request('read', 'crl')).raw?.body).not.toBe(first.raw?.body);
  });

  test('is never dated in the future, and has the configured expiry', async () => {
    mount.advance(90_000);
    await issueAndRevoke(mount);
    const crl = await fetchCrl(mount);
    expect(crl.thisUpdate.getTime()).toBe(mount.nowMs());
    expect(crl.nextUpdate?.getTime()).toBe(mount.nowMs() + 72 * 3_600_000);
    mount.advance(89_000);
    expect((await fetchCrl(mount)).thisUpdate.getTime()).toBeLessThanOrEqual(mount.nowMs());
    await mount.request('write', 'config/crl', { expiry: '5m' });
    const short = await fetchCrl(mount);
    expect((short.nextUpdate?.getTime() ?? 0) - short.thisUpdate.getTime()).toBe(300_000);
  });

  test('drops a certificate only after listing it beyond its expiry', async () => {
    await mount.request('write', 'config/crl', { expiry: '1h' });
    const one = await issueAndRevoke(mount, '2h');
    const later = await issueAndRevoke(mount, '24h');
    mount.advance(2 * 3_600_000);
    expect(serials(await fetchCrl(mount))).toEqual([one, later].sort());
    mount.advance(3_600_000 + 60_000);
    expect(serials(await fetchCrl(mount))).toEqual([later]);
    expect((await mount.request('list', 'certs/revoked')).data?.['keys']).toHaveLength(2);
  });

  test('lists only its own issuer’s revocations', async () => {
    await mount.request('write', 'root/generate/internal', {
      common_name: 'Other',
      key_type: 'ec',
      issuer_name: 'other',
      ttl: '720h',
    });
    const one = await issueAndRevoke(mount);
    expect(serials(await fetchCrl(mount, 'issuer/other/crl/der'))).toEqual([]);
    expect(serials(await fetchCrl(mount))).toEqual([one]);
  });

  test('includes every acknowledged revocation under concurrent reads and writes', async () => {
    const acknowledged: string[] = [];
    const read = async (): Promise<void> => {
      const before = [...acknowledged];
      const listed = new Set(serials(await fetchCrl(mount)));
      expect(before.filter((serial) => !listed.has(serial))).toEqual([]);
    };
    for (let round = 0; round < 20; round++) {
      const revoking = issueAndRevoke(mount).then((serial) => acknowledged.push(serial));
      await Promise.all([read(), read(), revoking, read()]);
    }
    expect(serials(await fetchCrl(mount))).toEqual(acknowledged.sort());
  });

  test('handles a thousand revocations', async () => {
    const all: string[] = [];
    for (let i = 0; i < 1000; i++) all.push(await issueAndRevoke(mount));
    const start = readOwnThreadCpuMs();
    const body = (await mount.request('read', 'crl')).raw?.body;
    const first = readOwnThreadCpuMs() - start;
    expect(serials(new x509.X509Crl(Buffer.from(body ?? [])))).toEqual(all.sort());
    await issueAndRevoke(mount);
    expect((await fetchCrl(mount)).entries).toHaveLength(1001);
    expect(first).toBeLessThan(2000);
  });

  test('fails only above the entry limit', async () => {
    const id = String(mount.root['issuer_id']);
    await issueAndRevoke(mount);
    await issueAndRevoke(mount);
    await expect(new CrlEntryCache(2).catchUp(mount.call(), id, 2)).resolves.toBeUndefined();
    await expect(new CrlEntryCache(1).catchUp(mount.call(), id, 2)).rejects.toThrow('more than 1 revoked certificates');
  });

  test('reflects the restored state after a rollback', async () => {
    const id = String(mount.root['issuer_id']);
    const one = await issueAndRevoke(mount);
    const two = await issueAndRevoke(mount);
    expect(serials(await fetchCrl(mount))).toEqual([one, two].sort());
    mount.state.transact(99, (state) => state.put(revocationCountKey(id), encodeCounter(1)));
    expect(serials(await fetchCrl(mount))).toEqual([one]);
  });
});

describe('with auto_rebuild', () => {
  const advanceMinutes = (count: number): void => mount.advance(count * 60_000);
  beforeEach(async () => {
    await mount.request('write', 'config/crl', {
      expiry: '24h',
      auto_rebuild: true,
      auto_rebuild_grace_period: '12h',
      enable_delta: true,
      delta_rebuild_interval: '15m',
    });
    advanceMinutes(1);
  });

  test('the complete CRL is unchanged and the delta CRL lists new revocations', async () => {
    const before = await fetchCrl(mount);
    const one = await issueAndRevoke(mount);
    advanceMinutes(15);
    expect(serials(await fetchCrl(mount))).toEqual([]);
    expect(getCrlNumber(await fetchCrl(mount))).toBe(getCrlNumber(before));
    const delta = await fetchCrl(mount, 'crl/delta');
    expect(serials(delta)).toEqual([one]);
    expect(delta.getExtension('2.5.29.27')).toMatchObject({ critical: true });
    const base = Buffer.from(delta.getExtension('2.5.29.27')?.value ?? new ArrayBuffer(0)).subarray(2);
    expect(BigInt(`0x${base.toString('hex')}`)).toBe(getCrlNumber(before));
    expect(getCrlNumber(delta)).toBeGreaterThan(getCrlNumber(before));
    advanceMinutes(12 * 60);
    expect(serials(await fetchCrl(mount))).toEqual([one]);
    expect(serials(await fetchCrl(mount, 'crl/delta'))).toEqual([]);
  });

  test('crl/rotate rebuilds the CRL immediately', async () => {
    const one = await issueAndRevoke(mount);
    await mount.request('read', 'crl/rotate');
    expect(serials(await fetchCrl(mount))).toEqual([one]);
    expect(serials(await fetchCrl(mount, 'crl/delta'))).toEqual([]);
  });

  test('the CRL is rebuilt before it expires', async () => {
    for (let hour = 0; hour < 40; hour++) {
      advanceMinutes(60);
      expect((await fetchCrl(mount)).nextUpdate?.getTime()).toBeGreaterThanOrEqual(mount.nowMs() + 12 * 3600_000);
    }
  });
});

describe('the CA certificate', () => {
  test('is the same on every endpoint', async () => {
    const root = new X509Certificate(getStringField(mount.root, 'certificate'));
    const body = async (path: string): Promise<Buffer> =>
      Buffer.from((await mount.request('read', path)).raw?.body ?? []);
    const id = String(mount.root['issuer_id']);
    for (const path of ['ca', `issuer/${id}/der`]) expect((await body(path)).equals(root.raw)).toBe(true);
    const pem = getStringField(mount.root, 'certificate');
    for (const path of ['ca/pem', 'ca_chain']) expect((await body(path)).toString()).toBe(pem);
    expect((await body(`issuer/${id}/pem`)).toString()).toBe(`${pem}\n`);
    for (const path of ['cert/ca', 'cert/ca_chain', `issuer/${id}/json`, `issuer/${id}`, 'issuer/default'])
      expect((await mount.request('read', path)).data?.['certificate']).toBe(
        path.startsWith('cert') ? pem : `${pem}\n`,
      );
  });
});
