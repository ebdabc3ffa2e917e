import { createHash, createPublicKey, randomBytes, randomInt } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { replaceFileDurablySync } from '@lockstep/platform/replace-file';
import { createStaticKey } from '@lockstep/seal/static/static-seal';
import { pickPorts } from './free-ports.ts';
import { type DevCa, createDevCa } from './node-certificates.ts';

export interface DevNodeFiles {
  readonly id: number;
  readonly name: string;
  readonly http: string;
  readonly grpc: string;
  readonly peer: string;
  readonly configFile: string;
  readonly logFile: string;
  readonly auditFile: string;
}

/** Paths and identifiers of a development cluster. One directory holds everything needed to restart it. */
export interface ClusterFiles {
  readonly directory: string;
  readonly clusterId: string;
  readonly caFile: string;
  readonly rootTokenFile: string;
  readonly metricsToken: string;
  readonly nodes: readonly DevNodeFiles[];
}

export interface DevClusterConfig {
  readonly directory: string;
  readonly nodes: number;
  readonly basePort: number;
  readonly plainHttp: boolean;
  /** The region of each node, in order. The first node's region is the initial primary. */
  readonly regions?: readonly string[];
}

const summaryFile = 'cluster.json';
const host = '127.0.0.1';

/** Loads the cluster in a directory, or creates one with a CA, keys, ports and a configuration for each node. */
export async function openClusterFiles(settings: DevClusterConfig): Promise<ClusterFiles> {
  const summary = join(settings.directory, summaryFile);
  if (existsSync(summary)) return readSummary(summary, settings);
  mkdirSync(settings.directory, { recursive: true, mode: 0o700 });
  const files = await createFiles(settings);
  // Write cluster.json last and atomically, because its presence marks the directory as complete.
  replaceFileDurablySync(summary, JSON.stringify(files, null, 2));
  return files;
}

function readSummary(file: string, settings: DevClusterConfig): ClusterFiles {
  const files: ClusterFiles = JSON.parse(readFileSync(file, 'utf8'));
  if (files.nodes.length !== settings.nodes) {
    throw new LockstepError(
      'failed-precondition',
      `${settings.directory} contains a cluster of ${files.nodes.length} nodes, but ${settings.nodes} were requested; choose another --dir, or --nodes ${files.nodes.length}`,
    );
  }
  return files;
}

async function createFiles(settings: DevClusterConfig): Promise<ClusterFiles> {
  const { directory } = settings;
  const ports = await pickPorts(settings.nodes, settings.basePort);
  const ca = await createDevCa({ nowMs: Date.now() });
  const metricsToken = randomBytes(24).toString('base64url');
  createStaticKey({ path: join(directory, 'seal.key'), random: randomBytes });
  write(join(directory, 'ca.pem'), ca.certificatePem);
  write(join(directory, 'metrics-token'), metricsToken);
  const nodes = ports.map((port, index): DevNodeFiles => {
    const name = `node-${index + 1}`;
    const folder = join(directory, name);
    return {
      id: randomInt(1, 2 ** 47),
      name,
      http: `${settings.plainHttp ? 'http' : 'https'}://${host}:${port.http}`,
      grpc: `${host}:${port.grpc}`,
      peer: `${host}:${port.peer}`,
      configFile: join(folder, 'config.json'),
      logFile: join(folder, 'node.log'),
      auditFile: join(folder, 'audit.log'),
    };
  });
  const clusterId = randomBytes(16).toString('hex');
  const cluster: ClusterFiles = {
    directory,
    clusterId,
    caFile: join(directory, 'ca.pem'),
    rootTokenFile: join(directory, 'root-token'),
    metricsToken,
    nodes,
  };
  await writeConfigs(cluster, ca, settings);
  return cluster;
}

async function writeConfigs(cluster: ClusterFiles, ca: DevCa, settings: DevClusterConfig): Promise<void> {
  const members: object[] = [];
  for (const node of cluster.nodes) {
    const folder = join(cluster.directory, node.name);
    mkdirSync(folder, { mode: 0o700 });
    const peer = await ca.issue({ name: node.name, host });
    const listener = await ca.issue({ name: node.name, host });
    write(join(folder, 'peer.pem'), peer.certificatePem);
    write(join(folder, 'peer.key'), peer.privateKeyPem);
    write(join(folder, 'listener.pem'), listener.certificatePem);
    write(join(folder, 'listener.key'), listener.privateKeyPem);
    members.push({
      id: node.id,
      name: node.name,
      peer_address: node.peer,
      pin: computePublicKeyPin(peer.certificatePem),
      api_address: node.http,
      grpc_address: node.grpc,
    });
  }
  for (const [index, node] of cluster.nodes.entries()) {
    const tls = { tls_cert_file: 'listener.pem', tls_key_file: 'listener.key' };
    const httpAddress = node.http.replace(/^https?:\/\//, '');
    const config = {
      cluster_id: cluster.clusterId,
      node: { id: node.id, name: node.name },
      region: settings.regions?.[index],
      initial_primary_region: settings.regions?.[0],
      data_dir: 'data',
      http: settings.plainHttp ? { address: httpAddress, tls_disable: true } : { address: httpAddress, ...tls },
      grpc: settings.plainHttp ? { address: node.grpc, tls_disable: true } : { address: node.grpc, ...tls },
      peer: { address: node.peer, cert_file: 'peer.pem', key_file: 'peer.key' },
      members,
      seal: { type: 'static', key_file: '../seal.key' },
      audit: [{ type: 'file', path: 'audit.log' }],
      metrics_token_sha256: createHash('sha256').update(cluster.metricsToken).digest('hex'),
      dev: true,
    };
    write(node.configFile, JSON.stringify(config, null, 2));
  }
}

function computePublicKeyPin(certificatePem: string): string {
  return createHash('sha256')
    .update(createPublicKey(certificatePem).export({ type: 'spki', format: 'der' }))
    .digest('hex');
}

function write(file: string, text: string): void {
  writeFileSync(file, text, { mode: 0o600 });
}
