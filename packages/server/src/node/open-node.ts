import { randomBytes, randomUUID } from 'node:crypto';
import { rootNamespace } from '@lockstep/contract/ids';
import type { Secret } from '@lockstep/contract/secret';
import type { ConsensusNode } from '@lockstep/core/node';
import type { PullSnapshot } from '@lockstep/core/peers/snapshot-transfer';
import { Barrier } from '@lockstep/seal/barrier';
import { pooledRandom } from '@lockstep/seal/random';
import { openAudit } from './open-audit.ts';
import type { AuditedRequests } from '../request/audited-requests.ts';
import type { NodeConfig } from './config.ts';
import { sealInForce, type PendingRestore } from '../apply/control-entry.ts';
import { DataDirectory } from '../disk/data-directory.ts';
import { freeBytesOf, openNodeDisk } from '../disk/node-disk.ts';
import { openEvents } from './open-events.ts';
import { Host } from '../request/host.ts';
import { stateSyncMs } from '../limits.ts';
import { faultFields, type Log } from '../telemetry/log.ts';
import { Machine } from '../apply/machine.ts';
import { AutopilotSteps, systemStateOf } from '../features/cluster/autopilot-steps.ts';
import { founderAuthorityOf } from './open-members.ts';
import type { MetricsSource } from '../telemetry/metrics/metric-rows.ts';
import { Metrics } from '../telemetry/metrics/metrics.ts';
import { watchMounts } from '../features/usage/mount-gauges.ts';
import { watchUsage } from '../features/usage/usage-gauges.ts';
import { stepDown } from './step-down.ts';
import { listen } from './listen.ts';
import { initialiseByItself } from './initialise-node.ts';
import type { NodeContext } from './node-context.ts';
import { hasOthers, openConsensus, openLog, setTimer } from './open-consensus.ts';
import { type OpenRestores, openRestores, snapshotsForOperators } from '../features/snapshots/open-snapshots.ts';
import { KeptThings } from '../request/kept.ts';
import { Offload } from '../request/offload.ts';
import { PendingWrites } from '../apply/pending-writes.ts';
import { CeremonyDesk } from '../features/seals/ask-leader.ts';
import { openSeals } from '../features/seals/open-seals.ts';
import { SealKeeper } from '../apply/seal-keeper.ts';
import { DueWorker } from '../features/scheduler/due-worker.ts';
import { SelfUnsealer } from '../features/seals/self-unsealer.ts';
import { Traces } from '../telemetry/tracing/traces.ts';
import { recordRootToken } from '../features/seals/record-root-token.ts';
import { turnKeys } from '../features/seals/turn-keys.ts';
import { newSweepCursor, sweep } from '../features/cleanup/sweep.ts';
import { Sweeper } from '../features/cleanup/sweeper.ts';
import { markGone } from '@lockstep/storage/state-damage';
import { openState, type StateDb } from '@lockstep/storage/state-db';
import { StateScrubber } from '@lockstep/storage/state-scrubber';
import { registerFeatures } from './register-features.ts';

export interface OpenNode {
  readonly httpPort: number;
  readonly grpcPort: number;
  /** Reopens the audit files. Rejects if one cannot be reopened; that device keeps its current file. */
  readonly reopenAudit: () => Promise<void>;
  /** Creates a root token for an embedding process, which already has the disk and keys. Used to inspect snapshots. */
  readonly createRootToken: () => Promise<Secret>;
  /** Initializes the cluster with this root token, unless it is already initialized. */
  readonly initialise: (rootToken: Secret) => Promise<void>;
  /** Transfers leadership, if this node has it. */
  readonly stepDown: () => Promise<void>;
  readonly close: () => Promise<void>;
}

/**
 * Starts a node, opening its components in dependency order: disk, peers, consensus, listeners.
 *
 * @param system - Overrides for the clock and the free disk space.
 */
export async function openNode(
  config: NodeConfig,
  log: Log,
  onFatal: (error: unknown) => void,
  world: Partial<World> = {},
): Promise<OpenNode> {
  const opened = new AsyncDisposableStack();
  const { wallMs = () => Date.now(), freeBytes = freeBytesOf } = world;
  try {
    return await openParts({ config, log, onFatal, wallMs, freeBytes, metrics: new Metrics(), opened });
  } catch (error) {
    await opened.disposeAsync();
    throw error;
  }
}

