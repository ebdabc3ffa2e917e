import type { EngineHarness } from '@lockstep/contract/try-engine';
import { readCrl } from '@lockstep/x509/crl';
import { readOcspResponse, writeOcspRequest } from '@lockstep/x509/ocsp-client';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { pkiFacts } from '../facts.generated.ts';
import { crlShardCount } from '../limits.ts';
import { storedCrlEntriesMax } from './sign-stored-crls.ts';
import { externalOcspSignaturesPerMinuteMax } from './ocsp-cache.ts';
import { openssl } from '../openssl.fixture.ts';
import { getCrlShard } from '../revocation/revoked-shards.ts';
import { dayMs, issueLeaf, read, readIssuerId, TestNamespace, writeWebRole } from '../rotation/rotation.fixture.ts';

async function setUp(settings: { readonly [path: string]: object } = {}) {
  const namespace = new TestNamespace();
  const key = namespace.addExternalKey('hsm:a');
  const mount = await namespace.mountExternalRoot('hsm:a');
  for (const [path, fields] of Object.entries(settings)) await mount.request('write', path, { ...fields });
  await writeWebRole(mount, 30);
  const issue = async (): Promise<string> => (await issueLeaf(mount)).serial.replaceAll(':', '');
  const revoke = (serial: string) =>
    mount.request('write', 'revoke', { serial_number: serial.replace(/..(?=.)/g, '$&:') });
  const serial = await issue();
  await namespace.pass(1000);
  key.signCount = 0;
  return { namespace, key, mount, serial, issue, revoke };
}

const readRaw = async (mount: EngineHarness, path: string): Promise<Uint8Array> =>
  (await mount.request('read', path)).raw?.body ?? new Uint8Array(0);
const listRevoked = async (mount: EngineHarness, path = 'crl'): Promise<readonly string[]> =>
  readCrl(await readRaw(mount, path), 'crl').entries.map(({ serial }) => serial);

/** Returns the CRL number, and the base number of a delta CRL. */
async function readNumbers(mount: EngineHarness, path = 'crl'): Promise<readonly bigint[]> {
  const text = openssl('crl -inform der -in crl -noout -text', { crl: await readRaw(mount, path) });
  return [...text.matchAll(/CRL (?:Number|Indicator):.*\n\s*(\w+)/g)].map(([, number = '']) => BigInt(number));
}

