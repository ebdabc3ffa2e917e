import type { NodeId } from '@lockstep/contract/ids';
import type { MemoryNetwork } from '@lockstep/core/peers/memory-peers.fixture';
import type { NodeOptions } from '@lockstep/core/node-options';
import type { StateMachine } from '@lockstep/core/port';
import type { RaftOptions } from '@lockstep/core/raft/core';
import type { Raft } from '@lockstep/core/raft/raft';
import type { EventScheduler } from './event-scheduler.ts';
import type { InvariantChecker } from './check/checker.ts';
import type { SickVoterChecker } from './check/sick-voters.ts';
import type { SeededRandom } from './random.ts';
import type { FaultAndLoadConfig } from './swarm.ts';
import type { SimulationTrace } from './trace.ts';
import type { NetworkFrameKind } from './instrumentation.ts';

/** Kinds of events that are queued while a process is paused. */
export type PausableEventKind = 'turn' | 'timer' | 'network' | 'disk';

export interface SimulationContext {
  readonly scheduler: EventScheduler;
  readonly random: SeededRandom;
  readonly trace: SimulationTrace;
  readonly checker: InvariantChecker;
  readonly sickVoters: SickVoterChecker;
  readonly network: MemoryNetwork;
  readonly swarm: () => FaultAndLoadConfig;
  readonly buildNodeOptions: (id: NodeId, machine: StateMachine) => Partial<NodeOptions>;
  /** Custom Raft core factory, or undefined for the production default. */
  readonly newRaft: ((options: RaftOptions) => Raft) | undefined;
  /** Runs one turn of a node's event loop and reports its core's output to the checker. */
  readonly runTurn: (id: NodeId, turn: () => void) => void;
  readonly withFrameKind: (kind: NetworkFrameKind, send: () => void) => void;
  /**
   * Reports the error of a wall clock that a node cannot check, because it has had no plausible time since its start.
   */
  readonly onClockTrusted: (errorMs: number) => void;
}
