import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { closeSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { pickPorts } from '@lockstep/dev-cluster/free-ports';
import { type DevCa } from '@lockstep/dev-cluster/node-certificates';
import { registerExitCleanup } from '../exit-cleanup.ts';
import { AdminClient } from './admin-client.ts';
import type { RunningBenchmarkCluster } from './running-target.ts';

export interface OpenBaoTargetOptions {
  /** Path of the `bao` executable. */
  readonly bao: string;
  readonly directory: string;
  readonly nodes: number;
  readonly basePort: number;
  readonly authority: DevCa;
}

interface BaoNode {
  readonly name: string;
  readonly address: string;
  readonly process: ChildProcess;
}

const host = '127.0.0.1';
const readyWithinMs = 120_000;
const pollIntervalMs = 100;

/**
 * Starts a local OpenBao cluster configured like Lockstep: TLS, a file audit device, Raft storage and a static seal.
 */
export async function startOpenBao(
  options: OpenBaoTargetOptions,
  report: (line: string) => void,
): Promise<RunningBenchmarkCluster> {
  const { directory, authority: ca } = options;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  writeFileSync(join(directory, 'seal.key'), randomBytes(32), { mode: 0o600 });
  writeFileSync(join(directory, 'ca.pem'), ca.certificatePem);
  report(`starting ${options.nodes} nodes of OpenBao in ${directory}`);
  const nodes = await startNodes(options);
  const unregister = registerExitCleanup(() => {
    for (const node of nodes) node.process.kill('SIGKILL');
  });
  const stop = async (): Promise<void> => {
    await Promise.all(nodes.map(async (node) => await killAndWait(node.process)));
    unregister();
  };
  try {
    const target = { name: 'OpenBao', addresses: nodes.map((node) => node.address), ca: ca.certificatePem };
    const token = await initialise({ ...target, token: '' });
    await waitForVoters({ ...target, token });
    report('all nodes of OpenBao are unsealed');
    return { ...target, token, killLeader: async () => await killLeader({ ...target, token }, nodes), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function startNodes({
  bao,
  directory,
  nodes,
  basePort,
  authority: ca,
}: OpenBaoTargetOptions): Promise<readonly BaoNode[]> {
  const ports = await pickPorts(nodes, basePort);
  const first = `https://${host}:${ports[0]?.http ?? 0}`;
  const started: BaoNode[] = [];
  for (const [at, port] of ports.entries()) {
    const name = `node-${at + 1}`;
    const folder = join(directory, name);
    mkdirSync(join(folder, 'data'), { recursive: true, mode: 0o700 });
    const { certificatePem, privateKeyPem } = await ca.issue({ name, host });
    writeFileSync(join(folder, 'listener.pem'), certificatePem);
    writeFileSync(join(folder, 'listener.key'), privateKeyPem, { mode: 0o600 });
    const address = `https://${host}:${port.http}`;
    const config = buildConfig({ name, folder, address, peer: `${host}:${port.peer}`, first, directory });
    writeFileSync(join(folder, 'config.json'), JSON.stringify(config, null, 2));
    const log = openSync(join(folder, 'node.log'), 'a', 0o600);
    const process = spawn(bao, ['server', '-config', join(folder, 'config.json')], {
      // Give each node its own working directory. All nodes use the same relative audit log path, and would otherwise
      // write to one file.
      cwd: folder,
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    started.push({ name, address, process });
  }
  return started;
}

function buildConfig(node: {
  readonly name: string;
  readonly folder: string;
  readonly address: string;
  readonly peer: string;
  /** Address of the first node, which the others join. */
  readonly first: string;
  readonly directory: string;
}): object {
  const { name, folder, address, peer, first, directory } = node;
  const tls = { tls_cert_file: join(folder, 'listener.pem'), tls_key_file: join(folder, 'listener.key') };
  const toJoin = { leader_api_addr: first, leader_ca_cert_file: join(directory, 'ca.pem') };
  return {
    api_addr: address,
    cluster_addr: `https://${peer}`,
    listener: [{ tcp: { address: address.replace('https://', ''), cluster_address: peer, ...tls } }],
    storage: {
      raft: { path: join(folder, 'data'), node_id: name, ...(address === first ? {} : { retry_join: [toJoin] }) },
    },
    seal: { static: { current_key_id: 'one', current_key: `file://${join(directory, 'seal.key')}` } },
    audit: [{ type: 'file', path: 'file', options: { file_path: 'audit.log' } }],
  };
}

type Cluster = Omit<RunningBenchmarkCluster, 'killLeader' | 'stop'>;

async function initialise(target: Cluster): Promise<string> {
  const [first = ''] = target.addresses;
  return await retryUntilDefined('OpenBao to start', async () => {
    const admin = await AdminClient.open({ ...target, addresses: [first] });
    try {
      return await admin.requestField('root_token', 'POST', 'sys/init', { recovery_shares: 1, recovery_threshold: 1 });
    } finally {
      admin.close();
    }
  });
}

async function waitForVoters(target: Cluster): Promise<void> {
  await retryUntilDefined('all nodes of OpenBao to vote', async () => {
    const admin = await AdminClient.open(target);
    try {
      const { config } = await admin.request('GET', 'sys/storage/raft/configuration');
      const voters = JSON.stringify(config).match(/"voter":true/g) ?? [];
      return voters.length === target.addresses.length ? true : undefined;
    } finally {
      admin.close();
    }
  });
}

async function killLeader(target: Cluster, nodes: readonly BaoNode[]): Promise<string> {
  const admin = await AdminClient.open(target);
  const leader = await admin.requestField('leader_address', 'GET', 'sys/leader').finally(() => admin.close());
  const node = nodes.find(({ address }) => address === leader);
  if (node === undefined) throw new Error(`leader ${leader} is not one of the started nodes`);
  node.process.kill('SIGKILL');
  return node.name;
}

async function killAndWait(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  await new Promise<void>((resolve) => {
    child.once('exit', () => resolve());
    child.kill('SIGKILL');
  });
}

/** Retries `attempt`, even if it throws, until it returns a value or the startup timeout expires. */
async function retryUntilDefined<T>(what: string, attempt: () => Promise<T | undefined>): Promise<T> {
  const deadline = performance.now() + readyWithinMs;
  for (;;) {
    const found = await attempt().catch((error: unknown) => {
      if (performance.now() > deadline) throw error;
      return undefined;
    });
    if (found !== undefined) return found;
    if (performance.now() > deadline) throw new Error(`waited ${readyWithinMs / 1000} s for ${what}`);
    await pause(pollIntervalMs);
  }
}
