import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ClusterFiles, openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { registerExitCleanup } from '../exit-cleanup.ts';
import { waitUntil } from '../wait.ts';
import type { PeerNetwork } from './peer-network.ts';
import { nextBasePort, type NodePorts, reservePorts } from './ports.ts';
import { openPeerProxies } from './proxies.ts';
import { type JsonFields, TestNode, type TestNodeFiles, type TestNodeOptions } from './test-node.ts';

export interface TestClusterOptions extends TestNodeOptions {
  /** The number of initial members. Defaults to 1. With 0, the test calls `bootstrap` and `createNode`. */
  readonly nodes?: number;
  /** The region of each initial member. The first one is the primary. */
  readonly regions?: readonly string[];
  /** The number of request workers in each node. Defaults to the test run's `--workers`. */
  readonly workers?: number;
  /** Routes the peer traffic of the initial members through `network`. `random` decides delays and losses. */
  readonly proxies?: { readonly random: () => number };
  /** Whether the listeners of the initial members use TLS. Other nodes always do. */
  readonly hasTls?: boolean;
  /** Whether to mount KV version 2 at `secret/`. */
  readonly hasKv?: boolean;
  /** Top-level keys that replace those of each node's configuration file. */
  readonly settings?: JsonFields;
  /** The request body of `sys/init`. */
  readonly init?: JsonFields;
  /** Decrypts the root token if `sys/init` returns it encrypted. */
  readonly readToken?: (encrypted: string) => string;
  /**
   * A directory that the caller owns, and that may hold an earlier cluster.
   * By default, the cluster creates one, and `close` deletes it.
   */
  readonly directory?: string;
}

type NewNodeOptions = TestNodeOptions & {
  readonly ports?: NodePorts;
  readonly host?: string;
  readonly caFile?: string;
};

/** A paused node accepts a connection and never responds, so the search for a leader gives up on it sooner. */
const leaderProbeTimeoutMs = 10_000;

/** Starts a cluster of one node in the test's process, and returns the node. */
export async function startTestNode(options: Omit<TestClusterOptions, 'nodes'> = {}): Promise<TestNode> {
  return (await TestCluster.start({ isInProcess: true, ...options })).first;
}

/**
 * A cluster of real nodes on loopback, with a static seal and a file audit device. The nodes write their logs to the
 * folder in `LOCKSTEP_TEST_LOGS`, which the test runner keeps after a failure.
 *
 * @example
 * await using cluster = await TestCluster.start({ nodes: 3, hasKv: true });
 * await (await cluster.waitForLeader()).process.kill();
 * await (await cluster.waitForLeader()).data('POST', 'secret/data/a', { data: { b: 'c' } });
 */
export class TestCluster implements AsyncDisposable {
  readonly nodes: TestNode[] = [];
  readonly directory: string;
  readonly clusterId: string;
  /** The CA certificate of the initial members. */
  readonly caFile: string;
  /** A token that can read the metrics of an initial member, even while it is sealed. */
  readonly metricsToken: string;
  readonly rootTokenFile: string;
  rootToken: string;
  /** The response body of `sys/init`. */
  initResponse: JsonFields = {};
  readonly #options: TestClusterOptions;
  readonly #logDirectory: string;
  readonly #unregisterCleanup: (() => void) | undefined;
  #network: PeerNetwork | undefined;
  #isKept = false;

  private constructor(files: ClusterFiles, options: TestClusterOptions) {
    this.directory = files.directory;
    this.clusterId = files.clusterId;
    this.caFile = files.caFile;
    this.metricsToken = files.metricsToken;
    this.rootTokenFile = files.rootTokenFile;
    this.rootToken = existsSync(this.rootTokenFile) ? readFileSync(this.rootTokenFile, 'utf8').trim() : '';
    this.#options = options;
    const logs = process.env['LOCKSTEP_TEST_LOGS'] ?? files.directory;
    mkdirSync(logs, { recursive: true });
    this.#logDirectory = mkdtempSync(join(logs, 'logs-'));
    // A paused process or a mount would outlive an interrupted test.
    if (options.isInProcess !== true) this.#unregisterCleanup = registerExitCleanup(() => this.#destroy());
    for (const node of files.nodes) this.#add({ ...node, caFile: files.caFile });
  }

  /** Writes the cluster's files, and starts no node. */
  static async create(options: TestClusterOptions = {}): Promise<TestCluster> {
    const { regions, nodes = regions?.length ?? 1, hasTls = false } = options;
    const { directory = realpathSync(mkdtempSync(join(tmpdir(), 'lockstep-cluster-'))) } = options;
    const config = { directory, nodes, basePort: nextBasePort(nodes), plainHttp: !hasTls };
    const cluster = new TestCluster(await openClusterFiles({ ...config, ...(regions && { regions }) }), options);
    if (options.proxies !== undefined) cluster.#network = await openPeerProxies(cluster.nodes, options.proxies.random);
    return cluster;
  }

  /** Creates and starts a cluster. If the start fails, no node keeps running. */
  static async start(options: TestClusterOptions = {}): Promise<TestCluster> {
    const cluster = await TestCluster.create(options);
    await cluster.start().catch(async (error: unknown) => {
      await cluster.close();
      throw error;
    });
    return cluster;
  }

  get first(): TestNode {
    return this.getNode(0);
  }

