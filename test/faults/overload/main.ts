// npm run test:system -- overload: checks that a node sheds load and keeps its leadership at three times its capacity.
import { parseArgs } from 'node:util';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { BenchmarkArgs, UsageError } from '../../support/benchmark-args.ts';
import { setUpPki } from '../../support/pki-cluster.ts';
import type { ConnectionMode } from './connection-pool.ts';
import { runOverload } from './run-overload.ts';

const usage = `usage: npm run test:system -- overload [--seconds 30] [--connections MODE]

  --seconds 30         duration of the overload in each mode
  --connections MODE   only one mode: reused (opened in advance), growing (more when none is idle) or new (one per request)

It needs Linux. \`npm run bench -- aims overload\` compares the goodput and latency with their aims.
`;

try {
  const { values } = parseArgs({
    options: { seconds: { type: 'string' }, connections: { type: 'string' }, help: { type: 'boolean', short: 'h' } },
  });
  if (values.help === true) {
    process.stdout.write(usage);
    process.exit(0);
  }
  const modes = (['reused', 'growing', 'new'] as const).filter((mode) => (values.connections ?? mode) === mode);
  if (modes.length === 0) throw new UsageError('--connections must be reused, growing or new');
  const failures = await run(modes, new BenchmarkArgs(values).count('seconds', 30, 600));
  for (const failure of failures) console.log(`FAILED: ${failure}`);
  process.exit(failures.length === 0 ? 0 : 1);
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  process.stderr.write(`overload: ${error.message}\n\n${usage}`);
  process.exit(2);
}

async function run(modes: readonly ConnectionMode[], seconds: number): Promise<readonly string[]> {
  await using cluster = await TestCluster.start({ nodes: 3, hasTls: true, hasKv: true });
  await setUpPki(cluster);
  const failures: string[] = [];
  for (const mode of modes) failures.push(...(await runOverload(cluster, { mode, seconds }, console.log)));
  return failures;
}
