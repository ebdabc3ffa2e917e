import type { LogIndex, NodeId } from '@lockstep/contract/ids';
import {
  createEmptyMemoryLogImage,
  MemoryLog,
  type MemoryLogImage,
  type MemoryLogOperation,
} from '@lockstep/core/log/memory-log.fixture';
import type { PeerTermAndCommitIndex } from '@lockstep/core/members/member-reports';
import type { BootstrapMember } from '@lockstep/core/members/bootstrap';
import type { ConsensusNode } from '@lockstep/core/node-options';
import type { FreeSpaceLevel } from '@lockstep/core/peers/node-report';
import type {
  MembershipOutcome,
  MembershipRequest,
  ProposeOutcome,
  ReadOutcome,
  CommittedEntry,
} from '@lockstep/core/port';
import { createStateMachineDisk, SimulatedStateMachine, type StateMachineDisk } from './machine.ts';
import { SimulatedCrashError } from './simulated-crash-error.ts';
import { SimulatedDisk } from './simulated-disk.ts';
import { startSimulatedRaftDriver, wallStartMs } from './start-driver.ts';
import { InvariantViolation } from './violation.ts';
import type { InstrumentationHooks } from './instrumentation.ts';
import type { PausableEventKind, SimulationContext } from './simulation-context.ts';
import type { AppliedTransaction } from './key-value.ts';

const emptyMembership = { voters: [], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };

interface Running {
  readonly node: ConsensusNode;
  readonly machine: SimulatedStateMachine;
  readonly log: MemoryLog;
}

/** The context, with the listeners to which a node reports. */
export interface NodeContext extends SimulationContext {
  readonly onApply: (node: SimulatedNode, entry: CommittedEntry, applied: readonly AppliedTransaction[]) => void;
  readonly onInstall: (node: SimulatedNode, index: number) => void;
  readonly onCrash: (node: SimulatedNode) => void;
}

export interface SimulatedNodeOptions {
  readonly context: NodeContext;
  /**
   * Returns the peers in the node's startup configuration. The node uses these peers until it learns the cluster
   * membership.
   */
  readonly members: () => readonly BootstrapMember[];
  readonly isJoining: boolean;
  /** Random ID of the node's disk, which lets peers detect that the disk was replaced. */
  readonly incarnation: number;
}

/** Runs the production Raft driver with a simulated disk, clock and process lifecycle. */
export class SimulatedNode {
  readonly id: NodeId;
  readonly disk: SimulatedDisk;
  readonly isJoining: boolean;
  readonly incarnation: number;
  readonly #context: NodeContext;
  readonly #members: () => readonly BootstrapMember[];
  readonly #machineDisk: StateMachineDisk = createStateMachineDisk();
  #image: MemoryLogImage = createEmptyMemoryLogImage(emptyMembership);
  #contacts: readonly BootstrapMember[] = [];
  /** Free-space level reported to the driver. */
  freeSpace: FreeSpaceLevel = 'ok';
  readonly #highWaterMarks = new Map<NodeId, PeerTermAndCommitIndex>();
  #run = 0;
  #running: Running | undefined;
  #isPaused = false;
  #waiting: { readonly for: PausableEventKind; readonly run: () => void }[] = [];
  #wallOffsetMs = 0;
  /** If true, the node crashes during its next write. */
  #crashesInNextWrite = false;
  /** Number of I/O steps until the node crashes, or 0 if no crash is scheduled. */
  #effectsUntilCrash = 0;
  #isDying = false;
  #isInTurn = false;
  #isRetired = false;
  /** If true, previously scheduled crashes are ignored. */
  #isHealed = false;

  constructor(id: NodeId, { context, members, isJoining, incarnation }: SimulatedNodeOptions) {
    this.id = id;
    this.isJoining = isJoining;
    this.incarnation = incarnation;
    this.#context = context;
    this.#members = members;
    this.disk = new SimulatedDisk(context.scheduler);
  }

  get address(): string {
    return `node-${this.id}`;
  }

