import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { defaultRaftLimits, type RaftLimits } from './limits.ts';
import { decodeMembershipChange } from './membership-codec.ts';
import { Raft } from './raft.ts';
import { type RaftState, createRaftState, type RaftOptions } from './core.ts';
import type {
  Entry,
  EntryFetchRequest,
  HardState,
  Membership,
  Message,
  PersistBatch,
  Ready,
  SnapshotMeta,
} from './types.ts';

/**
 * A Raft cluster for unit tests, with an in-memory network, disks and state machines. Tests advance it explicitly; it
 * has no clock or I/O.
 */
export class TestCluster {
  readonly nodes: Map<number, TestNode> = new Map();
  /** Undelivered messages, in send order. */
  inFlight: Message[] = [];
  /** Returns true to drop a message. */
  shouldDrop: (message: Message) => boolean = () => false;
  /** All messages sent, including dropped ones. */
  readonly sent: Message[] = [];

  constructor(voters: readonly number[], options: Partial<TestNodeOptions> = {}) {
    for (const id of voters) this.add(id, { membership: createMembership(voters), ...options });
  }

  add(id: number, options: Partial<TestNodeOptions> & { readonly membership: Membership }): TestNode {
    const node = new TestNode({ id, ...options });
    this.nodes.set(id, node);
    return node;
  }

  node(id: number): TestNode {
    const node = this.nodes.get(id);
    if (node === undefined) throw new Error(`no node ${id}`);
    return node;
  }

  raft(id: number): Raft {
    return this.node(id).raft;
  }

  /** Processes Raft output and delivers messages until the nodes in `only` (all by default) are idle. */
  settle(only: readonly number[] = [...this.nodes.keys()]): void {
    for (let round = 0; round < 10_000; round += 1) {
      let isBusy = false;
      for (const id of only) isBusy = this.processReady(id) || isBusy;
      isBusy = this.deliver(only) || isBusy;
      if (!isBusy) return;
    }
    throw new Error('the cluster does not settle');
  }

  /** Processes one node's pending Raft output. Returns false if it had none. */
  processReady(id: number): boolean {
    const node = this.node(id);
    if (!node.isUp) return false;
    const messages = node.processReady();
    for (const message of messages ?? []) this.send(message);
    return messages !== undefined;
  }

  send(message: Message): void {
    this.sent.push(message);
    if (!this.shouldDrop(message)) this.inFlight.push(message);
  }

  /** Delivers the in-flight messages addressed to the given nodes. */
  deliver(only: readonly number[] = [...this.nodes.keys()]): boolean {
    const due = this.inFlight.filter((message) => only.includes(message.to));
    this.inFlight = this.inFlight.filter((message) => !only.includes(message.to));
    for (const message of due) {
      const node = this.nodes.get(message.to);
      if (node?.isUp) node.receive(message, (id) => this.nodes.get(message.from)?.snapshotContents.get(id));
    }
    return due.length > 0;
  }

  /** Ticks the given nodes `count` times, running them until idle after each tick. */
  tick(count = 1, only: readonly number[] = [...this.nodes.keys()]): void {
    for (let tick = 0; tick < count; tick += 1) {
      for (const id of only) if (this.node(id).isUp) this.raft(id).tick();
      this.settle(only);
    }
  }

  elect(id: number): void {
    this.raft(id).campaign();
    this.settle();
    if (this.raft(id).role !== 'leader') throw new Error(`node ${id} was not elected`);
  }

  /** Partitions the network so that messages are delivered only within a group. */
  partition(...groups: readonly (readonly number[])[]): void {
    this.shouldDrop = (message) => !groups.some((group) => group.includes(message.from) && group.includes(message.to));
  }

  heal(): void {
    this.shouldDrop = () => false;
  }
}

export interface TestNodeOptions {
  readonly id: number;
  readonly membership: Membership;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly random: (below: number) => number;
  readonly limits: Partial<RaftLimits>;
  readonly isElectable: () => boolean;
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
  readonly stepDownOnRemoval: boolean;
  /** The log that the node starts with, from index 1. */
  readonly log: readonly Entry[];
  readonly hardState: HardState;
}

/** A node's durable state, which survives restarts. */
interface Disk {
  hardState: HardState;
  snapshot: SnapshotMeta;
  entries: Entry[];
}

