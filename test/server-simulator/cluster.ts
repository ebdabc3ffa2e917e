import { AsyncLocalStorage } from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { NodeId } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { shutdownTimeoutMs } from '@lockstep/server/limits';
import { dropReplacedIdentity } from '@lockstep/server/node/bootstrap/rejoin-cluster';
import { resolveNodeConfig } from '@lockstep/server/node/bootstrap/resolve-node-config';
import type { NodeConfig, StartConfig } from '@lockstep/server/node/config/config';
import { readConfig, readStartConfig } from '@lockstep/server/node/config/read-config';
import type { NodeContext } from '@lockstep/server/node/node-context';
import { type NodeSystem, openNode } from '@lockstep/server/node/open-node';
import { finishPromotion } from '@lockstep/server/node/recovery/finish-promotion';
import type { RunningNode } from '@lockstep/server/node/running-node';
import type { RequestHandler } from '@lockstep/server/request/api-request';
import { createLogger } from '@lockstep/server/telemetry/log';
import { appliedIndexStorageKey } from '@lockstep/storage/state-key';
import { createTemporaryFolder } from '../support/temporary-folder.ts';
import { type BatchCollector, createBatchCollector } from './batches.ts';
import { PeerNetwork } from './network.ts';
import { losePower, type Table, tables } from './platform/memory-level.ts';
import { currentProcess, runAsClient, sleep, type VirtualProcess } from './platform/virtual-time.ts';

export const rootToken = 'simulated-root-token';
export const diskBytes = 2 ** 40;

export interface ClusterSettings extends Delays {
  readonly nodes: number;
  /** The region of each node. The first is the initial primary. */
  readonly regions?: readonly string[];
}

/** The mean durations of an fsync, a worker thread's task and a peer message. */
interface Delays {
  readonly syncMs: number;
  readonly offloadMs: number;
  readonly networkMs: number;
}

/** The machine of one node. Faults change its fields. */
export interface Machine {
  readonly name: string;
  readonly address: string;
  /** The configuration file, without an identity that a rejoin has replaced. */
  startConfig: StartConfig;
  /** The configuration of the last start, with the node's identity. */
  config: NodeConfig;
  /** True while the operator keeps the machine from starting. */
  isOff: boolean;
  needsInvitation: boolean;
  syncMs: number;
  offloadMs: number;
  clockErrorMs: number;
  freeBytes: number;
  /** Messages pass only between machines with the same number. */
  partition: number;
  /** Undefined after a crash. */
  process: NodeProcess | undefined;
}

interface NodeProcess extends VirtualProcess {
  readonly machine: Machine;
  /** Runs a function as a part of this process. */
  readonly enter: <T>(run: () => T) => T;
  /** Has a callback for each request in flight. */
  readonly onDeath: Set<() => void>;
  readonly exit: PromiseWithResolvers<undefined>;
  addToBatch?: BatchCollector;
  handle?: RequestHandler | undefined;
  /** Undefined while the node starts or stops. */
  node?: RunningNode | undefined;
}

/** Whole nodes that the production `openNode` starts, on a network in memory. */
export class SimulatedCluster {
  readonly folder = createTemporaryFolder('lockstep-simulation-');
  readonly events = new EventEmitter<{ log: [line: string]; fatal: [error: unknown] }>();
  readonly machines: Machine[] = [];
  readonly settings: ClusterSettings;
  /** Idle time costs Raft ticks, so long periods pass as a suspend of all machines. */
  suspendedMs = 0;
  readonly network = new PeerNetwork();
  /** Sends the request of a node to another's API. */
  post?: (to: Machine, path: string, data: object) => Promise<{ readonly status: number; readonly body: Buffer }>;
  /** Returns the seals that a node has beside those of its configuration file. */
  listExtraSeals: (node: NodeId) => NodeConfig['seals'] = () => [];
  #delays: Delays;
  #machineCount = 0;

  constructor(settings: ClusterSettings) {
    this.settings = settings;
    this.#delays = settings;
  }

