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
  /** Opens the audit's files anew; rejects where one can't be, which then goes on with what it had. */
  readonly reopenAudit: () => Promise<void>;
  /** For who runs a node in his own process, and so has its disk and its keys: a snapshot that is looked into. */
  readonly createRootToken: () => Promise<Secret>;
  /** Initializes the cluster with this root token, where nobody has. */
  readonly initialise: (rootToken: Secret) => Promise<void>;
  /** Transfers leadership, if this node has it. */
  readonly stepDown: () => Promise<void>;
  readonly close: () => Promise<void>;
}

/**
 * Opens one node, in the order in which each part may rely on the one before: disk, peers, consensus, doors. `world` is what the
 * machine around it says, where it shall say something else.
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
  /** The machine's clock. */
  readonly wallMs: () => number;
  /** Bytes that this process may still write in a directory. */
  readonly freeBytes: (directory: string) => Promise<number>;
}

interface NodeParts extends World {
  readonly config: NodeConfig;
  readonly log: Log;
  readonly onFatal: (error: unknown) => void;
  readonly metrics: Metrics;
  /** What is closed again, the last first, when the node is closed or can't be opened. */
  readonly opened: AsyncDisposableStack;
}

async function openParts(parts: NodeParts): Promise<OpenNode> {
  const { config, log, freeBytes, opened } = parts;
  const directory = await DataDirectory.open(config.dataDirectory);
  const begun = opened.use(new AsyncDisposableStack());
  const logParts = { ...parts, directory };
  // First, where there is one: it knows whether a state that is damaged can come from another node.
  const kept = directory.hasLog ? await openLog(logParts, false, begun) : undefined;
  const isOneOfSeveral = hasOthers(config, kept);
  if (!isOneOfSeveral) directory.requireState();
  // What happens before consensus is there has nothing to wake yet.
  const wake = { unsealed: (): void => {}, applyOn: (): void => {}, damaged: (): void => {}, differs: (): void => {} };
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
    opened: kept ?? (await openLog(logParts, directory.mayBegin(state), begun)),
    begun,
  });
  opened.defer(async () => {
    consensus.transferLeader();
    await consensus.close();
  });
  wake.applyOn = () => consensus.resumeApply();
  wake.damaged = () => consensus.refetchState();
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

/** The state, and all that consensus hands entries to. */
async function openMachine(
  parts: NodeParts,
  { directory, mayBeginAnew }: { readonly directory: DataDirectory; readonly mayBeginAnew: boolean },
  wake: {
    readonly unsealed: () => void;
    readonly applyOn: () => void;
    readonly damaged: () => void;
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
    onCaughtUp: () => wake.applyOn(),
    // With others to ask, a state that is lost is not the end; a lone node must not throw away what may still be mended.
    mayBeginAnew,
    onDamaged: (why) => {
      log.error('state-damaged', { reason: why });
      wake.damaged();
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
    wake.applyOn();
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

/** What the leader does by itself: it forgets what is over, and does what is due. */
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