export interface World {
  /** Returns the wall-clock time in milliseconds. */
  readonly wallMs: () => number;
  /** Returns the disk space available to this process in a directory. */
  readonly freeBytes: (directory: string) => Promise<number>;
}

interface NodeParts extends World {
  readonly config: NodeConfig;
  readonly log: Log;
  readonly onFatal: (error: unknown) => void;
  readonly metrics: Metrics;
  /** Resources to close, in reverse order, on shutdown or a failed start. */
  readonly opened: AsyncDisposableStack;
}

async function openParts(parts: NodeParts): Promise<OpenNode> {
  const { config, log, freeBytes, opened } = parts;
  const directory = await DataDirectory.open(config.dataDirectory);
  const begun = opened.use(new AsyncDisposableStack());
  const logParts = { ...parts, directory };
  // Open an existing log first: its membership shows whether a corrupt state can be fetched from a peer.
  const existingLog = directory.hasLog ? await openLog(logParts, false, begun) : undefined;
  const isOneOfSeveral = hasOthers(config, existingLog);
  if (!isOneOfSeveral) directory.requireState();
  // These callbacks do nothing until consensus has started.
  const wake = { unsealed: (): void => {}, resumeApply: (): void => {}, corrupt: (): void => {}, differs: (): void => {} };
  const own = await openMachine(parts, { directory, mayBeginAnew: isOneOfSeveral }, wake);
  const { state, keeper, unsealer, machine, snapshots } = own;
  const { dataDirectory, disk: diskConfig } = config;
  const diskParts = [directory.stateDirectory];
  const disk = await openNodeDisk(
    { directory: dataDirectory, parts: diskParts, config: diskConfig, log, setTimer, freeBytes },
    opened,
  );
  const autopilot = autopilotOf(own, log);
  const desk = new CeremonyDesk((error) => log.error('ceremony-fault', faultFields(error)));
  const { consensus, pull } = await openConsensus({
    ...parts,
    onHostAsked: desk.onHostAsked,
    autopilot,
    machine,
    restores: snapshots.restores,
    directory,
    disk,
    opened: existingLog ?? (await openLog(logParts, directory.mayBegin(state), begun)),
    begun,
  });
  opened.defer(async () => {
    consensus.transferLeader();
    await consensus.close();
  });
  wake.resumeApply = () => consensus.resumeApply();
  wake.corrupt = () => consensus.refetchState();
  wake.unsealed = () => {
    machine.restoreTime();
    log.info('unsealed');
    snapshots.restores.wake();
    consensus.resumeApply();
  };
  const record = state.controlRecord;
  if (record !== undefined) keeper.adopt(sealInForce(record));
  unsealer.wake();
  const scrubber = scrubberOf(own, log);
  opened.defer(() => scrubber.close());
  wake.differs = () => scrubber.hurry();
  return await openDoors({ ...parts, ...own, desk, pull, consensus, scrubber, autopilot });
}

function autopilotOf({ state, keeper, snapshots }: OwnParts, log: Log): AutopilotSteps {
  return new AutopilotSteps({
    state: systemStateOf({
      isReadable: () => !keeper.isSealed && state.integrity.damage === undefined,
      state: (mount) => state.mountState(rootNamespace, mount),
    }),
    isRestoring: () => snapshots.restores.pending !== undefined,
    newId: randomUUID,
    nowMs: () => performance.now(),
    log,
  });
}

function scrubberOf({ state, keeper }: Pick<OwnParts, 'state' | 'keeper'>, log: Log): StateScrubber {
  return new StateScrubber({
    integrity: state.integrity,
    isOpen: () => !keeper.isSealed,
    nowMs: () => performance.now(),
    setTimer,
    onFault: (error) => log.error('scrub-failed', faultFields(error)),
  });
}

interface OwnParts {
  readonly state: StateDb;
  readonly pendingWrites: PendingWrites;
  readonly keeper: SealKeeper;
  readonly unsealer: SelfUnsealer;
  readonly snapshots: OpenRestores;
  readonly machine: Machine;
}

