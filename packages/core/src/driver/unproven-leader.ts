import type { NodeId } from '@lockstep/contract/ids';
import type { StateMachine } from '../port.ts';
import { decodeMembershipChange } from '../raft/membership-codec.ts';
import type { Raft } from '../raft/raft.ts';
import { decodeMembers } from '../raft/roster-codec.ts';
import type { Entry, Member, Message } from '../raft/types.ts';

/**
 * Why an unsealed node does not take what a leader sends that has not shown the cluster's keys. Whoever has a voter's disk can win an election.
 * What he appends then would be in every log for good: a transaction that opens nowhere ends each node at each start, a change of members
 * throws them all out, a restore brings back what was revoked. A sealed member that leads has nothing of that to say that is new: it opens
 * its term, ends a change that was begun, and hands on what others ordered, which can be told for transactions, and waits for the keys else.
 */
export function whyUnproven(
  { from, message }: { readonly from: NodeId; readonly message: Message },
  core: Pick<Raft, 'holds' | 'lastIndex'>,
  known: Pick<StateMachine, 'isFounding' | 'isGenuine'> & { readonly members: readonly Member[] },
): string | undefined {
  const unseal = `, and node ${from} leads without having shown the keys that this node has: see docs/operations/disk.md`;
  // A newcomer has nothing to lose, and no other way in.
  if (core.lastIndex === 0) return undefined;
  if (message.type === 'snapshot') return `it brings another state${unseal}`;
  if (message.type !== 'append') return undefined;
  const unknown = message.entries.find((entry) => !core.holds(entry) && !isHarmless(entry, known));
  return unknown === undefined ? undefined : `its entry ${unknown.index} is of type ${unknown.type}${unseal}`;
}

function isHarmless(entry: Entry, known: Parameters<typeof whyUnproven>[2]): boolean {
  switch (entry.type) {
    case 'noop':
      return true;
    case 'transactions':
      return known.isGenuine(entry);
    case 'control':
      return known.isFounding(entry.data);
    case 'membership':
      return isHarmlessChange(entry.data, known.members);
    default:
      return entry.type satisfies never;
  }
}

/** It only leaves a joint configuration, or tells of members' disks that nobody knew yet. */
function isHarmlessChange(data: Uint8Array, members: readonly Member[]): boolean {
  try {
    const { steps, context } = decodeMembershipChange(data);
    if (context.length === 0) return steps.length === 0;
    return (
      steps.every(({ kind }) => kind === 'update') && decodeMembers(context).every((told) => isNewDisk(told, members))
    );
  } catch {
    return false;
  }
}

function isNewDisk(told: Member, members: readonly Member[]): boolean {
  const before = members.find(({ node }) => node === told.node);
  if (before === undefined || before.incarnation !== 0) return false;
  const { name, peerAddress, apiAddress, grpcAddress, pin } = before;
  return (
    told.name === name &&
    told.peerAddress === peerAddress &&
    told.apiAddress === apiAddress &&
    told.grpcAddress === grpcAddress &&
    told.pin === pin
  );
}
