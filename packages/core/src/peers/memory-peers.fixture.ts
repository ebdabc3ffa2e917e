import { assert, LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import { packFrames, requireMessagesMatchConnection } from './pack-frames.ts';
import { snapshotChunkBytesMax } from './limits.ts';
import { decodeMessages, writeFrame } from './peer-codec.ts';
import type { RemovedNodes, PeerAddress, PeerEvents, PeerMessage, PeerTransport, RejectionByPeer } from './peers.ts';
import {
  toSnapshotChunk,
  decodeSnapshotChunk,
  decodeSnapshotRequest,
  encodeSnapshotChunk,
  encodeSnapshotRequest,
  type SnapshotPullHandlers,
  type SnapshotDownloader,
  type SnapshotSource,
} from './snapshot-transfer.ts';

/** A frame that was sent on the simulated network and has not been delivered yet. */
export interface InFlightFrame {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly kind: 'messages' | 'snapshot-request' | 'snapshot-chunk' | 'refusal';
  readonly bytes: number;
  /**
   * Delivers the frame unless the target has restarted. Omit the call to simulate loss, or repeat it to simulate
   * duplication.
   */
  readonly arrive: () => void;
}

export interface MemoryEndpoint {
  readonly peers: PeerTransport;
  readonly pullSnapshot: SnapshotDownloader;
}

interface Member {
  readonly node: NodeId;
  /** Sequence number of this node start, unique within the network. */
  readonly run: number;
  readonly events: PeerEvents;
  readonly snapshots: SnapshotSource;
  /** The node's incarnation, if it presents one. */
  readonly incarnation: number | undefined;
  readonly pulls: Set<Pull>;
  peers: ReadonlyMap<NodeId, PeerAddress>;
  removedNodes: RemovedNodes;
  /** Peers that have been sent this node's initial messages. */
  readonly greeted: WeakSet<Member>;
  /** Peers whose incarnation was reported to this node. */
  readonly seen: WeakSet<Member>;
  /**
   * Latest `run` number seen from each peer. The number increases on restart, and frames with an older number are
   * dropped.
   */
  readonly latestRuns: Map<NodeId, number>;
}

interface Pull {
  readonly from: NodeId;
  readonly handlers: SnapshotPullHandlers;
  /** Expected offset of the next chunk. Duplicate and late chunks are ignored. */
  offset: number;
  isWaiting: boolean;
}

const noRemovedNodes: RemovedNodes = { epoch: 0, index: 0, removed: [] };

function isOtherDisk(known: PeerAddress, member: Member): boolean {
  return (
    known.incarnation !== undefined && member.incarnation !== undefined && known.incarnation !== member.incarnation
  );
}

/** Returns true if the sender has restarted and the target has already received a frame from the new process. */
function isStaleSender(sender: Member, target: Member): boolean {
  return sender.run < (target.latestRuns.get(sender.node) ?? 0);
}

/**
 * A network of nodes in one process, on which the caller decides when, whether and how often each frame arrives.
 * Frames are encoded and decoded as on a real stream.
 */
export class MemoryNetwork {
  readonly #deliver: (delivery: InFlightFrame) => void;
  readonly #members = new Map<NodeId, Member>();
  #runs = 0;

  /**
   * @param deliver - Called for each frame. It may call the frame's `arrive` later or never; calling it synchronously
   * is safe only if the nodes' handlers are reentrant.
   */
  constructor(deliver: (delivery: InFlightFrame) => void) {
    this.#deliver = deliver;
  }

  /** Connects a node to the network. Frames sent before its restart are not delivered. */
  join(node: NodeId, events: PeerEvents, snapshots: SnapshotSource, incarnation?: number): MemoryEndpoint {
    assert(!this.#members.has(node), `node ${node} is already on the network`);
    const initialState = { pulls: new Set<Pull>(), peers: new Map(), removedNodes: noRemovedNodes };
    const contactState = {
      greeted: new WeakSet<Member>(),
      seen: new WeakSet<Member>(),
      latestRuns: new Map<NodeId, number>(),
    };
    const member: Member = {
      node,
      run: ++this.#runs,
      events,
      snapshots,
      incarnation,
      ...initialState,
      ...contactState,
    };
    this.#members.set(node, member);
    const peers: PeerTransport = {
      send: (to, messages) => this.#send(member, to, messages),
      setPeers: (addresses: readonly PeerAddress[], removedNodes: RemovedNodes = member.removedNodes) => {
        member.peers = new Map(addresses.map((address) => [address.node, address]));
        member.removedNodes = removedNodes;
      },
      close: () => {
        if (this.#members.get(node) === member) this.leave(node);
        return Promise.resolve();
      },
    };
    return { peers, pullSnapshot: (from, id, offset, handlers) => this.#pull(member, { from, id, offset, handlers }) };
  }

  /** Simulates a stop or crash. The node's peers observe a disconnect. */
  leave(node: NodeId): void {
    const gone = this.#members.get(node);
    if (gone === undefined) return;
    this.#members.delete(node);
    gone.pulls.clear();
    for (const other of this.#members.values()) this.#breakStream(other, node);
  }

  /** Delivers a message at once, as an attacker with the TLS key of node `from` could while that node is running. */
  forge(from: NodeId, to: NodeId, message: PeerMessage): void {
    this.#members.get(to)?.events.onMessages(from, [message]);
  }

  /** Simulates a disconnect and reconnect between two nodes. In-flight frames may still arrive. */
  disconnect(a: NodeId, b: NodeId): void {
    const memberA = this.#members.get(a);
    const memberB = this.#members.get(b);
    if (memberA !== undefined) this.#breakStream(memberA, b);
    if (memberB !== undefined) this.#breakStream(memberB, a);
  }

  #breakStream(member: Member, to: NodeId): void {
    if (!member.peers.has(to)) return;
    for (const pull of member.pulls) {
      if (pull.from === to)
        this.#endPull(member, pull, new LockstepError('unavailable', `the stream to node ${to} broke`));
    }
    member.events.onDisconnected(to);
  }

  #send(sender: Member, to: NodeId, messages: readonly PeerMessage[]): void {
    const target = this.#target(sender, to);
    if (target === undefined) return;
    const first = sender.greeted.has(target) ? [] : (sender.events.greeting?.(to) ?? []);
    sender.greeted.add(target);
    // Drop oversized messages, as the real transport does. Raft's and the driver's limits are far lower.
    const frames = packFrames([...first, ...messages], () => undefined);
    for (const { messages: batch, bytes } of frames) {
      const frame = Buffer.allocUnsafe(bytes);
      writeFrame(frame, batch);
      this.#deliverTo(target, { from: sender.node, kind: 'messages', frame }, () => {
        if (isStaleSender(sender, target) || !this.#isAdmitted(sender, target)) return;
        target.latestRuns.set(sender.node, sender.run);
        const decoded = decodeMessages(frame);
        requireMessagesMatchConnection(decoded, { from: sender.node, to });
        target.events.onMessages(sender.node, decoded);
      });
    }
  }

  /** Checks the sender's membership and incarnation, as the real handshake does. */
  #isAdmitted(sender: Member, target: Member): boolean {
    if (target.removedNodes.removed.some((removed) => removed.node === sender.node)) {
      const { epoch, index } = target.removedNodes;
      this.#refuse(sender, target, { kind: 'removed', epoch, index });
      return false;
    }
    const known = target.peers.get(sender.node);
    if (known === undefined) return false;
    if (isOtherDisk(known, sender)) {
      this.#refuse(sender, target, { kind: 'other-disk', incarnation: sender.incarnation ?? 0 });
      return false;
    }
    const self = sender.peers.get(target.node);
    if (self !== undefined && isOtherDisk(self, target)) {
      this.#refuse(target, sender, { kind: 'other-disk', incarnation: target.incarnation ?? 0 });
      return false;
    }
    if (sender.incarnation !== undefined && !target.seen.has(sender)) {
      target.seen.add(sender);
      target.events.onIncarnation?.(sender.node, sender.incarnation);
    }
    return true;
  }

  #refuse(refused: Member, by: Member, refusal: RejectionByPeer): void {
    const delivery = { from: by.node, kind: 'refusal' as const, frame: '' };
    const proof = by.events.proveRefusal?.(refused.node, refusal);
    this.#deliverTo(refused, delivery, () => refused.events.onRefused?.(by.node, refusal, proof));
  }

  #target(sender: Member, to: NodeId): Member | undefined {
    if (this.#members.get(sender.node) !== sender || !sender.peers.has(to)) return undefined;
    return this.#members.get(to);
  }

  #deliverTo(
    target: Member,
    sent: { from: NodeId; kind: InFlightFrame['kind']; frame: Uint8Array | string },
    receive: () => void,
  ): void {
    const arrive = (): void => {
      if (this.#members.get(target.node) === target) receive();
    };
    this.#deliver({ from: sent.from, to: target.node, kind: sent.kind, bytes: sent.frame.length, arrive });
  }

  #pull(
    member: Member,
    call: { from: NodeId; id: string; offset: number; handlers: SnapshotPullHandlers },
  ): { cancel: () => void } {
    const pull: Pull = { from: call.from, handlers: call.handlers, offset: call.offset, isWaiting: true };
    member.pulls.add(pull);
    const source = this.#target(member, call.from);
    if (source !== undefined) this.#requestChunk(member, source, { pull, id: call.id });
    // A request to an unknown source is lost, and the caller times out.
    return { cancel: () => void member.pulls.delete(pull) };
  }

  #requestChunk(member: Member, source: Member, call: { pull: Pull; id: string }): void {
    const frame = encodeSnapshotRequest({ id: call.id, offset: call.pull.offset });
    this.#deliverTo(source, { from: member.node, kind: 'snapshot-request', frame }, () => {
      const { id, offset } = decodeSnapshotRequest(frame);
      source.snapshots.read(id, offset, snapshotChunkBytesMax, (read) => {
        if (this.#members.get(source.node) !== source) return;
        const chunk = toSnapshotChunk(offset, read);
        const reply = typeof chunk === 'string' ? chunk : encodeSnapshotChunk(chunk);
        this.#deliverTo(member, { from: source.node, kind: 'snapshot-chunk', frame: reply }, () => {
          this.#receiveChunk(member, source, { ...call, offset, reply });
        });
      });
    });
  }

  #receiveChunk(
    member: Member,
    source: Member,
    call: { pull: Pull; id: string; offset: number; reply: Uint8Array | 'end' | 'gone' },
  ): void {
    const { pull, id, reply } = call;
    if (!member.pulls.has(pull) || !pull.isWaiting || pull.offset !== call.offset) return;
    if (typeof reply === 'string') {
      const gone = new LockstepError(
        'not-found',
        `node ${source.node} has no bytes of snapshot "${id}" at ${call.offset}`,
      );
      this.#endPull(member, pull, reply === 'end' ? undefined : gone);
      return;
    }
    const chunk = decodeSnapshotChunk(reply);
    pull.offset += chunk.data.length;
    pull.isWaiting = false;
    pull.handlers.onChunk(chunk.data, chunk.offset, chunk.total, () => {
      if (!member.pulls.has(pull) || pull.isWaiting) return;
      pull.isWaiting = true;
      this.#requestChunk(member, source, { pull, id });
    });
  }

  #endPull(member: Member, pull: Pull, error: Error | undefined): void {
    if (!member.pulls.delete(pull)) return;
    if (error === undefined) pull.handlers.onEnd();
    else pull.handlers.onEnd(error);
  }
}
