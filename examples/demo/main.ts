// `npm run demo` starts three nodes, issues certificates and PostgreSQL users, kills the leader, and verifies that no
// write was lost and no user was leaked. It exits with 1 if the cluster fails a check, and with 2 if it cannot finish.
import { parseArgs } from 'node:util';
import { type DemoOptions, runDemo } from './run-demo.ts';

const usage = `usage: npm run demo -- [--rounds N] [--sabotage ack-before-quorum]

  --rounds 1    number of consecutive leader kills
  --sabotage ack-before-quorum
                run a build of the node that acknowledges before a quorum has the write: the demo must fail
`;

const nextSteps = 'Next, follow docs/start/first-secret.md to start a node of your own.\n';

function parseOptions(): DemoOptions {
  const { values } = parseArgs({
    options: { rounds: { type: 'string' }, sabotage: { type: 'string' }, help: { type: 'boolean', short: 'h' } },
  });
  if (values.help === true) {
    console.log(usage);
    process.exit(0);
  }
  if (values.sabotage !== undefined && values.sabotage !== 'ack-before-quorum')
    throw new Error(`unknown sabotage "${values.sabotage}"\n\n${usage}`);
  const rounds = Number(values.rounds ?? 1);
  if (!Number.isSafeInteger(rounds) || rounds < 1 || rounds > 1000)
    throw new Error('--rounds must be a whole number from 1 to 1000');
  return { rounds, isSabotaged: values.sabotage !== undefined };
}

function report(line: string): void {
  console.log(`[${process.uptime().toFixed(1).padStart(5)} s] ${line}`);
}

// Run the exit handlers, which delete the cluster's files. The nodes and PostgreSQL stop with this process.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(2));
try {
  const { rows, failures, lost } = await runDemo(parseOptions(), report);
  const width = Math.max(...rows.map(([name]) => name.length));
  console.log(`\n${rows.map(([name, value]) => `  ${name.padEnd(width)}  ${value}\n`).join('')}`);
  console.log(failures.length === 0 ? nextSteps : failures.map((failure) => `FAILED: ${failure}`).join('\n'));
  console.log(`${lost} lost`);
  process.exit(failures.length === 0 ? 0 : 1);
} catch (error) {
  console.error(`demo: ${error instanceof Error ? error.message : String(error)}`);
  process.exit(2);
}
