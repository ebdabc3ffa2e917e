import { parseArgs } from 'node:util';
import { runLoginChaos } from './run-login-chaos.ts';

const usage = `usage: npm run test:system -- chaos services [--services N] [--per-second N] [--seed N] [--keep]

  --services 3000   number of clients whose tokens are issued, renewed and revoked while nodes are killed or paused
  --per-second 50   number of clients that start each second
  --seed N          seed for the requests and faults; default: random, and printed
  --keep            keep the cluster's directory and logs
`;

/** Runs `npm run test:system -- chaos services` and returns the exit code. */
export async function runLoginChaosCommand(args: readonly string[]): Promise<number> {
  const options = readOptions(args);
  if (typeof options === 'string') {
    process.stderr.write(`chaos: ${options}\n\n${usage}`);
    return 2;
  }
  const startedMs = performance.now();
  const report = (line: string): void =>
    console.log(`[${((performance.now() - startedMs) / 1000).toFixed(1).padStart(6)} s] ${line}`);
  report(`seed ${options.seed}`);
  const { rows, violations } = await runLoginChaos(options, report);
  console.log('');
  for (const [name, value] of rows) console.log(`  ${name.padEnd(20)}${value}`);
  console.log('');
  for (const violation of violations.slice(0, 20)) console.log(`FAILED: ${violation}`);
  console.log(
    violations.length === 0
      ? 'No token or lease ended too early or too late.'
      : `${violations.length} violations, seed ${options.seed}`,
  );
  return violations.length === 0 ? 0 : 1;
}

interface Options {
  readonly services: number;
  readonly beginPerSecond: number;
  readonly seed: number;
  readonly keep: boolean;
}

function readOptions(args: readonly string[]): Options | string {
  try {
    const { values } = parseArgs({
      args: [...args],
      options: {
        services: { type: 'string' },
        'per-second': { type: 'string' },
        seed: { type: 'string' },
        keep: { type: 'boolean' },
      },
    });
    const services = Number(values.services ?? 3_000);
    const beginPerSecond = Number(values['per-second'] ?? 50);
    const seed = Number(values.seed ?? Date.now() % 2 ** 31);
    if (!Number.isSafeInteger(services) || services < 1 || services > 1_000_000)
      return '--services must be from 1 to 1000000';
    if (!(beginPerSecond > 0 && beginPerSecond <= 10_000)) return '--per-second must be above 0, at most 10000';
    if (!Number.isSafeInteger(seed) || seed < 0) return '--seed must be a whole number, not negative';
    return { services, beginPerSecond, seed, keep: values.keep === true };
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
