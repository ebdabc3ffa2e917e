import { LogIndex, NodeId } from '@lockstep/contract/ids';
import type { DiskSpace } from './disk/free-space.ts';
import { createEmptyMemoryLogImage, MemoryLog, type MemoryLogImage } from './log/memory-log.fixture.ts';
import { startNode } from './node.ts';
import type { ConsensusNode, NodeOptions } from './node-options.ts';
import { type MemoryEndpoint, MemoryNetwork } from './peers/memory-peers.fixture.ts';
import type { FreeSpaceLevel, StateDigestAtIndex } from './peers/node-report.ts';
import type { SnapshotSource } from './peers/snapshot-transfer.ts';
import type {
  CommittedEntry,
  EntryEncoder,
  PeerMessageCipher,
  StateMachine,
  OpenSnapshot,
  SnapshotRecipient,
} from './port.ts';
import type { SnapshotMeta } from './raft/types.ts';

/** Manually advanced clock that schedules all asynchronous work of a test cluster. */
export class VirtualTime {
  nowMs = 0;
  #events: { readonly atMs: number; readonly order: number; readonly run: () => void }[] = [];
  #order = 0;

  after(ms: number, run: () => void): () => void {
    const event = { atMs: this.nowMs + ms, order: this.#order++, run };
    this.#events.push(event);
    return () => {
      this.#events = this.#events.filter((other) => other !== event);
    };
  }

  /** Advances time without running events, to simulate a process pause. */
  pause(ms: number): void {
    this.nowMs += ms;
  }

  /** Advances time by `ms` and runs the events that become due. */
  pass(ms: number): void {
    const untilMs = this.nowMs + ms;
    for (;;) {
      const due = this.#events.filter((event) => event.atMs <= untilMs);
      const next = due.toSorted((a, b) => a.atMs - b.atMs || a.order - b.order)[0];
      if (next === undefined) break;
      this.#events = this.#events.filter((event) => event !== next);
      this.nowMs = Math.max(this.nowMs, next.atMs);
      next.run();
    }
    this.nowMs = untilMs;
  }
}

/** State machine that records applied entries as text: `time:transaction,transaction`. */
export class TestStateMachine implements StateMachine {
  isSealed = false;
  /** If true, entries are refused until a snapshot is installed. */
  isStateCorrupt = false;
  /** If true, the cluster has no keys yet and accepts the bootstrap entry. */
  canBootstrap = false;
  /** Text appended to the digest to simulate a diverged state. */
  digestSuffix = '';
  readonly mismatches: { readonly index: number; readonly node: NodeId; readonly isOutvoted: boolean }[] = [];
  readonly #digests = new Map<number, Uint8Array>();
  applied: CommittedEntry[] = [];
  controls: CommittedEntry[] = [];
  installed: SnapshotMeta | undefined;
  /** Hook for delaying a snapshot installation. Call `swap` to complete it. */
  onInstall: (swap: () => void) => void = (swap) => swap();
  /** Hook for delaying the creation of a snapshot. Call `take` to complete it. */
  onTake: (take: () => void) => void = (take) => take();
  /** Hook that reports whether the readers have stalled, which closes the open snapshots. */
  hasReaderStalled: () => boolean = () => false;
  readonly #received = new Map<string, Uint8Array>();
  readonly #snapshots = new Map<string, { readonly bytes: Uint8Array; readonly entries: readonly CommittedEntry[] }>();
  readonly #node: NodeId;
  #lastIndex = LogIndex(0);

  constructor(node: NodeId) {
    this.#node = node;
  }

  get texts(): readonly string[] {
    return this.applied.filter((entry) => entry.type === 'transactions').map((entry) => decodeText(entry.data));
  }

  encoder(): EntryEncoder | undefined {
    if (this.isSealed) return undefined;
    return {
      encode: (_place, timeMs, transactions) => Buffer.from(`${timeMs}:${transactions.map(decodeText).join(',')}`),
    };
  }

  /** Returns a fake cipher that prefixes the plaintext with its associated data. */
  memberSealer(): PeerMessageCipher | undefined {
    if (this.isSealed) return undefined;
    return {
      mac: (message) => message,
      seal: (position, plaintext) => Buffer.concat([position, plaintext]),
      open: (position, sealed) =>
        Buffer.compare(sealed.subarray(0, position.length), position) === 0 ? sealed.slice(position.length) : undefined,
    };
  }

  isAuthentic(entry: CommittedEntry): boolean {
    return /^\d+:/.test(decodeText(entry.data));
  }

  isBootstrapEntry(control: Uint8Array): boolean {
    return this.canBootstrap && decodeText(control) === 'bootstrap';
  }

  lastTimeMs(): number {
    const last = this.applied.findLast((entry) => entry.type === 'transactions');
    return last === undefined ? 0 : Number(decodeText(last.data).split(':')[0]);
  }

  apply(entries: readonly CommittedEntry[]): boolean {
    if (this.isSealed || this.isStateCorrupt) return false;
    for (const entry of entries) {
      this.applied.push(entry);
      this.#digests.set(entry.index, this.#digest());
    }
    this.#lastIndex = entries.at(-1)?.index ?? this.#lastIndex;
    return true;
  }

