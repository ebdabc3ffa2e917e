// The interface between a node and a Vault or OpenBao secret or auth plugin. Durations are in whole seconds, and data
// is plain JSON. Vault's SDK calls one mount's instance of a plugin a backend.
import type { JsonObject } from '@lockstep/contract/json';

/** One plugin binary. Its processes start on demand. A multiplexed plugin has one process for all of its backends. */
export interface BackendPlugin {
  /**
   * Creates a backend for one mount. The plugin may use the storage before this resolves.
   *
   * @throws {LockstepError} `failed-precondition` if the file does not match its hash or the plugin refuses the
   *   options.
   *   `unavailable` if it does not start, or is in its restart backoff.
   */
  readonly openBackend: (options: BackendOptions, signal: AbortSignal) => Promise<Backend>;
  /** Stops all processes, which ends every backend. */
  readonly close: () => Promise<void>;
}

export interface BackendOptions {
  /** Identifies the mount for its whole life. Some plugins use it in storage keys, so an import must preserve it. */
  readonly backendUuid: string;
  /** The mount's `options`. Vault adds `plugin_name`, `plugin_type` and `plugin_version`. */
  readonly config: StringMap;
  readonly storage: BackendStorage;
  readonly system: SystemView;
}

/**
 * One mount's instance of a plugin. After it has ended, calls reject with `unavailable`, and the owner opens another.
 * The message of a rejection may quote an error that the plugin returned, so log only its code.
 */
export interface Backend {
  readonly type: 'secret' | 'auth';
  /** The version that the plugin reports, such as `v1.2.3`, or an empty string. */
  readonly version: string;
  readonly specialPaths: SpecialPaths;
  /** Whether the backend shares its process with the plugin's other backends. */
  readonly isMultiplexed: boolean;
  /**
   * Resolves with the reason when the backend is closed or its process exits. No storage call starts afterwards.
   * The reason is safe to log.
   */
  readonly ended: Promise<string>;
  /**
   * Lets the plugin migrate its storage and start its timers. Call it once, before the first request.
   *
   * @throws {LockstepError} `unavailable` if the plugin fails.
   */
  readonly initialize: (signal: AbortSignal) => Promise<void>;
  /**
   * Sends a request. An error that the plugin returns is a result, not a rejection.
   *
   * @throws {LockstepError} `unavailable` if the request was not sent. `outcome-unknown` if the plugin
   * crashed, did not answer before `signal` or `pluginCallTimeoutMs`, or sent an invalid response.
   */
  readonly handleRequest: (request: PluginRequest, signal: AbortSignal) => Promise<PluginResult>;
  /**
   * Asks whether a write would update or create. A path without a check takes `update`.
   *
   * @throws {LockstepError} `unavailable` if the plugin does not answer.
   */
  readonly checkExistence: (request: PluginRequest, signal: AbortSignal) => Promise<ExistenceResult>;
  /** Tells the plugin that a storage key changed without it, so that it drops what it has cached. */
  readonly invalidate: (key: string, signal: AbortSignal) => Promise<void>;
  /** Refuses further storage calls at once, and then lets the plugin clean up. Never rejects. */
  readonly close: () => Promise<void>;
}

/** Path patterns, relative to the mount. `matchesSpecialPath` evaluates them. */
export interface SpecialPaths {
  /** Paths that require the `sudo` capability. */
  readonly root: readonly string[];
  /** Paths that require no token, such as `login/*`. */
  readonly unauthenticated: readonly string[];
}

/**
 * One mount's storage. Keys and values are within their size limits, and at most `concurrentStorageCallsMax`
 * calls are in flight. The plugin sees the message of a `LockstepError`, and a fixed text for any other error.
 */
export interface BackendStorage {
  readonly get: (key: string) => Promise<Uint8Array | undefined>;
  readonly put: (key: string, value: Uint8Array) => Promise<void>;
  /** Succeeds if the key does not exist. */
  readonly delete: (key: string) => Promise<void>;
  /**
   * Lists the keys that start with `prefix`, without the prefix. A remainder that contains a slash is cut after the
   * first one, and appears once. The result is sorted, starts after `page.after`, and has at most `page.limit` items.
   */
  readonly list: (
    prefix: string,
    page: { readonly after: string; readonly limit: number },
  ) => Promise<readonly string[]>;
}

/** What a plugin may ask about its mount and the cluster. Errors reach the plugin like those of the storage. */
export interface SystemView {
  /** The mount's effective lease TTLs. */
  readonly getLeaseTtls: () => { readonly defaultSeconds: number; readonly maxSeconds: number };
  readonly getCluster: () => { readonly id: string; readonly name: string };
  /** Finds an entity of the mount's namespace. */
  readonly findEntity: (entityId: string) => Promise<PluginEntity | undefined>;
  readonly listGroups: (entityId: string) => Promise<readonly PluginGroup[]>;
  /** Generates a password from a password policy of the mount's namespace. */
  readonly generatePassword: (policyName: string) => Promise<string>;
}

export type StringMap = { readonly [name: string]: string };

export interface PluginEntity extends PluginGroup {
  readonly isDisabled: boolean;
  readonly aliases: readonly (PluginAlias & {
    readonly id: string;
    readonly mountType: string;
    readonly mountAccessor: string;
  })[];
}

