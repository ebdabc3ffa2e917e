import type { NodeId } from '@lockstep/contract/ids';
import type { FoundingMember } from '@lockstep/core/members/founding';
import type { MemoryNetwork } from '@lockstep/core/peers/memory-peers.fixture';
import type { CommittedEntry } from '@lockstep/core/port';
import type { RaftOptions } from '@lockstep/core/raft/core';
import type { Raft } from '@lockstep/core/raft/raft';
import type { Agenda } from './agenda.ts';
import type { Checker } from './check/checker.ts';
import type { Applied } from './key-value.ts';
import type { Random } from './random.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { Swarm } from './swarm.ts';
import type { Trace } from './trace.ts';
import type { FrameKind } from './wires.ts';

/** Kinds of events that are queued while a process is paused. */
export type Wait = 'turn' | 'timer' | 'network' | 'disk';

export interface World {
  readonly agenda: Agenda;
  readonly random: Random;
  readonly trace: Trace;
  readonly checker: Checker;
  readonly network: MemoryNetwork;
  readonly swarm: () => Swarm;
  /** Custom Raft core factory, or undefined for the production default. */
  readonly newRaft: ((options: RaftOptions) => Raft) | undefined;
  /** Runs one turn of a node's event loop and reports its core's output to the checker. */
  readonly turning: (id: NodeId, turn: () => void) => void;
  readonly sending: (kind: FrameKind, send: () => void) => void;
  readonly onApply: (node: SimulatedNode, entry: CommittedEntry, applied: readonly Applied[]) => void;
  readonly onInstall: (node: SimulatedNode, index: number) => void;
  readonly onCrash: (node: SimulatedNode) => void;
}

export interface SimulatedNodeOptions {
  readonly world: World;
  /** Returns the node's contacts at each start. They are used until the node has a membership. */
  readonly members: () => readonly FoundingMember[];
  readonly isJoining: boolean;
  /** Incarnation ID of the node's disk. */
  readonly incarnation: number;
}