/** Opens the state database and the components that apply committed entries. */
async function openMachine(
  parts: NodeParts,
  { directory, mayBeginAnew }: { readonly directory: DataDirectory; readonly mayBeginAnew: boolean },
  wake: {
    readonly unsealed: () => void;
    readonly resumeApply: () => void;
    readonly corrupt: () => void;
    readonly differs: () => void;
  },
): Promise<OwnParts> {
  const { config, log, onFatal, freeBytes, metrics, opened, wallMs } = parts;
  const barrier = new Barrier({ clusterId: config.clusterId, random: pooledRandom() });
  if (directory.isStateGone) await markGone(directory.stateDirectory);
  const state = await openState({
    directory: directory.stateDirectory,
    clusterId: config.clusterId,
    values: () => barrier.values(),
    hashKey: () => barrier.stateHashKey(),
    onFatal,
    onCaughtUp: () => wake.resumeApply(),
    // A node with peers can discard a corrupt state and fetch a new one. A single node must keep it for repair.
    mayBeginAnew,
    onDamaged: (why) => {
      log.error('state-damaged', { reason: why });
      wake.corrupt();
    },
    onSnapshotFailure: (error) => log.error('snapshot-failed', faultFields(error)),
  });
  opened.defer(() => state.close());
  if (state.integrity.damage !== undefined) log.error('state-damaged', { reason: state.integrity.damage });
  const pendingWrites = new PendingWrites(state.appliedIndex);
  const keeper = new SealKeeper({
    barrier,
    autoSeals: await openSeals(config.seals, { wallMs, onCall: (call) => metrics.sealAsked(call) }),
    random: randomBytes,
    onUnsealed: () => wake.unsealed(),
    onSealed: () => state.forgetPlaintext(),
  });
  const onRestored = (restored: PendingRestore): void => {
    machine.restored(restored);
    wake.resumeApply();
  };
  const snapshots = await openRestores({
    directory: directory.restoresDirectory,
    state,
    keeper,
    log,
    onRestored,
    setTimer,
    freeBytes,
  });
  const { restores } = snapshots;
  opened.defer(async () => restores.close());
  const unsealer = new SelfUnsealer({ keeper, log, setTimer });
  opened.defer(() => unsealer.close());
  const onSealConfiguration = (): void => unsealer.wake();
  const onDiffers = (): void => wake.differs();
  const machine = new Machine({ state, keeper, pendingWrites, onFatal, onSealConfiguration, restores, onDiffers });
  return { state, pendingWrites, keeper, unsealer, snapshots, machine };
}

interface DoorParts {
  readonly config: NodeConfig;
  readonly state: StateDb;
  readonly snapshots: OpenRestores;
  readonly pull: PullSnapshot;
  readonly machine: Machine;
  readonly pendingWrites: PendingWrites;
  readonly keeper: SealKeeper;
  readonly unsealer: SelfUnsealer;
  readonly desk: CeremonyDesk;
  readonly consensus: ConsensusNode;
  readonly scrubber: StateScrubber;
  readonly autopilot: AutopilotSteps;
  readonly log: Log;
  readonly wallMs: () => number;
  readonly metrics: Metrics;
  readonly opened: AsyncDisposableStack;
}

async function openDoors(parts: DoorParts): Promise<OpenNode> {
  const { config, state, pendingWrites, keeper, consensus, log, wallMs, metrics, opened } = parts;
  const offload = new Offload();
  opened.defer(() => offload.close());
  const { audit, auditRoutes, tellHeads } = await openAudit(parts);
  const kept = new KeptThings((error) => log.error('close-failed', faultFields(error)));
  opened.defer(() => kept.close());
  const members = { ...config, founderAuthority: founderAuthorityOf(config) };
  const host = new Host({
    state,
    consensus,
    pendingWrites,
    audit,
    offload,
    keeper,
    kept,
    environment: config.environment,
    random: pooledRandom(),
    clusterId: config.clusterId,
    features: (created) => registerFeatures(created, { consensus, auditRoutes, plugins: config, members }),
    logFault: (error, request) => log.error('request-fault', { request: request.requestId, ...faultFields(error) }),
  });
  parts.autopilot.connect(host);
  tellHeads(host);
  const { sweeper, due } = leadersWork({ keeper, consensus, host, log, opened });
  metrics.watch(measured({ ...parts, audit, offload, sweeper, due }));
  watchState(host, parts);
  const node: NodeContext = {
    config,
    keeper,
    consensus,
    host,
    pendingWrites,
    metrics,
    traces: openTraces(parts),
    unsealer: parts.unsealer,
    log,
    wallMs,
    stateDamage: () => state.integrity.damage,
    subscriptions: openEvents(host, parts),
    ...snapshotsForOperators({ ...parts, ...parts.snapshots, host, setTimer }),
    compact: async () => {
      consensus.stateSynced(await state.sync());
      return consensus.compactNow();
    },
  };
  turnKeys(node, { ...parts, setTimer });
  const { http, grpc } = await listen(node, opened, () => Date.now());
  keepSynced({ state, consensus, opened });
  log.info('listening', { http: http.port, grpc: grpc.port, peer: config.peer.port });
  return {
    httpPort: http.port,
    grpcPort: grpc.port,
    reopenAudit: () => audit.reopen(),
    createRootToken: () => recordRootToken(host, wallMs()),
    initialise: async (rootToken) => await initialiseByItself(node, rootToken),
    stepDown: () => stepDown(consensus, log),
    close: () => opened.disposeAsync(),
  };
}

