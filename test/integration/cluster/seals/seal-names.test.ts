import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Secret } from '@lockstep/contract/secret';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { ConfiguredSeal } from '@lockstep/seal/seal-kind';
import { createSealsSchema } from '@lockstep/server/features/cluster/seals/seal-config';
import { expect, test } from 'vitest';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';

const folder = createTemporaryFolder('lockstep-seal-names-').path;
for (const name of ['east', 'west']) writeFileSync(join(folder, name), randomBytes(32), { mode: 0o600 });
const schema = createSealsSchema({ file: join(folder, 'node.json'), env: {}, isDev: true, dataDirectory: folder });
const configure = (name: string, key_file = name): readonly ConfiguredSeal[] =>
  schema.parse({ type: 'static', name, key_file });

test('automatic initialization does not retry invalid seals', async () => {
  const seals = [...configure('east'), ...configure('east')];
  await using cluster = await TestCluster.create({ isInProcess: true, change: (config) => ({ ...config, seals }) });
  await cluster.open();
  await expect(cluster.first.server.initialize(Secret.fromText(`hvs.${'a'.repeat(24)}`))).rejects.toThrow(
    'different names',
  );
});