  /** The proxies between the nodes. */
  get network(): PeerNetwork {
    assert(this.#network !== undefined, 'the cluster has no proxies');
    return this.#network;
  }

  /** Returns the node with this position or name. */
  getNode(which: number | string): TestNode {
    const node = typeof which === 'number' ? this.nodes[which] : this.nodes.find(({ name }) => name === which);
    assert(node !== undefined, `the cluster has no node ${which}`);
    return node;
  }

  /** Starts the stopped nodes, initializes a new cluster, and waits until every node serves requests. */
  async start(): Promise<void> {
    await this.open();
    for (const node of this.nodes) await node.waitUntilResponding();
    const isNew = this.rootToken === '';
    if (isNew) await this.initialize();
    for (const node of this.nodes) await node.waitUntilServing();
    if (this.#options.isInProcess !== true) for (const node of this.nodes) await node.waitUntilReady();
    if (isNew && this.nodes.length > 1) for (const node of this.nodes) await node.waitForPeers();
    if (isNew && this.#options.hasKv === true)
      await (await this.waitForLeader()).data('POST', 'sys/mounts/secret', { type: 'kv', options: { version: '2' } });
    if (this.#options.regions !== undefined) await this.waitForPrimaryRegion();
  }

  /** Starts the stopped nodes, and resolves when they have loaded. */
  async open(): Promise<void> {
    const results = await Promise.allSettled(this.nodes.filter((node) => !node.isRunning).map((node) => node.open()));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  /** Sends `sys/init` to the leader, and keeps the root token. */
  async initialize(): Promise<void> {
    const { init = {}, readToken = String } = this.#options;
    this.initResponse = await (await this.waitForLeader()).data('PUT', 'sys/init', init);
    this.rootToken = readToken(String(this.initResponse['root_token']));
    writeFileSync(this.rootTokenFile, `${this.rootToken}\n`, { mode: 0o600 });
  }

  /** Adds a node that is not a member yet, without starting it. It creates its own identity, as in production. */
  async createNode(name: string, options: NewNodeOptions = {}): Promise<TestNode> {
    const ports = options.ports ?? (await reservePorts());
    const folder = join(this.directory, name);
    const at = (listener: keyof NodePorts): string => `${options.host ?? '127.0.0.1'}:${ports[listener]}`;
    const config = {
      node: { name },
      data_dir: 'data',
      http: { address: at('http') },
      grpc: { address: at('grpc') },
      peer: { address: at('peer') },
      seal: { type: 'static', key_file: '../seal.key' },
      audit: [{ type: 'file', path: 'audit.log' }],
      dev: true,
    };
    mkdirSync(folder);
    const files = {
      configFile: join(folder, 'node.json'),
      caFile: options.caFile ?? join(folder, 'data', 'identity', 'ca.pem'),
    };
    writeFileSync(files.configFile, JSON.stringify(config));
    return this.#add(
      { id: 0, name, http: `https://${at('http')}`, grpc: at('grpc'), peer: at('peer'), ...files },
      options,
    );
  }

  /** Makes a new node the first member of a cluster of no nodes, and starts the cluster. */
  async bootstrap(name: string, options?: NewNodeOptions): Promise<TestNode> {
    const node = await this.createNode(name, options);
    const { bootstrapCluster } = await import('@lockstep/server/node/bootstrap/bootstrap-cluster');
    await bootstrapCluster(node.configFile, { nowMs: Date.now(), isDryRun: false });
    await this.start();
    return node;
  }

  /** Returns a running node that reports itself as the leader, if there is one. */
  async findLeader(): Promise<TestNode | undefined> {
    const requireLeader = async (node: TestNode): Promise<TestNode> => {
      assert((await node.call('GET', 'sys/leader', { withinMs: leaderProbeTimeoutMs })).body['is_self'] === true);
      return node;
    };
    return await Promise.any(this.nodes.filter((node) => node.isRunning).map(requireLeader)).catch(() => undefined);
  }

  async waitForLeader(): Promise<TestNode> {
    return await waitUntil(() => this.findLeader(), 'a leader');
  }

  /** Waits until the cluster names a primary region, and only that region votes. */
  async waitForPrimaryRegion(): Promise<void> {
    await waitUntil(async () => {
      const { primary, is_switching } = Object(
        (await (await this.waitForLeader()).call('GET', 'sys/regions')).body['data'],
      );
      return primary !== '' && is_switching === false;
    }, 'a primary region');
  }

  /** Advances every in-process node's wall clock. See `TestNode.advance`. */
  advance(ms: number): void {
    for (const node of this.nodes) node.advance(ms);
  }

  /** Stops all nodes gracefully, and keeps their files. */
  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop()));
  }

  /** Makes `close` keep the cluster's directory, with a copy of the logs, and prints its path. */
  keep(): void {
    this.#isKept = true;
    process.stdout.write(`the cluster's files are in ${this.directory}\n`);
  }

  /** Ends all nodes, including paused ones, and deletes the cluster's own directory. */
  async close(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.process.kill()));
    await this.stop();
    await this.#network?.close();
    this.#unregisterCleanup?.();
    this.#destroy();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #destroy(): void {
    for (const node of this.nodes) {
      void node.process.kill();
      node.unmount();
    }
    if (this.#isKept) cpSync(this.#logDirectory, join(this.directory, 'logs'), { recursive: true });
    else if (this.#options.directory === undefined)
      rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  #add(files: Omit<TestNodeFiles, 'logFile'>, options?: TestNodeOptions): TestNode {
    const { settings, workers } = this.#options;
    const logFile = join(this.#logDirectory, `${files.name}.log`);
    const node = new TestNode(this, { ...files, logFile }, { ...this.#options, ...options });
    node.configure({ ...settings, ...(workers !== undefined && { request_workers: workers }) });
    this.nodes.push(node);
    return node;
  }
}
