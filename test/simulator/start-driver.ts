import type { NodeId } from '@lockstep/contract/ids';
import type { MemoryLog } from '@lockstep/core/log/memory-log.fixture';
import type { PeerTermAndCommitIndex } from '@lockstep/core/members/member-reports';
import type { BootstrapMember } from '@lockstep/core/members/bootstrap';
import { startNode } from '@lockstep/core/node';
import type { ConsensusNode } from '@lockstep/core/node-options';
import type { MemoryEndpoint } from '@lockstep/core/peers/memory-peers.fixture';
import type { FreeSpaceLevel } from '@lockstep/core/peers/node-report';
import type { SnapshotSource } from '@lockstep/core/peers/snapshot-transfer';
import type { SimulatedStateMachine } from './machine.ts';
import { getRaftLimits } from './swarm.ts';
import { InvariantViolation } from './violation.ts';
import {
  type InstrumentationHooks,
  instrumentPeerEvents,
  instrumentStateMachine,
  instrumentPeers,
  instrumentLogStore,
} from './instrumentation.ts';
import type { PausableEventKind, SimulationContext } from './simulation-context.ts';

/** Initial simulated wall clock time, a date in 2026. */
export const wallStartMs = 1_780_000_000_000;
/** Simulated delay between event loop turns. */
const turnMs = 0.02;

export interface SimulatedRaftDriverOptions {
  readonly node: {
    readonly id: NodeId;
    readonly members: readonly BootstrapMember[];
    readonly isJoining: boolean;
    readonly incarnation: number;
  };
  readonly context: SimulationContext;
  readonly log: MemoryLog;
  readonly machine: SimulatedStateMachine;
  readonly hooks: InstrumentationHooks;
  readonly wallOffsetMs: () => number;
  readonly freeSpace: () => FreeSpaceLevel;
  /**
   * Highest log position that each peer has reported as durable. Preserved across restarts to detect a peer that lost
   * data.
   */
  readonly highWaterMarks: Map<NodeId, PeerTermAndCommitIndex>;
  /** Runs a callback in the node's process, subject to pauses and crashes. */
  readonly dispatch: (kind: PausableEventKind, callback: () => void) => void;
  readonly turn: (turn: () => void) => void;
  readonly onFatal: (error: unknown) => void;
}

/** Starts the production Raft driver with a simulated clock, network and storage. */
export function startSimulatedRaftDriver(options: SimulatedRaftDriverOptions): ConsensusNode {
  const { node, context, log, machine, hooks, highWaterMarks } = options;
  const { scheduler, random, swarm, trace } = context;
  const { tickMs, heartbeatTicks, electionTicks, compaction } = swarm();
  let endpoint: MemoryEndpoint | undefined;
  const instrumented = instrumentStateMachine(machine, hooks);
  return startNode({
    ...node,
    clock: {
      nowMs: () => scheduler.nowMs,
      wallMs: () => wallStartMs + scheduler.nowMs + options.wallOffsetMs(),
      setTimer: (ms, fire) => scheduler.after(ms, () => options.dispatch('timer', fire)),
    },
    random: random.below,
    store: instrumentLogStore(log, hooks),
    stored: log.stored(),
    peers: (events) => {
      const read: SnapshotSource['read'] = (id, offset, bytesMax, done) =>
        machine.readSnapshot({ id, offset, bytesMax }, done);
      endpoint = context.network.join(node.id, instrumentPeerEvents(events, hooks), { read }, node.incarnation);
      return instrumentPeers(endpoint.peers, hooks);
    },
    pullSnapshot: (...call) => {
      if (endpoint === undefined) throw new Error('invariant broken: snapshot pulled before joining the network');
      return endpoint.pullSnapshot(...call);
    },
    machine: instrumented,
    ...context.buildNodeOptions(node.id, instrumented),
    log: (event) => trace.record(scheduler.nowMs, event, node.id),
    onFatal: options.onFatal,
    timings: { tickMs, heartbeatTicks, electionTicks, snapshotOfferMs: 3_000, readResendMs: 500 },
    compaction: { ...compaction, everyBytes: 1_000_000, tailBytes: 1_000_000 },
    raftLimits: getRaftLimits(swarm()),
    ...(context.newRaft === undefined ? {} : { newRaft: context.newRaft }),
    diskSpace: () => ({ level: options.freeSpace(), freeBytes: 0, warnBytes: 0, stopBytes: 0 }),
    memory: {
      highWaterMarks: new Map(highWaterMarks),
      save: (other, highWaterMark) => void highWaterMarks.set(other, highWaterMark),
    },
    onQuarantine: (reason) => {
      throw new InvariantViolation('a node with an intact disk is never quarantined', `node ${node.id}: ${reason}`);
    },
    schedule: (turn) => void scheduler.after(turnMs, () => options.dispatch('turn', () => options.turn(turn))),
  });
}