  /** IDs of the cluster members that this node knows, or of its configured peers if it has not joined yet. */
  get knownPeers(): readonly NodeId[] {
    const { voters, votersOutgoing, learners } = this.consensus?.status().membership ?? emptyMembership;
    return voters.length > 0 ? [...voters, ...votersOutgoing, ...learners] : this.#contacts.map(({ node }) => node);
  }

  /** True if the node was shut down permanently. */
  get isRetired(): boolean {
    return this.#isRetired;
  }

  get isUp(): boolean {
    return this.#running !== undefined;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** The Raft driver, or undefined while the node is down. */
  get consensus(): ConsensusNode | undefined {
    return this.#running?.node;
  }

  get machine(): SimulatedStateMachine | undefined {
    return this.#running?.machine;
  }

  start(): void {
    const { scheduler, checker, trace } = this.#context;
    if (this.#running !== undefined || this.#isRetired) return;
    this.#run++;
    trace.record(scheduler.nowMs, 'start', this.id, this.#run);
    const run = this.#run;
    const log = new MemoryLog(this.#image, {
      schedule: (work, kind) => this.#diskWork(run, work, kind),
      now: () => scheduler.nowMs,
      onFatal: () => this.#diskFailed(),
    });
    const machine = this.#newMachine(run);
    this.#contacts = this.#members();
    this.#context.sickVoters.onStart(this.id);
    checker.onStart(this.id, { image: this.#image, applied: machine.state.index, isJoining: this.isJoining });
    this.#running = { node: this.#startDriver(run, log, machine), machine, log };
    this.#syncState(run);
  }

  /** Proposes a transaction. `done` is never called if the node crashes first. */
  propose(transaction: Uint8Array, done: (outcome: ProposeOutcome) => void): void {
    const run = this.#run;
    this.#running?.node.propose(transaction, (outcome) => {
      if (this.#isAlive(run)) done(outcome);
    });
  }

  proposeControl(data: Uint8Array, done: (outcome: ProposeOutcome) => void): void {
    const run = this.#run;
    this.#running?.node.proposeControl(data, (outcome) => {
      if (this.#isAlive(run)) done(outcome);
    });
  }

  readIndex(done: (outcome: ReadOutcome) => void): void {
    const run = this.#run;
    this.#running?.node.readIndex((outcome) => {
      if (this.#isAlive(run)) done(outcome);
    });
  }

  changeMembership(request: MembershipRequest, done: (outcome: MembershipOutcome) => void): void {
    const run = this.#run;
    this.#running?.node.changeMembership(request, (outcome) => {
      if (this.#isAlive(run)) done(outcome);
    });
  }

  handOver(to: NodeId | undefined): void {
    this.#running?.node.requestLeaderTransfer(to, () => undefined);
  }

  /** Shuts the node down permanently. */
  retire(): void {
    this.#isRetired = true;
    this.crash();
  }

