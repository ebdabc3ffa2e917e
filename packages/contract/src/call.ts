import type { PasswordPolicy } from './generate-password.ts';
import type { MountId, NamespaceId, TimeMs } from './ids.ts';
import type { ClusterView } from './cluster-view.ts';
import type { DelegationClient, ParentFact } from './delegation.ts';
import type { PluginFile } from './plugin-file.ts';
import type { JsonObject } from './base/json.ts';
import type { LockoutSettings } from './lockout.ts';
import type { NodeEnvironment } from './base/node-environment.ts';
import type { RequestNetworkOrigin } from './network-origin.ts';
import type { OutboundNetwork } from './outbound-network.ts';
import type { OutboundRequest } from './outbound-request.ts';
import type { Secret } from './secret.ts';
import type { ReadableState } from './state.ts';
import type { TokenKind } from './token-settings.ts';
import type { LoginRoleAndUser } from './login-failure.ts';
import type { NamespaceView } from './namespace-view.ts';
import type { ImpliedRequest } from './implied-request.ts';
import type { Caller } from './caller.ts';

/** The context passed to a handler: state, time, randomness, the caller and access to external systems. */
export interface Call {
  readonly state: ReadableState;
  /** The current time for this request, taken from the Raft leader's clock. */
  readonly now: TimeMs;
  /**
   * How much later the true time may be. An engine that checks or sets a credential's expiry itself must use
   * `clock-step.ts`.
   */
  readonly clockStepMs: number;
  readonly random: (size: number) => Buffer;
  readonly mount: MountView;
  /** The mount's namespace. The mount's full API path is `namespace.path + mount.path`. */
  readonly namespace: NamespaceView;
  readonly cluster: ClusterView & LoginRetirer;
  readonly delegation: DelegationClient;
  readonly caller: Caller | undefined;
  /** The token that the caller sent. Used by endpoints that include the token in their response. */
  readonly presentedToken: Secret | undefined;
  /**
   * The version of the fact format that the cluster currently writes. A handler must not use fact types or fields
   * introduced in a later version.
   */
  readonly factVersion: number;
  /**
   * If this request is a retry with the same idempotency key, holds the `apply` results of the earlier attempt. The
   * handler must revoke that attempt's credential and issue a new one. Set only for routes with `onRepeat:
   * 'supersede'`.
   */
  readonly supersedes: readonly (JsonObject | undefined)[] | undefined;
  /** The request's origin. Undefined for internal calls, such as lease expiry or scheduled work. */
  readonly from: RequestNetworkOrigin | undefined;
  /**
   * Records the role or user that is logging in, so that operators can see it if the login fails. Later calls add to
   * earlier ones.
   */
  readonly noteLogin: (subject: LoginRoleAndUser) => void;
  /** The raw request body, for routes that accept non-JSON bodies. */
  readonly body: Uint8Array | undefined;
  /** The lease created for this request. Set only inside the `Decision.effect` callback. */
  readonly lease: { readonly id: string; readonly expiresMs: TimeMs } | undefined;
  /**
   * Aborts when the client disconnects. Pass it to every external call. In a route's handler it may not abort at the
   * request's deadline, so each wait also needs a timeout.
   */
  readonly signal: AbortSignal;
  /** When the request or job times out, in milliseconds on the `performance.now()` clock. */
  readonly deadline: number;
  /** Opens connections to the addresses that the mount's namespace may use. */
  readonly network: OutboundNetwork;
  /** Makes an outbound HTTP request through `network`. Rejects with `unavailable` if there is no response. */
  readonly fetch: (url: string, request?: OutboundRequest) => Promise<Response>;
  /** Returns this node's cached resource `name` for the mount, creating it with `make` if needed. */
  readonly keep: <T extends CachedMountResource>(name: string, make: () => T) => T;
  /** Returns a policy from `sys/policies/password`. Throws `not-found` if it doesn't exist. */
  readonly passwordPolicy: (name: string) => PasswordPolicy;
  /** The node's settings and identity. Undefined outside the root namespace; see `requireNodeEnvironment`. */
  readonly environment: NodeEnvironment | undefined;
  /**
   * The database plugins that the namespace may use, or `all` for a revocation.
   * Returns the same array until they change.
   */
  readonly databasePlugins: (selection?: 'all') => readonly PluginFile[];
  /**
   * Logs that a plugin failed to start or crashed. It may be called after the request. `reason` must contain no secret.
   */
  readonly logPluginFailure: (plugin: string, reason: string) => void;
  /**
   * Runs CPU-intensive work in a worker thread. The worker imports `module` and calls its `exportName` function with
   * `argument`, which must be structured-cloneable.
   */
  readonly offload: <R>(work: {
    readonly module: URL;
    readonly exportName: string;
    readonly argument: unknown;
    /**
     * True if the work can take seconds. A node runs slow tasks one at a time, and schedules them fairly across client
     * tokens.
     */
    readonly isSlow?: boolean;
    /** True if the work takes milliseconds. Short tasks have their own workers, so they never wait for longer tasks. */
    readonly isShort?: boolean;
    /**
     * Runs the work in a separate process with memory and time limits. Use this for user-supplied programs. Exceeding a
     * limit throws `invalid-input`.
     */
    readonly isIsolated?: boolean;
  }) => Promise<R>;
  /** Set if the route has `Route.authorizedAs`. Adds an implied request, or throws `denied`. */
  readonly authorize?: (request: ImpliedRequest) => void;
  /** Set in a request worker. Only `defineMainThreadTask` uses it. */
  readonly relayTask?: ((taskName: string, argument: unknown) => Promise<unknown>) | undefined;
}

/** The member of `Call.cluster` that needs the call itself. */
export interface LoginRetirer {
  /**
   * Returns the `Decision.parentFacts` that end what a user has obtained so far and what has no origin to check: her
   * SVIDs with the logins that present them, and the orphans and batch tokens of 0.1.0-rc.3.
   */
  readonly retireLogins: (call: Call, name: string) => readonly ParentFact[];
}

/** The read-only settings of the mount that an engine runs in. */
export interface MountView {
  readonly id: MountId;
  readonly namespace: NamespaceId;
  /** Mount path with a trailing slash, such as `pki/`. */
  readonly path: string;
  /** Identifies the mount to users and in identity aliases: `kubernetes_1f2e3d4c`. */
  readonly accessor: string;
  readonly options: { readonly [key: string]: string };
  readonly defaultLeaseTtlSeconds: number;
  readonly maxLeaseTtlSeconds: number;
  /** User lockout settings of an auth mount. The defaults are Vault's. */
  readonly lockout?: LockoutSettings;
  /**
   * The mount's token type setting. `service` and `batch` apply to every role; otherwise a role may choose its own
   * type.
   */
  readonly tokenKind?: TokenKind;
  /** Names of the fields that the audit log does not hash (`audit_non_hmac_request_keys` and `…_response_keys`). */
  readonly auditNonHmacKeys?: { readonly request: readonly string[]; readonly response: readonly string[] };
}

/**
 * An object that a node caches for a mount, such as a database connection. It must never hold the only copy of any
 * data.
 */
export type CachedMountResource = object & {
  /** Called when the mount is removed, or the node is sealed or closed. */
  readonly close?: () => void | Promise<void>;
  /** Returns the number of external systems to which calls are being refused, for a metric. */
  readonly countOpenCircuitBreakers?: () => number;
};
