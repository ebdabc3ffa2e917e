import type { Json, JsonObject } from '@lockstep/client/client';
import { isObject } from '../api.ts';
import { readTextFile } from '../declarative/read-file.ts';
import { parseStrictYaml } from '../declarative/strict-yaml.ts';
import { createLocalError } from '../failure.ts';

const ports = { http: 8200, peer: 8201, grpc: 8202 } as const;

const defaults = {
  data_dir: '/var/lib/lockstep',
  audit: [{ type: 'file', path: '/var/log/lockstep/audit.log' }],
} as const;

/**
 * Builds one node's configuration from the `cluster` section of the file that all nodes share. Selects the node by
 * `nodeName`, or by `hostname` if no name is given.
 */
export function readNodeConfigFromClusterFile(
  file: string,
  nodeName: string | undefined,
  hostname: string,
): JsonObject {
  const { all, common, secretFile, addresses } = readClusterSection(file);
  const refuse = (name: string, rule: string): never => {
    throw createLocalError(`${file}: ${name} ${rule}`);
  };
  const isLocalNode = (entry: NodeEntry): boolean =>
    nodeName === undefined ? runsOnHost(entry, hostname) : entry.name === nodeName;
  const node = all.find(isLocalNode);
  if (node === undefined)
    return refuse(
      'cluster.nodes',
      nodeName === undefined
        ? `has no entry for hostname ${hostname}: select a node with --node`
        : `has no ${nodeName}; choose from ${all.map(({ name }) => name).join(', ')}`,
    );
  if (secretFile === undefined)
    return refuse('cluster.secret_file', 'must name a file, the same on each node: openssl rand -base64 32');
  return {
    ...defaults,
    ...common,
    ...node.own,
    ...mergeListeners(common, node.own),
    node: { name: node.name },
    auto_join: { nodes: addresses, secret_file: secretFile },
  };
}

/** Returns the API addresses of the nodes in a cluster file, and whether one of them runs on `hostname`. */
export function readClusterFileNodes(
  file: string,
  hostname: string,
): { readonly addresses: readonly string[]; readonly hasHost: boolean } {
  const { all, addresses } = readClusterSection(file);
  return { addresses, hasHost: all.some((entry) => runsOnHost(entry, hostname)) };
}

/** Returns the settings that all nodes of a cluster file share, overridden by those of a node that runs on `hostname`. */
export function readSettingsForHost(file: string, hostname: string): JsonObject {
  const { all, common } = readClusterSection(file);
  return { ...common, ...all.find((entry) => runsOnHost(entry, hostname))?.own };
}

interface NodeEntry {
  readonly name: string;
  readonly own: JsonObject;
}

function readClusterSection(file: string): {
  readonly all: readonly NodeEntry[];
  readonly common: JsonObject;
  readonly secretFile: Json | undefined;
  readonly addresses: readonly string[];
} {
  const refuse = (name: string, rule: string): never => {
    throw createLocalError(`${file}: ${name} ${rule}`);
  };
  const content: unknown = parseStrictYaml(file, readTextFile(file)).document.toJS();
  const cluster = isObject(content) ? content['cluster'] : undefined;
  if (!isObject(cluster)) return refuse('cluster', 'must list the nodes: nodes: { node-1: node-1.example.com, … }');
  const { nodes, secret_file: secretFile, ...common } = cluster;
  if (!isObject(nodes)) return refuse('cluster.nodes', 'must map names to hosts: { node-1: node-1.example.com }');
  const all = Object.entries(nodes).map(([name, input]) => {
    const own = typeof input === 'string' ? defaultListeners(input) : input;
    return isObject(own) ? { name, own } : refuse(`cluster.nodes.${name}`, 'must be a host, or a node’s own settings');
  });
  const addresses = all.map(({ own }) => getApiUrl({ ...own, ...mergeListeners(common, own) }));
  return { all, common, secretFile, addresses };
}

function runsOnHost({ name, own }: NodeEntry, hostname: string): boolean {
  return [name, getHost(own)].some((item) => matchesHostname(item, hostname));
}

/** Combines the listener options that all nodes share with a node's own, which take precedence. */
function mergeListeners(common: JsonObject, own: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.keys(ports).flatMap((name) => {
      const [shared, specific] = [common[name], own[name]];
      return isObject(shared) && isObject(specific) ? [[name, { ...shared, ...specific }]] : [];
    }),
  );
}

function defaultListeners(host: string): JsonObject {
  return Object.fromEntries(
    Object.entries(ports).map(([listener, port]) => [
      listener,
      { address: `0.0.0.0:${port}`, advertise: `${host}:${port}` },
    ]),
  );
}

function getApiUrl({ http }: JsonObject): string {
  if (!isObject(http)) return '';
  const address = http['advertise'] ?? http['address'];
  return typeof address === 'string' ? `${http['tls_disable'] === true ? 'http' : 'https'}://${address}` : '';
}

function getHost(own: JsonObject): string {
  return getApiUrl(own)
    .replace(/^https?:\/\//, '')
    .replace(/:\d+$/, '');
}

/** Compares hostnames, treating `node-1` and `node-1.example.com` as equal. */
function matchesHostname(name: string, hostname: string): boolean {
  return name === hostname || name === hostname.split('.')[0] || name.split('.')[0] === hostname;
}