function watchState(host: Host, { metrics, keeper, wallMs, consensus, state }: DoorParts): void {
  const isReporting = (): boolean => consensus.status().raft.role === 'leader' && state.integrity.damage === undefined;
  watchMounts(metrics.registry, { keeper, host, wallMs });
  watchUsage(metrics.registry, { keeper, host, wallMs }, isReporting);
}

function openTraces({ config, log, wallMs, metrics, opened }: DoorParts): Traces | undefined {
  if (config.traces === undefined) return undefined;
  const traces = new Traces(config.traces, { node: config.node.name, random: pooledRandom(), log, wallMs });
  opened.defer(() => traces.close());
  metrics.watchTraces(() => traces.counts);
  return traces;
}

function keepSynced({ state, consensus, opened }: Pick<DoorParts, 'state' | 'consensus' | 'opened'>): void {
  const syncing = setInterval(() => void state.sync().then((index) => consensus.stateSynced(index)), stateSyncMs);
  opened.defer(() => clearInterval(syncing));
}

/** Starts the leader's background work: removing expired records and running scheduled jobs. */
function leadersWork(of: Pick<DoorParts, 'keeper' | 'consensus' | 'log' | 'opened'> & { readonly host: Host }): {
  readonly sweeper: Sweeper;
  readonly due: DueWorker;
} {
  const { host, log, opened } = of;
  const cursor = newSweepCursor();
  const isDue = (): boolean => !of.keeper.isSealed && of.consensus.status().raft.role === 'leader';
  const sweeper = new Sweeper({
    isDue,
    sweep: (deadline) => sweep(host, deadline, cursor),
    onFault: (error) => log.error('sweep-failed', faultFields(error)),
  });
  opened.defer(() => sweeper.close());
  const due = new DueWorker({ host, isDue, onFault: (error) => log.error('due-failed', faultFields(error)) });
  opened.defer(() => due.close());
  return { sweeper, due };
}

interface Measured
  extends Pick<DoorParts, 'state' | 'consensus' | 'keeper' | 'pendingWrites' | 'scrubber' | 'autopilot'> {
  readonly audit: AuditedRequests;
  readonly offload: Offload;
  readonly sweeper: Sweeper;
  readonly due: DueWorker;
}

function measured(of: Measured): MetricsSource {
  const { state, consensus, keeper, pendingWrites, audit, offload, sweeper, due, scrubber, autopilot } = of;
  return {
    status: () => consensus.status(),
    isSealed: () => keeper.isSealed,
    isQuarantined: () => Number(consensus.quarantine() !== undefined),
    waitingWrites: () => pendingWrites.waitingCount,
    statePendingBytes: () => state.pendingBytes,
    auditQueue: () => audit.waitingCount,
    auditSinkFailures: () => audit.sinkFailures,
    offloadQueue: () => offload.waitingCount,
    keysSwept: () => sweeper.keysSwept,
    dueWork: () => due.counts,
    isStateDamaged: () => Number(state.integrity.damage !== undefined),
    scrubPasses: () => scrubber.passes,
    scrubbedBytes: () => scrubber.bytes,
    autopilotSteps: () => autopilot.counts,
  };
}
