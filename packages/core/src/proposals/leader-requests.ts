import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { Autopilot, type AutopilotHost } from '../autopilot/autopilot.ts';
import type { ClusterHealth } from '../autopilot/autopilot-state.ts';
import type { DiskHealthMonitor } from '../disk/disk-health-monitor.ts';
import { LeaderClient, type LeaderClientOptions, type LeaderRequestOutcome } from './leader-client.ts';
import { LeaderTransferHandler } from '../members/leader-transfers.ts';
import { IncarnationRecorder } from '../members/incarnation-recorder.ts';
import type { NodeProblemTracker } from '../members/problem-tracker.ts';
import { MembershipChanges, type MembershipChangesOptions } from '../members/membership-changes.ts';
import { findMemberHealth, type LeaderClusterView, type ReplicationLag } from '../members/members-view.ts';
import {
  toAutopilotQueryOutcome,
  toMembershipOutcome,
  toProposeOutcome,
  toLeaderTransferOutcome,
  toAppLayerRequestOutcome,
  toMembersQueryOutcome,
} from '../members/outcomes.ts';
import { buildMembershipChange } from '../members/plan-change.ts';
import type { NodeOptions } from '../node-options.ts';
import type { LeaderResponse, LeaderRequest } from '../peers/leader-messages.ts';
import type { Consensus, MembershipOutcome, MembershipRequest, ProposeOutcome } from '../port.ts';
import { generateFirstRequestId, type ProposalQueue } from './proposals.ts';
import { decodeMembershipChange, encodeMembershipChange } from '../raft/membership-codec.ts';
import type { Entry, Membership } from '../raft/types.ts';
import { CommitTimeline } from '../regions/commit-timeline.ts';
import { type RegionRecorderOptions, recordRegions } from '../regions/region-recorder.ts';

export interface LeaderRequestServiceOptions
  extends Omit<LeaderClientOptions, 'handle'>,
    Omit<MembershipChangesOptions, 'lastContactAtMs' | 'requestLeader'>,
    Pick<RegionRecorderOptions, 'hasProvenKeys' | 'initialPrimaryRegion'> {
  readonly machine: NodeOptions['machine'];
  readonly problems: NodeProblemTracker;
  readonly proposals: ProposalQueue;
  /** Random ID of this node's disk, if it has one. */
  readonly incarnation?: number;
  /** Returns a random integer in [0, below). */
  readonly random: (below: number) => number;
  readonly autopilot?: AutopilotHost;
  readonly onHostRequest?: NodeOptions['onHostRequest'];
  readonly onMemberRequest?: NodeOptions['onMemberRequest'];
  readonly onTlsOnlyRequest?: NodeOptions['onTlsOnlyRequest'];
  readonly disk: Pick<DiskHealthMonitor, 'getReport' | 'getStoredIndex'>;
  readonly enter: (run: () => void) => void;
}

/** Sends and serves all leader requests other than transactions and reads. */
export class LeaderRequestService {
  readonly calls: LeaderClient;
  readonly #options: LeaderRequestServiceOptions;
  readonly #changes: MembershipChanges;
  readonly #transfers: LeaderTransferHandler;
  readonly #incarnations: IncarnationRecorder;
  readonly #regions: RegionRecorderOptions;
  readonly #commitTimes = new CommitTimeline();
  readonly #autopilot: Autopilot | undefined;
  readonly #lastContactAtMs = new Map<NodeId, number>();

