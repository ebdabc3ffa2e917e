import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { expect, test } from 'vitest';
import { createTerminal, runCli } from '../run-cli.fixture.ts';

const folder = join(import.meta.dirname, '../../../../test/integration/snapshots/testdata/rc.1');
const { share } = JSON.parse(readFileSync(join(folder, 'keys.json'), 'utf8'));

test('checks the services in a snapshot of 0.1.0-rc.1 that only key shares decrypt', async () => {
  await using cluster = await TestCluster.start({ isInProcess: true });
  const environment = { LOCKSTEP_ADDR: cluster.first.http, LOCKSTEP_TOKEN: cluster.rootToken };
  const terminal = { ...createTerminal(cluster.directory, environment), readStdin: async () => `${share}\n` };
  const restore = (name: string) =>
    runCli(['snapshot', 'restore', '--force', '--verify', join(folder, name)], terminal);
  expect(await restore('edited-shares.snap')).toMatchObject({
    code: 1,
    err: expect.stringContaining('acme/sys/services/shop-free is suspended'),
  });
  expect(await restore('plain-shares.snap')).toMatchObject({ code: 0 });
});
