import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';

// The plugin blocks for 12 s while it loads. The process that has created an account crashes when it must drop one.
const source = `Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 12_000);
let hasCreated = false;
export const plugin = {
  verify: () => undefined,
  listUsers: () => [],
  createUser: () => { hasCreated = true; },
  dropUser: () => { if (hasCreated) process.exit(3); },
};`;

test('logs the crash of a database plugin that starts slowly, restarts it once, and revokes its lease', async () => {
  const folder = createTemporaryFolder('lockstep-slow-plugin-');
  onTestFinished(folder.remove);
  const path = join(folder.path, 'slow.js');
  writeFileSync(path, source);
  const settings = { database_plugins: [{ name: 'slow', path, sha256: hash('sha256', source) }] };
  const node = await startTestNode({ settings });
  onTestFinished(() => node.close());
  await node.data('POST', 'sys/mounts/database', { type: 'database' });
  await node.data('POST', 'database/config/db', { plugin_name: 'slow', allowed_roles: '*' });
  await node.data('POST', 'database/roles/app', { db_name: 'db', creation_statements: 'any', default_ttl: '1h' });
  await node.data('GET', 'database/creds/app');
  const listLeases = async (): Promise<number> =>
    (await node.call('GET', 'sys/leases/lookup/database/creds/app?list=true')).status;
  expect(await listLeases()).toBe(200);
  node.advance(3_600_000);
  await expect.poll(listLeases).toBe(404);
  expect(node.logged.match(/"level":"warn".*"event":"plugin-failed".*/g)).toEqual([
    expect.stringMatching(/"plugin":"slow".*exit code 3/),
  ]);
  expect(node.logged).toMatch(/"level":"warn".*"event":"lease-revocation-failed","mount":"database\/"/);
});
