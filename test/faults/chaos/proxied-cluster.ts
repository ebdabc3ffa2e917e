import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { registerExitCleanup } from '../../support/exit-cleanup.ts';
import { createFaultFileWithNoFaults, writeFaultFile } from './fault-file.ts';
import { PeerNetwork, type PeerEndpoint } from './peer-network.ts';
import { mountSizeLimitedDisk, type SizeLimitedDisk } from './small-disk.ts';

/** A cluster of real processes whose nodes reach each other only through proxies in this process. */
export interface ProxiedCluster {
  readonly cluster: TestCluster;
  readonly network: PeerNetwork;
  /** The node with a size-limited file system, if one was requested and could be mounted. */
  readonly smallDisk: { readonly node: string; readonly disk: SizeLimitedDisk } | undefined;
  /** Stops all nodes, including paused ones, and the proxies. */
  readonly stop: () => Promise<void>;
}

export interface ProxiedClusterOptions {
  readonly directory: string;
  readonly nodes: number;
  readonly random: () => number;
  readonly report: (line: string) => void;
  /** Whether to put one node's data on a size-limited file system. */
  readonly hasSmallDisk?: boolean;
  /** Additional Node.js arguments for each node process. */
  readonly nodeArguments?: readonly string[];
}

/** Last octet of the first node's loopback address, 127.0.0.11. */
const firstAddress = 11;

/** Starts a new cluster in which each node has its own loopback address and a proxy in front of its peer port. */
export async function startProxiedCluster(options: ProxiedClusterOptions): Promise<ProxiedCluster> {
  const { directory, nodes, random } = options;
  const clusterOptions = { directory, nodes, hasTls: true, hasKv: true };
  const files = await TestCluster.create(clusterOptions);
  const network = await PeerNetwork.open(listPeerEndpoints(files), random);
  writeFaultFiles(files, network);
  const smallDisk = options.hasSmallDisk === true ? mountFirstNodeDisk(files) : undefined;
  const nodeArguments = [
    '--import',
    new URL('./node-faults.ts', import.meta.url).href,
    ...(options.nodeArguments ?? []),
  ];
  const cluster = await TestCluster.start({ ...clusterOptions, nodeArguments }).catch(async (error: unknown) => {
    await network.close();
    smallDisk?.disk.unmount();
    throw error;
  });
  const resumeAll = (): void => {
    for (const node of cluster.nodes) node.process.resume();
  };
  const unregister = registerExitCleanup(resumeAll);
  const stop = async (): Promise<void> => {
    resumeAll();
    await cluster.stop();
    await network.close();
    smallDisk?.disk.unmount();
    unregister();
  };
  return { cluster, network, smallDisk, stop };
}

function mountFirstNodeDisk({ nodes }: TestCluster): ProxiedCluster['smallDisk'] {
  const [node] = nodes;
  const disk = node === undefined ? undefined : mountSizeLimitedDisk(join(dirname(node.configFile), 'data'));
  return node === undefined || disk === undefined ? undefined : { node: node.name, disk };
}

/** Returns each node's source address and peer listen address. */
export function listPeerEndpoints(files: TestCluster): readonly PeerEndpoint[] {
  return files.nodes.map(({ name, peer }, at) => {
    const host = `127.0.0.${firstAddress + at}`;
    return { name, source: host, listenAddress: { host, port: Number(peer.slice(peer.lastIndexOf(':') + 1)) } };
  });
}

/**
 * Configures each node to listen on its own address and reach peers through their proxies, and writes its initial fault
 * file.
 */
function writeFaultFiles(files: TestCluster, network: PeerNetwork): void {
  const endpoints = listPeerEndpoints(files);
  for (const { name, configFile } of files.nodes) {
    const config: Config = JSON.parse(readFileSync(configFile, 'utf8'));
    const endpoint = endpoints.find((one) => one.name === name);
    if (endpoint === undefined) throw new Error(`${name} has no peer endpoint`);
    const members = config.members.map((member) => ({ ...member, peer_address: network.getProxyAddress(member.name) }));
    const peer = { ...config.peer, address: `${endpoint.listenAddress.host}:${endpoint.listenAddress.port}` };
    writeFileSync(configFile, JSON.stringify({ ...config, peer, members }, null, 2));
    writeFaultFile(configFile, createFaultFileWithNoFaults(endpoint.source));
  }
}

interface Config {
  readonly peer: { readonly address: string };
  readonly members: readonly { readonly name: string; readonly peer_address: string }[];
}
