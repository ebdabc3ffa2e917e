import { AsyncLocalStorage } from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import { Secret } from '@lockstep/contract/secret';
import { openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { shutdownTimeoutMs } from '@lockstep/server/limits';
import type { NodeConfig } from '@lockstep/server/node/config/config';
import { readConfig } from '@lockstep/server/node/config/read-config';
import type { NodeContext } from '@lockstep/server/node/node-context';
import { type NodeSystem, openNode } from '@lockstep/server/node/open-node';
import type { RunningNode } from '@lockstep/server/node/running-node';
import type { RequestHandler } from '@lockstep/server/request/api-request';
import { createLogger } from '@lockstep/server/telemetry/log';
import { createTemporaryFolder } from '../support/temporary-folder.ts';
import { PeerNetwork } from './network.ts';
import { losePower } from './platform/memory-level.ts';
import { currentProcess, runAsClient, sleep, type VirtualProcess } from './platform/virtual-time.ts';

export const rootToken = 'simulated-root-token';
export const diskBytes = 2 ** 40;

export interface ClusterSettings extends Delays {
  readonly nodes: number;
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
  config: NodeConfig;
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
  #delays: Delays;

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
    const { nodes } = this.settings;
    const files = await openClusterFiles({ directory: this.folder.path, nodes, basePort: 24_000, plainHttp: false });
    await Promise.all(files.nodes.map(({ configFile }) => this.start(this.addMachine(readConfig(configFile)))));
    const first = this.machines[0]?.process;
    await first?.enter(() => first.node?.initialize(Secret.fromText(rootToken)));
  }

  setDelays(delays: Delays): void {
    this.#delays = delays;
    this.network.delayMs = delays.networkMs;
    for (const machine of this.machines) [machine.syncMs, machine.offloadMs] = [delays.syncMs, delays.offloadMs];
  }

  addMachine(config: NodeConfig): Machine {
    const { syncMs, offloadMs } = this.#delays;
    const healthy = { syncMs, offloadMs, clockErrorMs: 0, freeBytes: diskBytes, partition: 0 };
    const machine = { ...healthy, name: config.node.name, config, process: undefined };
    this.machines.push(machine);
    return machine;
  }

  /** Starts a machine's node, unless it has one. Also returns if the machine crashes meanwhile. */
  async start(machine: Machine): Promise<void> {
    if (machine.process !== undefined || !this.machines.includes(machine)) return;
    const exit = Promise.withResolvers<undefined>();
    const process: NodeProcess = { machine, isDead: false, onDeath: new Set(), exit, enter: (run) => enter(run) };
    const enter = runAsClient(() => currentProcess.run(process, () => AsyncLocalStorage.snapshot()));
    machine.process = process;
    const system = this.#createSystem(machine, process);
    const write = (line: string): void => void this.events.emit('log', line);
    const log = createLogger({ node: machine.name, wallMs: system.wallMs, write });
    const config = { ...machine.config, requestWorkers: 0, disk: { ...machine.config.disk, ballastBytes: 0 } };
    const opening = enter(() => openNode(config, log, (error) => this.events.emit('fatal', error), system));
    process.node = await Promise.race([opening, exit.promise]);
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
      listen: async (_settings, { handle }) => {
        process.handle = handle;
        return { http: listener, grpc: listener, close };
      },
      openPeers: this.network.createTransport(process),
    };
  }
}

/** Returns the components of a machine's node, if it is running. */
export function getContext(machine: Machine | undefined): NodeContext | undefined {
  return machine?.process?.node?.context;
}
