import { randomBytes } from 'node:crypto';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { expect, onTestFinished, test } from 'vitest';
import { database } from '../engine.ts';

const hourMs = 3_600_000;
// Nothing listens on this port, so a request that connects to the database fails.
const connection = {
  plugin_name: 'postgresql-database-plugin',
  connection_url: 'postgresql://{{username}}:{{password}}@127.0.0.1:1/shop',
  username: 'admin',
  password: 'root-1',
  allowed_roles: '*',
};

async function importRole(mount: EngineHarness, password: string, more = {}): Promise<unknown> {
  const role = { db_name: 'shop', username: 'billing', rotation_period: '1h', last_rotation_ms: mount.nowMs() };
  return (await mount.request('write', 'import/static-roles/billing', { ...role, password, ...more })).data;
}

async function createMount(): Promise<EngineHarness> {
  const mount = tryEngine(database, { random: randomBytes });
  onTestFinished(() => mount.close());
  await mount.request('write', 'import/config/shop', connection);
  await importRole(mount, 'first');
  return mount;
}

test('serves an imported password but never rotates it, even after its settings change', async () => {
  const mount = await createMount();
  await mount.request('write', 'static-roles/billing', { rotation_period: '5s' });
  await mount.request('write', 'config/shop', { rotation_period: '5s', verify_connection: false });
  mount.advance(10_000);
  expect(await mount.runDue()).toEqual([]);
  for (const path of ['rotate-role/billing', 'rotate-root/shop'])
    await expect(mount.request('write', path)).rejects.toThrow(/rotated by the source Vault/);
  expect(await mount.request('read', 'static-creds/billing')).toMatchObject({
    data: { password: 'first' },
    warnings: [expect.stringContaining('may have rotated')],
  });
});

test("follows the source's password until the take-over, and keeps its own afterwards", async () => {
  const mount = await createMount();
  expect([await importRole(mount, 'first'), await importRole(mount, 'second')]).toEqual([
    { changed: false },
    { changed: true },
  ]);
  await mount.request('write', 'import/take-over');
  expect(await importRole(mount, 'stale')).toHaveProperty('conflict');
  const { data } = await mount.request('write', 'import/config/shop', { ...connection, password: 'stale' });
  expect(data).toHaveProperty('conflict');
  expect((await mount.request('read', 'static-creds/billing')).data).toMatchObject({ password: 'second' });
  expect((await mount.request('read', 'static-roles/billing')).data).not.toHaveProperty('rotated_by_old_vault');
});

test('takes over only the named passwords, and starts an overdue rotation at once', async () => {
  const mount = await createMount();
  await importRole(mount, 'second', { last_rotation_ms: mount.nowMs() - 2 * hourMs });
  await mount.request('write', 'import/take-over', { static_roles: 'billing' });
  expect((await mount.request('read', 'config/shop')).data).toMatchObject({ rotated_by_old_vault: true });
  await expect(mount.runDue()).rejects.toMatchObject({ code: 'unavailable' });
});
