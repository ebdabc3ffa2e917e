import type { Reply } from '@lockstep/contract/engine';
import { beforeEach, describe, expect, test } from 'vitest';
import {
  issue,
  type RawFields,
  getStringField,
  type TestPkiMount,
  createTestPkiMount,
  getReplyData,
  buildTestRoleFields,
} from '../pki-mount.fixture.ts';

let mount: TestPkiMount;
beforeEach(async () => {
  mount = await createTestPkiMount({ root: { ttl: '700h' } });
  await mount.request('write', 'roles/web.2', buildTestRoleFields({}));
});

const advanceHours = (count: number): void => mount.advance(count * 3600_000);

async function issueAndRevoke(fields: RawFields): Promise<string> {
  const serial = getStringField(await issue(mount, fields), 'serial_number');
  await mount.request('write', 'revoke', { serial_number: serial });
  return serial;
}

async function listKeys(path: string): Promise<unknown> {
  try {
    return (await mount.request('list', path)).data?.['keys'];
  } catch {
    return [];
  }
}

/** Runs a tidy operation to completion, as the leader would. */
async function runTidy(fields: RawFields): Promise<RawFields> {
  await mount.request('write', 'tidy', fields);
  return await finishTidy();
}
async function finishTidy(): Promise<RawFields> {
  for (let step = 0; step < 50; step++) {
    const status = getReplyData(await mount.request('read', 'tidy-status'));
    if (status['state'] !== 'Running') return status;
    await mount.runDue();
  }
  throw new Error('tidy did not finish');
}

describe('tidy', () => {
  test('deletes only certificates past the safety buffer, with their index entries', async () => {
    const size = mount.state.size;
    for (const path of ['issue/web', 'issue/web.2'])
      for (let at = 0; at < 3; at++) await issue(mount, { common_name: `a${at}.example.com`, ttl: '1h' }, path);
    await issueAndRevoke({ common_name: 'r.example.com', ttl: '1h' });
    const good = getStringField(await issue(mount, { common_name: 'good.example.com', ttl: '200h' }), 'serial_number');
    advanceHours(2);
    expect(await runTidy({ tidy_cert_store: true, safety_buffer: '2h' })).toMatchObject({
      cert_store_deleted_count: 0,
    });
    advanceHours(100);
    const first = await runTidy({ tidy_cert_store: true, page_size: 2 });
    expect(first).toMatchObject({ state: 'Finished', cert_store_deleted_count: 6, revoked_cert_deleted_count: 0 });
    const second = await runTidy({ tidy_revoked_certs: true });
    expect(second).toMatchObject({ cert_store_deleted_count: 0, revoked_cert_deleted_count: 1 });
    expect(await listKeys('certs')).toEqual([good, getStringField(mount.root, 'serial_number')].toSorted());
    expect(await listKeys('certs/revoked')).toEqual([]);
    // Six new storage entries remain: four for the unexpired certificate, one for the tidy status and one for the
    // revocation counter.
    expect(mount.state.size).toBe(size + 4 + 2);
  });

  test('retains a revoked certificate for one CRL lifetime after its expiry', async () => {
    await issueAndRevoke({ common_name: 'r.example.com', ttl: '1h' });
    advanceHours(72);
    const fields = { tidy_revoked_certs: true, revoked_safety_buffer: '1s' };
    expect(await runTidy(fields)).toMatchObject({ revoked_cert_deleted_count: 0 });
    advanceHours(2);
    expect(await runTidy(fields)).toMatchObject({ revoked_cert_deleted_count: 1 });
    // The CRL must remain readable after the entry is deleted.
    expect((await mount.request('read', 'crl')).raw?.body.length).toBeGreaterThan(0);
  });

  test('runs periodically with auto-tidy', async () => {
    await issue(mount, { common_name: 'a.example.com', ttl: '1h' });
    await mount.request('write', 'config/auto-tidy', {
      enabled: true,
      tidy_cert_store: true,
      interval_duration: '24h',
    });
    for (const [after, deleted] of [
      [24, 0],
      [24, 0],
      [48, 1],
    ] as const) {
      advanceHours(after);
      await mount.runDue();
      expect(await finishTidy()).toMatchObject({ state: 'Finished', cert_store_deleted_count: deleted });
    }
    await mount.request('write', 'config/auto-tidy', { enabled: false });
    advanceHours(1000);
    expect(await mount.runDue()).toEqual([]);
  });

  test('can be cancelled, and never runs twice at once', async () => {
    const write = async (path: string, fields: RawFields = {}): Promise<Reply> =>
      await mount.request('write', path, fields);
    expect((await write('tidy')).warnings?.[0]).toContain('no tidy operations were set');
    expect(await write('tidy', { tidy_cert_store: true })).toMatchObject({ http: { status: 202 } });
    expect((await write('tidy', { tidy_cert_store: true })).warnings?.[0]).toContain('already in progress');
    expect((await write('tidy-cancel')).data).toMatchObject({ state: 'Cancelled' });
    expect((await write('tidy-cancel')).warnings?.[0]).toContain('none is currently running');
    await mount.runDue();
    expect((await mount.request('read', 'tidy-status')).data).toMatchObject({ state: 'Cancelled' });
  });

  test('deletes expired issuers, but not the default one', async () => {
    const fields = { common_name: 'Short', issuer_name: 'short', key_type: 'ec', ttl: '1h' };
    await mount.request('write', 'root/generate/internal', fields);
    advanceHours(800);
    const request = { tidy_expired_issuers: true, issuer_safety_buffer: '1h' };
    expect(await runTidy(request)).toMatchObject({ issuers_deleted_count: 1 });
    expect(await listKeys('issuers')).toEqual([mount.root['issuer_id']]);
  });

  test.each<readonly [string, RawFields, string]>([
    ['tidy', { safety_buffer: 0 }, 'safety_buffer must be greater than zero'],
    ['tidy', { page_size: 0 }, 'page_size must be from 1'],
    ['config/auto-tidy', { enabled: true }, 'Auto-tidy enabled but no tidy operations were requested'],
    ['config/auto-tidy', { interval_duration: 1 }, 'interval_duration must be at least'],
  ])('rejects %s %o', async (path, fields, message) => {
    await expect(mount.request('write', path, fields)).rejects.toThrow(message);
  });
});
