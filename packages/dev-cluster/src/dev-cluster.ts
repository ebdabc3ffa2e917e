import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { type AdminResponse, sendAdminRequest } from './admin-call.ts';
import { type DevClusterConfig, type ClusterFiles, type DevNodeFiles, openClusterFiles } from './cluster-files.ts';
import { lockFolder } from './folder-lock.ts';
import { NodeProcess } from './node-process.ts';

/** Startup timeout. Three nodes start in seconds on two idle cores, but can take minutes under load. */
const startTimeoutMs = 180_000;
const pollIntervalMs = 50;
/** Number of trailing log characters to report when a node exits. Enough for a stack trace. */
const logTailMax = 2_000;

export interface DevNode extends DevNodeFiles {
  readonly process: NodeProcess;
}

/** A cluster of node processes on loopback, for development, the demo and benchmarks. */
export class DevCluster {
  readonly files: ClusterFiles;
  readonly nodes: readonly DevNode[];
  /** Extra Node.js arguments for each node process. */
  readonly nodeArguments: readonly string[];
  readonly #report: (line: string) => void;
  /** Releases the lock on the cluster directory. */
  readonly #releaseLock: () => void;
  readonly #init: { readonly [name: string]: unknown };
  #rootToken = '';
  /** Response body of `sys/init`. Empty if the cluster was already initialized. */
  initResponse: AdminResponse['body'] = {};

  private constructor(
    files: ClusterFiles,
    options: {
      readonly report: (line: string) => void;
      readonly nodeArguments?: readonly string[];
      readonly init?: { readonly [name: string]: unknown };
      readonly release: () => void;
    },
  ) {
    this.files = files;
    this.#releaseLock = options.release;
    this.#report = options.report;
    this.nodeArguments = options.nodeArguments ?? [];
    this.#init = options.init ?? {};
    this.nodes = files.nodes.map((node) => ({ ...node, process: new NodeProcess(node) }));
  }

  /**
   * Starts the processes, initializes a new cluster, and resolves when every node is unsealed and there is a leader.
   */
  static async start(
    config: DevClusterConfig,
    options: {
      readonly report: (line: string) => void;
      readonly nodeArguments?: readonly string[];
      /** Path of another build's `main.ts` to run instead of this build. */
      readonly program?: string;
      /** Request body for `sys/init`. */
      readonly init?: { readonly [name: string]: unknown };
    },
  ): Promise<DevCluster> {
    const release = lockFolder(config.directory);
    const files = await openClusterFiles(config).catch((error: unknown) => {
      release();
      throw error;
    });
    const cluster = new DevCluster(files, { ...options, release });
    for (const node of cluster.nodes)
      node.process.start({ nodeArguments: cluster.nodeArguments, program: options.program });
    try {
      await cluster.#setUp();
      if (config.regions !== undefined) await cluster.waitForPrimaryRegion();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  get caFile(): string {
    return this.files.caFile;
  }

  get rootToken(): string {
    return this.#rootToken;
  }

  async call(
    node: DevNode,
    method: string,
    path: string,
    body?: { readonly [name: string]: unknown },
  ): Promise<AdminResponse> {
    return await sendAdminRequest({
      address: node.http,
      caFile: this.files.caFile,
      method,
      path,
      token: this.#rootToken,
      ...(body === undefined ? {} : { body }),
    });
  }

  /** Returns the node that reports itself as leader, if any. */
  async leader(): Promise<DevNode | undefined> {
    for (const node of this.nodes) {
      if (!node.process.isRunning) continue;
      const response = await this.call(node, 'GET', 'sys/leader').catch(() => undefined);
      if (response?.body['is_self'] === true) return node;
    }
    return undefined;
  }

  async waitForLeader(): Promise<DevNode> {
    return await pollUntil('a leader', async () => await this.leader());
  }

  /** Waits until the node is unsealed, has a leader and has caught up. */
  async waitUntilReady(node: DevNode): Promise<void> {
    await pollUntil(`${node.name} to be ready`, async () => {
      if (!node.process.isRunning) throw nodeStoppedError(node);
      const response = await this.call(node, 'GET', 'sys/health?standbyok=true').catch(() => undefined);
      return response?.status === 200 ? true : undefined;
    });
  }

  /** Waits until the cluster names a primary region, and only that region votes. */
  async waitForPrimaryRegion(): Promise<void> {
    await pollUntil('a primary region', async () => {
      const leader = await this.waitForLeader();
      const { body } = await this.call(leader, 'GET', 'sys/regions');
      const { data } = body;
      const hasPrimary = isObject(data) && data['primary'] !== '' && data['is_switching'] === false;
      return hasPrimary ? true : undefined;
    });
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.process.stop()));
    this.#releaseLock();
  }

