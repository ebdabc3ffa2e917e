import type { NodeId } from '@lockstep/contract/ids';
import { isJointConfiguration } from '../raft/membership.ts';
import type { Raft } from '../raft/raft.ts';
import { encodeMembers } from '../raft/member-list-codec.ts';
import type { Membership } from '../raft/types.ts';
import type { MembershipChanges } from './membership-changes.ts';

export interface IncarnationRecorderOptions {
  readonly id: NodeId;
  readonly core: Raft;
  readonly membership: () => Membership;
  readonly changes: MembershipChanges;
  /** Random ID of this node's disk, if it has one. */
  readonly own: number | undefined;
}

/**
 * Records each member's incarnation in the replicated membership. The leader adds missing ones as members connect.
 * Nodes use the recorded IDs to reject a member whose disk was replaced.
 */
export class IncarnationRecorder {
  readonly #options: IncarnationRecorderOptions;
  readonly #observed = new Map<NodeId, number>();

  constructor(options: IncarnationRecorderOptions) {
    this.#options = options;
    if (options.own !== undefined) this.#observed.set(options.id, options.own);
  }

  observe(node: NodeId, incarnation: number): void {
    this.#observed.set(node, incarnation);
  }

  /** Proposes a membership update that adds any members' incarnations that are not yet recorded. Call once per tick. */
  record(): void {
    const { core, membership, changes } = this.#options;
    if (!core.hasCommittedInTerm || core.isMembershipPending || isJointConfiguration(membership())) return;
    const updates = (membership().memberList?.members ?? []).flatMap((member) => {
      const incarnation = member.incarnation === 0 ? this.#observed.get(member.node) : undefined;
      return incarnation === undefined ? [] : [{ ...member, incarnation }];
    });
    const [first] = updates;
    if (first === undefined) return;
    const context = encodeMembers(updates);
    changes.append({ transition: 'auto', steps: [{ kind: 'update', node: first.node }], context }, () => undefined);
  }
}
