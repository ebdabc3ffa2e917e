import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { credentials, makeClientConstructor, Metadata } from '@grpc/grpc-js';
import { createStaticKey } from '@lockstep/seal/static/static-seal';
import { type AdminAnswer, adminCall } from '@lockstep/dev-cluster/admin-call';
import { anyBasePort, pickPorts } from '@lockstep/dev-cluster/free-ports';
import { foundCluster } from '@lockstep/server/node/bootstrap/found-cluster';
import { loadProtos, serviceOf } from '@lockstep/server/listeners/grpc/protos';
import { NodeProcess } from '@lockstep/dev-cluster/node-process';

/** Generous timeout, because elections, startups and snapshots are much slower on a busy machine. */
const readyWithinMs = 60_000;
const askEveryMs = 50;

/** A test cluster of auto-unsealing node processes that store their identities in their data directories. */
export class KeptNodes {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'lockstep-kept-'));
  readonly nodes: KeptNode[] = [];
  rootToken = '';

  constructor() {
    createStaticKey({ path: join(this.directory, 'seal.key'), random: randomBytes });
  }

  /** Creates a node's directory and configuration without starting it. */
  async make(name: string): Promise<KeptNode> {
    const [ports] = await pickPorts(1, anyBasePort());
    if (ports === undefined) throw new Error('no ports were allocated');
    const node = new KeptNode(this, { name, ports });
    this.nodes.push(node);
    return node;
  }

  /** Bootstraps and initializes a cluster on a new node. */
  async found(name: string): Promise<KeptNode> {
    const first = await this.make(name);
    await foundCluster(first.configFile, { nowMs: Date.now(), isDryRun: false });
    first.process.start();
    await first.until('it leads', async () => (await first.call('GET', 'sys/leader')).body['is_self'] === true);
    this.rootToken = String((await first.data('PUT', 'sys/init', {}))['root_token']);
    await first.untilServing();
    return first;
  }

  /** Kills all nodes and deletes their files. */
  async close(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.process.kill()));
    rmSync(this.directory, { recursive: true, force: true });
  }
}

interface Ports {
  readonly http: number;
  readonly grpc: number;
  readonly peer: number;
}

export class KeptNode {
  readonly name: string;
  readonly folder: string;
  readonly configFile: string;
  readonly process: NodeProcess;
  readonly address: string;
  readonly #of: KeptNodes;
  readonly #logFile: string;
  readonly #grpcAddress: string;
  #exitCode: number | null | undefined;