  async #setUp(): Promise<void> {
    this.#report(`starting ${this.nodes.length} nodes in ${this.files.directory}`);
    for (const node of this.nodes) await this.waitUntilResponding(node);
    const leader = await this.waitForLeader();
    this.#report(`${leader.name} is the leader`);
    if (existsSync(this.files.rootTokenFile)) this.#rootToken = readFileSync(this.files.rootTokenFile, 'utf8').trim();
    else await this.#initialize(leader);
    await Promise.all(this.nodes.map((node) => this.waitUntilReady(node)));
    this.#report('all nodes are unsealed');
    await this.#enableSecrets();
  }

  /** Waits until the node responds to requests, even if it is sealed. */
  async waitUntilResponding(node: DevNode): Promise<void> {
    await pollUntil(`${node.name} to respond`, async () => {
      if (!node.process.isRunning) throw nodeStoppedError(node);
      const response = await this.call(node, 'GET', 'sys/seal-status').catch(() => undefined);
      return response?.status === 200 ? true : undefined;
    });
  }

  async #initialize(leader: DevNode): Promise<void> {
    const response = await this.call(leader, 'PUT', 'sys/init', this.#init);
    const token = response.body['root_token'];
    if (response.status !== 200 || typeof token !== 'string')
      throw new LockstepError(
        'unavailable',
        `init failed with ${response.status}: ${JSON.stringify(response.body['errors'])}`,
      );
    writeFileSync(this.files.rootTokenFile, `${token}\n`, { mode: 0o600, flush: true });
    this.#rootToken = token;
    this.initResponse = response.body;
  }

  /** Mounts KV version 2 at `secret/`, like Vault's dev server. */
  async #enableSecrets(): Promise<void> {
    const node = await this.waitForLeader();
    const mounts = await this.call(node, 'GET', 'sys/mounts');
    if (mounts.status === 200 && 'secret/' in mounts.body) return;
    const enabled = await this.call(node, 'POST', 'sys/mounts/secret', { type: 'kv', options: { version: '2' } });
    if (enabled.status !== 204)
      throw new LockstepError(
        'unavailable',
        `enabling secret/ failed with ${enabled.status}: ${JSON.stringify(enabled.body['errors'])}`,
      );
  }
}

/** Builds an error that includes the end of the node's log, because cleanup may delete the file. */
function nodeStoppedError({ name, logFile }: DevNode): LockstepError {
  const lastLines = readFileSync(logFile, 'utf8').slice(-logTailMax).trim();
  return new LockstepError('unavailable', `${name} stopped; its log ends with:\n${lastLines}`);
}

/** Polls until a value is returned. Throws `deadline-exceeded` after `startTimeoutMs`. */
async function pollUntil<T>(description: string, poll: () => Promise<T | undefined>): Promise<T> {
  const deadline = performance.now() + startTimeoutMs;
  while (performance.now() < deadline) {
    const response = await poll();
    if (response !== undefined) return response;
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
  }
  throw new LockstepError('deadline-exceeded', `waited ${startTimeoutMs / 1000} s for ${description}`);
}
