import type { NodeId } from '@lockstep/contract/ids';
import type { MemberStatusReport } from '../members/member-reports.ts';
import type { MembershipChanges } from '../members/membership-changes.ts';
import { buildMembershipChange, type RequestedMembershipChange } from '../members/plan-change.ts';
import type { StateMachine } from '../port.ts';
import { isJointConfiguration } from '../raft/membership.ts';
import type { Raft } from '../raft/raft.ts';
import type { Member, Membership } from '../raft/types.ts';
import { getIntendedPrimary, getMemberRegion, listRegions, listStandbyRegions, regionNamePattern } from './regions.ts';

export interface RegionRecorderOptions {
  readonly id: NodeId;
  readonly core: Raft;
  readonly machine: Pick<StateMachine, 'encoder'>;
  readonly membership: () => Membership;
  readonly changes: MembershipChanges;
  readonly getReport: (node: NodeId) => Pick<MemberStatusReport, 'region'> | undefined;
  /** Returns whether a peer has proven that it has the cluster's keys. */
  readonly hasProvenKeys: (node: NodeId) => boolean;
  readonly initialPrimaryRegion?: string | undefined;
}

/**
 * Copies the regions from the members' configurations to the member list, and then starts the switch to the initial
 * primary if the cluster names none. Call once per tick. Does nothing unless this node is the leader and is unsealed.
 */
export function recordRegions(options: RegionRecorderOptions): void {
  const { core, machine, membership, changes } = options;
  if (!core.hasCommittedInTerm || core.isMembershipPending || isJointConfiguration(membership())) return;
  const change = planMemberUpdates(options) ?? planInitialPrimary(options);
  if (change === undefined || machine.encoder() === undefined) return;
  changes.append(buildMembershipChange(change), () => undefined);
}

function planMemberUpdates(options: RegionRecorderOptions): RequestedMembershipChange | undefined {
  const members = (options.membership().memberList?.members ?? []).flatMap((member) => {
    const { region } = options.getReport(member.node) ?? {};
    if (region === undefined || region === member.region || !regionNamePattern.test(region)) return [];
    return mayRecordRegion(options, member, region) ? [{ ...member, region }] : [];
  });
  return members.length === 0 ? undefined : { steps: [{ kind: 'update', node: options.id }], members };
}

/**
 * Reports are authenticated only by the member's TLS key. Without proof of the cluster's keys, a member can only enter
 * an existing standby, and only if it has no region yet. Otherwise a stolen disk could gain a vote in the primary, or
 * create a standby for which key rotations wait.
 *
 * A voter keeps its region while the cluster names a primary, so that a wrong configuration cannot demote the voters.
 */
function mayRecordRegion(options: RegionRecorderOptions, member: Member, region: string): boolean {
  const membership = options.membership();
  const isProven = member.node === options.id || options.hasProvenKeys(member.node);
  if (member.region === undefined) return isProven || listStandbyRegions(membership).includes(region);
  const isFixed = getIntendedPrimary(membership) !== undefined && membership.voters.includes(member.node);
  return isProven && !isFixed;
}

function planInitialPrimary(options: RegionRecorderOptions): RequestedMembershipChange | undefined {
  const { id, initialPrimaryRegion: region } = options;
  const membership = options.membership();
  if (region === undefined || getIntendedPrimary(membership) !== undefined) return undefined;
  if (!listRegions(membership).includes(region)) return undefined;
  if (membership.voters.some((node) => getMemberRegion(membership, node) === undefined)) return undefined;
  return { steps: [{ kind: 'update', node: id }], members: [], primary: { nextPrimaryRegion: region } };
}
