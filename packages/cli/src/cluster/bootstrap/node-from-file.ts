import type { Json, JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import { parseStrictYaml, readClusterFileText } from '../../config/cluster-file/strict-yaml.ts';
import { createLocalError } from '../../program/failure.ts';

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
        ? describeUnlistedHost(hostname)
        : `has no ${nodeName}; choose from ${all.map(({ name }) => name).join(', ')}`,
    );
  if (secretFile === undefined)
    return refuse('cluster.secret_file', 'must name a file, the same on each node: openssl rand -base64 32');
  const autoJoin = node.own['auto_join'] ?? common['auto_join'] ?? {};
  if (!isJsonObject(autoJoin)) return refuse('cluster.auto_join', 'must be an object, such as { replace_after: 5m }');
  return {
    ...defaults,
    ...common,
    ...node.own,
    ...mergeListeners(common, node.own),
    ...keepAuditFile(node.own['audit'] ?? common['audit']),
    node: { name: node.name },
    auto_join: { ...autoJoin, nodes: addresses, secret_file: secretFile },
  };
}

export function describeUnlistedHost(hostname: string): string {
  return `has no entry for hostname ${hostname}: select a node with --node, or name one after this machine. Under systemd, set LOCKSTEP_SERVER_OPTIONS=--node=NAME in /etc/lockstep/environment`;
}

/** Returns the API addresses of the nodes in a cluster file, and whether one of them runs on `hostname`. */
export function readClusterFileNodes(
  file: string,
  hostname: string,
): { readonly addresses: readonly string[]; readonly hasHost: boolean } {
  const { all, addresses } = readClusterSection(file);
  return { addresses, hasHost: all.some((entry) => runsOnHost(entry, hostname)) };
}

/** Returns the name of each node in a cluster file, and the keys that lead to its entry. */
export function listClusterFileNodes(file: string): readonly Pick<NodeEntry, 'name' | 'path'>[] {
  return readClusterSection(file).all;
}

/**
 * Returns the settings that all nodes of a cluster file share, overridden by those of a node that runs on `hostname`.
 */
export function readSettingsForHost(file: string, hostname: string): JsonObject {
  const { all, common } = readClusterSection(file);
  return { ...common, ...all.find((entry) => runsOnHost(entry, hostname))?.own };
}

interface NodeEntry {
  readonly name: string;
  /** The node's settings, including those of its region. */
  readonly own: JsonObject;
  /** The keys that lead to the node's entry in the file. */
  readonly path: readonly string[];
}

type Refuse = (name: string, rule: string) => never;

function readClusterSection(file: string): {
  readonly all: readonly NodeEntry[];
  readonly common: JsonObject;
  readonly secretFile: Json | undefined;
  readonly addresses: readonly string[];
} {
  const refuse = (name: string, rule: string): never => {
    throw createLocalError(`${file}: ${name} ${rule}`);
  };
  const content: unknown = parseStrictYaml(file, readClusterFileText(file)).document.toJS();
  const cluster = isJsonObject(content) ? content['cluster'] : undefined;
  if (!isJsonObject(cluster)) return refuse('cluster', 'must list the nodes: nodes: { node-1: node-1.example.com, … }');
  const { nodes, regions, secret_file: secretFile, ...shared } = cluster;
  if (nodes !== undefined && regions !== undefined) return refuse('cluster', 'must have either nodes or regions');
  const { all, common } =
    regions === undefined
      ? { all: parseNodes(nodes, ['cluster', 'nodes'], shared, refuse), common: shared }
      : parseRegions(regions, shared, refuse);
  const addresses = all.map(({ own }) => getApiUrl({ ...own, ...mergeListeners(common, own) }));
  return { all, common, secretFile, addresses };
}

function parseNodes(
  nodes: Json | undefined,
  path: readonly string[],
  inherited: JsonObject,
  refuse: Refuse,
): readonly NodeEntry[] {
  if (!isJsonObject(nodes)) return refuse(path.join('.'), 'must map names to hosts: { node-1: node-1.example.com }');
  return Object.entries(nodes).map(([name, input]) => {
    const own = typeof input === 'string' ? defaultListeners(input, inherited) : input;
    if (!isJsonObject(own)) return refuse([...path, name].join('.'), 'must be a host, or a node’s own settings');
    return { name, own, path: [...path, name] };
  });
}

