import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import type { Secret } from '@lockstep/contract/secret';
import type { NodeId } from '@lockstep/contract/ids';
import type { ConfiguredSeal } from '@lockstep/seal/seal-kind';
import {
  type AuditBounds,
  type AuditDeviceConfig,
  readAuditBounds,
  readAuditDevices,
} from '../features/audit/audit-config.ts';
import { ConfigReader } from './config-reader.ts';
import type { Gathering } from '../features/cluster/auto-join/gathering.ts';
import { readGathering } from '../features/cluster/auto-join/read-gathering.ts';
import { readSeals } from '../features/seals/seal-config.ts';
import type { TracesConfig } from '../telemetry/tracing/traces.ts';
import { readTraces } from '../telemetry/tracing/traces-config.ts';

export interface Listener {
  readonly host: string;
  readonly port: number;
  /** Undefined: plain text, which only a `dev` node on loopback may offer. */
  readonly tls: { readonly certPem: string; readonly keyPem: string } | undefined;
  /** From `tls_min_version`. The gRPC listener always requires TLS 1.3. */
  readonly requiresTls13?: boolean;
  /** True if `disable_unauthed_generate_root_endpoints` is false. HTTP only. */
  readonly allowsUnauthenticatedGenerateRoot?: boolean;
}

export interface MemberConfig {
  readonly id: NodeId;
  readonly name: string;
  readonly peerAddress: string;
  /** SHA-256 of the member's public key (SubjectPublicKeyInfo), hex. */
  readonly pin: string;
  /** Where clients reach its HTTP door: `https://host:port`. */
  readonly apiAddress: string;
  /** host:port of its gRPC door; empty where nobody said. */
  readonly grpcAddress: string;
}

/** When a disk is too full; see docs/operations/disk.md. */
export interface DiskConfig {
  readonly warnFreeBytes: number;
  readonly stopFreeBytes: number;
  /** 0: no ballast. */
  readonly ballastBytes: number;
}

/** One node's configuration, checked. */
export interface NodeConfig {
  /** For a node inside a command, never from a file: requests without one of these tokens are denied, on public paths too. */
  readonly onlyTokens?: readonly Secret[];
  readonly clusterId: string;
  readonly node: { readonly id: NodeId; readonly name: string };
  readonly dataDirectory: string;
  readonly disk: DiskConfig;
  readonly http: Listener;
  readonly grpc: Listener;
  readonly peer: {
    readonly host: string;
    readonly port: number;
    readonly certPem: string;
    readonly keyPem: string;
  };
  /** The founding members, this node included; or, for a node that joins, those that it hears from first. */
  readonly members: readonly MemberConfig[];
  readonly isJoining: boolean;
  /** Of the disk, where it was drawn before there was a log. */
  readonly incarnation: number | undefined;
  /** With whom it founds a cluster or joins one by itself; see docs/operations/membership.md. */
  readonly gathering?: Gathering | undefined;
  /** Started with the cluster's file: `sys/init` is refused, since whoever called it first would get the root token. */
  readonly initialisesItself?: boolean;
  /** By which it unseals itself; none where operators do it. */
  readonly seals: readonly ConfiguredSeal[];
  readonly audit: readonly AuditDeviceConfig[];
  /** Undefined: no device is enabled over the API. */
  readonly auditBounds?: AuditBounds | undefined;
  /** SHA-256 (hex) of a bearer token that reads `sys/metrics` on this node even while it is sealed; undefined: none does. */
  readonly metricsTokenHash: string | undefined;
  /** The console for browsers, below /ui/. */
  readonly hasConsole: boolean;
  readonly isDev: boolean;
  /** What the environment tells a pod of where it runs. */
  readonly environment: { readonly [name: string]: string | undefined };
  /** Undefined: nobody is told what requests do. */
  readonly traces?: TracesConfig | undefined;
  /** See docs/engines/database-plugins.md. */
  readonly databasePlugins: readonly PluginFile[];
  /** Where the files of the plugin catalog are; undefined: this node starts none of them. */
  readonly pluginDirectory: string | undefined;
}

