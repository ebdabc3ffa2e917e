import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { certificate, privateKey } from '@lockstep/auth/signed-token/tls-server.fixture';
import { reserveNodePorts } from './cluster/ports.ts';
import { registerExitCleanup } from './exit-cleanup.ts';
import { type JsonFields, TestClient } from './test-client.ts';
import { pollUntil } from './wait.ts';

type Fields = { readonly [name: string]: unknown };

export interface ReferenceServerOptions {
  /** Name or path of OpenBao's or Vault's executable. Defaults to `bao`. */
  readonly program?: string;
  /** Number of nodes with Raft storage. The default is one dev server, which stores its data in memory. */
  readonly raftNodes?: number;
  readonly tls?: boolean;
  /** Whether to enable a file audit device. */
  readonly audit?: boolean;
  /** Further keys of each node's configuration file. */
  readonly config?: Fields;
}

/** An unsealed OpenBao or Vault cluster on loopback. */
export interface ReferenceServer {
  /** Output of the program's `version` command. */
  readonly version: string;
  /** Base URL of the first node, which is the leader. */
  readonly address: string;
  readonly addresses: readonly string[];
  /** Process ID of the first node. */
  readonly pid: number;
  readonly pids: readonly number[];
  /** The listeners' self-signed certificate as PEM, and a file that contains it. */
  readonly ca: string;
  readonly caFile: string;
  /** The first node's audit log. */
  readonly auditFile: string;
  readonly rootToken: string;
  /** Sends a request to the first node, and throws on an error status. */
  readonly call: (method: string, path: string, body?: Fields, token?: string) => Promise<JsonFields>;
  /** Kills the nodes and deletes their data. Can be called again. */
  readonly close: () => Promise<void>;
}

/** The first election takes seconds, and much longer on a busy machine. */
const timeoutMs = 120_000;
const devRootToken = 'old-root';
/**
 * Turns off update checks, usage reports and the AWS metadata service.
 * Go uses the proxy for all but loopback addresses.
 */
export const offlineEnvironment: NodeJS.ProcessEnv = {
  PATH: process.env['PATH'],
  CHECKPOINT_DISABLE: '1',
  OPTOUT_LICENSE_REPORTING: 'true',
  AWS_EC2_METADATA_DISABLED: 'true',
  HTTP_PROXY: 'http://127.0.0.1:1',
  HTTPS_PROXY: 'http://127.0.0.1:1',
};

/** Starts OpenBao or Vault. Throws if the program is missing, or with the first node's log if it fails to start. */
export async function startReferenceServer(options: ReferenceServerOptions = {}): Promise<ReferenceServer> {
  const { program = 'bao', raftNodes } = options;
  const version = readVersion(program);
  if (version === undefined) throw new Error(`cannot run \`${program}\`; install it with .ci/install-tools`);
  // Vault accepts audit devices only through its API, and OpenBao only in its configuration.
  const isVault = version.startsWith('Vault');
  const home = mkdtempSync(join(tmpdir(), 'lockstep-reference-'));
  const caFile = join(home, 'tls.pem');
  const auditFile = join(home, '0', 'audit.log');
  writeFileSync(caFile, certificate);
  writeFileSync(join(home, 'tls.key'), privateKey);
  const nodes = await planNodes(home, { ...options, audit: options.audit === true && !isVault });
  const children = nodes.map((node) => spawnNode(program, node));
  const exited = Promise.all(children.map((child) => once(child, 'exit')));
  const remove = (): void => {
    for (const child of children) child.kill('SIGKILL');
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  };
  const unregister = registerExitCleanup(remove);
  const close = async (): Promise<void> => {
    for (const child of children) child.kill('SIGKILL');
    await exited;
    unregister();
    remove();
  };
  const addresses = nodes.map((node) => node.address);
  const [address = ''] = addresses;
  const waitFor = async (condition: () => Promise<unknown>): Promise<void> => {
    const hasExited = (): boolean => children.some((child) => child.exitCode !== null);
    const isMet = await pollUntil(timeoutMs, () => hasExited() || condition().then(Boolean, () => false));
    if (!isMet || hasExited()) throw new Error(readFileSync(join(home, '0', 'node.log'), 'utf8'));
  };
  try {
    const rootToken = raftNodes === undefined ? devRootToken : await initialize(addresses, caFile, waitFor);
    const call = connect(address, caFile, rootToken);
    await waitFor(() => call('GET', raftNodes === undefined ? 'sys/mounts/secret' : 'sys/mounts'));
    if (options.audit && isVault)
      await call('POST', 'sys/audit/file', { type: 'file', options: { file_path: auditFile } });
    const pids = children.map((child) => child.pid ?? 0);
    const [pid = 0] = pids;
    return { version, address, addresses, pid, pids, ca: certificate, caFile, auditFile, rootToken, call, close };
  } catch (cause) {
    await close();
    throw new Error(`${program} did not become ready`, { cause });
  }
}