export class TestNode {
  readonly id: NodeId;
  raft: Raft;
  core: RaftState;
  isUp = true;
  /** If true, batches become durable only when `sync` is called, rather than immediately. */
  isDiskSlow = false;
  disk: Disk;
  /** Entries applied to the state machine, in order. */
  applied: Entry[] = [];
  appliedIndex: LogIndex;
  /** Membership history by log index, starting with the initial membership. */
  memberships: { readonly index: LogIndex; readonly membership: Membership }[];
  /** Contents of the available snapshots, by ID. */
  readonly snapshotContents: Map<string, readonly Entry[]> = new Map();
  reads: Ready['reads'][number][] = [];
  readsDropped: number[] = [];
  readonly batches: PersistBatch[] = [];
  #writing: { readonly batch: PersistBatch | undefined; readonly messages: readonly Message[] }[] = [];
  #fetches: EntryFetchRequest[] = [];
  readonly #options: Partial<TestNodeOptions>;

  constructor(options: Partial<TestNodeOptions> & { readonly id: number; readonly membership: Membership }) {
    this.id = NodeId(options.id);
    this.#options = options;
    const snapshot = { id: '', index: LogIndex(0), term: Term(0), membership: options.membership };
    const hardState = options.hardState ?? {
      term: options.log?.at(-1)?.term ?? Term(0),
      vote: NodeId(0),
      commit: LogIndex(0),
    };
    this.disk = { hardState, snapshot, entries: [...(options.log ?? [])] };
    this.appliedIndex = LogIndex(0);
    this.memberships = [{ index: LogIndex(0), membership: options.membership }];
    [this.raft, this.core] = this.#start(Number.MAX_SAFE_INTEGER);
  }

  /** Restarts the node from its durable state, with the last `tail` entries in memory. */
  restart(tail: number = Number.MAX_SAFE_INTEGER): void {
    this.isUp = true;
    [this.raft, this.core] = this.#start(tail);
  }

  /** Crashes the node. Only the first `written` in-flight batches reach the disk. */
  crash(written: number = 0): void {
    this.isUp = false;
    const batches = this.#writing.map(({ batch }) => batch).filter((batch) => batch !== undefined);
    for (const batch of batches.slice(0, written)) this.#write(batch);
    this.#writing = [];
    this.#fetches = [];
  }

  get writesInFlight(): number {
    return this.#writing.length;
  }

