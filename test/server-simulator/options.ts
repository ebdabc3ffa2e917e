import { parseArgs } from 'node:util';
import { parseIntegerOption } from '../simulator/arguments.ts';
import { readMutantSeeds } from '../support/mutant-seeds.ts';

/** Any range of this many seeds runs every workload. The gate runs one such range. */
export const seedsPerCycle = 24;
const seedsPerRangeMax = 100_000;
const seedsPerMutantMax = 300;

export const usage = `usage: npm run simulate -- server [OPTIONS]

Run whole nodes on virtual time, and check their invariants. Exit with 1 after a violation.

  --seeds N[-LAST],…    run these seeds (default: 1-${seedsPerCycle}, or from 1 on with --cpu-seconds)
  --cpu-seconds N       start no further seed after this much CPU time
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
  --mutant NAME         add a deliberate bug, run its workloads, and succeed when a seed violates its invariant;
                        without --seeds, try its stored seed and then 1-${seedsPerMutantMax}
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
  readonly isVerbose: boolean;
  readonly findsLeaks: boolean;
}

export interface SearchOptions extends RunOptions {
  readonly seeds: readonly number[];
  readonly cpuSeconds: number;
  readonly failsFast: boolean;
  readonly requiresCoverage: boolean;
  readonly shrink: string | undefined;
  readonly mutant: string | undefined;
  /** The command with the options that change the meaning of a seed. */
  readonly command: string;
}

const [text, flag] = [{ type: 'string' }, { type: 'boolean', default: false }] as const;
const replayed = { only: text, nodes: text, regions: text, namespace: text, rounds: text, steps: text, mutant: text };
const flags = { verbose: flag, leaks: flag, complete: flag, 'fail-fast': flag, help: flag };

export function readOptions(args: string[]): SearchOptions | 'help' {
  const options = { ...replayed, ...flags, seeds: text, 'cpu-seconds': text, shrink: text, keep: text };
  const { values } = parseArgs({ args, options });
  if (values.help) return 'help';
  const parse = (name: string, value: string, min = 1, max = 2 ** 40): number =>
    parseIntegerOption(name, value, { min, max });
  const parseOptional = (name: 'nodes' | 'rounds' | 'steps' | 'cpu-seconds', max?: number): number | undefined =>
    values[name] === undefined ? undefined : parse(name, values[name], 1, max);
  const count = values.mutant === undefined ? seedsPerCycle : seedsPerMutantMax;
  const range = `1-${values['cpu-seconds'] === undefined ? count : seedsPerRangeMax}`;
  const stored = readMutantSeeds('server-simulator')[values.mutant ?? ''];
  const ranges = values.seeds ?? (stored === undefined ? range : `${stored},${range}`);
  const kept = Object.entries(values).flatMap(([name, value]) => (name in replayed ? [`--${name} ${value}`] : []));
  return {
    seeds: ranges.split(',').flatMap((part) => {
      const [from = '', to = from] = part.split('-');
      const first = parse('seeds', from);
      const last = parse('seeds', to, first, first + seedsPerRangeMax);
      return Array.from({ length: last - first + 1 }, (_, at) => first + at);
    }),
    cpuSeconds: parseOptional('cpu-seconds') ?? Number.POSITIVE_INFINITY,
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
    mutant: values.mutant,
    command: ['npm run simulate -- server', ...kept].join(' '),
  };
}
