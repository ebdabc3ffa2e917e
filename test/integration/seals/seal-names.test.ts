import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Secret } from '@lockstep/contract/secret';
import { startTestNode, TestCluster } from '../../support/cluster/test-cluster.ts';
import type { ConfiguredSeal } from '@lockstep/seal/seal-kind';
import { createSealsSchema } from '@lockstep/server/features/seals/seal-config';
import { expect, onTestFinished, test } from 'vitest';
import { createTemporaryFolder } from '../../support/temporary-folder.ts';

const folder = createTemporaryFolder('lockstep-seal-names-').path;
for (const name of ['east', 'west']) writeFileSync(join(folder, name), randomBytes(32), { mode: 0o600 });
const schema = createSealsSchema({ file: join(folder, 'node.json'), env: {}, isDev: true, dataDirectory: folder });
const configure = (name: string, key_file = name): readonly ConfiguredSeal[] =>
  schema.parse({ type: 'static', name, key_file });

test('a named static seal replaces the one that an earlier build recorded as "static"', async () => {
  const seals = [...configure('static', 'east')];
  const node = await startTestNode({ change: (config) => ({ ...config, seals }) });
  onTestFinished(() => node.close());
  const restart = async (...names: readonly string[]): Promise<void> => {
    await node.stop();
    seals.splice(0, Infinity, ...names.flatMap((name) => configure(name)));
    await node.start();
  };
  const change = async (method: string, name: string): Promise<void> => {
    const { status, text } = await node.call(method, `sys/seals/${name}`);
    expect(status, text).toBeLessThan(300);
  };
  await restart('east', 'west');
  // A removal wraps a new root key with the remaining seal.
  await change('PUT', 'west');
  await change('DELETE', 'west');
  await restart('east', 'west');
  await change('PUT', 'east');
  await change('PUT', 'west');
  await change('DELETE', 'static');
  await restart('west');
  expect((await node.call('GET', 'sys/seals')).body['data']).toMatchObject({ keys: ['west', 'east'] });
});

test('automatic initialization does not retry invalid seals', async () => {
  const seals = [...configure('east'), ...configure('east')];
  await using cluster = await TestCluster.create({ isInProcess: true, change: (config) => ({ ...config, seals }) });
  await cluster.open();
  await expect(cluster.first.server.initialize(Secret.fromText(`hvs.${'a'.repeat(24)}`))).rejects.toThrow(
    'different names',
  );
});
