import { randomBytes, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { Devices } from '@lockstep/audit/devices';
import { openFileSink } from '@lockstep/audit/file/file-sink';
import { usualForm } from '@lockstep/audit/line-form';
import { Trail } from '@lockstep/audit/trail';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import type { Operation, Reply } from '@lockstep/contract/engine';
import { NodeId } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { MemoryLog, type MemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import { type ConsensusNode, startNode } from '@lockstep/core/node';
import { MemoryNetwork } from '@lockstep/core/peers/memory-peers.fixture';
import type { Clock } from '@lockstep/core/clocks/timings';
import { Barrier } from '@lockstep/seal/barrier';
import { staticSeal } from '@lockstep/seal/static/static-seal';
import { deviceRoutes } from '@lockstep/server/features/audit/device-routes';
import type { OpenAudit } from '@lockstep/server/node/open-audit';
import { AuditedRequests } from '@lockstep/server/request/audited-requests';
import { sealInForce } from '@lockstep/server/apply/control-entry';
import type { DoorRequest } from '@lockstep/server/request/door';
import { freeBytesOf } from '@lockstep/server/disk/node-disk';
import { Host } from '@lockstep/server/request/host';
import { Machine } from '@lockstep/server/apply/machine';
import { KeptThings } from '@lockstep/server/request/kept';
import { Offload } from '@lockstep/server/request/offload';
import { PendingWrites } from '@lockstep/server/apply/pending-writes';
import { handleRequest } from '@lockstep/server/request/request';
import { RestoreFolder } from '@lockstep/server/features/snapshots/restore/restore-folder';
import { Restores } from '@lockstep/server/features/snapshots/restore/restores';
import { SealKeeper } from '@lockstep/server/apply/seal-keeper';
import { version } from '@lockstep/server/version';
import { openState, type StateDb } from '@lockstep/storage/state-db';
import { Waits } from '@lockstep/server/apply/wait';
import { registerFeatures } from '@lockstep/server/node/register-features';

/** ID of the only voter in a recorded cluster. */
export const recordedNodeId: NodeId = NodeId(1);
/** Timeout for any operation while recording or replaying. */
export const recordedDeadlineMs = 90_000;
const pollMs = 5;

export interface Asked {
  readonly operation: Operation;
  readonly path: string;
  readonly data?: { readonly [name: string]: unknown };
  readonly token?: string;
  readonly idempotencyKey?: string;
}

export interface RecordedNode {
  readonly clusterId: string;
  readonly host: Host;
  readonly state: StateDb;
  readonly keeper: SealKeeper;
  readonly consensus: ConsensusNode;
  readonly pendingWrites: PendingWrites;
  readonly machine: Machine;
  readonly restores: Restores;
  readonly folder: RestoreFolder;
  /** Errors from auto-unseal and snapshot restores. */
  readonly failures: readonly unknown[];
  /** Returns the current contents of the Raft log. */
  readonly image: () => MemoryLogImage;
  readonly clock: SkippingClock;
  /** Sends a request through the pipeline, bypassing the listeners. Throws if the request fails. */
  readonly ask: (asked: Asked) => Promise<Reply>;
  readonly close: () => Promise<void>;
}

export interface RecordedNodeOptions {
  readonly image: MemoryLogImage;
  /** Directory for the state and the audit log. */
  readonly directory: string;
  readonly clusterId: string;
  readonly staticKey: Uint8Array;
  readonly startMs: number;
  readonly freeBytes?: (directory: string) => Promise<number>;
}

/**
 * Starts a single-node cluster with the real driver, state machine, storage and request pipeline on an in-memory log,
 * for recording or replay. Resolves once the node is the leader.
 */
export async function openRecordedNode(of: RecordedNodeOptions): Promise<RecordedNode> {
  const clock = new SkippingClock(of.startMs);
  const { onUnsealed, ...own } = await openMachine(of, clock);
  const { state, keeper, pendingWrites, machine, restores } = own;
  const log = new MemoryLog(of.image, { schedule: (work) => void setImmediate(work) });
  const consensus = startAlone({ machine, log, clock });
  onUnsealed(() => {
    machine.restoreTime();
    restores.wake();
    consensus.resumeApply();
  });
  const record = state.controlRecord;
  if (record !== undefined) keeper.adopt(sealInForce(record));
  await keeper.openByItself(new AbortController().signal);
  const { audit, auditRoutes } = await auditIn(of.directory, { keeper, wallMs: clock.wallMs });
  const offload = new Offload();
  const members = { clusterId: of.clusterId, founderAuthority: () => undefined };
  const host = new Host({
    state,
    consensus,
    pendingWrites,
    audit,
    offload,
    keeper,
    kept: new KeptThings(throwIt),
    environment: {},
    random: randomBytes,
    clusterId: of.clusterId,
    features: (created) =>
      registerFeatures(created, {
        consensus,
        auditRoutes,
        plugins: { databasePlugins: [], pluginDirectory: undefined },
        members,
      }),
    logFault: throwIt,
  });
  consensus.campaign();
  await until('the node is the leader', () => consensus.status().raft.role === 'leader');
  return {
    ...own,
    clusterId: of.clusterId,
    host,
    consensus,
    clock,
    image: () => log.durableImage(log.unsyncedCount()),
    ask: async (asked) => {
      const reply = await handleRequest(host, doorRequest(asked));
      if (reply.kind !== 'reply') throw new Error(`${asked.operation} ${asked.path}: ${JSON.stringify(reply)}`);
      return reply.reply;
    },
    close: async () => {
      restores.close();
      await consensus.close();
      await state.close();
      await Promise.all([audit.close(), offload.close()]);
    },
  };
}

/**
 * A clock whose wall time changes only through `advance`, so that responses do not depend on machine speed. Monotonic
 * time runs normally for Raft.
 */
export class SkippingClock implements Clock {
  readonly #startMs: number;
  #skippedMs = 0;

  constructor(startMs: number) {
    this.#startMs = startMs;
  }

  readonly nowMs = (): number => performance.now() + this.#skippedMs;
  readonly wallMs = (): number => this.#startMs + this.#skippedMs;
  readonly setTimer = (ms: number, run: () => void): (() => void) => {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  };

  skip(ms: number): void {
    this.#skippedMs += ms;
  }
}

/** Opens the state machine and its dependencies, which must exist before Raft starts. */
async function openMachine(
  of: RecordedNodeOptions,
  clock: Clock,
): Promise<
  Pick<RecordedNode, 'state' | 'keeper' | 'pendingWrites' | 'machine' | 'restores' | 'folder' | 'failures'> & {
    readonly onUnsealed: (run: () => void) => void;
  }
> {
  let resume = (): void => undefined;
  const barrier = new Barrier({ clusterId: of.clusterId, random: randomBytes });
  const state = await openState({
    directory: join(of.directory, 'state'),
    clusterId: of.clusterId,
    values: () => barrier.values(),
    hashKey: () => barrier.stateHashKey(),
    onFatal: throwIt,
    onSnapshotFailure: throwIt,
  });
  const keeper = new SealKeeper({
    barrier,
    autoSeals: [staticSeal({ key: new Secret(Buffer.from(of.staticKey)), random: randomBytes })],
    random: randomBytes,
    onUnsealed: () => resume(),
    onSealed: () => state.forgetPlaintext(),
  });
  const pendingWrites = new PendingWrites(state.appliedIndex);
  const failures: unknown[] = [];
  const failed = (error: unknown): void => void failures.push(error);
  const onSealConfiguration = (): void => void keeper.openByItself(new AbortController().signal).catch(failed);
  const folder = await RestoreFolder.open(join(of.directory, 'restores'), of.freeBytes ?? freeBytesOf);
  const restores = new Restores({
    folder,
    state,
    sealer: () => barrier.snapshots(),
    onRestored: (restored) => {
      machine.restored(restored);
      resume();
    },
    onFailure: failed,
    setTimer: clock.setTimer,
    nowMs: clock.nowMs,
  });
  const machine = new Machine({
    state,
    keeper,
    pendingWrites,
    onFatal: throwIt,
    onSealConfiguration,
    restores,
    onDiffers: () => undefined,
  });
  const onUnsealed = (run: () => void): void => {
    resume = run;
  };
  return { state, keeper, pendingWrites, machine, restores, folder, failures, onUnsealed };
}

/** Starts the Raft driver as the only voter. Messages to peers are dropped. */
function startAlone(of: { readonly machine: Machine; readonly log: MemoryLog; readonly clock: Clock }): ConsensusNode {
  const { machine, log, clock } = of;
  const network = new MemoryNetwork(() => undefined);
  return startNode({
    id: recordedNodeId,
    clock,
    random: () => 0,
    store: log,
    stored: log.stored(),
    peers: (events) =>
      network.join(recordedNodeId, events, { read: (_id, _offset, _max, done) => done(undefined) }).peers,
    pullSnapshot: () => {
      throw new Error('a single node has no peer to pull a snapshot from');
    },
    machine,
    build: { speaks: newestFactVersion, program: version },
    members: [{ node: recordedNodeId, address: '127.0.0.1:1' }],
    log: () => undefined,
    onFatal: throwIt,
  });
}

function doorRequest(asked: Asked): DoorRequest {
  return {
    operation: asked.operation,
    path: asked.path,
    data: asked.data ?? {},
    token: asked.token === undefined ? undefined : new Secret(Buffer.from(asked.token)),
    remoteAddress: '127.0.0.1',
    door: 'http',
    requestId: randomUUID(),
    namespace: undefined,
    idempotencyKey: asked.idempotencyKey,
    wrapTtl: undefined,
    deadlineMs: recordedDeadlineMs,
    signal: new AbortController().signal,
  };
}

function throwIt(error: unknown): never {
  throw error;
}

/** Waits for a condition; fails after `recordedDeadlineMs`. */
export function until(what: string, holds: () => boolean): Promise<void> {
  return new Waits().until<void>(
    performance.now() + recordedDeadlineMs,
    (resolve) => {
      const look = (): void => {
        if (holds()) resolve();
        else setTimeout(look, pollMs);
      };
      look();
    },
    (_, reject) => reject(new Error(`${what}: timed out after ${recordedDeadlineMs} ms`)),
  );
}

async function auditIn(
  directory: string,
  of: { readonly keeper: SealKeeper; readonly wallMs: () => number },
): Promise<Pick<OpenAudit, 'audit' | 'auditRoutes'>> {
  const sink = await openFileSink(join(directory, 'audit.log'));
  const trail = new Trail({ sink, wallMs: of.wallMs, run: randomUUID() });
  const lines = new Devices([{ name: 'file', form: usualForm, trail }]);
  const audit = new AuditedRequests({ lines, keeper: of.keeper });
  // Audit devices that the scenario enables are never opened.
  const devices = { try: () => Promise.resolve() };
  const fingerprintOf = (text: string): string => audit.fingerprintOf(text);
  return { audit, auditRoutes: deviceRoutes({ configured: [], devices, fingerprintOf, newId: randomUUID }) };
}
