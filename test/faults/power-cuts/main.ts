// `npm run test:system -- power-cuts` discards unsynced data on all nodes at once and checks that no acknowledged write
// is lost.
import { parseArgs } from 'node:util';
import { writeReport } from '../write-report.ts';
import { getFsyncShimUnavailableReason } from './compile-shim.ts';
import { runPowerCuts } from './run-power-cuts.ts';

const usage = `usage: npm run test:system -- power-cuts [--cuts N] [--seed N] [--nodes 3] [--sabotage no-fsync|late-fsync] [--keep]
                             [--json FILE]

  --cuts 100    number of simulated power cuts under load
  --seed N      seed for the timing and the loss of unsynced data; default: random, and printed
  --nodes 3     number of nodes
  --sabotage no-fsync|late-fsync
                skip the log's fsync, or delay it until after the response; the run must then fail
  --keep        keep the cluster's directory and logs
  --json FILE   also write the result to FILE

Needs Linux and a C compiler (cc): syncs are watched by a library that is preloaded into the nodes.
`;

function fail(message: string): never {
  process.stderr.write(`power-cuts: ${message}\n\n${usage}`);
  process.exit(2);
}

function readArguments(): { readonly [name: string]: string | boolean | undefined } {
  try {
    return parseArgs({
      options: {
        cuts: { type: 'string' },
        seed: { type: 'string' },
        nodes: { type: 'string' },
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

function parseCount(name: string, text: string, range: { readonly min: number; readonly max: number }): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < range.min || value > range.max)
    fail(`--${name} must be a whole number from ${range.min} to ${range.max}`);
  return value;
}

function parseSabotage(name: string | boolean | undefined): 'no-fsync' | 'late-fsync' | undefined {
  if (name === undefined || name === 'no-fsync' || name === 'late-fsync') return name;
  return fail(`unknown sabotage ${name}`);
}

const values = readArguments();
if (values['help'] === true) {
  process.stdout.write(usage);
  process.exit(0);
}
const cuts = parseCount('cuts', String(values['cuts'] ?? 100), { min: 1, max: 100_000 });
const nodes = parseCount('nodes', String(values['nodes'] ?? 3), { min: 1, max: 7 });
const seed = parseCount('seed', String(values['seed'] ?? Date.now() % 2 ** 31), {
  min: 0,
  max: Number.MAX_SAFE_INTEGER,
});
const sabotage = parseSabotage(values['sabotage']);
const reason = getFsyncShimUnavailableReason();
if (reason !== undefined) fail(reason);

const startedMs = performance.now();
const report = (line: string): void =>
  console.log(`[${((performance.now() - startedMs) / 1000).toFixed(1).padStart(6)} s] ${line}`);
report(`seed ${seed}`);
const keep = values['keep'] === true;
const options = { cuts, seed, nodes, sabotage, keep };
const { rows, violations } = await runPowerCuts(options, report);
const width = Math.max(...rows.map(([name]) => name.length));
console.log(`\n${rows.map(([name, value]) => `  ${name.padEnd(width)}  ${value}`).join('\n')}\n`);
for (const violation of violations.slice(0, 20)) console.log(`FAILED: ${violation}`);
console.log(`${violations.length} violations, seed ${seed}`);
const json = values['json'];
if (typeof json === 'string')
  writeReport(json, { run: 'power-cuts', options: { nodes, cuts, seed }, rows, violations });
process.exit(violations.length === 0 ? 0 : 1);
