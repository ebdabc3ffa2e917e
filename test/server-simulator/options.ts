import { parseArgs } from 'node:util';
import { parseIntegerOption } from '../simulator/arguments.ts';

export const usage = `usage: npm run simulate -- server [OPTIONS]

Run whole nodes on virtual time, and check their invariants. Exit with 1 after a violation.

  --seeds FIRST[-LAST]  run these seeds (default: 1-20)
  --only NAME,…         choose these workloads; faults and general invariants always run
  --nodes N             override the seed's cluster size
  --regions NAME,…      put each node in one of two regions; the first is the primary
  --namespace NAME      override the seed's namespace; "root" is the root namespace
  --rounds N            run N rounds (default: 3)
  --steps N             run N steps in each round (default: 60)
  --shrink VIOLATION    remove steps from the first seed while this violation remains
  --keep ID,…           run only these steps
  --verbose             print each step, response and log line
  --mutant NAME         add a deliberate bug, run its workloads, and succeed when a seed violates its invariant
  --complete            fail if an operation never succeeds, or a kind of fact is unreached without a reason
  --leaks               report asynchronous work that the seed does not control
`;

export interface RunOptions {
  readonly only: readonly string[] | undefined;
  readonly nodes: number | undefined;
  readonly regions: readonly string[] | undefined;
  readonly namespace: string | undefined;
  readonly rounds: number;
  readonly steps: number;
  readonly keep: readonly number[] | undefined;
  readonly isVerbose: boolean;
  readonly findsLeaks: boolean;
}

export interface SearchOptions extends RunOptions {
  readonly firstSeed: number;
  readonly lastSeed: number;
  readonly requiresCoverage: boolean;
  readonly shrink: string | undefined;
  readonly mutant: string | undefined;
  /** The command with the options that change the meaning of a seed. */
  readonly command: string;
}

const [text, flag] = [{ type: 'string' }, { type: 'boolean', default: false }] as const;
const replayed = { only: text, nodes: text, regions: text, namespace: text, rounds: text, steps: text, mutant: text };

export function readOptions(args: string[]): SearchOptions | 'help' {
  const options = {
    ...replayed,
    seeds: text,
    shrink: text,
    keep: text,
    verbose: flag,
    leaks: flag,
    complete: flag,
    help: flag,
  };
  const { values } = parseArgs({ args, options });
  if (values.help) return 'help';
  const parse = (name: string, value: string, min = 1, max = 2 ** 40): number =>
    parseIntegerOption(name, value, { min, max });
  const [first = '', last = first] = (values.seeds ?? '1-20').split('-');
  const kept = Object.entries(values).flatMap(([name, value]) => (name in replayed ? [`--${name} ${value}`] : []));
  return {
    firstSeed: parse('seeds', first),
    lastSeed: parse('seeds', last, Number(first)),
    only: values.only?.split(','),
    nodes: values.nodes === undefined ? undefined : parse('nodes', values.nodes, 1, 7),
    regions: values.regions?.split(','),
    namespace: values.namespace,
    rounds: parse('rounds', values.rounds ?? '3'),
    steps: parse('steps', values.steps ?? '60'),
    keep: values.keep === '' ? [] : values.keep?.split(',').map((id) => parse('keep', id, 0)),
    isVerbose: values.verbose,
    findsLeaks: values.leaks,
    requiresCoverage: values.complete,
    shrink: values.shrink,
    mutant: values.mutant,
    command: ['npm run simulate -- server', ...kept].join(' '),
  };
}