  isCorrupt(): boolean {
    return this.isStateCorrupt;
  }

  checkpoint(): StateDigestAtIndex | undefined {
    const digest = this.digestAt(this.#lastIndex);
    return this.isStateCorrupt || digest === undefined ? undefined : { index: this.#lastIndex, digest };
  }

  digestAt(index: number): Uint8Array | undefined {
    return this.#digests.get(index);
  }

  onDigestMismatch(found: { readonly index: number; readonly node: NodeId; readonly isOutvoted: boolean }): void {
    this.mismatches.push(found);
  }

  #digest(): Uint8Array {
    return Buffer.from(`${this.texts.length} ${this.texts.at(-1) ?? ''}${this.digestSuffix}`).subarray(0, 60);
  }

  control(entry: CommittedEntry): void {
    this.controls.push(entry);
  }

  appliedIndex(): LogIndex {
    return this.#lastIndex;
  }

  takeSnapshot(reader: SnapshotRecipient, done: (snapshot: OpenSnapshot | undefined) => void): void {
    const id = `${this.#node}-${this.#lastIndex}-${reader.node}`;
    const entries = [...this.applied];
    const rows = entries.map(({ index, term, type, data }) => ({ index, term, type, text: decodeText(data) }));
    const index = this.#lastIndex;
    this.onTake(() => {
      this.#snapshots.set(id, { bytes: Buffer.from(JSON.stringify(rows)), entries });
      const close = (): void => void this.#snapshots.delete(id);
      const isOpen = (): boolean => {
        if (this.hasReaderStalled()) close();
        return this.#snapshots.has(id);
      };
      done({ id, index, isOpen, close });
    });
  }

  readSnapshot(
    at: { readonly id: string; readonly offset: number; readonly bytesMax: number },
    done: (chunk: { readonly data: Uint8Array; readonly total: number } | undefined) => void,
  ): void {
    const bytes = this.#snapshots.get(at.id)?.bytes;
    // Use small chunks, so that every snapshot needs several.
    const end = at.offset + Math.min(at.bytesMax, 64);
    done(bytes === undefined ? undefined : { data: bytes.subarray(at.offset, end), total: bytes.length });
  }

  receiveSnapshot(
    at: { readonly id: string; readonly offset: number; readonly data: Uint8Array },
    done: (ok: boolean) => void,
  ): void {
    const before = this.#received.get(at.id) ?? new Uint8Array(0);
    if (before.length !== at.offset) return done(false);
    this.#received.set(at.id, Buffer.concat([before, at.data]));
    done(true);
  }

  receivedBytes(id: string): number {
    return this.#received.get(id)?.length ?? 0;
  }

  installSnapshot(meta: SnapshotMeta, done: (ok: boolean) => void): void {
    const text = decodeText(this.#received.get(meta.id) ?? new Uint8Array(0));
    const rows = JSON.parse(text) as (CommittedEntry & { text: string })[];
    this.onInstall(() => {
      this.applied = rows.map(({ text: data, ...entry }) => ({ ...entry, data: Buffer.from(data) }));
      this.#lastIndex = meta.index;
      this.installed = meta;
      this.isStateCorrupt = false;
      this.digestSuffix = '';
      this.#digests.clear();
      this.#digests.set(meta.index, this.#digest());
      done(true);
    });
  }

  installedSnapshot(): SnapshotMeta | undefined {
    return this.installed;
  }
}

const ampleSpace: DiskSpace = { level: 'ok', freeBytes: 9_000, warnBytes: 2_000, stopBytes: 1_000 };

/** Returns a disk space measurement at the given level. */
export function buildDiskSpace(level: FreeSpaceLevel): DiskSpace {
  return { ...ampleSpace, level, freeBytes: { ok: 9_000, low: 1_500, full: 900, exhausted: 100 }[level] };
}

/** Timeout of `until`, in virtual time. */
const untilMsMax = 60_000;

/** Node options, plus the log image and state machine to restart from. */
export type TestNodeOptions = Partial<Omit<NodeOptions, 'machine'>> & {
  readonly image?: MemoryLogImage;
  readonly machine?: TestStateMachine;
};

export interface TestNode {
  readonly id: NodeId;
  readonly machine: TestStateMachine;
  readonly log: MemoryLog;
  readonly node: ConsensusNode;
  readonly events: string[];
  readonly errors: unknown[];
}

/** A cluster of nodes 1…n on virtual time, with 1 ms of network and disk latency. */
export class TestNodes {
  readonly time: VirtualTime = new VirtualTime();
  readonly network: MemoryNetwork;
  readonly nodes: TestNode[] = [];
  /** Nodes whose incoming and outgoing frames are dropped. */
  readonly partitioned: Set<NodeId> = new Set();
  /** Sender of each frame, in order. */
  readonly senders: NodeId[] = [];
  /** Nodes whose disk operations never complete. */
  readonly stalledDisks: Set<NodeId> = new Set();
  /** Disk latency per node, in milliseconds. Defaults to 1. */
  readonly diskLatencies: Map<number, () => number> = new Map();
  /** Free disk space per node. Defaults to level `ok`. */
  readonly diskSpaces: Map<number, DiskSpace> = new Map();
  #randomCounter = 0;
  /** Wall clock offset per node. */
  readonly aheadMs: Map<NodeId, number> = new Map();
  readonly crashed: Set<NodeId> = new Set();
  readonly #options: TestNodeOptions;

  constructor(count: number, options: TestNodeOptions = {}) {
    this.#options = options;
    this.network = new MemoryNetwork((delivery) => {
      this.senders.push(delivery.from);
      this.time.after(1, () => {
        if (!this.partitioned.has(delivery.from) && !this.partitioned.has(delivery.to)) delivery.arrive();
      });
    });
    const ids = Array.from({ length: count }, (_, position) => NodeId(position + 1));
    for (const id of ids) this.start(id, ids);
  }

  start(id: NodeId, members: readonly NodeId[], before: TestNodeOptions = {}): TestNode {
    const { time } = this;
    const { image, machine = new TestStateMachine(id), ...overrides } = { ...this.#options, ...before };
    const noMembers = { voters: [], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
    const log = new MemoryLog(image ?? createEmptyMemoryLogImage(noMembers), {
      schedule: (work) =>
        void time.after(this.diskLatencies.get(id)?.() ?? 1, () => this.stalledDisks.has(id) || work()),
      now: () => time.nowMs,
    });
    const events: string[] = [];
    const errors: unknown[] = [];
    let endpoint: MemoryEndpoint | undefined;
    const node = startNode({
      id,
      clock: {
        nowMs: () => time.nowMs,
        wallMs: () => 1_000_000 + time.nowMs + (this.aheadMs.get(id) ?? 0),
        setTimer: (ms, run) => time.after(ms, run),
      },
      // Fake randomness: a call with a small range picks an election timeout, which must differ between nodes. A call
      // with a large range generates an ID, which must differ across restarts.
      random: (below) => (below > 1_000_000 ? ++this.#randomCounter : (id * 3) % below),
      diskSpace: () => this.diskSpaces.get(id) ?? ampleSpace,
      onQuarantine: (reason) => events.push(`must be kept: ${reason}`),
      store: log,
      stored: log.stored(),
      peers: (handlers) => {
        const read: SnapshotSource['read'] = (snapshot, offset, bytesMax, done) =>
          machine.readSnapshot({ id: snapshot, offset, bytesMax }, done);
        endpoint = this.network.join(id, handlers, { read }, overrides.incarnation);
        return endpoint.peers;
      },
      pullSnapshot: (from, snapshot, offset, handlers) => {
        if (endpoint === undefined) throw new Error('no endpoint');
        return endpoint.pullSnapshot(from, snapshot, offset, handlers);
      },
      machine,
      members: members.map((member) => ({ node: member, address: `${member}:1` })),
      log: (event) => events.push(event),
      onFatal: (error) => errors.push(error),
      onHostRequest: (request, done) => done(Buffer.from(`${id} received ${decodeText(request)}`)),
      schedule: (turn) => void time.after(0, turn),
      ...overrides,
    });
    this.crashed.delete(id);
    const started = { id, machine, log, node, events, errors };
    this.nodes[id - 1] = started;
    return started;
  }

  /** Starts a node that joins the existing cluster. */
  join(id: NodeId, overrides: TestNodeOptions = {}): TestNode {
    const contacts = this.nodes.filter((node) => node !== undefined).map((node) => node.id);
    return this.start(id, contacts, { isJoining: true, ...overrides });
  }

  /** Simulates a crash and returns the node's durable state. */
  crash(id: number): { readonly image: MemoryLogImage; readonly machine: TestStateMachine } {
    const { log, machine, node } = this.get(id);
    const image = log.durableImage();
    this.network.leave(NodeId(id));
    // The node has left the network, so closing it sends nothing.
    void node.close();
    this.crashed.add(NodeId(id));
    return { image, machine };
  }

  /** Advances time until the condition holds. */
  until(condition: () => boolean, stepMs: number = 10): void {
    for (const endMs = this.time.nowMs + untilMsMax; !condition(); this.time.pass(stepMs)) {
      if (this.time.nowMs >= endMs) throw new Error(`condition not met within ${untilMsMax} ms`);
    }
  }

  /** Waits for a leader and returns the running one with the highest term. */
  leader(): TestNode {
    let leader: TestNode | undefined;
    this.until(() => {
      const leaders = this.running.filter(({ node }) => node.status().raft.role === 'leader');
      leader = leaders.toSorted((a, b) => b.node.status().raft.term - a.node.status().raft.term)[0];
      return leader !== undefined;
    });
    if (leader === undefined) throw new Error('there is no leader');
    return leader;
  }

  get running(): readonly TestNode[] {
    return this.nodes.filter((node) => node !== undefined && !this.crashed.has(node.id));
  }

  get(id: number): TestNode {
    const node = this.nodes[id - 1];
    if (node === undefined) throw new Error(`no node ${id}`);
    return node;
  }
}

export function decodeText(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}
