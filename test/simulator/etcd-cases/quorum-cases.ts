import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { computeQuorumIndex, type Voters, tallyVotes } from '@lockstep/core/raft/quorum';
import { parseUnsignedInteger, requireKnownOptions, createCaseFileError } from './arguments.ts';
import type { DirectiveArg, TestDirective } from './parse.ts';

const voteNames = { won: 'VoteWon', lost: 'VoteLost', pending: 'VotePending' } as const;

/**
 * Evaluates a quorum directive and describes any mismatch with the expected result. etcd's diagram of the voters is not
 * compared.
 */
export function runQuorumDirective(directive: TestDirective): string | undefined {
  const actual = evaluateQuorum(directive);
  // Compare only the result. Ignore etcd's `<empty majority quorum>` label and the voter list in its error messages.
  const expected = (directive.expected.at(-1) ?? '').replace('<empty majority quorum>', '');
  const isSame = actual === mismatchedInputError ? expected.startsWith(mismatchedInputError) : expected === actual;
  return isSame ? undefined : `got ${actual}, expected ${expected}`;
}

/** Prefix of etcd's error for input that does not have exactly one value per voter. */
const mismatchedInputError = 'error: mismatched input';

function evaluateQuorum({ command, args }: TestDirective): string {
  const key = command === 'vote' ? 'votes' : 'idx';
  if (command !== 'vote' && command !== 'committed') throw createCaseFileError('unknown command');
  requireKnownOptions(args, ['cfg', 'cfgj', key]);
  const voters: Voters = { incoming: parseNodes(args, 'cfg'), outgoing: parseNodes(args, 'cfgj') };
  const given = args.filter((arg) => arg.key === key).flatMap((arg) => arg.values);
  // The test lists one value per voter, in this order. A voter in both halves of a joint configuration appears once.
  const nodes = [...new Set([...voters.incoming, ...voters.outgoing])];
  if (given.length !== nodes.length) return mismatchedInputError;
  const values = new Map(nodes.map((node, at) => [node, given[at] ?? '_']));
  if (command === 'vote') return voteNames[tallyVotes(voters, (node) => parseVote(values.get(node) ?? '_'))];
  const index = computeQuorumIndex(voters, (node) => parseIndex(values.get(node) ?? '_'));
  return index === Number.MAX_SAFE_INTEGER ? '∞' : String(index);
}

function parseVote(text: string): boolean | undefined {
  if (text === '_') return undefined;
  if (text === 'y' || text === 'n') return text === 'y';
  throw createCaseFileError(`a vote is y, n or _, not "${text}"`);
}

function parseIndex(text: string): LogIndex {
  return LogIndex(text === '_' ? 0 : parseUnsignedInteger(text));
}

function parseNodes(args: readonly DirectiveArg[], key: string): readonly NodeId[] {
  const values = args.filter((arg) => arg.key === key).flatMap((arg) => arg.values);
  return values.filter((value) => value !== 'zero').map((value) => NodeId(parseUnsignedInteger(value)));
}