  #start(tail: number): readonly [Raft, RaftState] {
    const { hardState, snapshot, entries } = this.disk;
    const termRuns = entries
      .filter((entry, at) => entry.term !== entries[at - 1]?.term)
      .map(({ index, term }) => ({ firstIndex: index, term }));
    const seed = { next: this.id * 7919 };
    const lastIndex = entries.at(-1)?.index ?? snapshot.index;
    const membership = this.memberships.at(-1)?.membership ?? snapshot.membership;
    const { limits, ...settings } = this.#options;
    const raftOptions: RaftOptions = {
      electionTicks: 10,
      heartbeatTicks: 1,
      random: (below) => {
        seed.next = (seed.next * 1_103_515_245 + 12_345) % 2_147_483_648;
        return Math.floor((seed.next / 2_147_483_648) * below);
      },
      ...settings,
      id: this.id,
      hardState,
      snapshot,
      membership,
      applied: this.appliedIndex,
      stored: { lastIndex, termRuns, tail: tail === 0 ? [] : entries.slice(-tail) },
      limits: { ...defaultRaftLimits, ...limits },
    };
    const core = createRaftState(raftOptions);
    return [new Raft(raftOptions, core), core];
  }

  /** Processes one batch of Raft output and returns the messages to send, or undefined if there was no work. */
  processReady(): readonly Message[] | undefined {
    if (!this.raft.hasReady()) return undefined;
    const ready = this.raft.ready();
    if (ready.persist !== undefined) this.batches.push(ready.persist);
    if (ready.persist !== undefined || ready.messagesAfterPersist.length > 0) {
      this.#writing.push({ batch: ready.persist, messages: ready.messagesAfterPersist });
    }
    const messages = [...ready.messages];
    if (!this.isDiskSlow) messages.push(...this.sync());
    for (const entry of ready.committed) this.#apply(entry);
    this.reads.push(...ready.reads);
    this.readsDropped.push(...ready.readsDropped);
    this.#fetches.push(...ready.fetches);
    if (!this.isDiskSlow) this.#completeFetches();
    for (const { to, minIndex } of ready.snapshotsWanted) {
      if (this.appliedIndex < minIndex) this.raft.snapshotFailed(to);
      else this.raft.snapshotOffered(to, this.takeSnapshot());
    }
    return messages;
  }

  /**
   * Makes the first `count` pending writes durable (all by default), and returns the messages that were waiting for
   * them.
   */
  sync(count: number = this.#writing.length): readonly Message[] {
    const messages: Message[] = [];
    for (const { batch, messages: waiting } of this.#writing.splice(0, count)) {
      if (batch !== undefined) {
        this.#write(batch);
        this.raft.persisted(batch.sequence);
      }
      messages.push(...waiting);
    }
    this.#completeFetches();
    return messages;
  }

  #completeFetches(): void {
    const fetches = this.#fetches;
    this.#fetches = [];
    for (const { id, from, until, bytesMax } of fetches)
      this.raft.entriesFetched(id, this.#read(from, until, bytesMax));
  }

  receive(message: Message, getSnapshotContents: (id: string) => readonly Entry[] | undefined): void {
    if (message.type === 'snapshot') {
      const contents = getSnapshotContents(message.meta.id);
      if (contents === undefined) return;
      this.snapshotContents.set(message.meta.id, contents);
    }
    this.raft.step(message);
  }

  takeSnapshot(): SnapshotMeta {
    const index = this.appliedIndex;
    const last = this.applied.at(-1);
    const term = last?.index === index ? last.term : this.disk.snapshot.term;
    const membership = this.memberships.at(-1)?.membership ?? this.disk.snapshot.membership;
    const meta = { id: `${this.id}@${index}`, index, term, membership };
    this.snapshotContents.set(meta.id, [...this.applied]);
    return meta;
  }

  /** Compacts the log up to the applied index. */
  compact(): void {
    const meta = this.takeSnapshot();
    this.disk.snapshot = meta;
    this.disk.entries = this.disk.entries.filter((entry) => entry.index > meta.index);
    this.raft.compacted(meta);
  }

  /** The data of the applied, non-empty transaction entries, as strings. */
  get values(): readonly string[] {
    return this.applied
      .filter((entry) => entry.type === 'transactions' && entry.data.length > 0)
      .map((entry) => decodeEntryText(entry));
  }

  #write(batch: PersistBatch): void {
    const { disk } = this;
    if (batch.snapshot !== undefined) {
      disk.snapshot = batch.snapshot;
      disk.entries = [];
      this.applied = [...(this.snapshotContents.get(batch.snapshot.id) ?? [])];
      this.appliedIndex = batch.snapshot.index;
      this.memberships.push({ index: batch.snapshot.index, membership: batch.snapshot.membership });
      this.raft.appliedTo(batch.snapshot.index);
    }
    const { truncateFrom } = batch;
    if (truncateFrom !== undefined) disk.entries = disk.entries.filter((entry) => entry.index < truncateFrom);
    for (const entry of batch.entries) {
      const last = disk.entries.at(-1)?.index ?? disk.snapshot.index;
      if (entry.index !== last + 1)
        throw new Error(`batch ${batch.sequence} leaves a gap: ${entry.index} after ${last}`);
      disk.entries.push(entry);
    }
    if (batch.hardState !== undefined) disk.hardState = batch.hardState;
    const lastTerm = disk.entries.at(-1)?.term ?? 0;
    if (lastTerm > disk.hardState.term) throw new Error('an entry is durable before its term is');
  }

  #apply(entry: Entry): void {
    if (entry.index !== this.appliedIndex + 1) throw new Error(`applied ${entry.index} after ${this.appliedIndex}`);
    if (this.disk.entries.every((stored) => stored.index !== entry.index))
      throw new Error(`applied ${entry.index} before it was durable`);
    this.applied.push(entry);
    this.appliedIndex = entry.index;
    if (entry.type === 'membership') {
      const membership = this.raft.applyMembership(decodeMembershipChange(entry.data), entry.index);
      this.memberships.push({ index: entry.index, membership });
    }
    this.raft.appliedTo(entry.index);
  }

  #read(from: LogIndex, until: LogIndex, bytesMax: number): readonly Entry[] | 'compacted' {
    if (from <= this.disk.snapshot.index) return 'compacted';
    const found: Entry[] = [];
    let bytes = 0;
    for (const entry of this.disk.entries) {
      if (entry.index < from || entry.index >= until) continue;
      bytes += entry.data.length;
      if (found.length > 0 && bytes > bytesMax) break;
      found.push(entry);
    }
    return found;
  }
}

export function createMembership(voters: readonly number[], learners: readonly number[] = []): Membership {
  return {
    voters: voters.map(NodeId),
    votersOutgoing: [],
    learners: learners.map(NodeId),
    learnersNext: [],
    autoLeave: false,
  };
}

/** Creates one entry per given term, starting at index 1. */
export function createLogEntries(...terms: readonly number[]): readonly Entry[] {
  return terms.map((term, at) => ({
    index: LogIndex(at + 1),
    term: Term(term),
    type: 'transactions',
    data: encodeText(`${term}/${at + 1}`),
  }));
}

export function encodeText(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

export function decodeEntryText(entry: Entry): string {
  return new TextDecoder().decode(entry.data);
}