  constructor(of: KeptNodes, { name, ports }: { readonly name: string; readonly ports: Ports }) {
    this.#of = of;
    this.name = name;
    this.folder = join(of.directory, name);
    this.configFile = join(this.folder, 'node.json');
    this.#logFile = join(this.folder, 'node.log');
    this.address = `https://127.0.0.1:${ports.http}`;
    this.#grpcAddress = `127.0.0.1:${ports.grpc}`;
    mkdirSync(this.folder);
    const at = (port: number): string => `127.0.0.1:${port}`;
    const config = {
      node: { name },
      data_dir: 'data',
      http: { address: at(ports.http) },
      grpc: { address: at(ports.grpc) },
      peer: { address: at(ports.peer) },
      seal: { type: 'static', key_file: '../seal.key' },
      audit: [{ type: 'file', path: 'audit.log' }],
      dev: true,
    };
    writeFileSync(this.configFile, JSON.stringify(config));
    this.process = new NodeProcess({ configFile: this.configFile, logFile: this.#logFile });
    this.process.onUnexpectedExit((code) => {
      this.#exitCode = code;
    });
  }

  get logged(): string {
    return existsSync(this.#logFile) ? readFileSync(this.#logFile, 'utf8') : '';
  }

  /** Merges settings into the node's configuration file. */
  configure(more: { readonly [name: string]: unknown }): void {
    const config: object = JSON.parse(readFileSync(this.configFile, 'utf8'));
    writeFileSync(this.configFile, JSON.stringify({ ...config, ...more }));
  }

  /** Path of the CA certificate that clients use to verify this node. */
  get caFile(): string {
    return join(this.folder, 'data', 'identity', 'ca.pem');
  }

  async call(method: string, path: string, body?: { readonly [name: string]: unknown }): Promise<AdminAnswer> {
    const { rootToken } = this.#of;
    return await adminCall({
      address: this.address,
      caFile: this.caFile,
      method,
      path,
      ...(rootToken === '' ? {} : { token: rootToken }),
      ...(body === undefined ? {} : { body }),
    });
  }

  /**
   * Calls a ClusterService method, and rejects with the gRPC error on failure. Set `trusts` to `anybody` to skip TLS
   * verification for a node that still has a self-signed certificate.
   */
  async grpc(
    method: string,
    message: { readonly [name: string]: unknown },
    trusts: 'cluster' | 'anybody' = 'cluster',
  ): Promise<{ readonly [name: string]: unknown }> {
    const tls =
      trusts === 'cluster'
        ? credentials.createSsl(readFileSync(this.caFile))
        : credentials.createSsl(null, null, null, { rejectUnauthorized: false });
    const service = serviceOf(loadProtos(), 'lockstep.sys.v1.ClusterService');
    const client = new (makeClientConstructor(service, 'ClusterService'))(this.#grpcAddress, tls);
    const metadata = new Metadata();
    metadata.set('x-vault-token', this.#of.rootToken);
    const definition = service[method];
    if (definition === undefined) throw new Error(`there is no ${method}`);
    const { path, requestSerialize, responseDeserialize } = definition;
    try {
      return await new Promise((resolve, reject) => {
        const deadline = Date.now() + readyWithinMs;
        client.makeUnaryRequest(
          path,
          requestSerialize,
          responseDeserialize,
          message,
          metadata,
          { deadline },
          (error, value) => (error === null ? resolve({ ...value }) : reject(error)),
        );
      });
    } finally {
      client.close();
    }
  }

  /** Sends a request and returns the response data. Throws unless the status is 200 or 204. */
  async data(
    method: string,
    path: string,
    body?: { readonly [name: string]: unknown },
  ): Promise<{ readonly [name: string]: unknown }> {
    const answer = await this.call(method, path, body);
    if (answer.status !== 200 && answer.status !== 204)
      throw new Error(`${method} ${path}: ${answer.status} ${answer.text}`);
    const { data } = answer.body;
    return typeof data === 'object' && data !== null ? { ...data } : answer.body;
  }

  /**
   * Polls until the condition holds. On timeout or process exit, rejects with the last error and the tail of the node's
   * log.
   */
  async until(what: string, ask: (node: this) => Promise<boolean>): Promise<void> {
    const deadline = performance.now() + readyWithinMs;
    for (let last = ''; ; ) {
      try {
        if (await ask(this)) return;
      } catch (error) {
        last = error instanceof Error ? error.message : String(error);
      }
      const isOver = performance.now() > deadline || !this.process.isRunning;
      if (isOver) throw new Error(`${this.name}: waited for: ${what}; ${last}\n${this.logged.slice(-3_000)}`);
      await new Promise((resolve) => setTimeout(resolve, askEveryMs));
    }
  }

  /** Starts this node with an invitation from `member`, and waits until it serves as a learner. */
  async joinBy(by: KeptNode): Promise<void> {
    const { token } = await by.data('POST', 'sys/cluster/invite', { note: this.name });
    this.startWith(String(token));
    await this.untilServing();
  }

  startWith(token: string): void {
    writeFileSync(join(this.folder, 'token'), token);
    this.configure({ join_token_file: 'token' });
    this.process.start();
  }

  /** Lists the members that this node reports, as strings such as `node-1 voter`. */
  async membersSeen(): Promise<readonly string[]> {
    const { members } = await this.data('GET', 'sys/cluster/members');
    const all: readonly { readonly name: string; readonly role: string }[] = Array.isArray(members) ? members : [];
    return all.map(({ name, role }) => `${name} ${role}`).toSorted();
  }

  /** Requests promotion repeatedly until this node is a voter. */
  async untilVoter(by: KeptNode): Promise<void> {
    await by.until(`${this.name} votes`, async () => {
      if ((await by.membersSeen()).includes(`${this.name} voter`)) return true;
      await by.call('POST', 'sys/cluster/promote', { node: this.name });
      return false;
    });
  }

  /** Waits for the process to exit on its own, and returns the exit code. */
  async untilEnded(): Promise<number | null> {
    const deadline = performance.now() + readyWithinMs;
    while (this.#exitCode === undefined) {
      if (performance.now() > deadline) throw new Error(`${this.name} did not end: ${this.logged.slice(-3_000)}`);
      await new Promise((resolve) => setTimeout(resolve, askEveryMs));
    }
    return this.#exitCode;
  }

  async untilServing(): Promise<void> {
    await this.until('it serves', async () => (await this.call('GET', 'sys/mounts')).status === 200);
  }
}