  /** The true time, in milliseconds since the Unix epoch. */
  get wallMs(): number {
    return Date.now() + this.suspendedMs;
  }

  get running(): readonly Machine[] {
    return this.machines.filter(({ process }) => process?.node !== undefined);
  }

  get leader(): Machine | undefined {
    return this.running.find((machine) => getContext(machine)?.consensus.status().raft.role === 'leader');
  }

  /** Starts the nodes and initializes the cluster. */
  async open(): Promise<void> {
    const files = await openClusterFiles({
      ...this.settings,
      directory: this.folder.path,
      basePort: 24_000,
      plainHttp: false,
    });
    await Promise.all(
      files.nodes.map(({ configFile, http }) => this.start(this.#addMachine(readConfig(configFile), http))),
    );
    const first = this.machines[0]?.process;
    await first?.enter(() => first.node?.initialize(Secret.fromText(rootToken)));
  }

  setDelays(delays: Delays): void {
    this.#delays = delays;
    this.network.delayMs = delays.networkMs;
    for (const machine of this.machines) {
      machine.syncMs = delays.syncMs;
      machine.offloadMs = delays.offloadMs;
    }
  }

  /** Adds a machine that is configured like the first, but belongs to no cluster. `settings` replace top-level keys. */
  addEmptyMachine(settings: object = {}): Machine {
    const name = `node-${this.#machineCount + 1}`;
    const port = 25_000 + 10 * this.#machineCount;
    const model = join(this.folder.path, 'node-1/config.json');
    const file = join(this.folder.path, name, 'config.json');
    const { cluster_id: _id, members: _members, ...common } = JSON.parse(readFileSync(model, 'utf8'));
    const [http, grpc, peer] = [0, 1, 2].map((offset) => ({ address: `127.0.0.1:${port + offset}` }));
    mkdirSync(dirname(file));
    writeFileSync(file, JSON.stringify({ ...common, node: { name }, http, grpc, peer, ...settings }));
    const startConfig = readStartConfig(file);
    // The join replaces this provisional configuration.
    const { dataDirectory } = startConfig.config;
    const config = { ...readConfig(model), dataDirectory, node: { id: NodeId(port), name } };
    return Object.assign(this.#addMachine(config, `https://${http?.address}`), { startConfig, needsInvitation: true });
  }

  #addMachine(config: NodeConfig, address: string): Machine {
    const { syncMs, offloadMs } = this.#delays;
    const healthy = { syncMs, offloadMs, clockErrorMs: 0, freeBytes: diskBytes, partition: 0 };
    const stopped = { isOff: false, needsInvitation: false, process: undefined };
    const startConfig = { kind: 'configured', config } as const;
    const machine = { ...healthy, ...stopped, name: config.node.name, address, config, startConfig };
    this.#machineCount++;
    this.machines.push(machine);
    return machine;
  }

  /** Starts a machine's node, unless it has one. Also returns if the machine crashes meanwhile. */
  async start(machine: Machine): Promise<void> {
    if (machine.process !== undefined || machine.isOff || machine.needsInvitation) return;
    const exit = Promise.withResolvers<undefined>();
    const process: NodeProcess = {
      machine,
      isDead: false,
      onDeath: new Set(),
      exit,
      enter: (run) => enter(run),
    };
    const enter = runAsClient(() => currentProcess.run(process, () => AsyncLocalStorage.snapshot()));
    machine.process = process;
    process.node = await Promise.race([enter(() => this.#runServer(machine, process)), exit.promise]);
  }

  /** Takes the steps of `startNode` in run-server.ts. */
  async #runServer(machine: Machine, process: NodeProcess): Promise<RunningNode | undefined> {
    const system = this.#createSystem(machine, process);
    const write = (line: string): void => void this.events.emit('log', line);
    const log = createLogger({ node: machine.name, wallMs: system.wallMs, write });
    const start = dropReplacedIdentity(machine.startConfig);
    machine.startConfig = start;
    // Without this file name, a node that has no invitation would open a port to receive one.
    if (start.kind === 'dynamic') Object.assign(start.config, { joinTokenFile: getJoinTokenFile(machine) });
    try {
      const resolved = await resolveNodeConfig(start, { ...system, log, signal: new AbortController().signal });
      if (resolved !== 'stopping') machine.config = resolved;
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
      log.warn('not-joined', { reason: error.message });
      machine.needsInvitation = true;
      this.#kill(machine);
      return undefined;
    }
    await finishPromotion(machine.config, log, system.wallMs());
    const restart = (): void =>
      void runAsClient(async () => {
        while (process.node === undefined && !process.isDead) await sleep(10);
        await this.stop(machine);
        await this.start(machine);
      });
    const seals = [...machine.config.seals, ...this.listExtraSeals(machine.config.node.id)];
    const config = { ...machine.config, seals, requestWorkers: 0, disk: { ...machine.config.disk, ballastBytes: 0 } };
    return await openNode(config, log, (error) => this.events.emit('fatal', error), { ...system, restart });
  }

  /** Stops a running node as SIGTERM does. */
  async stop(machine: Machine): Promise<void> {
    const { process } = machine;
    if (process?.node === undefined) return;
    const { stepDown, close } = process.node;
    process.node = undefined;
    await Promise.race([process.enter(() => stepDown().then(close)), process.exit.promise, sleep(shutdownTimeoutMs)]);
    if (machine.process === process) this.#kill(machine);
  }

  /** Cuts a machine's power. */
  crash(machine: Machine): void {
    this.#kill(machine);
    losePower(`${machine.config.dataDirectory}/`);
  }

  turnOff(machine: Machine): void {
    machine.isOff = true;
    this.crash(machine);
  }

  #kill(machine: Machine): void {
    const { process, config } = machine;
    if (process === undefined) return;
    machine.process = undefined;
    process.isDead = true;
    process.exit.resolve(undefined);
    for (const notify of process.onDeath) notify();
    this.network.leave(config.node.id);
  }

  close(): void {
    for (const machine of this.machines) this.crash(machine);
    this.folder.remove();
  }

  #createSystem(machine: Machine, process: NodeProcess): NodeSystem {
    const listener = { port: 0, setCertificate: () => undefined };
    const close = async (): Promise<void> => {
      process.handle = undefined;
      while (process.onDeath.size > 0) await sleep(50);
    };
    return {
      wallMs: () => this.wallMs + machine.clockErrorMs,
      suspendedMs: () => this.suspendedMs,
      freeBytes: async () => machine.freeBytes,
      listen: async (_settings, hooks) => {
        process.addToBatch = createBatchCollector(hooks, process);
        process.handle = hooks.handle;
        return { http: listener, grpc: listener, close };
      },
      postToMember: async ({ address, path }, data) => {
        const to = this.machines.find((other) => other.address === address && this.network.connects(machine, other));
        const response = to && (await runAsClient(() => this.post?.(to, path, data)));
        // The process may have died meanwhile.
        await sleep(1);
        if (response === undefined) throw new LockstepError('unavailable', `${address} is unreachable`);
        return { status: response.status, body: JSON.parse(response.body.toString()) };
      },
      openPeers: this.network.createTransport(process),
    };
  }
}

/** Returns a machine's newest complete state database. */
export function findState(machine: Machine | undefined): Table | undefined {
  const own = [...tables].filter(([path]) => path.startsWith(`${machine?.config.dataDirectory}/state/`));
  return own.findLast(([path, { values }]) => values.has(appliedIndexStorageKey) && existsSync(path))?.[1];
}

export const getJoinTokenFile = ({ config }: Machine): string => join(config.dataDirectory, '../join-token');

/** Returns the components of a machine's node, if it is running. */
export function getContext(machine: Machine | undefined): NodeContext | undefined {
  return machine?.process?.node?.context;
}
