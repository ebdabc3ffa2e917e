import { decodeMembershipChange } from '@lockstep/core/raft/membership-codec';
import { createCaseFileError } from './arguments.ts';
import type { Entry, HardState, Membership, MembershipStep, Role } from '@lockstep/core/raft/types';

/**
 * A node's state changes during one test command, in etcd's output format. List fields hold every change in order.
 * Other fields hold only the latest value.
 */
export interface NodeStateChanges {
  softState: string | undefined;
  hardState: string | undefined;
  snapshot: string | undefined;
  readonly entries: string[];
  readonly committed: string[];
  readonly configurations: string[];
}

export function createEmptyStateChanges(): NodeStateChanges {
  return {
    softState: undefined,
    hardState: undefined,
    snapshot: undefined,
    entries: [],
    committed: [],
    configurations: [],
  };
}

type Section = 'entries' | 'committed' | undefined;

/** Parses each node's state changes from a directive's output. Lines before the first node header belong to `node`. */
export function parseNodeStateChanges(output: readonly string[], node: number): ReadonlyMap<number, NodeStateChanges> {
  const found = new Map<number, NodeStateChanges>();
  let current = node;
  let section: Section;
  const getObservation = (id: number): NodeStateChanges => {
    const known = found.get(id) ?? createEmptyStateChanges();
    found.set(id, known);
    return known;
  };
  for (const raw of output) {
    const line = raw.trim();
    const header = /^> (\d+) /.exec(line);
    const configuration = /^INFO (\d+) switched to configuration (.*)$/.exec(line);
    if (header !== null) {
      current = Number(header[1]);
      section = undefined;
    } else if (configuration !== null) {
      getObservation(Number(configuration[1])).configurations.push(configuration[2] ?? '');
    } else if (line === 'Entries:') section = 'entries';
    else if (line === 'CommittedEntries:') section = 'committed';
    else if (section !== undefined && /^\d+\/\d+ Entry/.test(line))
      getObservation(current)[section].push(normalizeConfChange(line));
    else {
      section = undefined;
      if (line.startsWith('HardState ')) getObservation(current).hardState = line.slice('HardState '.length);
      else if (line.startsWith('Lead:')) getObservation(current).softState = line;
      else if (line.startsWith('Snapshot Index:')) getObservation(current).snapshot = line.slice('Snapshot '.length);
    }
  }
  return found;
}

/** Maps etcd's two configuration change entry types to one name, since Lockstep has only one. */
function normalizeConfChange(line: string): string {
  return line.replace('EntryConfChangeV2', 'EntryConfChange').trim();
}

export function formatHardState({ term, vote, commit }: HardState): string {
  return `Term:${term}${vote === 0 ? '' : ` Vote:${vote}`} Commit:${commit}`;
}

const roleNames: { readonly [role in Role]: string } = {
  follower: 'StateFollower',
  'pre-candidate': 'StatePreCandidate',
  candidate: 'StateCandidate',
  leader: 'StateLeader',
};

export function formatRole(role: Role): string {
  return roleNames[role];
}

export function formatEntry(entry: Entry): string {
  const position = `${entry.term}/${entry.index}`;
  if (entry.type !== 'membership') return `${position} EntryNormal "${new TextDecoder().decode(entry.data)}"`;
  const steps = decodeMembershipChange(entry.data).steps.map(({ kind, node }) => `${stepLetters[kind]}${node}`);
  return `${position} EntryConfChange ${steps.join(' ')}`.trim();
}

/** Returns an entry's size in etcd's protobuf encoding: one tag byte per field, plus varints and data. */
export function getEtcdEntrySize({ index, term, type, data }: Entry): number {
  const dataBytes = type === 'membership' ? 2 + 6 * decodeMembershipChange(data).steps.length : data.length;
  const head = 3 + 1 + varintBytes(term) + varintBytes(index);
  return dataBytes === 0 ? head : head + 1 + varintBytes(dataBytes) + dataBytes;
}

function varintBytes(value: number): number {
  return value < 128 ? 1 : 1 + varintBytes(Math.floor(value / 128));
}

const stepLetters: { readonly [kind in MembershipStep['kind']]: string } = {
  'add-voter': 'v',
  'add-learner': 'l',
  remove: 'r',
  update: 'u',
};

export function parseMembershipChangeKind(letter: string): MembershipStep['kind'] {
  for (const kind of ['add-voter', 'add-learner', 'remove', 'update'] as const)
    if (stepLetters[kind] === letter) return kind;
  throw createCaseFileError(`unknown step "${letter}"; supported steps: v, l, r, u`);
}

export function formatMembership(membership: Membership): string {
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = membership;
  let text = `voters=(${voters.join(' ')})`;
  if (votersOutgoing.length > 0) text += `&&(${votersOutgoing.join(' ')})`;
  if (learners.length > 0) text += ` learners=(${learners.join(' ')})`;
  if (learnersNext.length > 0) text += ` learners_next=(${learnersNext.join(' ')})`;
  return autoLeave ? `${text} autoleave` : text;
}

export function formatSnapshot(options: {
  readonly index: number;
  readonly term: number;
  readonly membership: Membership;
}): string {
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = options.membership;
  const lists = `Voters:[${voters.join(' ')}] VotersOutgoing:[${votersOutgoing.join(' ')}]`;
  const rest = `Learners:[${learners.join(' ')}] LearnersNext:[${learnersNext.join(' ')}] AutoLeave:${autoLeave}`;
  return `Index:${options.index} Term:${options.term} ConfState:${lists} ${rest}`;
}
