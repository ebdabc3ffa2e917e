import { parseArgs } from 'node:util';
import { LockstepError } from '@lockstep/contract/errors';
import { parseIntegerOption } from '../simulator/arguments.ts';
import { readMutantSeeds } from '../support/mutant-seeds.ts';
import { loadMutants, type ServerMutant } from './mutant.ts';

/** Any range of this many seeds runs every workload. The gate runs one such range. */
export const seedsPerCycle = 24;
const seedsPerRangeMax = 100_000;
const cpuSecondsPerMutant = 300;

export const usage = `usage: npm run simulate -- server [OPTIONS]

Run whole nodes on virtual time, and check their invariants. Exit with 1 after a violation.

  --seeds N[-LAST],…    run these seeds (default: 1-${seedsPerCycle}, or from 1 on with --cpu-seconds or --mutant)
  --cpu-seconds N       start no further seed after this much CPU time (default for each mutant: ${cpuSecondsPerMutant})
  --fail-fast           stop after the first seed with a violation
  --only NAME,…         choose these workloads; faults and general invariants always run
  --nodes N             override the seed's cluster size
  --regions NAME,…      put each node in one of two regions; the first is the primary
  --namespace NAME      override the seed's namespace; "root" is the root namespace
  --rounds N            override the seed's number of rounds
  --steps N             override the seed's number of steps in each round
  --shrink VIOLATION    remove steps from the first seed while this violation remains
  --keep ID,…           run only these steps
  --verbose             print each step, response and log line
  --mutant NAME,…       search for each of these deliberate bugs in turn; without --seeds, try its stored seed first;
                        "all" selects every mutant, and "new" those without a stored seed
  --store               store the seed that detects each mutant
  --complete            fail if an operation never succeeds, or a kind of fact is unreached without a reason
  --leaks               report asynchronous work that the seed does not control
`;

export interface RunOptions {
  readonly only: readonly string[] | undefined;
  readonly nodes: number | undefined;
  readonly regions: readonly string[] | undefined;
  readonly namespace: string | undefined;
  readonly rounds: number | undefined;
  readonly steps: number | undefined;
  readonly keep: readonly number[] | undefined;
  readonly mutant?: ServerMutant | undefined;
  readonly isVerbose: boolean;
  readonly findsLeaks: boolean;
}

export interface SearchOptions extends RunOptions {
  readonly seeds: readonly number[];
  readonly cpuSeconds: number;
  readonly failsFast: boolean;
  readonly requiresCoverage: boolean;
  readonly shrink: string | undefined;
  readonly mutants: readonly ServerMutant[] | undefined;
  /** The seed to try first for each mutant. */
  readonly firstSeeds: { readonly [mutant: string]: number };
  readonly storesSeeds: boolean;
  /** The command with the options that change the meaning of a seed. */
  readonly command: string;
}

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const replayed = { only: text, nodes: text, regions: text, namespace: text, rounds: text, steps: text };
const flags = { verbose: flag, leaks: flag, complete: flag, 'fail-fast': flag, store: flag, help: flag };

export function readOptions(args: string[]): SearchOptions | 'help' {
  const options = { ...replayed, ...flags, seeds: text, 'cpu-seconds': text, shrink: text, keep: text, mutant: text };
  const { values } = parseArgs({ args, options });
  if (values.help) return 'help';
  const parse = (name: string, value: string, min = 1, max = 2 ** 40): number =>
    parseIntegerOption(name, value, { min, max });
  const parseOptional = (name: 'nodes' | 'rounds' | 'steps' | 'cpu-seconds', max?: number): number | undefined =>
    values[name] === undefined ? undefined : parse(name, values[name], 1, max);
  const cpuSeconds = parseOptional('cpu-seconds') ?? (values.mutant === undefined ? Infinity : cpuSecondsPerMutant);
  const ranges = values.seeds ?? `1-${cpuSeconds === Infinity ? seedsPerCycle : seedsPerRangeMax}`;
  const kept = Object.entries(values).flatMap(([name, value]) => (name in replayed ? [`--${name} ${value}`] : []));
  return {
    seeds: ranges.split(',').flatMap((part) => {
      const [from = '', to = from] = part.split('-');
      const first = parse('seeds', from);
      const last = parse('seeds', to, first, first + seedsPerRangeMax);
      return Array.from({ length: last - first + 1 }, (_, at) => first + at);
    }),
    cpuSeconds,
    failsFast: values['fail-fast'],
    only: values.only?.split(','),
    nodes: parseOptional('nodes', 7),
    regions: values.regions?.split(','),
    namespace: values.namespace,
    rounds: parseOptional('rounds'),
    steps: parseOptional('steps'),
    keep: values.keep === '' ? [] : values.keep?.split(',').map((id) => parse('keep', id, 0)),
    isVerbose: values.verbose,
    findsLeaks: values.leaks,
    requiresCoverage: values.complete,
    shrink: values.shrink,
    mutants: values.mutant?.split(',').flatMap(selectMutants),
    firstSeeds: values.seeds === undefined ? readMutantSeeds('server-simulator') : {},
    storesSeeds: values.store,
    command: ['npm run simulate -- server', ...kept].join(' '),
  };
}

function selectMutants(selection: string): readonly ServerMutant[] {
  const all = loadMutants();
  const stored = readMutantSeeds('server-simulator');
  if (selection === 'new') return all.filter(({ name }) => !(name in stored));
  const selected = all.filter(({ name }) => selection === name || selection === 'all');
  if (selected.length > 0) return selected;
  throw new LockstepError('invalid-input', `--mutant accepts all, new, ${all.map(({ name }) => name).join(', ')}`);
}
