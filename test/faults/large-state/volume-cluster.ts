import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type AdminResponse, HttpClient, sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import { bootstrapCluster } from '@lockstep/server/node/bootstrap/bootstrap-cluster';
import { type NodePorts, reservePorts } from '../../support/cluster/ports.ts';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { registerExitCleanup } from '../../support/exit-cleanup.ts';
import { pause } from '../../support/wait.ts';
import { mountSizeLimitedDisk, type SizeLimitedDisk } from '../chaos/small-disk.ts';
import {
  corruptFirstSecret,
  formatSeededPath,
  scanSeededRecords,
  seededMountPath,
  type SeededRecords,
  type SeedOptions,
  seedState,
} from './seeded-state.ts';

export const MiB: number = 1024 * 1024;

/** The smallest permitted reserve, and an election timeout that other programs on a busy machine do not cause. */
export const smallClusterConfig: VolumeClusterOptions['config'] = {
  disk: { stop_free_bytes: 64 * MiB },
  raft: { election_timeout_ms: 3_000 },
};

export type VolumeNode = TestNode & { readonly disk: SizeLimitedDisk; readonly dataDirectory: string };

export interface VolumeClusterOptions extends SeedOptions {
  readonly volumeBytes: number;
  readonly volumeKind: 'tmpfs' | 'ext4';
  /** Settings to add to each node's configuration. */
  readonly config: { readonly [name: string]: unknown };
  /** Folder that keeps the seeded data directory between runs. */
  readonly cache?: string | undefined;
}

/** What a later run needs, besides the files, to start the first node again. */
interface Seed {
  readonly ports: NodePorts;
  readonly rootToken: string;
  readonly records: SeededRecords;
}

const cliProgram = join(import.meta.dirname, '../../../packages/cli/src/main.ts');
const pollIntervalMs = 100;
const logTailChars = 3_000;

/** A cluster of node processes with a seeded state. Each node's data directory is a file system of limited size. */
export class VolumeCluster {
  readonly nodes: VolumeNode[] = [];
  /** Time limit of each wait. It only detects hangs. */
  readonly timeoutMs: number;
  readonly #cluster: TestCluster;
  readonly #options: VolumeClusterOptions;
  readonly #agent = new HttpClient();
  readonly #exits: string[] = [];
  readonly #unregister = registerExitCleanup(() => this.#removeFiles());
  #records: SeededRecords | undefined;

  constructor(cluster: TestCluster, options: VolumeClusterOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.timeoutMs = 120_000 + (options.stateBytes / MiB) * 500;
  }

  get directory(): string {
    return this.#cluster.directory;
  }

  get rootToken(): string {
    return this.#cluster.rootToken;
  }

