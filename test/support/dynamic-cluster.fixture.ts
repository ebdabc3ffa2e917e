import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkServerIdentity } from 'node:tls';
import { credentials, makeClientConstructor, Metadata } from '@grpc/grpc-js';
import { createStaticKey } from '@lockstep/seal/static/static-seal';
import { type AdminResponse, sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import { nextBasePort, pickPorts } from '@lockstep/dev-cluster/free-ports';
import { bootstrapCluster } from '@lockstep/server/node/bootstrap/bootstrap-cluster';
import { loadProtos, getServiceDefinition } from '@lockstep/server/listeners/grpc/protos';
import { NodeProcess } from '@lockstep/dev-cluster/node-process';

/** Generous timeout, because elections, startups and snapshots are much slower on a busy machine. */
const readyTimeoutMs = 60_000;
const pollIntervalMs = 50;

/** A test cluster to which nodes can be added at run time. Each node is a separate process that auto-unseals. */
export class DynamicMembershipTestCluster {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'lockstep-kept-'));
  readonly nodes: DynamicMembershipTestNode[] = [];
  rootToken = '';

  constructor() {
    createStaticKey({ path: join(this.directory, 'seal.key'), random: randomBytes });
  }

  /** Creates a node's directory and configuration without starting it. By default, it gets free ports. */
  async createNode(name: string, program?: string, given?: Ports): Promise<DynamicMembershipTestNode> {
    const ports = given ?? (await pickPorts(1, nextBasePort()))[0];
    if (ports === undefined) throw new Error('no ports were allocated');
    const node = new DynamicMembershipTestNode(this, { name, ports, program });
    this.nodes.push(node);
    return node;
  }

  /** Bootstraps and initializes a cluster on a new node. */
  async bootstrap(name: string, program?: string): Promise<DynamicMembershipTestNode> {
    const first = await this.createNode(name, program);
    await bootstrapCluster(first.configFile, { nowMs: Date.now(), isDryRun: false });
    first.process.start({ program });
    await first.until('it leads', async () => (await first.call('GET', 'sys/leader')).body['is_self'] === true);
    this.rootToken = String((await first.data('PUT', 'sys/init', {}))['root_token']);
    await first.waitUntilServing();
    return first;
  }

  /** Kills all nodes and deletes their files. */
  async close(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.process.kill()));
    rmSync(this.directory, { recursive: true, force: true });
  }
}

export interface Ports {
  readonly http: number;
  readonly grpc: number;
  readonly peer: number;
}

export class DynamicMembershipTestNode {
  readonly name: string;
  readonly folder: string;
  readonly configFile: string;
  readonly process: NodeProcess;
  /** Server entry point of another build, with which the node first starts. */
  readonly program: string | undefined;
  readonly address: string;
  readonly ports: Ports;
  readonly #cluster: DynamicMembershipTestCluster;
  readonly #logFile: string;
  readonly #grpcAddress: string;
  #exitCode: number | null | undefined;

