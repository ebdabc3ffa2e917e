import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { LockstepError } from '@lockstep/contract/errors';
import { generateSeed, parseIntegerOption } from './arguments.ts';
import { seedMax, printedTraceLinesDefault } from './limits.ts';
import { getMutant } from './load-mutant.ts';
import { type SimulationRunCheckpoint, readCheckpoint } from './long-run.ts';
import { mutants } from './mutants/mutants.ts';
import { SeededRandom } from './random.ts';
import { type FaultAndLoadOverrides, simplifyFaultAndLoadConfig } from './simplify.ts';
import { generateFaultAndLoadConfig } from './swarm.ts';

export const usage: string = `usage: npm run simulate -- [--seed N] [--seeds K] [--seconds S] [--nodes 3|5|6] [--threads T] [--resume FILE] [--json]
       npm run simulate -- --seed N [--seconds S] [--nodes 3|5|6] [--trace | --minimise] [--lines L] [--state-trace FILE]
                           [--without NAME,…] [--clients C] [--keys K] [--mutant NAME]
       npm run simulate -- server --help

Runs whole clusters on a virtual clock, network and disk, one for each seed, with faults; then heals them and checks that they agree.
  --seed N          the first seed; default: a fresh one, which is printed
  --seeds K         number of seeds; default 1
  --seconds S       simulated seconds with faults for each seed; default 60, with a mutant 20
  --nodes 3|5|6     initial cluster size; default: 3 or 5, from the seed. Six nodes are two regions, which switch
  --threads T       default: one for each core
  --resume FILE     save progress to FILE, and resume from it if it exists
  --json            the result as one JSON object, and nothing else
  --trace           one seed: print the end of the trace and the result
  --lines L         with --trace: number of lines; default ${printedTraceLinesDefault}
  --state-trace FILE  one seed: write a trace for etcd's TLA+ specification, one JSON line per step;
                    the specification excludes partial writes, joint consensus, and term changes outside votes and appends
  --minimise        one failing seed: shrink the run and print a command that reproduces it
  --without NAME,…  disable these fault kinds, or loss, late, duplicates, reordering, membership, repeats; all
  --clients C       number of clients; --keys K: number of keys; default: derived from the seed
  --mutant NAME     inject this bug: ${mutants.map(({ name }) => name).join(', ')}
`;

export interface SimulatorCliOptions {
  readonly seed: number;
  readonly seeds: number;
  readonly seconds: number;
  readonly nodes: number | undefined;
  readonly threads: number;
  readonly resume: string | undefined;
  readonly json: boolean;
  readonly mode: 'trace' | 'minimise' | 'state-trace' | undefined;
  readonly lines: number;
  readonly stateTrace: string | undefined;
  readonly simplified: FaultAndLoadOverrides;
  readonly mutant: string | undefined;
}

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const optionSpecs = {
  seed: text,
  seeds: text,
  seconds: text,
  nodes: text,
  threads: text,
  lines: text,
  resume: text,
  without: text,
  clients: text,
  keys: text,
  mutant: text,
  'state-trace': text,
  json: flag,
  trace: flag,
  minimise: flag,
  help: { ...flag, short: 'h' },
} as const;

export function readOptions(): SimulatorCliOptions | 'help' {
  const { values } = parseArgs({ options: optionSpecs });
  if (values.help) return 'help';
  const { mutant, resume, trace, minimise, 'state-trace': stateTrace } = values;
  if (mutant !== undefined) getMutant(mutant);
  const record = resume === undefined ? undefined : readCheckpoint(resume);
  const seeds = parseSeedCount(values, record);
  const simplified = parseSimplifications(values);
  const isSingleRun = trace || minimise || stateTrace !== undefined || Object.keys(simplified).length > 0;
  if (trace && minimise) throw usageError('--trace and --minimise are mutually exclusive');
  if (isSingleRun && (seeds !== 1 || resume !== undefined))
    throw usageError('these options require a single seed and cannot be combined with --resume');
  if (minimise && values.seed === undefined) throw usageError('--minimise needs a --seed that fails');
  if (minimise && stateTrace !== undefined) throw usageError('--state-trace cannot be combined with --minimise');
  if (values.json && (trace || minimise || stateTrace !== undefined))
    throw usageError('--json cannot be combined with --trace, --state-trace or --minimise');
  if (mutant !== undefined && resume !== undefined) throw usageError('--resume cannot be combined with --mutant');
  return {
    seed: parseIntegerOption('seed', values.seed ?? String(record?.seed ?? generateSeed()), { min: 0, max: seedMax }),
    seeds,
    seconds: parseIntegerOption(
      'seconds',
      values.seconds ?? String(record?.seconds ?? (mutant === undefined ? 60 : 20)),
      {
        min: 1,
        max: 1e6,
      },
    ),
    nodes: values.nodes === undefined ? record?.nodes : parseIntegerOption('nodes', values.nodes, { min: 1, max: 9 }),
    threads: parseIntegerOption('threads', values.threads ?? String(availableParallelism()), { min: 1, max: 256 }),
    resume,
    json: values.json,
    mode: selectMode(trace, minimise, stateTrace),
    stateTrace,
    lines: parseIntegerOption('lines', values.lines ?? String(printedTraceLinesDefault), { min: 1, max: 1e7 }),
    simplified,
    mutant,
  };
}

function selectMode(trace: boolean, minimise: boolean, stateTrace: string | undefined): SimulatorCliOptions['mode'] {
  if (trace) return 'trace';
  if (minimise) return 'minimise';
  return stateTrace === undefined ? undefined : 'state-trace';
}

function parseSeedCount(
  values: { readonly seeds?: string | undefined },
  record: SimulationRunCheckpoint | undefined,
): number {
  return parseIntegerOption('seeds', values.seeds ?? String(record?.seeds ?? 1), { min: 1, max: 1e9 });
}

function parseSimplifications(values: {
  readonly without?: string | undefined;
  readonly clients?: string | undefined;
  readonly keys?: string | undefined;
}): FaultAndLoadOverrides {
  const { without, clients, keys } = values;
  const simplified: FaultAndLoadOverrides = {
    ...(without === undefined ? {} : { without: without.split(',').filter((name) => name !== '') }),
    ...(clients === undefined ? {} : { clients: parseIntegerOption('clients', clients, { min: 0, max: 100 }) }),
    ...(keys === undefined ? {} : { keys: parseIntegerOption('keys', keys, { min: 1, max: 1_000 }) }),
  };
  // Validate the `--without` names early. They are the same for every seed.
  simplifyFaultAndLoadConfig(generateFaultAndLoadConfig(new SeededRandom(0), undefined), simplified);
  return simplified;
}

function usageError(message: string): LockstepError {
  return new LockstepError('invalid-input', message);
}

/** Builds the command that reproduces the run of one seed. */
export function buildReproCommand(
  params: Pick<SimulatorCliOptions, 'seconds' | 'nodes' | 'mutant' | 'simplified'> & { readonly seed: number },
  mode: '--trace' | '--minimise' = '--trace',
): string {
  const { without, clients, keys } = params.simplified;
  const options = [`--seed ${params.seed}`, `--seconds ${params.seconds}`];
  if (params.nodes !== undefined) options.push(`--nodes ${params.nodes}`);
  if (without !== undefined) options.push(`--without ${without.join(',')}`);
  if (clients !== undefined) options.push(`--clients ${clients}`);
  if (keys !== undefined) options.push(`--keys ${keys}`);
  if (params.mutant !== undefined) options.push(`--mutant ${params.mutant}`);
  return `npm run simulate -- ${options.join(' ')} ${mode}`;
}