  get records(): SeededRecords {
    assert(this.#records !== undefined, 'the cluster has not started');
    return this.#records;
  }

  /** Starts the first node with the seeded state. */
  async start(): Promise<VolumeNode> {
    const { cache, stateBytes } = this.#options;
    const kept = cache === undefined ? undefined : join(cache, `${stateBytes / MiB}-mib`);
    const node =
      kept !== undefined && existsSync(join(kept, 'seed.json')) ? await this.#load(kept) : await this.#seed(kept);
    await node.open();
    await this.waitUntilServing(node);
    return node;
  }

  /** Creates a node with an empty volume, without starting it. */
  async createNode(name: string, ports?: NodePorts): Promise<VolumeNode> {
    const { volumeBytes, volumeKind, config } = this.#options;
    const created = await this.#cluster.createNode(name, ports && { ports });
    const dataDirectory = join(created.folder, 'data');
    const disk = mountSizeLimitedDisk(dataDirectory, volumeBytes, volumeKind);
    assert(disk !== undefined, `cannot mount a volume of type ${volumeKind}`);
    const node = Object.assign(created, { disk });
    node.configure(config);
    node.process.onUnexpectedExit((code, signal) => this.#exits.push(`${name} exited with ${code ?? signal}`));
    this.nodes.push(node);
    return node;
  }

  /** Starts a new node with an invitation, without waiting for it. */
  async invite(node: VolumeNode): Promise<void> {
    const { token } = await (await this.findLeader()).data('POST', 'sys/cluster/invite', {});
    await node.startWithToken(String(token));
  }

  /** Waits until an invited node has caught up, and makes it a voter. */
  async promote(node: VolumeNode): Promise<void> {
    await this.waitUntilServing(node);
    await node.waitUntilVoter(await this.findLeader());
  }

  /** Removes a stopped node from the cluster, and deletes its volume. */
  async remove(node: VolumeNode): Promise<void> {
    await (await this.findLeader()).data('POST', 'sys/cluster/remove', { node: node.name });
    this.nodes.splice(this.nodes.indexOf(node), 1);
    node.disk.unmount();
  }

  /** Sends a request with the root token, on a connection that is kept alive. */
  readonly call = async (
    { http: address, caFile }: VolumeNode,
    method: string,
    path: string,
    body?: { readonly [name: string]: unknown },
  ): Promise<AdminResponse> => {
    const request = { address, caFile, method, path, token: this.rootToken, agent: this.#agent };
    return await sendAdminRequest(body === undefined ? request : { ...request, body });
  };

  /** Runs `lockstep` against a node. Rejects with the command's error output if it fails. */
  async runCli(node: VolumeNode, ...args: readonly string[]): Promise<void> {
    const env = {
      ...process.env,
      LOCKSTEP_ADDR: node.http,
      LOCKSTEP_CACERT: node.caFile,
      LOCKSTEP_TOKEN: this.rootToken,
    };
    await promisify(execFile)(process.execPath, [cliProgram, ...args], { env, timeout: 3 * this.timeoutMs });
  }

  async readMetric(node: VolumeNode, name: string): Promise<number> {
    const { text } = await this.waitFor(`the metrics of ${node.name}`, async () => {
      const response = await this.call(node, 'GET', 'sys/metrics').catch(() => undefined);
      return response?.status === 200 && response;
    });
    const value = new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1];
    assert(value !== undefined, `${node.name} has no metric ${name}: ${text.slice(0, 200)}`);
    return Number(value);
  }

  async findLeader(): Promise<VolumeNode> {
    return await this.waitFor('a leader', async () => {
      for (const node of this.nodes.filter(({ process }) => process.isRunning)) {
        const response = await this.call(node, 'GET', 'sys/leader').catch(() => undefined);
        if (response?.body['is_self'] === true) return node;
      }
      return undefined;
    });
  }

  /** Waits until the node returns a seeded secret. The read is linearizable, so the node has then caught up. */
  async waitUntilServing(node: VolumeNode): Promise<void> {
    await this.waitFor(`${node.name} to serve`, async () => (await this.#readFirstSecret(node)) === 200);
  }

  /** Polls until the result is neither undefined nor false. Throws on a timeout, or as soon as a node exits. */
  async waitFor<T>(
    description: string,
    poll: () => Promise<T | undefined | false> | T | undefined | false,
    intervalMs: number = pollIntervalMs,
  ): Promise<T> {
    for (
      const deadlineMs = performance.now() + this.timeoutMs;
      performance.now() < deadlineMs;
      await pause(intervalMs)
    ) {
      this.requireNoExit();
      const result = await poll();
      if (result !== undefined && result !== false) return result;
    }
    return assert.fail(`waited ${Math.round(this.timeoutMs / 1_000)} s for ${description}`);
  }

  requireNoExit(): void {
    assert(this.#exits.length === 0, this.#exits.join('; '));
  }

  /** Throws if a node has found that its state differs from another's, or has stopped applying entries. */
  requireNoDivergence(): void {
    for (const { name, logged } of this.nodes)
      assert.equal(/^.*"(state-differs|quarantined|fatal)".*$/m.exec(logged)?.[0], undefined, `in the log of ${name}`);
  }

  /** Throws unless a stopped node has exactly the seeded records. */
  async requireSeededRecords(node: VolumeNode): Promise<void> {
    assert.deepEqual(await scanSeededRecords(node.dataDirectory, this.records.mount), this.records);
  }

  /** Corrupts a stopped node's state, starts the node, and reads the corrupt record until the node reports it. */
  async startCorrupted(node: VolumeNode): Promise<void> {
    await corruptFirstSecret(node.dataDirectory, this.records.mount);
    const from = node.logged.length;
    await node.open();
    await this.waitFor(`${node.name} to detect the corruption`, async () => {
      await this.#readFirstSecret(node);
      return node.logged.includes('"event":"state-corrupt"', from);
    });
  }

  /** Returns the end of each node's log. */
  formatLogs(): string {
    return this.nodes.map(({ name, logged }) => `${name}:\n${logged.slice(-logTailChars)}`).join('\n');
  }

  async close(): Promise<void> {
    this.#agent.destroy();
    await Promise.all(this.nodes.map((node) => node.process.kill()));
    this.#unregister();
    this.#removeFiles();
  }

  #removeFiles(): void {
    for (const node of this.nodes) node.disk.unmount();
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  async #readFirstSecret(node: VolumeNode): Promise<number | undefined> {
    const path = `${seededMountPath}/data/${formatSeededPath(0)}`;
    return (await this.call(node, 'GET', path).catch(() => undefined))?.status;
  }

  async #seed(kept: string | undefined): Promise<VolumeNode> {
    const ports = await reservePorts();
    const node = await this.createNode('node-1', ports);
    await bootstrapCluster(node.configFile, { nowMs: Date.now(), isDryRun: false });
    await node.open();
    await this.findLeader();
    this.#cluster.rootToken = String((await node.data('PUT', 'sys/init', {}))['root_token']);
    await node.waitUntilServing();
    for (const path of ['secret', seededMountPath])
      await node.data('POST', `sys/mounts/${path}`, { type: 'kv', options: { version: '2' } });
    await node.process.stop();
    const sealKeyFile = join(this.directory, 'seal.key');
    this.#records = await seedState({ dataDirectory: node.dataDirectory, sealKeyFile }, this.#options);
    if (kept === undefined) return node;
    rmSync(kept, { recursive: true, force: true });
    cpSync(node.dataDirectory, join(kept, 'data'), { recursive: true });
    cpSync(sealKeyFile, join(kept, 'seal.key'));
    const seed: Seed = { ports, rootToken: this.rootToken, records: this.#records };
    writeFileSync(join(kept, 'seed.json'), JSON.stringify(seed));
    return node;
  }

  async #load(kept: string): Promise<VolumeNode> {
    const seed: Seed = JSON.parse(readFileSync(join(kept, 'seed.json'), 'utf8'));
    const node = await this.createNode('node-1', seed.ports);
    cpSync(join(kept, 'data'), node.dataDirectory, { recursive: true });
    cpSync(join(kept, 'seal.key'), join(this.directory, 'seal.key'));
    this.#cluster.rootToken = seed.rootToken;
    this.#records = seed.records;
    return node;
  }
}
