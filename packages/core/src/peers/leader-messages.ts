import type { NodeId } from '@lockstep/contract/ids';
import type { AutopilotReport } from '../autopilot/autopilot-state.ts';
import type { LeaderClusterView } from '../members/members-view.ts';
import type { MembershipRefusalReason } from '../members/plan-change.ts';
import type { MembershipChange } from '../raft/types.ts';

/** An administrative request. Except for `member`, only the leader can handle it, and followers forward it. */
export type LeaderRequest =
  | {
      readonly kind: 'change';
      readonly change: MembershipChange;
      /** Expected membership index, or 0 to skip the check. */
      readonly ifMembershipIndex: number;
      readonly votersMin: number;
    }
  /** Appends an unencrypted log entry for a cluster-level operation, such as initialization. */
  | { readonly kind: 'control'; readonly data: Uint8Array }
  /** Transfers leadership to `to`, or to the most up-to-date voter if `to` is 0. */
  | { readonly kind: 'transfer-leader'; readonly to: NodeId }
  | { readonly kind: 'members' }
  /** Queries the autopilot state. */
  | { readonly kind: 'autopilot' }
  /** Carries an opaque request to the application layer on the leader. */
  | { readonly kind: 'host'; readonly data: Uint8Array }
  /**
   * Carries an opaque request to the application layer on any member, not only the leader. The response has the kind
   * `host`.
   */
  | { readonly kind: 'member'; readonly data: Uint8Array }
  /** Like `member`, but only TLS protects it, so sealed nodes can exchange it. The response has the same kind. */
  | { readonly kind: 'tls-only'; readonly data: Uint8Array };

export type LeaderResponse =
  | { readonly kind: 'tls-only'; readonly data: Uint8Array }
  /** The change has taken effect. `index` is the new membership index. */
  | { readonly kind: 'changed'; readonly index: number }
  | { readonly kind: 'appended'; readonly index: number; readonly term: number }
  | { readonly kind: 'transferred'; readonly to: NodeId; readonly term: number }
  | { readonly kind: 'members'; readonly view: LeaderClusterView }
  | { readonly kind: 'autopilot'; readonly view: LeaderClusterView; readonly condition: AutopilotReport }
  | { readonly kind: 'host'; readonly data: Uint8Array }
  /** The request had no effect. `text` is a lower-case explanation. */
  | { readonly kind: 'refused'; readonly reason: LeaderRefusalReason; readonly text: string };

export type LeaderRefusalReason =
  | MembershipRefusalReason
  | 'no-leader'
  | 'busy'
  | 'too-large'
  | 'disk-full'
  /** A leadership transfer is in progress. */
  | 'transferring'
  | 'transfer-failed';
