import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { isolateNetwork } from './isolate-network.ts';
import { runTask } from './run-task.ts';
import { repositoryRoot } from './source-tree.ts';
import { systemTests } from './ci/steps.ts';

// Keep the system test, and every Node.js process that it starts, on loopback.
const guard = new URL('./loopback-only.mjs', import.meta.url);
process.env['NODE_OPTIONS'] = `--import=${guard.href} ${process.env['NODE_OPTIONS'] ?? ''}`.trim();
// Always set the number of request workers, so that no test depends on the machine's CPUs.
process.env['LOCKSTEP_REQUEST_WORKERS'] = takeWorkersOption() ?? (process.env['LOCKSTEP_REQUEST_WORKERS'] || '0');
// Keep the nodes' logs of each system test until its next run.
const [, , name = ''] = process.argv;
if (systemTests[name]?.isIsolated === true) isolateNetwork();
const logs = join(repositoryRoot, 'dist', 'test-logs', `${name}-${process.env['LOCKSTEP_REQUEST_WORKERS']}-workers`);
if (Object.hasOwn(systemTests, name)) rmSync(logs, { recursive: true, force: true });
process.env['LOCKSTEP_TEST_LOGS'] = logs;
runTask(
  'test:system',
  systemTests,
  'Every test takes --workers N, the number of request workers in each node (default: 0).\n`.ci/run --list NAME` shows the programs and privileges that a test needs.',
);

/** Removes `--workers N` or `--workers=N` from the command line, and returns N. */
function takeWorkersOption(): string | undefined {
  const at = process.argv.findIndex((arg) => /^--workers(=|$)/.test(arg));
  if (at < 0) return undefined;
  const [option = ''] = process.argv.splice(at, 1);
  const [count = ''] = option === '--workers' ? process.argv.splice(at, 1) : option.split('=').slice(1);
  if (/^\d+$/.test(count)) return count;
  console.error('--workers must be a whole number');
  return process.exit(2);
}