/** A node whose configuration does not say who it is: it keeps that in its data directory, once it has founded a cluster or joined one. */
export interface KeptNodeConfig
  extends Omit<NodeConfig, 'clusterId' | 'node' | 'http' | 'grpc' | 'peer' | 'members' | 'isJoining' | 'incarnation'> {
  readonly name: string;
  /** Without TLS of their own the doors use the node's certificate. */
  readonly http: KeptListener;
  readonly grpc: KeptListener;
  readonly peer: { readonly host: string; readonly port: number };
  /** Where the others and the clients reach it. */
  readonly advertised: { readonly peer: string; readonly api: string; readonly grpc: string };
  readonly joinTokenFile: string | undefined;
}

export interface KeptListener extends Omit<Listener, 'tls'> {
  readonly tls: Listener['tls'] | 'node-certificate';
}

/** A file of JSON; or what another file says of a node, already parsed. */
export type ConfigSource = string | { readonly file: string; readonly content: unknown };

export type StartConfig =
  | { readonly kind: 'configured'; readonly config: NodeConfig }
  | { readonly kind: 'kept'; readonly config: KeptNodeConfig };

/** Kubernetes sets the first two. The last names the folder of the pod's token. */
const podVariables: readonly string[] = ['KUBERNETES_SERVICE_HOST', 'KUBERNETES_SERVICE_PORT', 'LOCKSTEP_POD_FILES'];

const commonKeys = [
  'node',
  'data_dir',
  'disk',
  'http',
  'grpc',
  'peer',
  'seal',
  'audit',
  'audit_by_api',
  'metrics_token_sha256',
  'database_plugins',
  'ui',
  'plugin_directory',
  'pod_token_hosts',
  'traces',
  'dev',
];

/** Reads the configuration of a node whose members are configured. */
export function readConfig(file: string): NodeConfig {
  const start = readStart(file);
  if (start.kind === 'configured') return start.config;
  throw new LockstepError('invalid-input', `${file}: members must be a list`);
}

/** Reads a node's configuration (JSON). Relative paths are relative to the file. Refuses unknown keys, naming them. `given` goes before it. */
export function readStart(
  source: ConfigSource,
  given: { readonly joinTokenFile?: string | undefined } = {},
): StartConfig {
  const read = typeof source === 'string' ? new ConfigReader(source) : new ConfigReader(source.file, source.content);
  const isConfigured = isObject(read.parsed) && read.parsed['members'] !== undefined;
  const own = isConfigured ? ['cluster_id', 'members'] : ['join_token_file', 'gather'];
  const root = read.object(read.parsed, 'the configuration', [...commonKeys, ...own]);
  const common = readCommon(read, root);
  if (!isConfigured) {
    const config = readKept(read, root, common);
    return { kind: 'kept', config: { ...config, joinTokenFile: given.joinTokenFile ?? config.joinTokenFile } };
  }
  if (given.joinTokenFile !== undefined)
    read.refuse('members', 'must not be given where the node is to join by a token');
  return { kind: 'configured', config: readConfigured(read, root, common) };
}

type Root = { readonly [key: string]: unknown };
type Common = Pick<
  NodeConfig,
  | 'dataDirectory'
  | 'disk'
  | 'seals'
  | 'audit'
  | 'auditBounds'
  | 'metricsTokenHash'
  | 'hasConsole'
  | 'isDev'
  | 'environment'
  | 'traces'
  | 'databasePlugins'
  | 'pluginDirectory'
>;

