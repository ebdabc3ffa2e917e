import { spawnSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import { sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { exitCodeDiskFailure } from '@lockstep/server/node/exit-codes';
import { type FaultFile, createFaultFileWithNoFaults, writeFaultFile } from './fault-file.ts';
import { nodeReadyTimeoutMs, nodeRestartDelayMs } from './limits.ts';
import type { PeerNetwork } from './peer-network.ts';
import { listPeerEndpoints, type ProxiedCluster } from './proxied-cluster.ts';
import { pollUntil, pause } from '../../support/wait.ts';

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
  readonly smallDisk: ProxiedCluster['smallDisk'];
  readonly exits: NodeExit[] = [];
  /** Exit codes that the active faults may cause, by node name. */
  readonly #allowedExitCodes = new Map<string, readonly number[]>();
  /** Names of the nodes whose state files were corrupted. */
  readonly #corruptStates = new Set<string>();
  readonly #sizeLimits = new Map<string, number>();
  /** Names of the nodes that must not be restarted automatically. */
  readonly #keepDown = new Set<string>();
  readonly #restarts = new Set<Promise<void>>();
  #isClosed = false;

  constructor(proxied: ProxiedCluster, random: () => number) {
    this.cluster = proxied.cluster;
    this.network = proxied.network;
    this.smallDisk = proxied.smallDisk;
    this.random = random;
    for (const node of this.cluster.nodes)
      node.process.onUnexpectedExit((code, signal) => this.#handleExit(node, signal ?? code ?? 'unknown'));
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

  /** Marks these exit codes as expected for the node. Pass an empty list when the fault ends. */
  allowExitCodes(node: TestNode, codes: readonly number[]): void {
    this.#allowedExitCodes.set(node.name, codes);
  }

  /** Lets the node crash on corrupt state files without failing the test. Covers LevelDB aborts and failed reads. */
  allowCorruptionExit(node: TestNode): void {
    this.#corruptStates.add(node.name);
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

  setFaults(node: TestNode, faults: Partial<Omit<FaultFile, 'source'>>): void {
    const endpoint = listPeerEndpoints(this.cluster).find(({ name }) => name === node.name);
    if (endpoint === undefined) throw new Error(`${node.name} has no peer endpoint`);
    writeFaultFile(node.configFile, { ...createFaultFileWithNoFaults(endpoint.source), ...faults });
  }

  /**
   * Waits until the node is unsealed and reports itself healthy. Does not require a leader, because another fault may
   * still be active. Throws on timeout.
   */
  async waitUntilReady(node: TestNode): Promise<void> {
    const isReady = await pollUntil(nodeReadyTimeoutMs, async () => {
      if (!node.process.isRunning) return false;
      const response = await node.call('GET', 'sys/health?standbyok=true&haunhealthycode=200').catch(() => undefined);
      return response?.status === 200;
    });
    if (!isReady) throw new Error(`${node.name} is not ready after ${nodeReadyTimeoutMs} ms; see ${node.logFile}`);
  }

  /** Returns the value of a metric, or undefined if the node does not respond. */
  async metric(node: TestNode, name: string): Promise<number | undefined> {
    const response = await sendAdminRequest({
      address: node.http,
      caFile: this.cluster.caFile,
      method: 'GET',
      path: 'sys/metrics',
      token: this.cluster.metricsToken,
    }).catch(() => undefined);
    const found = new RegExp(`^${name} (\\S+)$`, 'm').exec(response?.text ?? '')?.[1];
    return found === undefined ? undefined : Number(found);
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
    const isCorruption =
      (exitStatus === 'SIGABRT' || exitStatus === exitCodeDiskFailure) && this.#corruptStates.has(node.name);
    const isExpected =
      isCorruption ||
      (typeof exitStatus === 'number' && (this.#allowedExitCodes.get(node.name) ?? []).includes(exitStatus));
    this.exits.push({ node: node.name, exitStatus, isExpected });
    const restart = pause(nodeRestartDelayMs).then(() => {
      this.#restarts.delete(restart);
      if (!this.#isClosed && !this.#keepDown.has(node.name) && !node.process.isRunning) this.start(node);
    });
    this.#restarts.add(restart);
  }
}

function limitFileSize(node: TestNode, bytes: number | undefined): void {
  const limit = `--fsize=${bytes ?? 'unlimited'}:unlimited`;
  const { status, stderr, error } = spawnSync('prlimit', ['--pid', String(node.process.pid), limit], {
    encoding: 'utf8',
  });
  // Ignore the failure if the process has just exited.
  if (status !== 0 && node.process.isRunning) throw new Error(`prlimit: ${error?.message ?? stderr}`);
}