export interface PluginGroup {
  readonly id: string;
  readonly name: string;
  readonly namespaceId: string;
  readonly metadata: StringMap;
}

/**
 * `renew` takes `secret` or `auth`, and `revoke` takes `secret`. `rollback` is the periodic call, on the empty path.
 */
export type PluginOperation =
  | 'create'
  | 'read'
  | 'update'
  | 'patch'
  | 'delete'
  | 'list'
  | 'help'
  | 'alias-lookahead'
  | 'resolve-role'
  | 'renew'
  | 'revoke'
  | 'rollback';

export interface PluginRequest {
  readonly id: string;
  readonly operation: PluginOperation;
  /** Relative to the mount. The path of a `list` ends with a slash. */
  readonly path: string;
  /** The body or query. For `renew` and `revoke`, Vault passes the data of the response that had the secret. */
  readonly data: JsonObject;
  /** `path` ends with a slash, as in `auth/people/`. */
  readonly mount: { readonly path: string; readonly type: string; readonly accessor: string };
  /** Absent if the request has no token. The plugin never sees the token itself. */
  readonly caller?: PluginCaller | undefined;
  readonly connection?: PluginConnection | undefined;
  /** Only the headers that the mount passes through, with canonical names such as `Authorization`. */
  readonly headers?: { readonly [name: string]: readonly string[] } | undefined;
  readonly secret?: (PluginSecret & IssuedLease & { readonly leaseId: string }) | undefined;
  readonly auth?: (PluginAuth & IssuedLease) | undefined;
}

export interface PluginCaller {
  readonly displayName: string;
  readonly entityId: string;
  /** Empty for a batch token. */
  readonly tokenAccessor: string;
  /** Identifies the token within the mount, like Vault's salted token. A plugin may show it to other clients. */
  readonly tokenDigest: string;
}

export interface PluginConnection {
  /** An IP address without a port. */
  readonly remoteAddress: string;
  /** The client's DER certificates, leaf first. Absent without TLS. */
  readonly peerCertificates?: readonly Uint8Array[] | undefined;
}

export interface IssuedLease {
  readonly issuedMs: number;
  /** The extension that a renewal asks for, or 0. */
  readonly incrementSeconds: number;
}

/** A TTL of 0 means the mount's value. */
export interface PluginLeaseOptions {
  readonly ttlSeconds: number;
  readonly maxTtlSeconds: number;
  readonly isRenewable: boolean;
  /** The plugin's own state, which it needs back to renew or revoke. It may contain secrets. */
  readonly internalData: JsonObject;
}

/** A credential that needs a lease. */
export type PluginSecret = PluginLeaseOptions;

/** The result of a login. Only its shape is validated: the node must still refuse `root` and parse the CIDRs. */
export interface PluginAuth extends PluginLeaseOptions {
  readonly displayName: string;
  readonly policies: readonly string[];
  readonly hasNoDefaultPolicy: boolean;
  readonly metadata: StringMap;
  readonly periodSeconds: number;
  readonly explicitMaxTtlSeconds: number;
  /** 0 means unlimited. */
  readonly numUses: number;
  readonly boundCidrs: readonly string[];
  readonly tokenType: 'default' | 'service' | 'batch';
  readonly alias: PluginAlias | undefined;
  readonly groupAliases: readonly PluginAlias[];
}

export interface PluginAlias {
  readonly name: string;
  readonly metadata: StringMap;
  readonly customMetadata: StringMap;
}

/** `empty` is Vault's nil response: 404 for a read or list, otherwise 204. */
export type PluginResult = PluginResponse | PluginError | { readonly kind: 'empty' };

export interface PluginResponse {
  readonly kind: 'response';
  /** Numbers keep their text, as in `parseExactJson`. The root `help` has `help` (text) and `openapi` (a document). */
  readonly data: JsonObject | undefined;
  readonly warnings: readonly string[];
  readonly secret: PluginSecret | undefined;
  readonly auth: PluginAuth | undefined;
  /** Set if the plugin chose the HTTP response itself. `data` is then undefined. The content type is untrusted. */
  readonly raw: { readonly status: number; readonly contentType: string; readonly body: Uint8Array } | undefined;
  /** Response headers that the plugin asks for, with valid names and values. The mount decides which are allowed. */
  readonly headers: { readonly [name: string]: readonly string[] };
  /** The TTL with which the plugin wants the response to be wrapped, or 0. */
  readonly wrapTtlSeconds: number;
}

/** An error that the plugin returned. The message is for the caller. It may quote a secret, so do not log it. */
export interface PluginError {
  readonly kind: 'error';
  /** Vault's HTTP status for this error, from 400 to 599. */
  readonly status: number;
  readonly message: string;
  /**
   * `unsupported` is the normal answer to `rollback` or `alias-lookahead` from a plugin that has none.
   * `invalid-credentials` counts towards a lockout. `unrecoverable` means that retrying a revocation cannot help.
   */
  readonly reason: 'unsupported' | 'invalid-credentials' | 'unrecoverable' | 'other';
}

export type ExistenceResult = { readonly kind: 'exists' | 'absent' | 'unchecked' } | PluginError;