describe('CRLs', () => {
  test('no read reaches the key, and an idle mount signs once in an eighth of the lifetime', async () => {
    const { namespace, key, mount } = await setUp();
    for (let hours = 0; hours < 26; hours++) {
      await namespace.pass(3600_000);
      for (const path of ['crl', 'crl/delta', 'issuer/default/crl/der']) await readRaw(mount, path);
    }
    expect(key.signCount).toBe(4);
  });

  test('records a revocation during an outage, and lists it within a minute of the end', async () => {
    const { namespace, key, mount, serial, revoke } = await setUp();
    key.failure = 'unavailable';
    await revoke(serial);
    for (let seconds = 0; seconds < 600; seconds++) await namespace.pass(1000);
    expect(key.signCount).toBeLessThan(20);
    expect(await listRevoked(mount)).toEqual([]);
    expect((await read(mount, 'rotation'))['external_key_problem']).toContain('cannot sign its CRL');
    key.failure = undefined;
    await namespace.pass(60_000);
    expect(await listRevoked(mount)).toEqual([serial]);
    expect(await read(mount, 'rotation')).toMatchObject({ external_key_problem: '' });
  });

  test('a revocation during a signature causes no conflict, and is listed next', async () => {
    const { namespace, mount, serial, issue, revoke } = await setUp();
    const second = await issue();
    await revoke(serial);
    const { sign } = namespace.externalKeys.get('hsm:a') ?? expect.unreachable();
    Object.assign(namespace.externalKeys.get('hsm:a') ?? {}, {
      sign: (...args: Parameters<typeof sign>) => revoke(second).then(() => sign(...args)),
    });
    await namespace.pass(1000);
    expect(await listRevoked(mount)).toEqual([serial]);
    await namespace.pass(1000);
    expect(await listRevoked(mount)).toEqual([serial, second]);
  });

  test('with auto_rebuild, the delta CRL lists a revocation and names the stored complete CRL', async () => {
    const { namespace, key, mount, serial, revoke } = await setUp({
      'config/crl': { auto_rebuild: true, enable_delta: true },
    });
    await namespace.pass(120_000);
    await revoke(serial);
    await namespace.pass(1000);
    expect([await listRevoked(mount), await listRevoked(mount, 'crl/delta'), key.signCount]).toEqual([[], [serial], 1]);
    const [complete = 0n] = await readNumbers(mount);
    const [delta, base] = await readNumbers(mount, 'crl/delta');
    expect(base).toBe(complete);
    expect(delta).toBeGreaterThan(complete);
    await namespace.pass(dayMs);
    expect([await listRevoked(mount), await listRevoked(mount, 'crl/delta')]).toEqual([[serial], []]);
  });

  const urls = { enable_templating: true, crl_distribution_points: 'http://localhost/{{issuer_id}}/{{crl_shard}}' };

  test('signs all shards in several runs, and only one after a revocation', async () => {
    const { namespace, key, mount, serial, revoke } = await setUp({ 'config/urls': urls });
    const getPath = (shard: number): string => `issuer/default/crl/shard/${shard}/der`;
    await expect(readRaw(mount, getPath(crlShardCount - 1))).rejects.toMatchObject({ code: 'unavailable' });
    for (let run = 0; run < 10; run++) await namespace.pass(1);
    expect(await listRevoked(mount, getPath(crlShardCount - 1))).toEqual([]);
    key.signCount = 0;
    await revoke(serial);
    await namespace.pass(1000);
    expect(await listRevoked(mount, getPath(getCrlShard(serial)))).toEqual([serial]);
    expect(key.signCount).toBe(3);
    await mount.request('write', 'config/rotation', { enabled: false });
    await mount.request('delete', 'root');
    expect(await mount.state.readable.keys({ prefix: 'signed-crl/', limit: 1 })).toEqual([]);
  });

  test('a stream of revocations does not keep a revocation out of the last shard', async () => {
    const { namespace, mount } = await setUp({ 'config/urls': urls });
    for (let run = 0; run < 10; run++) await namespace.pass(1);
    const common = { issuerId: await readIssuerId(mount), certificate: undefined, notAfterSeconds: 2 ** 32 };
    let next = 0x10_0000;
    const revokeInShard = (shard: number): string => {
      while (getCrlShard(next.toString(16)) !== shard) next += 1;
      const serial = (next++).toString(16);
      mount.record({ facts: [pkiFacts.encode({ ...common, type: 'certificateRevoked', serial })], reply: {} });
      return serial;
    };
    const serial = revokeInShard(crlShardCount - 1);
    for (let run = 0; run < 3; run++) {
      for (let shard = 0; shard < 20; shard++) revokeInShard(shard);
      await namespace.pass(1000);
    }
    expect(await listRevoked(mount, `issuer/default/crl/shard/${crlShardCount - 1}/der`)).toEqual([serial]);
  });

  test('a run with a slow key ends before the minute that a timer has', async () => {
    const { namespace, key } = await setUp({ 'config/urls': urls });
    const signMs = 9000;
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => key.signCount * signMs);
    onTestFinished(() => clock.mockRestore());
    await namespace.pass(1);
    expect(key.signCount).toBeGreaterThan(0);
    expect(key.signCount * signMs).toBeLessThan(50_000);
  });

  test('a client that read the CRL while the key was signing gets the new one', async () => {
    const { namespace, mount, serial, revoke } = await setUp();
    await revoke(serial);
    await namespace.pass(1000);
    const signedMs = namespace.nowMs;
    await namespace.pass(120_000);
    const readStatus = async (modifiedSinceMs: number): Promise<number | undefined> => {
      Object.assign(namespace.from, { modifiedSinceMs });
      return (await mount.request('read', 'crl')).http?.status;
    };
    expect([await readStatus(signedMs + 5000), await readStatus(namespace.nowMs)]).toEqual([200, 304]);
  });

  test('refuses to serve a CRL that is too large to store', async () => {
    const { namespace, mount } = await setUp();
    const revocation = {
      type: 'certificateRevoked',
      issuerId: await readIssuerId(mount),
      certificate: undefined,
    } as const;
    const facts = Array.from({ length: storedCrlEntriesMax + 1 }, (_, at) =>
      pkiFacts.encode({ ...revocation, serial: (0x10_0000 + at).toString(16), notAfterSeconds: 2 ** 32 }),
    );
    mount.record({ facts, reply: {} });
    await namespace.pass(1000);
    await expect(readRaw(mount, 'crl')).rejects.toThrow('maximum for an external key');
    expect((await read(mount, 'rotation'))['external_key_problem']).toContain('crl_shard');
    await mount.request('delete', 'roles/web');
    expect(await read(mount, 'rotation')).toMatchObject({ outage_budget: 0 });
  });

  test('after a rollback, a revocation is listed at once, with a number above those that were lost', async () => {
    const { namespace, mount, serial, revoke } = await setUp();
    mount.markRollback();
    // The time of the rollback precedes 12 bytes of other counters.
    const lowest = BigInt(mount.nowMs()) << 96n;
    await revoke(serial);
    await namespace.pass(1000);
    expect(await listRevoked(mount)).toEqual([serial]);
    expect((await readNumbers(mount))[0]).toBeGreaterThan(lowest);
  });

  test('after a rewind, signs a CRL that is valid now and has a higher number', async () => {
    const { namespace, mount } = await setUp();
    await namespace.jump(20 * dayMs);
    const [before = 0n] = await readNumbers(mount);
    await namespace.rewind(20 * dayMs);
    expect(readCrl(await readRaw(mount, 'crl'), 'crl').thisUpdateMs).toBeLessThanOrEqual(namespace.nowMs);
    expect((await readNumbers(mount))[0]).toBeGreaterThan(before);
  });
});