function readCommon(read: ConfigReader, root: Root): Common {
  const isDev = root['dev'] === true;
  const dataDirectory = read.path(root['data_dir'], 'data_dir');
  return {
    dataDirectory,
    disk: read.disk(root['disk'], isDev),
    seals: readSeals({ read, env: process.env, isDev, dataDirectory }, root['seal']),
    audit: readAuditDevices(read, root['audit']),
    auditBounds: readAuditBounds(read, root['audit_by_api']),
    metricsTokenHash:
      root['metrics_token_sha256'] === undefined
        ? undefined
        : read.match(root['metrics_token_sha256'], 'metrics_token_sha256', /^[0-9a-f]{64}$/, '64 hexadecimal digits'),
    hasConsole: root['ui'] === undefined ? true : read.boolean(root['ui'], 'ui'),
    isDev,
    environment: readPodEnvironment(read, root),
    traces: readTraces(read, root['traces'], process.env),
    databasePlugins: read.plugins(root['database_plugins'] ?? [], 'database_plugins'),
    pluginDirectory:
      root['plugin_directory'] === undefined ? undefined : read.path(root['plugin_directory'], 'plugin_directory'),
  };
}

function readPodEnvironment(read: ConfigReader, root: Root): NodeConfig['environment'] {
  const hosts = read
    .list(root['pod_token_hosts'] ?? [], 'pod_token_hosts')
    .map((host, at) => read.match(host, `pod_token_hosts[${at}]`, /^https:\/\/[^\s,]+$/, 'an HTTPS URL'));
  return {
    ...Object.fromEntries(podVariables.map((name) => [name, process.env[name]])),
    pod_token_hosts: hosts.join(','),
  };
}

function readConfigured(read: ConfigReader, root: Root, common: Common): NodeConfig {
  const node = read.object(root['node'], 'node', ['id', 'name']);
  const peer = read.object(root['peer'], 'peer', ['address', 'cert_file', 'key_file']);
  const config: NodeConfig = {
    ...common,
    clusterId: read.match(root['cluster_id'], 'cluster_id', /^[0-9a-f]{32}$/, '32 hexadecimal digits'),
    node: { id: read.nodeId(node['id'], 'node.id'), name: read.text(node['name'], 'node.name') },
    http: read.listener(root['http'], 'http', common.isDev),
    grpc: read.listener(root['grpc'], 'grpc', common.isDev),
    peer: {
      ...read.address(peer['address'], 'peer.address'),
      certPem: read.file(peer['cert_file'], 'peer.cert_file'),
      keyPem: read.file(peer['key_file'], 'peer.key_file'),
    },
    members: read.list(root['members'], 'members').map((member, at) => read.member(member, `members[${at}]`)),
    isJoining: false,
    incarnation: undefined,
  };
  if (!config.members.some((member) => member.id === config.node.id)) read.refuse('members', 'must include this node');
  if (new Set(config.members.map((member) => member.id)).size !== config.members.length)
    read.refuse('members', 'must have different ids');
  return config;
}

function readKept(read: ConfigReader, root: Root, common: Common): KeptNodeConfig {
  const node = read.object(root['node'], 'node', ['name']);
  const peer = read.object(root['peer'], 'peer', ['address', 'advertise']);
  const http = read.keptListener(root['http'], 'http', common.isDev);
  const grpc = read.keptListener(root['grpc'], 'grpc', common.isDev);
  const listening = read.address(peer['address'], 'peer.address');
  const scheme = http.listener.tls === undefined ? 'http' : 'https';
  const api = `${scheme}://${read.advertised(http.advertise, 'http', http.listener)}`;
  return {
    ...common,
    gathering: readGathering(read, root['gather'], api),
    name: read.match(
      node['name'],
      'node.name',
      /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/,
      'at most 63 letters, digits, dots, dashes and underscores',
    ),
    http: http.listener,
    grpc: grpc.listener,
    peer: listening,
    advertised: {
      peer: read.advertised(peer['advertise'], 'peer', listening),
      api,
      grpc: read.advertised(grpc.advertise, 'grpc', grpc.listener),
    },
    joinTokenFile:
      root['join_token_file'] === undefined ? undefined : read.path(root['join_token_file'], 'join_token_file'),
  };
}