  constructor(options: LeaderRequestServiceOptions) {
    this.#options = options;
    this.#changes = new MembershipChanges({
      ...options,
      lastContactAtMs: (node) => this.#lastContactAtMs.get(node),
      requestLeader: (request, done) => this.calls.request(request, done),
    });
    this.#transfers = new LeaderTransferHandler({ ...options, view: () => this.#changes.view() });
    this.#incarnations = new IncarnationRecorder({ ...options, changes: this.#changes, own: options.incarnation });
    this.#regions = { ...options, changes: this.#changes, getReport: (node) => options.disk.getReport(node) };
    this.#autopilot = this.#newAutopilot(options.autopilot);
    const handle = (request: LeaderRequest, done: (response: LeaderResponse) => void): void =>
      this.#handle(request, done);
    this.calls = new LeaderClient({ ...options, handle }, generateFirstRequestId(options.random));
  }

  /** The `Consensus` methods that this class implements. */
  get port(): Pick<
    Consensus,
    | 'changeMembership'
    | 'requestLeaderTransfer'
    | 'members'
    | 'measureLag'
    | 'autopilot'
    | 'proposeControl'
    | 'callLeaderHost'
    | 'callMember'
  > {
    return {
      changeMembership: (request, done) => this.#changeMembership(request, done),
      requestLeaderTransfer: (to, done) =>
        this.calls.request({ kind: 'transfer-leader', to: to ?? NodeId(0) }, (response) =>
          done(toLeaderTransferOutcome(response)),
        ),
      members: (done) =>
        this.calls.request({ kind: 'members' }, (response) => done(toMembersQueryOutcome(this.#annotate(response)))),
      measureLag: (view, node) => this.#measureLag(view, node),
      autopilot: (done) =>
        this.calls.request({ kind: 'autopilot' }, (response) =>
          done(toAutopilotQueryOutcome(this.#annotate(response))),
        ),
      callLeaderHost: (data, done) =>
        this.calls.request({ kind: 'host', data }, (response) => done(toAppLayerRequestOutcome(response))),
      callMember: (request, done) =>
        this.calls.requestMember(request, (response) => done(toAppLayerRequestOutcome(response))),
      proposeControl: (data, done) => this.#proposeControl(data, done),
    };
  }

  /** Cluster health according to autopilot. Undefined on followers. */
  get clusterHealth(): ClusterHealth | undefined {
    return this.#autopilot?.health;
  }

  /** Updates a peer's last contact time. */
  recordContact(from: NodeId): void {
    this.#lastContactAtMs.set(from, this.#options.clock.nowMs());
  }

  /** Records the incarnation that a peer presented. */
  observeIncarnation(node: NodeId, incarnation: number): void {
    this.#incarnations.observe(node, incarnation);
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
    this.#commitTimes.record(this.#options.core.commit, this.#options.clock.nowMs());
    this.#incarnations.record();
    recordRegions(this.#regions);
    this.#transfers.expire();
    this.#changes.expire();
    this.#autopilot?.tick();
    this.calls.expire();
  }

  #measureLag(view: LeaderClusterView, node: NodeId): ReplicationLag {
    const { disk, clock } = this.#options;
    // A new leader knows nothing about the log of a member that it has not reached yet.
    const stored = Math.max(findMemberHealth(view, node)?.match ?? 0, disk.getStoredIndex(node));
    if (stored >= view.commit) return { entries: 0, ms: 0 };
    return { entries: view.commit - stored, ms: this.#commitTimes.getLagMs(stored, clock.nowMs()) };
  }

  #changeMembership(request: MembershipRequest, done: (outcome: MembershipOutcome) => void): void {
    const { ifMembershipIndex = LogIndex(0), votersMin = 1 } = request;
    // Encode and decode the change here, so that an invalid change throws in the caller rather than on the leader.
    const change = decodeMembershipChange(encodeMembershipChange(buildMembershipChange(request)));
    this.calls.request({ kind: 'change', change, ifMembershipIndex, votersMin }, (response) =>
      done(toMembershipOutcome(response)),
    );
  }

  /** Proposes an unencrypted log entry for a cluster-level operation. On the leader, `done` is called synchronously. */
  #proposeControl(data: Uint8Array, done: (outcome: ProposeOutcome) => void): void {
    const { core, proposals } = this.#options;
    const onResponse = (response: Parameters<typeof toProposeOutcome>[0]): void => done(toProposeOutcome(response));
    if (core.role === 'leader') proposals.appendControl(data, onResponse);
    else this.calls.request({ kind: 'control', data }, onResponse);
  }

  #newAutopilot(host: AutopilotHost | undefined): Autopilot | undefined {
    if (host === undefined) return undefined;
    return new Autopilot({
      ...this.#options,
      host,
      view: () => this.#changes.view(),
      getReport: (node) => this.#options.disk.getReport(node),
      change: (request, done) => this.#changes.change(request, done),
      transfer: (to, done) => this.#transfers.begin(to, done),
    });
  }

  #annotate(response: LeaderRequestOutcome): LeaderRequestOutcome {
    return 'view' in response ? { ...response, view: this.#options.problems.annotate(response.view) } : response;
  }

  #getAutopilotState(): LeaderResponse {
    const { autopilot: host } = this.#options;
    const members = this.#autopilot?.conditions();
    if (host === undefined) return { kind: 'refused', reason: 'invalid', text: 'the leader has no autopilot' };
    if (members === undefined)
      return { kind: 'refused', reason: 'not-ready', text: "the leader can't read autopilot's configuration yet" };
    return {
      kind: 'autopilot',
      view: this.#changes.view(),
      condition: { members, pauseReason: host.pauseReason() ?? '' },
    };
  }

  #callHost(handle: NodeOptions['onHostRequest'], request: Uint8Array, done: (response: LeaderResponse) => void): void {
    if (handle === undefined)
      return done({ kind: 'refused', reason: 'invalid', text: "the node's host does not accept requests" });
    handle(request, (data) => this.#options.enter(() => done({ kind: 'host', data })));
  }

  #handle(request: LeaderRequest, done: (response: LeaderResponse) => void): void {
    switch (request.kind) {
      case 'change':
        return this.#changes.change(request, done);
      case 'control':
        return this.#options.proposals.appendControl(request.data, done);
      case 'transfer-leader':
        return this.#transfers.begin(request.to, done);
      case 'members':
        return done({ kind: 'members', view: this.#changes.view() });
      case 'autopilot':
        return done(this.#getAutopilotState());
      case 'host':
        return this.#callHost(this.#options.onHostRequest, request.data, done);
      case 'member':
        return this.#callHost(this.#options.onMemberRequest, request.data, done);
      case 'tls-only':
        return this.#callHost(this.#options.onTlsOnlyRequest, request.data, (response) =>
          done(response.kind === 'host' ? { ...response, kind: 'tls-only' } : response),
        );
      default:
        return request satisfies never;
    }
  }
}
