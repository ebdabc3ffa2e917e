import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { Autopilot, type AutopilotHost } from '../autopilot/autopilot.ts';
import type { ClusterHealth } from '../autopilot/condition.ts';
import type { DiskCare } from '../disk/disk-care.ts';
import { LeaderCalls, type LeaderCallsOptions } from './leader-calls.ts';
import { HandOvers } from '../members/hand-overs.ts';
import { Incarnations } from '../members/incarnations.ts';
import { MembershipChanges, type MembershipChangesOptions } from '../members/membership-changes.ts';
import {
  autopilotOutcome,
  changeOutcome,
  controlOutcome,
  handOverOutcome,
  hostOutcome,
  membersOutcome,
} from '../members/outcomes.ts';
import { changeOf } from '../members/plan-change.ts';
import type { NodeOptions } from '../node-options.ts';
import type { LeaderAnswer, LeaderAsk } from '../peers/leader-asks.ts';
import type { Consensus, MembershipOutcome, MembershipRequest, ProposeOutcome } from '../port.ts';
import { firstRequestId, type Proposals } from './proposals.ts';
import { decodeMembershipChange, encodeMembershipChange } from '../raft/membership-codec.ts';
import type { Entry, Membership } from '../raft/types.ts';

export interface LeaderRequestsOptions
  extends Omit<LeaderCallsOptions, 'handle'>,
    Omit<MembershipChangesOptions, 'heardMs'> {
  readonly proposals: Proposals;
  /** Incarnation (disk id) of this node, if it has one. */
  readonly incarnation?: number;
  /** Returns a random integer in [0, below). */
  readonly random: (below: number) => number;
  readonly autopilot?: AutopilotHost;
  readonly onHostAsked?: NodeOptions['onHostAsked'];
  readonly disk: Pick<DiskCare, 'reportOf'>;
  readonly enter: (run: () => void) => void;
}

/** Sends and serves all leader requests other than transactions and reads. */
export class LeaderRequests {
  readonly calls: LeaderCalls;
  readonly #options: LeaderRequestsOptions;
  readonly #changes: MembershipChanges;
  readonly #handOvers: HandOvers;
  readonly #incarnations: Incarnations;
  readonly #autopilot: Autopilot | undefined;
  readonly #heardMs = new Map<NodeId, number>();

  constructor(options: LeaderRequestsOptions) {
    this.#options = options;
    this.#changes = new MembershipChanges({ ...options, heardMs: (node) => this.#heardMs.get(node) });
    this.#handOvers = new HandOvers(options);
    this.#incarnations = new Incarnations({ ...options, changes: this.#changes, own: options.incarnation });
    this.#autopilot = this.#newAutopilot(options.autopilot);
    const handle = (ask: LeaderAsk, done: (answer: LeaderAnswer) => void): void => this.#handle(ask, done);
    this.calls = new LeaderCalls({ ...options, handle }, firstRequestId(options.random));
  }

  /** The `Consensus` methods that this class implements. */
  get port(): Pick<
    Consensus,
    'changeMembership' | 'handOver' | 'members' | 'autopilot' | 'proposeControl' | 'askLeadersHost'
  > {
    return {
      changeMembership: (request, done) => this.#changeMembership(request, done),
      handOver: (to, done) =>
        this.calls.ask({ kind: 'hand-over', to: to ?? NodeId(0) }, (answer) => done(handOverOutcome(answer))),
      members: (done) => this.calls.ask({ kind: 'members' }, (answer) => done(membersOutcome(answer))),
      autopilot: (done) => this.calls.ask({ kind: 'autopilot' }, (answer) => done(autopilotOutcome(answer))),
      askLeadersHost: (data, done) => this.calls.ask({ kind: 'host', data }, (answer) => done(hostOutcome(answer))),
      proposeControl: (data, done) => this.#proposeControl(data, done),
    };
  }

  /** Cluster health according to autopilot. Undefined on followers. */
  get clusterHealth(): ClusterHealth | undefined {
    return this.#autopilot?.health;
  }

  /** Updates a peer's last contact time. */
  heard(from: NodeId): void {
    this.#heardMs.set(from, this.#options.clock.nowMs());
  }

  /** Records the incarnation (disk id) that a peer presented. */
  shown(node: NodeId, incarnation: number): void {
    this.#incarnations.shown(node, incarnation);
  }

  /** Called when a membership entry is applied locally. */
  applied(entry: Entry, membership: Membership): void {
    this.#changes.applied(entry, membership);
  }

  /** Called when the membership at `index` is durable. */
  saved(index: LogIndex): void {
    this.#changes.saved(index);
  }

  /** Runs periodic work and expires pending requests. Call once per tick. */
  expire(): void {
    this.#incarnations.record();
    this.#handOvers.expire();
    this.#changes.expire();
    this.#autopilot?.tick();
    this.calls.expire();
  }

  #changeMembership(request: MembershipRequest, done: (outcome: MembershipOutcome) => void): void {
    const { ifMembershipIndex = LogIndex(0), votersMin = 1 } = request;
    // Round-trip the change, so that encoding errors are thrown to the caller before it reaches the leader.
    const change = decodeMembershipChange(encodeMembershipChange(changeOf(request)));
    this.calls.ask({ kind: 'change', change, ifMembershipIndex, votersMin }, (answer) => done(changeOutcome(answer)));
  }

  /** Proposes a control entry. On the leader, `done` is called synchronously. */
  #proposeControl(data: Uint8Array, done: (outcome: ProposeOutcome) => void): void {
    const { core, proposals } = this.#options;
    const answered = (answer: Parameters<typeof controlOutcome>[0]): void => done(controlOutcome(answer));
    if (core.role === 'leader') proposals.appendControl(data, answered);
    else this.calls.ask({ kind: 'control', data }, answered);
  }

  #newAutopilot(host: AutopilotHost | undefined): Autopilot | undefined {
    if (host === undefined) return undefined;
    const { disk } = this.#options;
    return new Autopilot({
      ...this.#options,
      host,
      view: () => this.#changes.view(),
      reportOf: (node) => disk.reportOf(node),
      change: (ask, done) => this.#changes.change(ask, done),
    });
  }

  #condition(): LeaderAnswer {
    const { autopilot: host } = this.#options;
    const members = this.#autopilot?.conditions();
    if (host === undefined) return { kind: 'refused', reason: 'invalid', text: 'the leader has no autopilot' };
    if (members === undefined)
      return { kind: 'refused', reason: 'not-ready', text: "the leader can't read autopilot's configuration yet" };
    return { kind: 'autopilot', view: this.#changes.view(), condition: { members, heldBy: host.heldBy() ?? '' } };
  }

  #askHost(asked: Uint8Array, done: (answer: LeaderAnswer) => void): void {
    const { onHostAsked, enter } = this.#options;
    if (onHostAsked === undefined)
      return done({ kind: 'refused', reason: 'invalid', text: 'the leader\'s host does not accept requests' });
    onHostAsked(asked, (data) => enter(() => done({ kind: 'host', data })));
  }

  #handle(ask: LeaderAsk, done: (answer: LeaderAnswer) => void): void {
    switch (ask.kind) {
      case 'change':
        return this.#changes.change(ask, done);
      case 'control':
        return this.#options.proposals.appendControl(ask.data, done);
      case 'hand-over':
        return this.#handOvers.begin(ask.to, done);
      case 'members':
        return done({ kind: 'members', view: this.#changes.view() });
      case 'autopilot':
        return done(this.#condition());
      case 'host':
        return this.#askHost(ask.data, done);
      default:
        return ask satisfies never;
    }
  }
}
