import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import type { Secret } from '@lockstep/contract/secret';
import type { NodeId } from '@lockstep/contract/ids';
import type { ConfiguredSeal } from '@lockstep/seal/seal-kind';
import type { AuditBounds, AuditDeviceConfig } from '../features/audit/audit-config.ts';
import { parseConfig, readJsonFile } from '../config-reader.ts';
import { contextSchema, dynamicNodeSchema, staticNodeSchema } from './config-schema.ts';
import type { Gathering } from '../features/cluster/auto-join/gathering.ts';
import type { TracesConfig } from '../telemetry/tracing/traces.ts';
import type { DiskConfig } from '../disk/node-disk.ts';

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
  const { file, content } = typeof source === 'string' ? { file: source, content: readJsonFile(source) } : source;
  const context = parseConfig(contextSchema(file, process.env), content, file);
  if (!isObject(content) || content['members'] === undefined) {
    const config = parseConfig(dynamicNodeSchema(context), content, file);
    return { kind: 'kept', config: { ...config, joinTokenFile: given.joinTokenFile ?? config.joinTokenFile } };
  }
  if (given.joinTokenFile !== undefined)
    throw new LockstepError('invalid-input', `${file}: members must not be given where the node is to join by a token`);
  return { kind: 'configured', config: parseConfig(staticNodeSchema(context), content, file) };
}
