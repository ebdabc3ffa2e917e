// npm run test:system -- flood: checks that unauthenticated clients cannot starve peers or authenticated clients.
import { parseArgs } from 'node:util';
import { BenchmarkArgs, UsageError } from '../../support/benchmark-args.ts';
import { runFlood } from './run-flood.ts';

const usage = `usage: npm run test:system -- flood [--attackers 1000] [--seconds 60]

  --attackers 1000   each has seven connections: unfinished messages and bodies, silence, idle TLS, requests without a token
  --seconds 60       duration of the flood
`;

const startedMs = performance.now();
const report = (line: string): void =>
  console.log(`[${((performance.now() - startedMs) / 1000).toFixed(1).padStart(5)} s] ${line}`);

try {
  const { values } = parseArgs({
    options: { attackers: { type: 'string' }, seconds: { type: 'string' }, help: { type: 'boolean', short: 'h' } },
  });
  if (values.help === true) {
    process.stdout.write(usage);
    process.exit(0);
  }
  const args = new BenchmarkArgs(values);
  const attackers = args.count('attackers', 1_000, 10_000);
  const seconds = args.count('seconds', 60, 86_400);
  const failures = await runFlood({ attackers, seconds }, report);
  for (const failure of failures) console.log(`FAILED: ${failure}`);
  if (failures.length === 0) console.log('peers and authenticated clients were served throughout the flood');
  process.exit(failures.length === 0 ? 0 : 1);
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  process.stderr.write(`flood: ${error.message}\n\n${usage}`);
  process.exit(2);
}
