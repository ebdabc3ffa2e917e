// npm run test:system -- overload: checks that a node sheds load and keeps its leadership at three times its capacity.
import { parseArgs } from 'node:util';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { BenchmarkArgs, UsageError } from '../../support/benchmark-args.ts';
import { setUpPki } from '../../support/pki-cluster.ts';
import { buildLoadClient } from './load-client.ts';
import { type OverloadOptions, runOverload, workloads } from './run-overload.ts';

const usage = `usage: npm run test:system -- overload [--seconds 30] [--connections MODE] [--workload NAME]

  --seconds 30         duration of the overload in each mode
  --connections MODE   only one mode: reused (opened in advance), growing (more when none is idle) or new (one per request)
  --workload NAME      only one workload: certificates or reads

It needs Linux and Go. \`npm run bench -- aims overload\` compares the goodput and latency with their aims.
`;

try {
  const { values } = parseArgs({
    options: {
      seconds: { type: 'string' },
      connections: { type: 'string' },
      workload: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help === true) {
    process.stdout.write(usage);
    process.exit(0);
  }
  const modes = (['reused', 'growing', 'new'] as const).filter((mode) => (values.connections ?? mode) === mode);
  if (modes.length === 0) throw new UsageError('--connections must be reused, growing or new');
  const names = (['certificates', 'reads'] as const).filter((name) => (values.workload ?? name) === name);
  if (names.length === 0) throw new UsageError('--workload must be certificates or reads');
  const common = { seconds: new BenchmarkArgs(values).count('seconds', 30, 600), program: buildLoadClient() };
  const failures = await run(names.flatMap((workload) => modes.map((mode) => ({ ...common, workload, mode }))));
  for (const failure of failures) console.log(`FAILED: ${failure}`);
  process.exit(failures.length === 0 ? 0 : 1);
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  process.stderr.write(`overload: ${error.message}\n\n${usage}`);
  process.exit(2);
}

async function run(cases: readonly OverloadOptions[]): Promise<readonly string[]> {
  await using cluster = await TestCluster.start({ nodes: 3, hasTls: true, hasKv: true });
  await setUpPki(cluster);
  await (await cluster.waitForLeader()).data('POST', workloads.reads.path, { data: { password: 'example' } });
  const failures: string[] = [];
  for (const options of cases) failures.push(...(await runOverload(cluster, options, console.log)));
  return failures;
}
