import type { JsonObject } from '@lockstep/client/client';
import { isObject } from '../api.ts';
import { readText } from '../declarative/read-file.ts';
import { strictYaml } from '../declarative/strict-yaml.ts';
import { localFailure } from '../failure.ts';

const ports = { http: 8200, peer: 8201, grpc: 8202 } as const;

const defaults = {
  data_dir: '/var/lib/lockstep',
  audit: [{ type: 'file', path: '/var/log/lockstep/audit.log' }],
} as const;

/**
 * Builds one node's configuration from the `cluster` section of the file that all nodes share. Selects the node by
 * `nodeName`, or by `hostname` if no name is given.
 */
export function nodeFromFile(file: string, asked: string | undefined, hostname: string): JsonObject {
  const refuse = (name: string, rule: string): never => {
    throw localFailure(`${file}: ${name} ${rule}`);
  };
  const content: unknown = strictYaml(file, readText(file)).document.toJS();
  const cluster = isObject(content) ? content['cluster'] : undefined;
  if (!isObject(cluster))
    return refuse('cluster', 'must list the nodes: nodes: { node-1: node-1.example.com, … }');
  const { nodes, secret_file: secretFile, ...common } = cluster;
  if (!isObject(nodes))
    return refuse('cluster.nodes', 'must map names to hosts: { node-1: node-1.example.com }');
  const all = Object.entries(nodes).map(([name, given]) => {
    const own = typeof given === 'string' ? listeners(given) : given;
    return isObject(own) ? { name, own } : refuse(`cluster.nodes.${name}`, 'must be a host, or a node’s own settings');
  });
  const isThis = ({ name, own }: (typeof all)[number]): boolean =>
    asked === undefined ? [name, hostOf(own)].some((one) => isMachine(one, hostname)) : name === asked;
  const node = all.find(isThis);
  if (node === undefined)
    return refuse(
      'cluster.nodes',
      asked === undefined
        ? `has no entry for hostname ${hostname}: select a node with --node`
        : `has no ${asked}; choose from ${all.map(({ name }) => name).join(', ')}`,
    );
  if (secretFile === undefined)
    return refuse('cluster.secret_file', 'must name a file, the same on each node: openssl rand -base64 32');
  return {
    ...defaults,
    ...common,
    ...node.own,
    ...mergeListeners(common, node.own),
    node: { name: node.name },
    auto_join: {
      nodes: all.map(({ own }) => urlOf({ ...own, ...mergeListeners(common, own) })),
      secret_file: secretFile,
    },
  };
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

function listeners(host: string): JsonObject {
  return Object.fromEntries(
    Object.entries(ports).map(([door, port]) => [door, { address: `0.0.0.0:${port}`, advertise: `${host}:${port}` }]),
  );
}

function urlOf({ http }: JsonObject): string {
  if (!isObject(http)) return '';
  const address = http['advertise'] ?? http['address'];
  return typeof address === 'string' ? `${http['tls_disable'] === true ? 'http' : 'https'}://${address}` : '';
}

function hostOf(own: JsonObject): string {
  return urlOf(own)
    .replace(/^https?:\/\//, '')
    .replace(/:\d+$/, '');
}

/** Compares hostnames, treating `node-1` and `node-1.example.com` as equal. */
function isMachine(name: string, hostname: string): boolean {
  return name === hostname || name === hostname.split('.')[0] || name.split('.')[0] === hostname;
}
