import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type AdminAnswer, adminCall } from '@lockstep/dev-cluster/admin-call';
import { type ClusterFiles, type DevNodeFiles, openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { anyBasePort } from '@lockstep/dev-cluster/free-ports';
import { type NodeConfig, readConfig } from '@lockstep/server/node/config';
import { openLog } from '@lockstep/server/telemetry/log';
import { type OpenNode, openNode } from '@lockstep/server/node/open-node';

export interface RealCall {
  readonly body?: { readonly [name: string]: unknown };
  /** The root token unless given. */
  readonly token?: string;
  readonly headers?: { readonly [name: string]: string };
}

/** An election of one, and the first entry's fsync. */
const readyWithinMs = 20_000;
const askEveryMs = 10;
/** Longer than any request may take, on a machine that does ten other things. */
const answerWithinMs = 60_000;

export interface RealNodeOptions {
  /** Its HTTP door shows a certificate of the cluster's authority. */
  readonly hasTls?: boolean;
  /** Makes another configuration of the usual one. */
  readonly change?: (config: NodeConfig) => NodeConfig;
  /** What the cluster is initialised with. */
  readonly init?: { readonly [name: string]: unknown };
  /** Reads the root token, where it is told encrypted. */
  readonly readToken?: (told: string) => string;
}

export async function openRealNode(options: RealNodeOptions = {}): Promise<RealNode> {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-real-'));
  const cluster = await openClusterFiles({
    directory,
    nodes: 1,
    basePort: anyBasePort(),
    plainHttp: options.hasTls !== true,
  });
  const node = new RealNode(cluster, options);
  await node.start();
  return node;
}

/** A whole node in this process: real disk, real peers' port, real doors on loopback. A cluster of one, initialised and unsealed. */
export class RealNode {
  readonly config: NodeConfig;
  readonly files: DevNodeFiles;
  rootToken = '';
  /** What the initialisation answered. */
  initialised: AdminAnswer['body'] = {};
  /** On the disk under it, as it is told. */
  freeBytes: number = 2 ** 40;
  readonly #cluster: ClusterFiles;
  readonly #lines: string[] = [];
  readonly #init: { readonly [name: string]: unknown };
  readonly #readToken: (told: string) => string;
  #aheadMs = 0;
  #node: OpenNode | undefined;

  constructor(cluster: ClusterFiles, { change = (config) => config, init = {}, readToken = String }: RealNodeOptions) {
    const [files] = cluster.nodes;
    if (files === undefined) throw new Error('a cluster of one has a node');
    this.#cluster = cluster;
    this.files = files;
    this.config = change(readConfig(files.configFile));
    this.#init = init;
    this.#readToken = readToken;
  }

  /** All that it has logged. */
  get logged(): string {
    return this.#lines.join('');
  }

  /** Reads its metrics even while it is sealed. */
  get metricsToken(): string {
    return this.#cluster.metricsToken;
  }

  get auditFile(): string {
    return this.config.audit[0]?.path ?? '';
  }

  get audited(): string {
    return readFileSync(this.auditFile, 'utf8');
  }

  async reopenAudit(): Promise<void> {
    await this.#node?.reopenAudit();
  }

  /** Opens it, initialises it the first time, and waits until it serves. */
  async start(): Promise<void> {
    await this.open();
    await until(async () => (await this.call('GET', 'sys/leader')).body['is_self'] === true);
    if (this.rootToken === '') {
      this.initialised = (await this.call('PUT', 'sys/init', { body: this.#init })).body;
      this.rootToken = this.#readToken(String(this.initialised['root_token']));
    }
    await until(async () => (await this.call('GET', 'sys/mounts')).status === 200);
  }

  /** Opens it, whether it will serve or not. */
  async open(): Promise<void> {
    const wallMs = (): number => Date.now() + this.#aheadMs;
    const log = openLog({ node: this.files.name, wallMs, write: (line) => this.#lines.push(line) });
    const onFatal = (fault: unknown): never => {
      throw fault;
    };
    this.#node = await openNode(this.config, log, onFatal, {
      wallMs,
      freeBytes: () => Promise.resolve(this.freeBytes),
    });
  }

  async call(method: string, path: string, { body, token, headers }: RealCall = {}): Promise<AdminAnswer> {
    return await adminCall({
      address: this.files.http,
      caFile: this.#cluster.caFile,
      method,
      path,
      token: token ?? this.rootToken,
      withinMs: answerWithinMs,
      ...(body === undefined ? {} : { body }),
      ...(headers === undefined ? {} : { headers }),
    });
  }

  /** Moves the machine's clock. */
  advance(ms: number): void {
    this.#aheadMs += ms;
  }

  /** Leaves the folder to be looked at, or to be started from again. */
  async stop(): Promise<void> {
    await this.#node?.close();
    this.#node = undefined;
  }

  /** Stops, and removes the folder. */
  async close(): Promise<void> {
    await this.stop();
    rmSync(this.#cluster.directory, { recursive: true, force: true });
  }
}

/** Asks again and again until it is so. */
export async function until(isSo: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + readyWithinMs;
  while (!(await isSo())) {
    if (performance.now() > deadline) throw new Error(`it did not come true within ${readyWithinMs} ms`);
    await new Promise((resolve) => setTimeout(resolve, askEveryMs));
  }
}
