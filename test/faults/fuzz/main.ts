// npm run test:system -- fuzz: no input may crash a node or an agent, or block its event loop.
import { parseArgs } from 'node:util';
import { BenchmarkArgs, UsageError } from '../../support/benchmark-args.ts';
import { fuzzAgentParsers } from './agent-parsers.ts';
import { runExpensiveVolumes } from './agent-volumes.ts';
import { runExpensiveRequests } from './run-expensive.ts';
import { type FuzzOutcome, runFuzz } from './run-fuzz.ts';

const usage = `usage: npm run test:system -- fuzz [--seconds 20] [--nodes 3] [--seed N] [--turn N] [--expensive | --agent]

  --seconds 20   how long to send malformed requests; generated expensive ones take a third as long
  --nodes 3      number of nodes
  --seed N       seed for the requests; default: random, and printed
  --turn N       send only that exchange of the seed
  --expensive    send only the valid but expensive requests
  --agent        test only the agent; its generated input takes half as long as --seconds
`;

const startedMs = performance.now();
const report = (line: string): void =>
  console.log(`[${((performance.now() - startedMs) / 1000).toFixed(1).padStart(5)} s] ${line}`);

try {
  const { values } = parseArgs({
    options: {
      seconds: { type: 'string' },
      nodes: { type: 'string' },
      seed: { type: 'string' },
      turn: { type: 'string' },
      expensive: { type: 'boolean' },
      agent: { type: 'boolean' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help === true) {
    process.stdout.write(usage);
    process.exit(0);
  }
  const args = new BenchmarkArgs(values);
  const seconds = args.count('seconds', 20, 86_400);
  const nodes = args.count('nodes', 3, 7);
  const seed = args.count('seed', (Date.now() % 2 ** 31) + 1, Number.MAX_SAFE_INTEGER);
  const turn = args.has('turn') ? args.count('turn', 1, Number.MAX_SAFE_INTEGER) : undefined;
  const turns = { from: turn ?? 1, to: turn ?? Number.MAX_SAFE_INTEGER };
  report(`seed ${seed}`);
  const outcomes: FuzzOutcome[] = [];
  if (values.expensive !== true && values.agent !== true)
    outcomes.push(await runFuzz({ nodes, seconds, seed, turns }, report));
  if (turn === undefined && values.agent !== true)
    outcomes.push(await runExpensiveRequests({ seconds: seconds / 3, seed }, report));
  if (turn === undefined && values.expensive !== true)
    outcomes.push(await runExpensiveVolumes(report), fuzzAgentParsers({ seconds: seconds / 2, seed }, report));
  const sent = outcomes.reduce((sum, outcome) => sum + outcome.sent, 0);
  const failures = outcomes.flatMap((outcome) => outcome.failures);
  for (const failure of failures) console.log(`FAILED: ${failure}`);
  console.log(`${sent} exchanges, seed ${seed}: ${failures.length === 0 ? 'no crash or stall' : 'failed'}`);
  process.exit(failures.length === 0 ? 0 : 1);
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  process.stderr.write(`fuzz: ${error.message}\n\n${usage}`);
  process.exit(2);
}
