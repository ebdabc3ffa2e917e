// `npm run test:system -- large-state` and `low-space` run backups, joins, repairs and restores on small volumes.
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { BenchmarkArgs } from '../../support/benchmark-args.ts';
import { runLargeState } from './run-large-state.ts';
import { runLowSpace } from './run-low-space.ts';
import { MiB } from './seeded-cluster.ts';

const usage = `usage: npm run test:system -- large-state [--size MIB] [--outage SECONDS] [--cache FOLDER]
       npm run test:system -- low-space

  --size 1024      size of the state, in MiB. Each of four nodes gets a volume of four times this size
  --outage 60      time for which a follower is stopped, in seconds
  --cache FOLDER   keep the initial state in FOLDER, and reuse it in later runs of the same size

The volumes are mounted in a private mount namespace, which needs Linux, and root or user namespaces. They are in memory,
except that root gets ext4 volumes in $TMPDIR from 128 MiB of state.
`;

function fail(message: string): never {
  process.stderr.write(`${message}\n\n${usage}`);
  process.exit(2);
}

function readArguments() {
  try {
    const text = { type: 'string' } as const;
    const flag = { type: 'boolean' } as const;
    const { values } = parseArgs({
      options: { size: text, outage: text, cache: text, 'low-space': flag, unshared: flag, help: flag },
    });
    const args = new BenchmarkArgs(values);
    for (const name of ['size', 'outage', 'cache']) args.requireAtMostOne(['low-space', name]);
    return {
      ...values,
      stateBytes: args.count('size', 1024, 1024 * 1024) * MiB,
      outageMs: args.count('outage', 60, 3_600) * 1_000,
    };
  } catch (error) {
    return fail(error instanceof Error ? error.message : String(error));
  }
}

/** Replaces this process with itself in a new mount namespace, so that no mount outlives it. */
function enterMountNamespace(): void {
  const unshare = ['--mount', ...(process.getuid?.() === 0 ? [] : ['--map-root-user'])];
  const { status, stderr, error } = spawnSync('unshare', [...unshare, 'true'], { encoding: 'utf8' });
  if (status !== 0 || process.execve === undefined)
    fail(`cannot create a mount namespace: ${error?.message ?? stderr}`);
  process.execve('/usr/bin/env', ['env', 'unshare', ...unshare, ...process.argv, '--unshared'], process.env);
}

const { stateBytes, outageMs, cache, ...flags } = readArguments();
if (flags.help === true) {
  process.stdout.write(usage);
  process.exit(0);
}
if (flags.unshared !== true) enterMountNamespace();
const report = (line: string): void => console.log(`[${(performance.now() / 1000).toFixed(1).padStart(5)} s] ${line}`);
try {
  if (flags['low-space'] === true) await runLowSpace(report);
  else await runLargeState({ stateBytes, outageMs, cache, report });
} catch (error) {
  console.error('FAILED:', error);
  process.exitCode = 1;
}
