// Declares one file of a workload: where its fields come from, and how they are written.

import type { EnvFileReader } from '../env-file/readers.ts';

export interface FileSpec {
  /** A name within the workload's directory, without a slash. */
  readonly name: string;
  /**
   * Only a template and a service's variables can have more than one.
   * Equal sources of a workload share one lease or certificate.
   */
  readonly sources: readonly FileSource[];
  readonly format: FileFormat;
}

export type FileSource =
  /** A path that ends with a slash is a folder of a KV mount. Each secret below it is a field. */
  | { readonly kind: 'secret'; readonly path: string; readonly parameters?: SourceParameters }
  | { readonly kind: 'svid' }
  | RelaySource
  | CertificateRequest;

/** The address of a relay for a database role. Whoever renders the file generates the relay's password. */
export interface RelaySource {
  readonly kind: 'relay';
  readonly rolePath: string;
  readonly port: number;
}

/** The body of a write. A source that has one is written to instead of read. */
export type SourceParameters = { readonly [name: string]: string | readonly string[] | SourceParameters };

/** A certificate from a PKI role, for a key that the agent generates. */
export interface CertificateRequest {
  readonly kind: 'certificate';
  readonly mount: string;
  readonly role: string;
  readonly commonName: string;
  /** DNS names and email addresses. */
  readonly altNames: readonly string[];
  readonly ipSans: readonly string[];
  readonly uriSans: readonly string[];
  readonly ttlSeconds: number | undefined;
  readonly keyType: KeyType;
  /** Set if the cluster generates the key instead, because the caller may be allowed only the role's `issue`. */
  readonly hasIssuedKey?: true;
}

export const keyTypes = [
  'ec-256',
  'ec-384',
  'rsa-2048',
  'rsa-3072',
  'rsa-4096',
  'ed25519',
  'mldsa-44',
  'mldsa-65',
  'mldsa-87',
] as const;
export type KeyType = (typeof keyTypes)[number];

export type FileFormat =
  | { readonly kind: 'env'; readonly prefix: string; readonly reader?: EnvFileReader }
  | { readonly kind: 'json' }
  | { readonly kind: 'pem' }
  /** The shared credentials file of AWS's SDKs, and the output that they expect from a `credential_process`. */
  | { readonly kind: 'aws-credentials' }
  | { readonly kind: 'aws-process' }
  | { readonly kind: 'pkcs12'; readonly password: string; readonly isTrustStore: boolean }
  | { readonly kind: 'field'; readonly field: string }
  /** A service's variables. The file's sources are the mappings' different paths, in their order. */
  | { readonly kind: 'variables'; readonly mappings: readonly Mapping[] }
  /** A service's file `relays`. It adds the port and the password of each source, whose roles are `rolePaths`. */
  | {
      readonly kind: 'relays';
      readonly env: { readonly [name: string]: { readonly relay: string; readonly template: string | undefined } };
      readonly generation: string | undefined;
      readonly rolePaths: readonly string[];
    }
  /** The file has no source. */
  | { readonly kind: 'text'; readonly text: string }
  | TemplateFormat;

export interface TemplateFormat {
  readonly kind: 'template';
  readonly text: string;
  /** The variable of each of the file's sources. Without names, the fields of the only source are the variables. */
  readonly sourceNames: readonly string[] | undefined;
}

/** The entries that the agent itself creates in a workload's directory. */
export const builtInNames = {
  socket: 'socket',
  apiSocket: 'api.sock',
  token: 'token',
  svidChain: 'svid.pem',
  svidKey: 'svid.key',
  bundle: 'bundle.pem',
} as const;

/** Reports whether `name` is one directory entry. Names that start with two dots belong to the agent. */
export function isValidFileName(name: string): boolean {
  return /^(?!\.\.)(?!\.$)[\w.@+-]{1,128}$/.test(name);
}

/** Returns the number of different KV folders among the sources. */
export function countFolders(sources: readonly FileSource[]): number {
  return new Set(sources.flatMap((one) => (one.kind === 'secret' && one.path.endsWith('/') ? one.path : []))).size;
}

/** Returns each relay of the files once. */
export function listRelaySources(files: readonly FileSpec[]): readonly RelaySource[] {
  const relays = files.flatMap(({ sources }) => sources.filter((source) => source.kind === 'relay'));
  return [...new Map(relays.map((relay) => [`${relay.rolePath} ${relay.port}`, relay])).values()];
}

/** Says where variables come from. Only a service has templates, values and requirements. */
export type Mapping = {
  /** The option or the line that declares the mapping, for messages. */
  readonly origin: string;
  /** Decides whether the mapping may set a reserved variable. */
  readonly declaredIn: 'option' | 'file' | 'service';
} /** `name` is the prefix, if any. */ & (
  | { readonly kind: 'secret'; readonly name: string | undefined; readonly path: string }
  | { readonly kind: 'field'; readonly name: string; readonly path: string; readonly field: string }
  | {
      readonly kind: 'template';
      readonly name: string;
      readonly paths: readonly string[];
      readonly format: TemplateFormat;
    }
  | { readonly kind: 'value'; readonly name: string; readonly value: string }
  /** The address of a relay for the database role at `rolePath`. Without a format, the variable is the relay's URL. */
  | {
      readonly kind: 'relay';
      readonly name: string;
      readonly rolePath: string;
      readonly format: TemplateFormat | undefined;
    }
  /** Another mapping must give the variable a value that is not empty. */
  | { readonly kind: 'required'; readonly name: string }
);
