import type { NodeId } from '@lockstep/contract/ids';
import type { LogStore } from '@lockstep/core/log/log-store';
import type { PeerEvents, PeerMessage, PeerTransport } from '@lockstep/core/peers/peers';
import type { StateMachine } from '@lockstep/core/port';
import type { Role } from '@lockstep/core/raft/types';
import type { InvariantChecker } from './check/checker.ts';
import type { SickVoterChecker } from './check/sick-voters.ts';
import { describeMessage } from './describe.ts';

/** Hooks for observing a node's I/O and injecting crashes. */
export interface InstrumentationHooks {
  readonly id: NodeId;
  readonly checker: InvariantChecker;
  readonly sickVoters: SickVoterChecker;
  /** Returns the node's current Raft role. */
  readonly role: () => Role;
  /** Called before and after each network or disk operation. May throw to simulate a crash. */
  readonly effect: (name: string) => void;
  /** Adds a line to the text trace. */
  readonly annotate: (format: () => string) => void;
  readonly withFrameKind: (kind: NetworkFrameKind, send: () => void) => void;
}

/**
 * Wraps a peer transport to trace and check outgoing messages. Sends Raft messages separately from other messages,
 * because the simulated network may duplicate or reorder only Raft messages.
 */
export function instrumentPeers(
  peers: PeerTransport,
  { id, checker, sickVoters, effect, withFrameKind, annotate }: InstrumentationHooks,
): PeerTransport {
  return {
    ...peers,
    send: (to, messages) => {
      effect('send');
      for (const message of messages) annotate(() => `  n${id} → n${to}  ${describeMessage(message)}`);
      for (const message of messages) if (message.kind === 'raft') checker.onSend(id, message.message);
      sickVoters.onSend(id, messages);
      const raft = messages.filter(isRaft);
      // Requests for a peer's state are lost, so that a state stays corrupt until its fault ends.
      const driver = messages.filter((message) => !isRaft(message) && message.kind !== 'state-request');
      if (raft.length > 0) withFrameKind('raft', () => peers.send(to, raft));
      if (driver.length > 0) withFrameKind('driver', () => peers.send(to, driver));
      effect('sent');
    },
  };
}

export function instrumentPeerEvents(
  events: PeerEvents,
  { id, checker, sickVoters, annotate }: InstrumentationHooks,
): PeerEvents {
  return {
    ...events,
    onMessages: (from, messages) => {
      for (const message of messages) annotate(() => `  n${id} ← n${from}  ${describeMessage(message)}`);
      for (const message of messages) if (message.kind === 'raft') checker.onReceive(id, message.message);
      sickVoters.onReceive(id, from, messages);
      events.onMessages(from, messages);
    },
  };
}

export function instrumentLogStore(store: LogStore, { id, checker, effect, role }: InstrumentationHooks): LogStore {
  return {
    write: (batches, done) => {
      effect('write');
      checker.onWriteStart(id, batches);
      store.write(batches, () => {
        checker.onWriteEnd(id, batches);
        done();
      });
      effect('write begun');
    },
    read: (range, done) => store.read(range, done),
    compact: (snapshot, done) => {
      effect('compact');
      checker.onCompactStart(id, snapshot.index, role());
      store.compact(snapshot, () => {
        checker.onCompactEnd(id, snapshot.index);
        done();
      });
      effect('compact begun');
    },
    saveMembership: (membership, index, done) => {
      effect('save membership');
      store.saveMembership(membership, index, done);
      effect('save membership begun');
    },
    stats: () => store.stats(),
    close: () => store.close(),
  };
}

/** Wraps a state machine so that the simulator can crash the node before or after each apply and snapshot call. */
export function instrumentStateMachine(machine: StateMachine, { effect }: InstrumentationHooks): StateMachine {
  const withCrashPoints = (name: string, call: () => void): void => {
    effect(name);
    call();
    effect(`${name} begun`);
  };
  return {
    encoder: () => machine.encoder(),
    memberSealer: () => machine.memberSealer(),
    isCorrupt: () => machine.isCorrupt?.() ?? false,
    isAuthentic: (entry) => machine.isAuthentic(entry),
    isBootstrapEntry: (control) => machine.isBootstrapEntry(control),
    lastTimeMs: () => machine.lastTimeMs(),
    appliedIndex: () => machine.appliedIndex(),
    control: (entry) => machine.control(entry),
    apply: (entries) => {
      effect('apply');
      const isAccepted = machine.apply(entries);
      effect('applied');
      return isAccepted;
    },
    takeSnapshot: (reader, done) => withCrashPoints('take snapshot', () => machine.takeSnapshot(reader, done)),
    readSnapshot: (at, done) => machine.readSnapshot(at, done),
    receiveSnapshot: (at, done) => withCrashPoints('receive snapshot', () => machine.receiveSnapshot(at, done)),
    receivedBytes: (id) => machine.receivedBytes(id),
    installSnapshot: (meta, done) => withCrashPoints('install snapshot', () => machine.installSnapshot(meta, done)),
    installedSnapshot: () => machine.installedSnapshot?.(),
  };
}

function isRaft(message: PeerMessage): boolean {
  return message.kind === 'raft';
}

/**
 * Kind of simulated network frame. `raft` frames may be duplicated or reordered. `driver` frames, such as forwarded
 * proposals, are delivered in order.
 */
export type NetworkFrameKind = 'raft' | 'driver';
