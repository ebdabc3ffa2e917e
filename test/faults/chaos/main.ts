// `npm run test:system -- chaos` runs node processes under load, injects faults, and verifies every acknowledged
// result.
import { parseArgs } from 'node:util';
import { runDatabaseChaosCommand } from '../database/account-chaos-command.ts';
import { runLoginChaosCommand } from '../logins/login-chaos-command.ts';
import { runChaos } from './run-chaos.ts';
import { writeReport } from '../write-report.ts';
import { isInjectedBugName, injectedBugModules } from './sabotages.ts';

const usage = `usage: npm run test:system -- chaos [--minutes M] [--seed N] [--nodes 3|5] [--workers N] [--only TEXT] [--sabotage NAME] [--keep] [--json FILE]
       npm run test:system -- chaos database [--kills N] [--seed N] [--keep]
       npm run test:system -- chaos services [--services N] [--per-second N] [--seed N] [--keep]

  --minutes 3   minimum duration of fault injection; every kind of fault occurs at least once
  --seed N      seed for the faults and their timing; default: random, and printed
  --nodes 3     number of nodes
  --workers 0   number of request workers in each node
  --only TEXT   only faults whose names contain it
  --sabotage NAME
                inject a bug that the run must detect: ${Object.keys(injectedBugModules).join(', ')}
  --keep        keep the cluster's directory and logs
  --json FILE   also write the result to FILE
`;

function fail(message: string): never {
  process.stderr.write(`chaos: ${message}\n\n${usage}`);
  process.exit(2);
}

function readArguments(): { readonly [name: string]: string | boolean | undefined } {
  try {
    return parseArgs({
      options: {
        minutes: { type: 'string' },
        seed: { type: 'string' },
        nodes: { type: 'string' },
        only: { type: 'string' },
        sabotage: { type: 'string' },
        keep: { type: 'boolean' },
        json: { type: 'string' },
        help: { type: 'boolean', short: 'h' },
      },
    }).values;
  } catch (error) {
    return fail(error instanceof Error ? error.message : String(error));
  }
}

// Database accounts and service logins have separate subcommands.
if (process.argv[2] === 'database') process.exit(await runDatabaseChaosCommand(process.argv.slice(3)));
if (process.argv[2] === 'services') process.exit(await runLoginChaosCommand(process.argv.slice(3)));
const values = readArguments();
if (values['help'] === true) {
  process.stdout.write(usage);
  process.exit(0);
}
const minutes = Number(values['minutes'] ?? 3);
if (!(minutes > 0 && minutes <= 24 * 60)) fail('--minutes must be a number above 0, at most 1440');
const seed = Number(values['seed'] ?? Date.now() % 2 ** 31);
if (!Number.isSafeInteger(seed) || seed < 0) fail('--seed must be a whole number, not negative');
const nodes = Number(values['nodes'] ?? 3);
if (nodes !== 3 && nodes !== 5) fail('--nodes must be 3 or 5');
const only = typeof values['only'] === 'string' ? values['only'] : undefined;
const sabotage = values['sabotage'];
if (sabotage !== undefined && !isInjectedBugName(sabotage)) fail(`unknown sabotage ${sabotage}`);

const startedMs = performance.now();
const report = (line: string): void =>
  console.log(`[${((performance.now() - startedMs) / 1000).toFixed(1).padStart(6)} s] ${line}`);
report(`seed ${seed}`);
const keep = values['keep'] === true;
const result = await runChaos({ minutes, seed, nodes, only, sabotage, keep }, report);
const width = Math.max(...result.faults.map(({ name }) => name.length));
console.log(`\n  ${'fault'.padEnd(width)}  injected  shown`);
for (const { name, injected, shown, unavailable } of result.faults)
  console.log(
    `  ${name.padEnd(width)}${String(injected).padStart(10)}${String(shown).padStart(7)}${unavailable === undefined ? '' : `  (${unavailable})`}`,
  );
console.log('');
for (const [name, value] of result.rows) console.log(`  ${name.padEnd(width)}  ${value}`);
console.log('');
for (const violation of result.violations.slice(0, 20)) console.log(`FAILED: ${violation}`);
console.log(`${result.violations.length} violations, seed ${seed}`);
const json = values['json'];
if (typeof json === 'string') {
  const faults = result.faults.filter(({ unavailable }) => unavailable === undefined);
  writeReport(json, { run: 'chaos', options: { nodes, minutes, seed }, ...result, faults });
}
process.exit(result.violations.length === 0 ? 0 : 1);
