// `npm run demo` starts three nodes, issues certificates and PostgreSQL users, kills the leader, and verifies that no
// write was lost and no user was leaked.
import { parseArgs } from 'node:util';
import { runDemo } from './run-demo.ts';

const usage = `usage: npm run demo -- [--rounds N] [--seed N] [--sabotage ack-before-quorum]

  --rounds 1    number of consecutive leader kills
  --seed N      seed for the timing of the kills; by default a new one, which is printed
  --sabotage ack-before-quorum
                run a build of the node that acknowledges before a quorum has the write: the demo must fail
`;

function fail(message: string): never {
  console.error(`demo: ${message}\n\n${usage}`);
  process.exit(2);
}

function readArguments(): {
  rounds?: string | undefined;
  seed?: string | undefined;
  sabotage?: string | undefined;
  help?: boolean | undefined;
} {
  try {
    return parseArgs({
      options: {
        rounds: { type: 'string' },
        seed: { type: 'string' },
        sabotage: { type: 'string' },
        help: { type: 'boolean', short: 'h' },
      },
    }).values;
  } catch (error) {
    return fail(error instanceof Error ? error.message : String(error));
  }
}

const values = readArguments();
if (values.help === true) {
  console.log(usage);
  process.exit(0);
}
if (values.sabotage !== undefined && values.sabotage !== 'ack-before-quorum')
  fail(`unknown sabotage "${values.sabotage}"`);
const rounds = Number(values.rounds ?? 1);
if (!Number.isSafeInteger(rounds) || rounds < 1 || rounds > 1000)
  fail('--rounds must be a whole number from 1 to 1000');
const seed = Number(values.seed ?? Date.now() % 2 ** 31);
if (!Number.isSafeInteger(seed) || seed < 0) fail('--seed must be a non-negative integer');

const startedMs = performance.now();
const report = (line: string): void =>
  console.log(`[${((performance.now() - startedMs) / 1000).toFixed(1).padStart(5)} s] ${line}`);
report(`seed ${seed}`);
const result = await runDemo({ rounds, seed, sabotage: values.sabotage !== undefined }, report).catch(
  (error: unknown) => {
    // Exit with 2 if the demo cannot run. Status 1 means that the cluster failed a check.
    console.error(`demo: ${error instanceof Error ? error.message : String(error)}`);
    return process.exit(2);
  },
);
const width = Math.max(...result.rows.map(([name]) => name.length));
console.log(`\n${result.rows.map(([name, value]) => `  ${name.padEnd(width)}  ${value}`).join('\n')}\n`);
for (const failure of result.failures) console.log(`FAILED: ${failure}`);
console.log(`${result.lost} lost`);
process.exit(result.failures.length === 0 ? 0 : 1);