/** Starts an OpenBao dev server for a test that is skipped without one. */
export async function startOpenBaoIfInstalled(): Promise<ReferenceServer | undefined> {
  return readVersion('bao') === undefined ? undefined : await startReferenceServer();
}

function readVersion(program: string): string | undefined {
  const { status, stdout } = spawnSync(program, ['version'], { env: offlineEnvironment, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : undefined;
}

interface NodePlan {
  readonly address: string;
  readonly folder: string;
  readonly config: Fields;
  readonly args: readonly string[];
}

async function planNodes(home: string, options: ReferenceServerOptions): Promise<readonly NodePlan[]> {
  const { raftNodes, tls = false } = options;
  // A dev server always has a plain listener, so its TLS listener needs a second set of ports.
  const ports = await reserveNodePorts(raftNodes ?? (tls ? 2 : 1));
  const toUrl = (port = 0): string => `${tls ? 'https' : 'http'}://127.0.0.1:${port}`;
  const tlsFiles = { tls_cert_file: join(home, 'tls.pem'), tls_key_file: join(home, 'tls.key') };
  const leader = { leader_api_addr: toUrl(ports[0]?.http), leader_ca_cert_file: tlsFiles.tls_cert_file };
  // The path is relative to each node's working directory, so that the nodes write separate files.
  const audit = [{ type: 'file', path: 'file', options: { file_path: 'audit.log' } }];
  const common = { ...(options.audit && { audit }), ...options.config };
  return ports.slice(0, raftNodes ?? 1).map(({ http, peer }, index) => {
    const node = { address: toUrl(http), folder: join(home, String(index)) };
    const tcp = { address: `127.0.0.1:${http}`, cluster_address: `127.0.0.1:${peer}` };
    const listener = [{ tcp: { ...tcp, ...(tls ? tlsFiles : { tls_disable: true }) } }];
    if (raftNodes === undefined) {
      const listen = `-dev-listen-address=127.0.0.1:${ports.at(-1)?.http}`;
      const args = ['-dev', '-dev-no-store-token', `-dev-root-token-id=${devRootToken}`, listen];
      return { ...node, args, config: { ...(tls && { listener }), ...common } };
    }
    const raft = {
      path: node.folder,
      node_id: `node-${index + 1}`,
      ...(index > 0 && { retry_join: [leader] }),
      // Shorten the first election. A larger cluster keeps the default timers, so that load causes no election.
      ...(raftNodes === 1 && { performance_multiplier: '1' }),
    };
    const advertised = { api_addr: node.address, cluster_addr: `https://${tcp.cluster_address}` };
    return {
      ...node,
      args: [],
      config: { ...advertised, disable_mlock: true, listener, storage: { raft }, ...common },
    };
  });
}

function spawnNode(program: string, { folder, config, args }: NodePlan) {
  mkdirSync(folder);
  writeFileSync(join(folder, 'config.json'), JSON.stringify(config));
  const log = openSync(join(folder, 'node.log'), 'a');
  const command = basename(program) === program ? program : resolve(program);
  const child = spawn(command, ['server', '-config=config.json', ...args], {
    cwd: folder,
    env: { ...offlineEnvironment, HOME: folder },
    stdio: ['ignore', log, log],
  });
  closeSync(log);
  return child;
}

/** Initializes a Raft cluster, unseals its nodes and waits until all of them vote. Returns the root token. */
async function initialize(
  addresses: readonly string[],
  caFile: string,
  waitFor: (condition: () => Promise<unknown>) => Promise<void>,
): Promise<string> {
  const call = connect(addresses[0] ?? '', caFile, '');
  await waitFor(() => call('GET', 'sys/seal-status'));
  const { keys, root_token } = await call('POST', 'sys/init', { secret_shares: 1, secret_threshold: 1 });
  // A follower rejects the key until it has contacted the leader.
  for (const address of addresses)
    await waitFor(() => connect(address, caFile, '')('POST', 'sys/unseal', { key: String(keys) }));
  await waitFor(async () => {
    const members = await call('GET', 'sys/storage/raft/configuration', undefined, String(root_token));
    return JSON.stringify(members).match(/"voter":true/g)?.length === addresses.length;
  });
  return String(root_token);
}

function connect(address: string, caFile: string, defaultToken: string): ReferenceServer['call'] {
  const client = new TestClient({ http: address, caFile }, { token: defaultToken, withinMs: timeoutMs });
  return (method, path, body, token) => client.with({ token }).send(method, path, body);
}
