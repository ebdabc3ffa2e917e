import { parseArgs } from 'node:util';
import { runDatabaseChaos } from './run-account-chaos.ts';

const usage = `usage: npm run test:system -- chaos database [--kills N] [--seed N] [--keep]

  --kills 20    number of times to kill or pause a node (usually the leader) or a database, while clients lease users of a
                real PostgreSQL, MariaDB and Redis
  --seed N      seed for the choice of nodes and timing; default: random, and printed
  --keep        keep the cluster's directory and logs
`;

/** Runs `npm run test:system -- chaos database` and returns the exit code. */
export async function runDatabaseChaosCommand(args: readonly string[]): Promise<number> {
  const options = readOptions(args);
  if (typeof options === 'string') {
    process.stderr.write(`chaos: ${options}\n\n${usage}`);
    return 2;
  }
  const startedMs = performance.now();
  const report = (line: string): void =>
    console.log(`[${((performance.now() - startedMs) / 1000).toFixed(1).padStart(6)} s] ${line}`);
  report(`seed ${options.seed}`);
  const { rows, violations } = await runDatabaseChaos(options, report);
  console.log('');
  for (const [name, value] of rows) console.log(`  ${name.padEnd(20)}${value}`);
  console.log('');
  for (const violation of violations.slice(0, 20)) console.log(`FAILED: ${violation}`);
  console.log(
    violations.length === 0
      ? 'The database accounts match the live leases, and every account can log in.'
      : `${violations.length} violations, seed ${options.seed}`,
  );
  return violations.length === 0 ? 0 : 1;
}

function readOptions(args: readonly string[]): { kills: number; seed: number; keep: boolean } | string {
  try {
    const { values } = parseArgs({
      args: [...args],
      options: { kills: { type: 'string' }, seed: { type: 'string' }, keep: { type: 'boolean' } },
    });
    const kills = Number(values.kills ?? 20);
    const seed = Number(values.seed ?? Date.now() % 2 ** 31);
    if (!Number.isSafeInteger(kills) || kills < 1 || kills > 100_000) return '--kills must be from 1 to 100000';
    if (!Number.isSafeInteger(seed) || seed < 0) return '--seed must be a whole number, not negative';
    return { kills, seed, keep: values.keep === true };
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