describe('OCSP', () => {
  async function query(mount: EngineHarness, serial: string): Promise<string> {
    const request = { issuer: parseCertificate(await readRaw(mount, 'ca'), 'issuer'), serial };
    const der = await readRaw(mount, `ocsp/${writeOcspRequest(request).toString('base64url')}`);
    // RFC 6960 §4.2.1.
    if (Buffer.from(der).toString('hex') === '30030a0103') return 'try-later';
    return readOcspResponse(der, request, { alsoTrusted: [], nowMs: mount.nowMs() }).status;
  }

  test('reuses a response until the status changes', async () => {
    const { key, mount, serial, revoke } = await setUp();
    expect(new Set(await Promise.all(Array.from({ length: 20 }, () => query(mount, serial))))).toEqual(
      new Set(['good']),
    );
    await revoke(serial);
    expect([await query(mount, serial), await query(mount, serial), key.signCount]).toEqual(['revoked', 'revoked', 2]);
  });

  test('made-up serial numbers cause a bounded number of signatures, and do not delay real ones', async () => {
    const { key, mount, serial } = await setUp();
    const statuses = new Set<string>();
    for (let at = 0; at < 200; at++) statuses.add(await query(mount, (0x1000 + at).toString(16)));
    expect([key.signCount, statuses.has('try-later')]).toEqual([externalOcspSignaturesPerMinuteMax.other, true]);
    expect(await query(mount, serial)).toBe('good');
  });

  test('in an outage, serves a response until it expires, but never for a revoked certificate', async () => {
    const { namespace, key, mount, serial, issue, revoke } = await setUp();
    const revoked = await issue();
    for (const one of [serial, revoked]) await query(mount, one);
    key.failure = 'unavailable';
    await revoke(revoked);
    await namespace.pass(11 * 3600_000);
    expect([await query(mount, serial), await query(mount, revoked)]).toEqual(['good', 'try-later']);
    await namespace.pass(3600_000);
    expect(await query(mount, serial)).toBe('try-later');
  });
});
