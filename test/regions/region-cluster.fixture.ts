import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { EventEmitter, on } from 'node:events';
import { appendFileSync, copyFileSync, mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import type { Client, ClientOptions, JsonObject } from '@lockstep/client/client';
import { openHttpClient } from '@lockstep/client/http-client';
import { reserveNodePorts } from '../support/cluster/ports.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import { docCommandEnv } from '../docs/page-commands.ts';
import { startNodeControlServer } from '../docs/node-control-server.ts';
import { requestOrThrow } from '../faults/grants/request-or-throw.ts';
import { requireStringField } from '../support/require-string-field.ts';
import { waitUntil } from '../support/wait.ts';
import { RegionNetwork } from './region-network.fixture.ts';
import { type ListeningMachine, lockstepArguments, RegionNode } from './region-node.fixture.ts';

export interface RegionClusterOptions {
  /**
   * The number of nodes in each region. The first region is the primary.
   * Defaults to three in `east` and three in `west`.
   */
  readonly sizes?: { readonly [region: string]: number };
  /** The round-trip time between regions. Defaults to 80. */
  readonly roundTripMs?: number;
  /** More keys of the `cluster` section. */
  readonly settings?: JsonObject;
}

/** Six nodes start slowly on a busy machine. */
const stepTimeoutMs = 240_000;
const logFolder = process.env['LOCKSTEP_TEST_LOGS'];
const password = 'a-password-for-this-test';
const resources = {
  mounts: { secret: { type: 'kv-v2' } },
  auth: { userpass: { type: 'userpass' } },
  policies: { admin: 'path "*" { capabilities = ["create", "read", "update", "delete", "list", "sudo"] }' },
  objects: { 'auth/userpass/users/mia': { password, token_policies: ['admin'] } },
};

/**
 * Node processes that start from one cluster file, with a transit seal in each region.
 * The nodes are named `east-1`, `east-2` and so on, and the KMS of a region is the machine `east-kms`.
 *
 * @example
 * await using cluster = await RegionCluster.start({ sizes: { east: 1, west: 1 } });
 * await cluster.run('lockstep region switch west');
 * cluster.network.cut();
 */
export class RegionCluster implements AsyncDisposable {
  /** Holds `cluster.yaml`, `ca.pem`, and a data directory with the name of each node. */
  readonly folder: string;
  readonly network: RegionNetwork;
  readonly nodes: readonly RegionNode[];
  /** The lines of all nodes, each after its node's name. */
  readonly log: string[] = [];
  /** An administrator's token. */
  token = '';
  readonly #lines = new EventEmitter();
  readonly #resources: AsyncDisposableStack;

  private constructor(stack: AsyncDisposableStack, network: RegionNetwork, machines: readonly ListeningMachine[]) {
    this.#resources = stack;
    this.folder = stack.use(mkdtempDisposableSync(join(tmpdir(), 'lockstep-regions-'))).path;
    if (logFolder !== undefined) mkdirSync(logFolder, { recursive: true });
    this.network = network;
    this.nodes = machines.map((machine) => new RegionNode(machine, this.folder, (line) => this.addLine(line)));
    stack.defer(async () => {
      await Promise.all(this.nodes.map((node) => node.stop('SIGKILL')));
    });
  }

  /** Resolves when every node serves requests, and the primary region's nodes are the voters. */
  static async start(options: RegionClusterOptions = {}): Promise<RegionCluster> {
    const { sizes = { east: 3, west: 3 }, roundTripMs = 80, settings } = options;
    const stack = new AsyncDisposableStack();
    try {
      const kms = stack.adopt(await startTestNode(), (node) => node.close());
      await kms.call('POST', 'sys/mounts/transit', { body: { type: 'transit' } });
      const machines = await listMachines(sizes);
      const kmsPort = Number(new URL(kms.http).port);
      const kmsMachines = Object.keys(sizes).map((region, at) => ({
        name: `${region}-kms`,
        region,
        source: `127.0.0.${101 + at}`,
        host: '127.0.0.1',
        ports: { http: kmsPort, peer: kmsPort },
      }));
      const network = stack.use(await RegionNetwork.open([...machines, ...kmsMachines], roundTripMs));
      const regions: { [region: string]: object } = {};
      for (const { name, region } of kmsMachines) {
        await kms.call('POST', `transit/keys/${region}`);
        const address = `http://${network.getAddress(name, 'http')}`;
        const seal = { type: 'transit', address, token: kms.rootToken, key_name: region, mount_path: 'transit' };
        const own = machines.filter((machine) => machine.region === region);
        regions[region] = { seal, nodes: Object.fromEntries(own.map((one) => [one.name, describeNode(one, network)])) };
      }
      const cluster = new RegionCluster(stack, network, machines);
      const shared = { initial_primary_region: machines[0]?.region, secret_file: 'secret', disk: { ballast_bytes: 0 } };
      await cluster.#bootstrap({ ...shared, regions, ...settings });
      return cluster;
    } catch (error) {
      await stack.disposeAsync();
      throw error;
    }
  }

  get caFile(): string {
    return join(this.folder, 'ca.pem');
  }

  getNode(name: string): RegionNode {
    const node = this.nodes.find((one) => one.name === name);
    if (node === undefined) throw new Error(`there is no node ${name}`);
    return node;
  }

  listNodes(region: string): readonly RegionNode[] {
    return this.nodes.filter((node) => node.region === region);
  }

  /** Opens an administrator's client that prefers the nodes of `region`. It is closed with the cluster. */
  openClient(region: string, options: Partial<ClientOptions> = {}): Client {
    const client = openHttpClient({
      addresses: this.listNodes(region).map(({ address }) => address),
      fallbackAddresses: this.nodes.filter((node) => node.region !== region).map(({ address }) => address),
      caFile: this.caFile,
      ...(this.token === '' ? {} : { token: this.token }),
      ...options,
    });
    return this.#resources.adopt(client, (one) => one.close());
  }

  /** Sends one request to one node. Returns undefined if it fails. */
  async tryRead(node: RegionNode, path: string): Promise<JsonObject | undefined> {
    const client = openHttpClient({
      addresses: [node.address],
      learnMembers: false,
      caFile: this.caFile,
      token: this.token,
      attemptsMax: 1,
    });
    const outcome = await client.request('read', path).finally(() => client.close());
    return outcome.kind === 'applied' ? outcome.data : undefined;
  }

  /** Waits until the nodes of `primary` are the only voters, and each of `nodes` serves requests. */
  async waitUntilSettled(primary: string, nodes = this.nodes): Promise<void> {
    const expected = this.listNodes(primary).map(({ name }) => name);
    for (const node of nodes)
      await this.waitUntil(`${node.name} to report the voters ${expected.join()}`, async () => {
        const members = (await this.tryRead(node, 'sys/cluster/members'))?.['members'];
        const voters = [members ?? []].flat().map(Object);
        const names = voters.filter(({ role }) => role === 'voter').map(({ name }) => String(name));
        return names.sort().join() === expected.join() && (await this.tryRead(node, 'sys/mounts')) !== undefined;
      });
  }

  /** Adds a line to the log. It must start with the name of its machine. */
  addLine(line: string): void {
    this.log.push(line);
    if (logFolder !== undefined) appendFileSync(join(logFolder, `${basename(this.folder)}.log`), `${line}\n`);
    this.#lines.emit('line', line);
  }

  /** Returns the first node that logs a matching line from now on, without the delay of polling. */
  async waitForLine(pattern: RegExp): Promise<RegionNode> {
    for await (const [line] of on(this.#lines, 'line', { signal: AbortSignal.timeout(stepTimeoutMs) }))
      if (pattern.test(line)) return this.getNode(line.split(' ')[0]);
    throw new Error(`no line matches ${pattern}`);
  }

  async findLeader(): Promise<RegionNode> {
    for (const node of this.nodes) if ((await this.tryRead(node, 'sys/leader'))?.['is_self'] === true) return node;
    throw new Error('there is no leader');
  }

  /** Polls the condition. On failure, throws an error with the end of the nodes' logs. */
  async waitUntil(subject: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    await waitUntil(condition, subject).catch((cause: unknown) => {
      throw new Error(`${String(cause)}\n${this.log.slice(-40).join('\n')}`, { cause });
    });
  }

  /**
   * Runs a bash script as an administrator, and returns its output. The script can use `lockstep`, `systemctl`, `sudo`
   * and `ssh NODE COMMAND…`, and the path `/etc/lockstep/cluster.yaml`.
   * Like the real ones, `ssh` and `sudo` without `-E` drop the login.
   *
   * @param node - The machine that runs the script, and the node in `LOCKSTEP_ADDR`. Defaults to the last one.
   */
  async run(script: string, node = this.nodes.at(-1)): Promise<string> {
    const control = await startNodeControlServer((name) => ({ process: this.getNode(name) }));
    const env = { ...process.env, ...docCommandEnv, HOME: this.folder, CONTROL: control.address, machine: node?.name };
    const login = { LOCKSTEP_ADDR: node?.address, LOCKSTEP_CACERT: this.caFile, LOCKSTEP_TOKEN: this.token };
    const options = { cwd: this.folder, env: { ...env, ...login }, timeout: stepTimeoutMs };
    try {
      const { stdout, stderr } = await promisify(execFile)(
        'bash',
        ['-ec', `${this.#defineCommands()}\n${script}`],
        options,
      );
      this.addLine(`operator ${stdout}${stderr}`);
      return stdout;
    } catch (error) {
      const { stdout, stderr } = Object(error);
      throw new Error(`${script}\nfailed:\n${stdout}${stderr}\n${this.log.slice(-20).join('\n')}`);
    } finally {
      control.close();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#resources.disposeAsync();
  }

  async #bootstrap(cluster: object): Promise<void> {
    writeFileSync(join(this.folder, 'secret'), randomBytes(32).toString('base64'), { mode: 0o600 });
    writeFileSync(join(this.folder, 'cluster.yaml'), JSON.stringify({ cluster, ...resources }, null, 2));
    for (const node of this.nodes) node.start();
    await this.waitUntil('the first start', () => {
      if (this.nodes.some(({ exits }) => exits.length > 0)) throw new Error(`a node exited:\n${this.log.join('\n')}`);
      return this.log.some((line) => line.includes('"first-start-done"'));
    });
    const { name = '', region = '' } = this.nodes[0] ?? {};
    copyFileSync(join(this.folder, name, 'identity/ca.pem'), this.caFile);
    const login = await requestOrThrow(this.openClient(region), ['write', 'auth/userpass/login/mia', { password }]);
    this.token = requireStringField(login.auth ?? {}, 'client_token');
    await this.waitUntilSettled(region);
  }

  #defineCommands(): string {
    return `
declare -A sources=(${this.nodes.map(({ name, source }) => `[${name}]=${source}`).join(' ')})
lockstep() {
  local line=$(printf '%q ' "$@")
  line=\${line//\\/etc\\/lockstep\\/cluster.yaml/cluster.yaml --node $machine}
  eval "MACHINE_ADDRESS=\${sources[$machine]} node ${lockstepArguments.map((argument) => `'${argument}'`).join(' ')} $line"
}
systemctl() { node -e 'fetch(process.argv[1])' "$CONTROL/$1/$machine"; }
sh() { eval "$(sed "s|/var/lib/lockstep/|$machine/|g")"; }
sudo() ( [[ $1 == -E* ]] || unset \${!LOCKSTEP_*}; while [[ $1 == -* ]]; do [[ $1 == -u ]] && shift; shift; done; "$@" )
ssh() ( unset \${!LOCKSTEP_*}; machine=\${1%%.*}; shift; eval "$*" )`;
  }
}

async function listMachines(sizes: NonNullable<RegionClusterOptions['sizes']>): Promise<readonly ListeningMachine[]> {
  const names = Object.entries(sizes).flatMap(([region, size]) =>
    Array.from({ length: size }, (_, at) => ({ name: `${region}-${at + 1}`, region })),
  );
  return (await reserveNodePorts(names.length)).map((ports, at) => {
    const host = `127.0.0.${11 + at}`;
    return { name: '', region: '', ...names[at], source: host, host, ports };
  });
}

function describeNode({ name, host, ports }: ListeningMachine, network: RegionNetwork): object {
  return {
    data_dir: name,
    audit: [{ type: 'file', path: `${name}.audit` }],
    http: { address: `${host}:${ports.http}`, advertise: network.getAddress(name, 'http') },
    peer: { address: `${host}:${ports.peer}`, advertise: network.getAddress(name, 'peer') },
    grpc: { address: `${host}:${ports.grpc}` },
  };
}
