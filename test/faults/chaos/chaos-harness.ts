import { spawnSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../support/cluster/test-node.ts';
import { fetchNodeMetrics } from '../../support/node-metrics.ts';
import type { TestResponse } from '../../support/test-client.ts';
import { type FaultFile, writeFaultFile } from './fault-file.ts';
import { nodeRestartDelayMs } from './limits.ts';
import type { PeerNetwork } from '../../support/cluster/peer-network.ts';
import { pause, pickRandom, waitUntil } from '../../support/wait.ts';

/** Twice a node's low-space warning threshold. */
const volumeBytes = 2 * 1024 ** 3;

export interface NodeExit {
  readonly node: string;
  /** An exit code, or the name of the signal. */
  readonly exitStatus: number | string;
  /** Whether an injected fault explains the exit. */
  readonly isExpected: boolean;
}

/** Controls the cluster and its network during fault injection, and restarts nodes that exit. */
export class ChaosHarness {
  readonly cluster: TestCluster;
  readonly network: PeerNetwork;
  readonly random: () => number;
  /** Whether the first node has a volume. Mounting one needs privileges. */
  readonly hasVolume: boolean;
  readonly exits: NodeExit[] = [];
  /** Exit codes that the active faults may cause, by node name. */
  readonly #allowedExitCodes = new Map<string, readonly number[]>();
  readonly #sizeLimits = new Map<string, number>();
  /** Names of the nodes that must not be restarted automatically. */
  readonly #keepDown = new Set<string>();
  readonly #restarts = new Set<Promise<void>>();
  #isClosed = false;

  /** Prepares a cluster with proxies, which must not have started yet. */
  constructor(cluster: TestCluster, random: () => number) {
    this.cluster = cluster;
    this.network = cluster.network;
    this.hasVolume = cluster.first.mount({ bytes: volumeBytes, kind: 'tmpfs' });
    this.random = random;
    for (const node of cluster.nodes) {
      node.preloads.push(new URL('./node-faults.ts', import.meta.url).href);
      this.setFaults(node, {});
      node.process.onUnexpectedExit((code, signal) => this.#handleExit(node, signal ?? code ?? 'unknown'));
    }
  }

  get nodes(): readonly TestNode[] {
    return this.cluster.nodes;
  }

  /** Maximum number of nodes that can fail without losing quorum. */
  get minority(): number {
    return Math.floor((this.nodes.length - 1) / 2);
  }

  others(node: TestNode): readonly TestNode[] {
    return this.nodes.filter((other) => other !== node);
  }

  async pickFollower(): Promise<TestNode> {
    return pickRandom(this.others(await this.cluster.waitForLeader()), this.random);
  }

  /** Marks these exit codes as expected for the node. Pass an empty list when the fault ends. */
  allowExitCodes(node: TestNode, codes: readonly number[]): void {
    this.#allowedExitCodes.set(node.name, codes);
  }

  countExits(node: TestNode, exitStatus: number | string): number {
    return this.exits.filter((exit) => exit.node === node.name && exit.exitStatus === exitStatus).length;
  }

  start(node: TestNode): void {
    this.#keepDown.delete(node.name);
    node.spawn();
    const limit = this.#sizeLimits.get(node.name);
    if (limit !== undefined) limitFileSize(node, limit);
  }

  async kill(node: TestNode): Promise<void> {
    this.#keepDown.add(node.name);
    await node.process.kill();
  }

  async stop(node: TestNode): Promise<void> {
    this.#keepDown.add(node.name);
    await node.process.stop();
  }

  /**
   * Sets the node's maximum file size, or removes the limit if `bytes` is undefined. The limit persists across
   * restarts.
   */
  limitFileSizes(node: TestNode, bytes: number | undefined): void {
    if (bytes === undefined) this.#sizeLimits.delete(node.name);
    else this.#sizeLimits.set(node.name, bytes);
    if (node.process.isRunning) limitFileSize(node, bytes);
  }

  setFaults(node: TestNode, faults: Partial<FaultFile>): void {
    writeFaultFile(node.configFile, faults);
  }

  /**
   * Waits until the node is unsealed and reports itself healthy. Does not require a leader, because another fault may
   * still be active. Throws on timeout.
   */
  async waitUntilReady(node: TestNode): Promise<void> {
    // `node.until` would reject at an exit, after which this harness restarts the node.
    await waitUntil(() => this.isReady(node), `${node.name} to be ready; see ${node.logFile}`);
  }

  async isReady(node: TestNode): Promise<boolean> {
    return (await tryCall(node, 'GET', 'sys/health?standbyok=true&haunhealthycode=200'))?.status === 200;
  }

  /** Returns the value of a metric, or undefined if the node does not respond. */
  async metric(node: TestNode, name: string): Promise<number | undefined> {
    return (await fetchNodeMetrics(this.cluster, node).catch(() => undefined))?.get(name);
  }

  /** Returns the node's log from the given byte offset. */
  logSince(node: TestNode, bytes: number): string {
    return readFileSync(node.logFile).subarray(bytes).toString();
  }

  logBytes(node: TestNode): number {
    return statSync(node.logFile).size;
  }

  /** Disables automatic restarts. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#restarts);
  }

  #handleExit(node: TestNode, exitStatus: number | string): void {
    const isExpected =
      typeof exitStatus === 'number' && (this.#allowedExitCodes.get(node.name) ?? []).includes(exitStatus);
    this.exits.push({ node: node.name, exitStatus, isExpected });
    const restart = pause(nodeRestartDelayMs).then(() => {
      this.#restarts.delete(restart);
      if (!this.#isClosed && !this.#keepDown.has(node.name) && !node.process.isRunning) this.start(node);
    });
    this.#restarts.add(restart);
  }
}

/** Sends a request to a node that may be down, paused or stalled. Returns undefined if it does not respond in time. */
export async function tryCall(
  node: TestNode,
  method: string,
  path: string,
  body?: JsonFields,
): Promise<TestResponse | undefined> {
  return await node.call(method, path, { body, withinMs: 10_000 }).catch(() => undefined);
}

function limitFileSize(node: TestNode, bytes: number | undefined): void {
  const limit = `--fsize=${bytes ?? 'unlimited'}:unlimited`;
  const { status, stderr, error } = spawnSync('prlimit', ['--pid', String(node.process.pid), limit], {
    encoding: 'utf8',
  });
  // Ignore the failure if the process has just exited.
  if (status !== 0 && node.process.isRunning) throw new Error(`prlimit: ${error?.message ?? stderr}`);
}