/**
 * Lists the nodes of all regions. The primary region's come first, because the first node bootstraps the cluster.
 * Every node gets the seals of all regions, because a rekey needs them all.
 */
function parseRegions(
  regions: Json,
  shared: JsonObject,
  refuse: Refuse,
): { readonly all: readonly NodeEntry[]; readonly common: JsonObject } {
  if (!isJsonObject(regions) || Object.keys(regions).length === 0)
    return refuse('cluster.regions', 'must map names to regions: { east: { nodes: { … } } }');
  const primary = shared['initial_primary_region'];
  if (primary !== undefined && !Object.keys(regions).some((name) => name === primary))
    return refuse('cluster.initial_primary_region', `must be one of ${Object.keys(regions).join(', ')}`);
  if (primary === undefined && Object.keys(regions).length === 2)
    return refuse('cluster.initial_primary_region', 'must name the region that gets the voters');
  const all: NodeEntry[] = [];
  const seals = [shared['seal'] ?? []].flat();
  for (const [region, input] of Object.entries(regions)) {
    const { nodes, seal, ...settings } = isJsonObject(input) ? input : {};
    const path = ['cluster', 'regions', region];
    // A seal belongs to the region that it is named after, but its name allows fewer characters.
    const sealName = region.toLowerCase().replaceAll(/[._]/g, '-');
    if (seal !== undefined)
      seals.push(
        isJsonObject(seal) ? { name: sealName, ...seal } : refuse(`${path.join('.')}.seal`, 'must be one seal'),
      );
    const inherited = { ...shared, ...settings, ...mergeListeners(shared, settings) };
    const entries = parseNodes(nodes, [...path, 'nodes'], inherited, refuse).map((entry) => ({
      ...entry,
      own: { ...settings, ...entry.own, ...mergeListeners(settings, entry.own), region },
    }));
    if (entries.length === 0) return refuse(`${path.join('.')}.nodes`, 'must list at least one node');
    const repeated = entries.find(({ name }) => all.some((other) => other.name === name));
    if (repeated !== undefined) return refuse(repeated.path.join('.'), 'has the name of a node in another region');
    all.splice(region === primary ? 0 : all.length, 0, ...entries);
  }
  return { all, common: seals.length === 0 ? shared : { ...shared, seal: seals } };
}

/** Adds the default audit file to a list of other devices, so that adding a log system does not end the local log. */
function keepAuditFile(devices: Json | undefined): JsonObject {
  if (!Array.isArray(devices) || devices.length === 0) return {};
  const hasFile = devices.some((device) => isJsonObject(device) && device['type'] === 'file');
  // The file comes last, so that an error about `audit[N]` refers to the operator's own list.
  return hasFile ? {} : { audit: [...devices, { ...defaults.audit[0], name: 'file' }] };
}

function runsOnHost({ name, own }: NodeEntry, hostname: string): boolean {
  return [name, getHost(own)].some((item) => matchesHostname(item, hostname));
}

/** Combines the listener options that all nodes share with a node's own, which take precedence. */
function mergeListeners(common: JsonObject, own: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.keys(ports).flatMap((name) => {
      const shared = common[name];
      const specific = own[name];
      return isJsonObject(shared) && isJsonObject(specific) ? [[name, { ...shared, ...specific }]] : [];
    }),
  );
}

/**
 * Returns the listeners of a node that is given by its host. Each advertises that host, with the port of its address.
 */
function defaultListeners(host: string, inherited: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(ports).map(([listener, defaultPort]) => {
      const settings = inherited[listener];
      const address = (isJsonObject(settings) ? settings['address'] : undefined) ?? `0.0.0.0:${defaultPort}`;
      const port = typeof address === 'string' ? /:(\d+)$/.exec(address)?.[1] : undefined;
      return [listener, { address, advertise: `${host}:${port ?? defaultPort}` }];
    }),
  );
}

function getApiUrl({ http }: JsonObject): string {
  if (!isJsonObject(http)) return '';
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