  /** Forces the node to start an election. */
  campaign(): void {
    if (this.#running === undefined) return;
    this.#context.checker.onForcedCampaign(this.id);
    this.#running.node.campaign();
  }

  /** Crashes the node, losing a random suffix of its unsynced writes. */
  crash(): void {
    if (this.#running === undefined) return;
    const { scheduler, random, checker, network, trace, onCrash } = this.#context;
    const { log, machine } = this.#running;
    this.#image = log.durableImage(random.below(log.unsyncedCount() + 1));
    trace.record(scheduler.nowMs, 'crash', this.id, this.#image.entries.length);
    machine.crash(random);
    void log.close();
    this.disk.cancelAll();
    this.#running = undefined;
    this.#isPaused = false;
    this.#crashesInNextWrite = false;
    this.#isDying = false;
    this.#effectsUntilCrash = 0;
    this.#waiting = [];
    checker.onCrash(this.id, this.#image);
    onCrash(this);
    network.leave(this.id);
  }

  /** Crashes in the middle of the next write. */
  crashInNextWrite(): void {
    this.#crashesInNextWrite = true;
  }

  /** Schedules a crash after `count` I/O steps. A step is the start or end of a send, write, apply or snapshot call. */
  crashAtEffect(count: number): void {
    if (this.#running !== undefined && !this.#isHealed) this.#effectsUntilCrash = count;
  }

  /** Makes the next log write fail, which must terminate the process. */
  failNextWrite(): void {
    this.#running?.log.failNextWrite(new Error('no space left on device'));
  }

  pause(): void {
    if (this.#running !== undefined) this.#isPaused = true;
  }

  /** Runs the events queued during the pause, with timers before I/O, as in a real resumed process. */
  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    const run = this.#run;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const kind of ['turn', 'timer', 'network', 'disk'] as const) {
      // Any event may crash the process, which discards the remaining ones.
      for (const wait of waiting) if (wait.for === kind && !this.#isPaused && this.#isAlive(run)) wait.run();
    }
  }

  seal(): void {
    if (this.#running !== undefined) this.#running.machine.isSealed = true;
  }

  unseal(): void {
    if (this.#running === undefined || !this.#running.machine.isSealed) return;
    this.#running.machine.isSealed = false;
    this.#running.node.resumeApply();
  }

  /** Makes the state corrupt, or intact again. A restart also ends the fault, but no peer's state does. */
  setCorrupt(isCorrupt: boolean): void {
    if (this.#running === undefined || this.#running.machine.isStateCorrupt === isCorrupt) return;
    this.#running.machine.isStateCorrupt = isCorrupt;
    if (isCorrupt) this.#running.node.refetchState();
    else this.#running.node.resumeApply();
  }

  /** Clears all faults and restarts the node if it is down. */
  heal(): void {
    this.#isHealed = true;
    this.#crashesInNextWrite = false;
    this.#effectsUntilCrash = 0;
    this.#running?.log.failNextWrite(undefined);
    this.disk.heal();
    this.freeSpace = 'ok';
    this.resume();
    this.unseal();
    this.setCorrupt(false);
    this.start();
  }

  jumpClock(ms: number): void {
    this.#wallOffsetMs += ms;
  }

  /** Delivers an incoming frame to the node's current process. */
  deliver(arrive: () => void): void {
    this.#dispatch(this.#run, 'network', arrive);
  }

  #startDriver(run: number, log: MemoryLog, machine: SimulatedStateMachine): ConsensusNode {
    let isPlausible = false;
    let previousOffsetMs = Number.NEGATIVE_INFINITY;
    return startSimulatedRaftDriver({
      node: { id: this.id, members: this.#contacts, isJoining: this.isJoining, incarnation: this.incarnation },
      context: this.#context,
      log,
      machine,
      hooks: this.#createHooks(run),
      wallOffsetMs: () => {
        const appliedMs = machine.lastTimeMs();
        isPlausible ||= appliedMs > 0 && wallStartMs + this.#context.scheduler.nowMs + previousOffsetMs >= appliedMs;
        previousOffsetMs = this.#wallOffsetMs;
        if (!isPlausible) this.#context.onClockTrusted(this.#wallOffsetMs);
        return this.#wallOffsetMs;
      },
      freeSpace: () => this.freeSpace,
      highWaterMarks: this.#highWaterMarks,
      dispatch: (kind, callback) => this.#dispatch(run, kind, callback),
      turn: (turn) => this.#turn(turn),
      onFatal: (error) => this.#onFatal(error),
    });
  }

  #createHooks(run: number): InstrumentationHooks {
    const { checker, sickVoters, withFrameKind, trace, scheduler } = this.#context;
    return {
      id: this.id,
      checker,
      sickVoters,
      withFrameKind,
      annotate: (format) => trace.annotate(scheduler.nowMs, format),
      effect: (name) => this.#effect(run, name),
      role: () => this.#running?.node.load().raft.role ?? 'follower',
    };
  }

  #newMachine(run: number): SimulatedStateMachine {
    const { random, checker, onApply, onInstall } = this.#context;
    const later = (meanMs: number, done: () => void): void =>
      this.disk.schedule(random.exponential(meanMs), () => this.#dispatch(run, 'disk', done));
    return new SimulatedStateMachine({
      disk: this.#machineDisk,
      name: `${this.id}-${run}`,
      nowMs: () => this.#context.scheduler.nowMs,
      scheduleIo: (done) => later(2, done),
      scheduleBulkIo: (done) => later(40, done),
      onApply: (entry, applied, state) => {
        checker.applied(this.id, entry, state);
        onApply(this, entry, applied);
      },
      onInstall: (state, meta) => {
        checker.onSnapshotInstall(this.id, state);
        onInstall(this, meta.index);
      },
      onRestored: (entry, state) => checker.applied(this.id, entry, state),
      onReady: () => this.#running?.node.resumeApply(),
    });
  }

  #turn(turn: () => void): void {
    this.#isInTurn = true;
    this.#context.runTurn(this.id, turn);
    this.#isInTurn = false;
    if (this.#running === undefined) return;
    this.#context.checker.onTurnEnd(this.id, this.#running.node.load());
  }

  /**
   * Counts one I/O step toward a scheduled crash. Throws `SimulatedCrashError` if the crash is due or has already
   * happened.
   */
  #effect(run: number, name: string): void {
    if (run !== this.#run || this.#isDying) throw new SimulatedCrashError();
    // Throw the simulated crash only while the node's own code is running. Elsewhere, the exception would abort the
    // simulator.
    if (this.#effectsUntilCrash === 0 || !this.#isInTurn) return;
    this.#effectsUntilCrash--;
    if (this.#effectsUntilCrash > 0) return;
    const { trace, scheduler } = this.#context;
    trace.record(scheduler.nowMs, 'die', this.id, name);
    this.#isDying = true;
    throw new SimulatedCrashError();
  }

  #onFatal(error: unknown): void {
    if (error instanceof SimulatedCrashError) return this.#crashAndRestart();
    throw error instanceof InvariantViolation
      ? error
      : new InvariantViolation('no node exits unexpectedly', `node ${this.id}: ${String(error)}`);
  }

  #diskFailed(): void {
    this.#context.checker.onWriteFailure(this.id);
    this.#crashAndRestart();
  }

  /** Crashes the node and schedules a restart. */
  #crashAndRestart(): void {
    const { scheduler, random, swarm } = this.#context;
    this.crash();
    scheduler.after(random.exponential(swarm().downMs), () => this.start());
  }

  #diskWork(run: number, work: () => void, kind: MemoryLogOperation): void {
    const { scheduler, random, swarm } = this.#context;
    const { syncMs } = swarm();
    const full = syncMs.min + random.exponential(syncMs.meanExtra);
    const ms = kind === 'sync' ? full : full / 10;
    if (this.#crashesInNextWrite && kind !== 'read') {
      this.#crashesInNextWrite = false;
      scheduler.after(random.between(0, ms), () => {
        if (this.#run === run && !this.#isHealed) this.crash();
      });
    }
    this.disk.schedule(ms, () => this.#dispatch(run, 'disk', work));
  }

  #syncState(run: number): void {
    const { scheduler, random } = this.#context;
    scheduler.after(random.between(50, 400), () => {
      if (this.#run !== run || this.#running === undefined) return;
      const { machine, node } = this.#running;
      machine.sync((index: LogIndex) => node.stateSynced(index));
      this.#syncState(run);
    });
  }

  #isAlive(run: number): boolean {
    return this.#run === run && this.#running !== undefined && !this.#isDying;
  }

  /** Runs a callback in the process identified by `run`. Defers it during a pause and drops it after a crash. */
  #dispatch(run: number, kind: PausableEventKind, callback: () => void): void {
    if (this.#run !== run || this.#running === undefined) return;
    if (this.#isPaused) this.#waiting.push({ for: kind, run: callback });
    else callback();
  }
}
