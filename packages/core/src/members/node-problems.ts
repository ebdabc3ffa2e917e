/*
 * The one definition of a node's health. Each node lists its own problems and reports them to its peers. A decision asks
 * for the ability that it needs, so a new cause takes one row below and one bit in `peers/node-report.ts`.
 */

/**
 * - `append`: acknowledge log entries, which a membership change or a deletion needs.
 * - `store`: count toward the quorum for all client writes.
 * - `lead`: work as the leader.
 * - `campaign`: take over leadership at this moment. A problem that prevents nothing else is usually brief.
 */
export type NodeAbility = 'append' | 'store' | 'lead' | 'campaign';

/** Only a node's peers can find that it is `untrusted` or `unproven`. The node reports the other problems itself. */
export type NodeProblem =
  | 'untrusted'
  | 'fenced'
  | 'disk-unresponsive'
  | 'disk-exhausted'
  | 'disk-full'
  | 'corrupt'
  | 'sealed'
  | 'unproven'
  | 'installing'
  | 'disk-stalled'
  | 'disk-slow';

const everything: readonly NodeAbility[] = ['append', 'store', 'lead', 'campaign'];
const leadership: readonly NodeAbility[] = ['lead', 'campaign'];

const definitions: Readonly<
  Record<NodeProblem, { readonly prevents: readonly NodeAbility[]; readonly phrase: string }>
> = {
  untrusted: { prevents: everything, phrase: 'has a rolled-back disk or an outdated build' },
  fenced: { prevents: everything, phrase: 'is fenced' },
  'disk-unresponsive': { prevents: everything, phrase: 'has a disk that does not respond' },
  'disk-exhausted': { prevents: everything, phrase: 'has an exhausted disk' },
  'disk-full': { prevents: ['store', ...leadership], phrase: 'has a full disk' },
  corrupt: { prevents: leadership, phrase: 'has a corrupt state' },
  sealed: { prevents: leadership, phrase: 'is sealed' },
  unproven: { prevents: leadership, phrase: "is disconnected or has not proven the cluster's keys" },
  installing: { prevents: ['campaign'], phrase: 'is installing a snapshot' },
  'disk-stalled': { prevents: ['campaign'], phrase: 'has a stalled disk' },
  'disk-slow': { prevents: ['campaign'], phrase: 'has a disk that stalled recently' },
};

/** Returns why a node lacks an ability, as a phrase that follows its name, or undefined if it has the ability. */
export function describeInability(problems: readonly NodeProblem[], ability: NodeAbility): string | undefined {
  return problems.map((problem) => definitions[problem]).find(({ prevents }) => prevents.includes(ability))?.phrase;
}

/** Omits the problems that end when the node is unsealed. */
export function omitSealProblems(problems: readonly NodeProblem[]): readonly NodeProblem[] {
  return problems.filter((problem) => problem !== 'sealed' && problem !== 'unproven');
}
