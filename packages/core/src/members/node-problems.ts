/*
 * The one definition of a node's health. Each node lists its own problems and reports them to its peers. A decision
 * asks for the ability that it needs, so a new cause takes one row below and one bit in `peers/node-report.ts`.
 */

/**
 * - `append`: acknowledge log entries, which a membership change or a deletion needs.
 * - `store`: count toward the quorum for all client writes.
 * - `lead`: work as the leader.
 * - `campaign`: take over leadership at this moment. A problem that prevents nothing else is usually brief.
 * - `read`: answer at least the reads of some clients.
 * - `serve`: answer all requests of all clients.
 */
export type NodeAbility = 'append' | 'store' | 'lead' | 'campaign' | 'read' | 'serve';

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
  | 'disk-slow'
  | 'removed'
  | 'catching-up'
  | 'out-of-contact'
  | 'audit-failing'
  | 'requests-failing'
  | 'certificate-expired';

const consensus: readonly NodeAbility[] = ['append', 'store', 'lead', 'campaign'];
const leadership: readonly NodeAbility[] = ['lead', 'campaign'];
const requests: readonly NodeAbility[] = ['read', 'serve'];

const definitions: Readonly<
  Record<NodeProblem, { readonly prevents: readonly NodeAbility[]; readonly phrase: string }>
> = {
  untrusted: { prevents: [...consensus, ...requests], phrase: 'has a rolled-back disk or an outdated build' },
  fenced: { prevents: [...consensus, ...requests], phrase: 'is fenced' },
  'disk-unresponsive': { prevents: [...consensus, 'serve'], phrase: 'has a disk that does not respond' },
  'disk-exhausted': { prevents: [...consensus, 'serve'], phrase: 'has an exhausted disk' },
  'disk-full': { prevents: ['store', ...leadership, 'serve'], phrase: 'has a full disk' },
  corrupt: { prevents: [...leadership, ...requests], phrase: 'has a corrupt state' },
  sealed: { prevents: [...leadership, ...requests], phrase: 'is sealed' },
  unproven: { prevents: [...leadership, ...requests], phrase: "is disconnected or has not proven the cluster's keys" },
  installing: { prevents: ['campaign'], phrase: 'is installing a snapshot' },
  'disk-stalled': { prevents: ['campaign'], phrase: 'has a stalled disk' },
  'disk-slow': { prevents: ['campaign'], phrase: 'has a disk that stalled recently' },
  removed: { prevents: requests, phrase: 'is no longer a member' },
  'catching-up': { prevents: requests, phrase: 'is catching up' },
  'out-of-contact': { prevents: requests, phrase: 'cannot complete a linearizable read' },
  // The leader audits its own key rotations and membership changes, and runs all plugins and timed work.
  'audit-failing': { prevents: [...leadership, ...requests], phrase: 'cannot write to any audit device' },
  'requests-failing': { prevents: [...leadership, ...requests], phrase: 'fails requests with internal errors' },
  'certificate-expired': { prevents: ['serve'], phrase: 'has an expired TLS certificate' },
};

/** Returns why a node lacks an ability, as a phrase that follows its name, or undefined if it has the ability. */
export function describeInability(problems: readonly NodeProblem[], ability: NodeAbility): string | undefined {
  return problems.map((problem) => definitions[problem]).find(({ prevents }) => prevents.includes(ability))?.phrase;
}

/** Returns whether a node with these problems has an ability. */
export function hasAbility(problems: readonly NodeProblem[], ability: NodeAbility): boolean {
  return describeInability(problems, ability) === undefined;
}

/** Omits the problems that end when the node is unsealed. */
export function omitSealProblems(problems: readonly NodeProblem[]): readonly NodeProblem[] {
  return problems.filter((problem) => problem !== 'sealed' && problem !== 'unproven');
}