  constructor(
    cluster: DynamicMembershipTestCluster,
    { name, ports, program }: { readonly name: string; readonly ports: Ports; readonly program: string | undefined },
  ) {
    this.#cluster = cluster;
    this.name = name;
    this.program = program;
    this.ports = ports;
    this.folder = join(cluster.directory, name);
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
  configure(overrides: { readonly [name: string]: unknown }): void {
    const config: object = JSON.parse(readFileSync(this.configFile, 'utf8'));
    writeFileSync(this.configFile, JSON.stringify({ ...config, ...overrides }));
  }

  /** Path of the CA certificate that clients use to verify this node. */
  get caFile(): string {
    return join(this.folder, 'data', 'identity', 'ca.pem');
  }

  async call(method: string, path: string, body?: { readonly [name: string]: unknown }): Promise<AdminResponse> {
    const { rootToken } = this.#cluster;
    return await sendAdminRequest({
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
        ? credentials.createSsl(readFileSync(this.caFile), null, null, {
            checkServerIdentity: (_, certificate) => checkServerIdentity('127.0.0.1', certificate),
          })
        : credentials.createSsl(null, null, null, { rejectUnauthorized: false });
    const service = getServiceDefinition(loadProtos(), 'lockstep.sys.v1.ClusterService');
    const client = new (makeClientConstructor(service, 'ClusterService'))(this.#grpcAddress, tls, {
      'grpc.ssl_target_name_override': 'localhost',
    });
    const metadata = new Metadata();
    metadata.set('x-vault-token', this.#cluster.rootToken);
    const definition = service[method];
    if (definition === undefined) throw new Error(`there is no ${method}`);
    const { path, requestSerialize, responseDeserialize } = definition;
    try {
      return await new Promise((resolve, reject) => {
        const deadline = Date.now() + readyTimeoutMs;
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
    const deadline = performance.now() + readyTimeoutMs;
    let response = await this.call(method, path, body);
    // Retry if the request timed out during a leadership transfer, as a real client would. This can happen after a disk
    // stall, when the target node declines leadership for a while. The failed request changed nothing.
    while (response.status === 503 && response.text.includes('"reason":"transferring"') && performance.now() < deadline)
      response = await this.call(method, path, body);
    if (response.status !== 200 && response.status !== 204)
      throw new Error(`${method} ${path}: ${response.status} ${response.text}`);
    const { data } = response.body;
    return typeof data === 'object' && data !== null ? { ...data } : response.body;
  }

  /**
   * Polls until the condition holds. On timeout or process exit, rejects with the last error and the tail of the node's
   * log.
   */
  async until(description: string, condition: (node: this) => Promise<boolean>): Promise<void> {
    const deadline = performance.now() + readyTimeoutMs;
    for (let last = ''; ; ) {
      try {
        if (await condition(this)) return;
      } catch (error) {
        last = error instanceof Error ? error.message : String(error);
      }
      const shouldStop = performance.now() > deadline || !this.process.isRunning;
      if (shouldStop)
        throw new Error(`${this.name}: waited for: ${description}; ${last}\n${this.logged.slice(-3_000)}`);
      await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
    }
  }

  /** Starts this node with an invitation from `member`, and waits until it serves as a learner. */
  async joinThrough(member: DynamicMembershipTestNode): Promise<void> {
    const { token } = await member.data('POST', 'sys/cluster/invite', { note: this.name });
    this.startWithToken(String(token));
    await this.waitUntilServing();
  }

  startWithToken(token: string): void {
    writeFileSync(join(this.folder, 'token'), token);
    this.configure({ join_token_file: 'token' });
    this.process.start({ program: this.program });
  }

  /** Lists the members that this node reports, as strings such as `node-1 voter`. */
  async listMembers(): Promise<readonly string[]> {
    const { members } = await this.data('GET', 'sys/cluster/members');
    const all: readonly { readonly name: string; readonly role: string }[] = Array.isArray(members) ? members : [];
    return all.map(({ name, role }) => `${name} ${role}`).toSorted();
  }

  /** Requests promotion repeatedly until this node is a voter. */
  async waitUntilVoter(member: DynamicMembershipTestNode): Promise<void> {
    await member.until(`${this.name} votes`, async () => {
      if ((await member.listMembers()).includes(`${this.name} voter`)) return true;
      await member.call('POST', 'sys/cluster/promote', { node: this.name });
      return false;
    });
  }

  /** Waits for the process to exit on its own, and returns the exit code. */
  async waitForExit(): Promise<number | null> {
    const deadline = performance.now() + readyTimeoutMs;
    while (this.#exitCode === undefined) {
      if (performance.now() > deadline) throw new Error(`${this.name} did not end: ${this.logged.slice(-3_000)}`);
      await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
    }
    return this.#exitCode;
  }

  async waitUntilServing(): Promise<void> {
    await this.until('it serves', async () => (await this.call('GET', 'sys/mounts')).status === 200);
  }
}
