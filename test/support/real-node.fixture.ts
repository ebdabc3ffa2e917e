import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type AdminResponse, sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import { type ClusterFiles, type DevNodeFiles, openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { nextBasePort } from '@lockstep/dev-cluster/free-ports';
import { type NodeConfig, readConfig } from '@lockstep/server/node/config';
import { createLogger } from '@lockstep/server/telemetry/log';
import { type RunningNode, openNode } from '@lockstep/server/node/open-node';

export interface TestCallOptions {
  readonly body?: { readonly [name: string]: unknown };
  /** Token to send. Defaults to the root token. */
  readonly token?: string;
  readonly headers?: { readonly [name: string]: string };
  /** The loopback address to connect from. */
  readonly localAddress?: string;
}

/** Timeout for startup, which needs a single-node election and one fsync. */
const readyTimeoutMs = 20_000;
const pollIntervalMs = 10;
/** Request timeout, generous enough for a busy machine. */
const responseTimeoutMs = 60_000;

export interface RealNodeOptions {
  /** Whether the HTTP listener uses TLS, with a certificate from the cluster's CA. */
  readonly hasTls?: boolean;
  /** Transforms the default configuration. */
  readonly change?: (config: NodeConfig) => NodeConfig;
  /** Request body for `sys/init`. */
  readonly init?: { readonly [name: string]: unknown };
  /** Decrypts the root token if `sys/init` returns it encrypted. */
  readonly readToken?: (encrypted: string) => string;
}

export async function openRealNode(options: RealNodeOptions = {}): Promise<RealNode> {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-real-'));
  const cluster = await openClusterFiles({
    directory,
    nodes: 1,
    basePort: nextBasePort(),
    plainHttp: options.hasTls !== true,
  });
  const node = new RealNode(cluster, options);
  await node.start();
  return node;
}

/** Starts and initializes a cluster in the test process. The nodes may not be unsealed yet. */
export async function openRealNodes(directory: string, count: number): Promise<readonly RealNode[]> {
  const cluster = await openClusterFiles({ directory, nodes: count, basePort: nextBasePort(), plainHttp: true });
  const nodes = cluster.nodes.map((files) => new RealNode({ ...cluster, nodes: [files] }, {}));
  await Promise.all(nodes.map((node) => node.open()));
  await waitUntil(async () => Boolean((await nodes[0]?.call('GET', 'sys/leader'))?.body['leader_address']));
  const response = await nodes[0]?.call('PUT', 'sys/init', { body: {} });
  for (const node of nodes) node.rootToken = String(response?.body['root_token']);
  return nodes;
}

/** An initialized, unsealed single-node cluster in the test process, with real storage and listeners on loopback. */
export class RealNode {
  readonly config: NodeConfig;
  readonly files: DevNodeFiles;
  rootToken = '';
  /** Response body of `sys/init`. */
  initResponse: AdminResponse['body'] = {};
  /** Simulated free disk space. */
  freeBytes: number = 2 ** 40;
  readonly #cluster: ClusterFiles;
  readonly #lines: string[] = [];
  readonly #init: { readonly [name: string]: unknown };
  readonly #readToken: (encrypted: string) => string;
  #clockOffsetMs = 0;
  /** How far the wall clock is ahead of the true time. */
  clockErrorMs = 0;
  #node: RunningNode | undefined;

  constructor(cluster: ClusterFiles, { change = (config) => config, init = {}, readToken = String }: RealNodeOptions) {
    const [files] = cluster.nodes;
    if (files === undefined) throw new Error('the cluster has no nodes');
    this.#cluster = cluster;
    this.files = files;
    this.config = change(readConfig(files.configFile));
    this.#init = init;
    this.#readToken = readToken;
  }

  /** The node's log output so far. */
  get logged(): string {
    return this.#lines.join('');
  }

  /** Token that can read the node's metrics even while it is sealed. */
  get metricsToken(): string {
    return this.#cluster.metricsToken;
  }

  get auditFile(): string {
    return this.config.audit[0]?.path ?? '';
  }

  get audited(): string {
    return readFileSync(this.auditFile, 'utf8');
  }

  get caFile(): string {
    return this.#cluster.caFile;
  }

  async reloadCertificates(): Promise<void> {
    await this.#node?.reloadCertificates();
  }

  async reopenAudit(): Promise<void> {
    await this.#node?.reopenAudit();
  }

  /** Opens the node, initializes it on the first start, and waits until it serves requests. */
  async start(): Promise<void> {
    await this.open();
    await waitUntil(async () => (await this.call('GET', 'sys/leader')).body['is_self'] === true);
    if (this.rootToken === '') {
      this.initResponse = (await this.call('PUT', 'sys/init', { body: this.#init })).body;
      this.rootToken = this.#readToken(String(this.initResponse['root_token']));
    }
    await waitUntil(async () => (await this.call('GET', 'sys/mounts')).status === 200);
  }

  /** Opens the node without waiting until it is ready. */
  async open(): Promise<void> {
    const wallMs = (): number => Date.now() + this.#clockOffsetMs + this.clockErrorMs;
    const log = createLogger({ node: this.files.name, wallMs, write: (line) => this.#lines.push(line) });
    const onFatal = (error: unknown): never => {
      throw error;
    };
    this.#node = await openNode(this.config, log, onFatal, {
      wallMs,
      suspendedMs: () => this.#clockOffsetMs,
      freeBytes: () => Promise.resolve(this.freeBytes),
    });
  }

  async call(method: string, path: string, options: TestCallOptions = {}): Promise<AdminResponse> {
    const { body, token, headers, localAddress } = options;
    return await sendAdminRequest({
      address: this.files.http,
      caFile: this.#cluster.caFile,
      method,
      path,
      token: token ?? this.rootToken,
      withinMs: responseTimeoutMs,
      ...(body === undefined ? {} : { body }),
      ...(headers === undefined ? {} : { headers }),
      ...(localAddress === undefined ? {} : { localAddress }),
    });
  }

  /** Advances the node's wall clock, as a suspend of the machine does. */
  advance(ms: number): void {
    this.#clockOffsetMs += ms;
  }

  /** Stops the node and keeps its directory for inspection or a restart. */
  async stop(): Promise<void> {
    await this.#node?.close();
    this.#node = undefined;
  }

  /** Stops the node and deletes its directory. */
  async close(): Promise<void> {
    await this.stop();
    rmSync(this.#cluster.directory, { recursive: true, force: true });
  }
}

/** Polls until `condition` returns true. Throws after `readyTimeoutMs`. */
export async function waitUntil(condition: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + readyTimeoutMs;
  while (!(await condition())) {
    if (performance.now() > deadline) throw new Error(`condition not met within ${readyTimeoutMs} ms`);
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
  }
}
