import type { PasswordTest } from './external-passwords.ts';
import type { RestoreRule } from './restore-rule.ts';
import type { PasswordPolicy } from './generate-password.ts';
import type { Fields, FieldValues } from './fields.ts';
import type { FormHints } from './form-hints.ts';
import type { TemplateIdentity } from './identity-template.ts';
import type { LogIndex, MountId, NamespaceId, TimeMs } from './ids.ts';
import type { ClusterView } from './cluster-view.ts';
import type { DelegationClient } from './delegation.ts';
import { type DecisionEncoder, encodeDecision } from './encode-decision.ts';
import type { LockstepError } from './errors.ts';
import { oldestFactVersion } from './fact-version.ts';
import type { EngineEvent } from './engine-event.ts';
import type { PluginFile } from './plugin-file.ts';
import type { JsonObject } from './base/json.ts';
import type { LockoutSettings } from './lockout.ts';
import type { NodeEnvironment } from './base/node-environment.ts';
import type { RequestNetworkOrigin } from './network-origin.ts';
import type { OutboundNetwork } from './outbound-network.ts';
import type { MfaRequirement } from './login-mfa.ts';
import type { OutboundRequest } from './outbound-request.ts';
import { findTimerRule } from './scheduled-job.ts';
import type { Secret } from './secret.ts';
import { listSecretFieldNames, type SecretDeclarations } from './secret-fields.ts';
import type { ReadableState, WritableState } from './state.ts';
import type { TokenKind, TokenSettings } from './token-settings.ts';
import type { UndeclaredVaultFieldRule } from './vault-fields.ts';
import type { Codec } from './base/wire.ts';
import type { LoginRoleAndUser } from './login-failure.ts';
import type { NamespaceView } from './namespace-view.ts';
import { hasKeyFact, isRestrictingWrite, type StandbyRules } from './standby-rules.ts';
import type { BuiltInAction, BuiltInRouteMembers } from './built-in.ts';
import type { Link } from './provenance.generated.ts';
import { type RouteDeclaration, type RouteFactory, withShorthands } from './inventory.ts';
import type { Validator } from './secret-revision.ts';
import type { AuditedDelivery } from './implied-login.ts';
import type { ImpliedRequest } from './implied-request.ts';
import type { DecisionLoginMembers, DecisionTrackingMembers, DecisionTransactionMembers } from './decision-members.ts';
import type {
  EngineConcurrencyMembers,
  EngineCredentialMembers,
  EngineCrossMountMembers,
  EngineLoginMembers,
  EngineReportingMembers,
  EngineTimerMembers,
} from './engine-members.ts';
import type {
  RouteAuditMembers,
  RouteAuthorizationMembers,
  RouteLoadMembers,
  RouteProtocolMembers,
  StoredSecrets,
} from './route-members.ts';

/**
 * Whether an engine is a secrets engine or an auth method. A secrets engine and an auth method may share a type name.
 */
export type EngineClass = 'secret' | 'auth';

/** The type of an API request. HTTP POST and PUT both map to `write`. `scan` is a recursive `list`. */
export type Operation = 'read' | 'write' | 'patch' | 'delete' | 'list' | 'scan';
/** A permission that an ACL policy can grant on a path. */
export type Capability = 'create' | 'read' | 'update' | 'patch' | 'delete' | 'list' | 'scan' | 'subscribe' | 'sudo';

/**
 * A precondition on stored state, checked when the transaction is applied. If it fails, the transaction has no effect
 * and the handler runs again.
 */
export type Expectation =
  /** With `mountEntry`, `key` is the mount table, whose other entries may change. See `expectMountUnchanged`. */
  | { readonly kind: 'unchanged'; readonly key: string; readonly version: number; readonly mountEntry?: string }
  | { readonly kind: 'absent'; readonly key: string }
  /** The counter at `key` (see counter.ts) is below `limit`. */
  | { readonly kind: 'below'; readonly key: string; readonly limit: number };

/** The response. Without `data`, `raw` or `auth` it is empty (HTTP 204). */
export interface Reply {
  readonly data?: JsonObject;
  /** A body without Vault's envelope (a CRL, a PEM file). If `data` is set too, the audit log records that instead. */
  readonly raw?: { readonly contentType: string; readonly body: Uint8Array };
  readonly auth?: AuthReply;
  readonly warnings?: readonly string[];
  /** Set by the server if the handler requested a lease. */
  readonly lease?: { readonly id: string; readonly ttlSeconds: number; readonly isRenewable: boolean };
  /** A custom HTTP status and headers, for protocols such as ACME. gRPC callers don't see them. */
  readonly http?: { readonly status: number; readonly headers: { readonly [name: string]: string } };
  /**
   * The wrapping token of a wrapped response (Vault's `wrap_info`). If this is set, the client receives no other field.
   */
  readonly wrapped?: {
    readonly token: string;
    readonly accessor: string;
    readonly ttlSeconds: number;
    readonly createdMs: number;
    readonly path: string;
    /** The accessor of the wrapped token or other credential, if the response contains one. */
    readonly wrappedAccessor?: string;
  };
  /** The accessor of a credential in `data`, such as a secret ID. A wrapped response shows it as `wrapped_accessor`. */
  readonly credentialAccessor?: string;
  /** How long a client may cache an unleased value. Returned as `lease_duration` with an empty `lease_id`. */
  readonly refreshSeconds?: number;
  /** The HTTP entity tag of what was read (RFC 9110, section 8.8.3). Set it in a route that has `revalidate`. */
  readonly etag?: string;
  /** What the audit line has instead of a delivery's `data`, or of `warnings`. The client does not receive it. */
  readonly audited?:
    | { readonly data: JsonObject; readonly deliveries: readonly AuditedDelivery[] }
    | { readonly warnings: readonly string[] }
    | undefined;
}

/** The response to a login or token request, in the shape of Vault's `auth` object. */
export interface AuthReply {
  readonly clientToken: string;
  readonly accessor: string;
  readonly policies: readonly string[];
  readonly metadata: { readonly [key: string]: string };
  readonly leaseDurationSeconds: number;
  readonly isRenewable: boolean;
  readonly isOrphan: boolean;
  readonly tokenType: 'service' | 'batch';
  readonly numUses: number;
  readonly entityId?: string;
  /** The subset of `policies` attached to the token itself. Defaults to all of them. */
  readonly tokenPolicies?: readonly string[];
  readonly identityPolicies?: readonly string[];
  /** For the audit log: the token's display name, its role and user, and whether its login created the entity. */
  readonly displayName?: string;
  readonly login?: LoginRoleAndUser;
  readonly isEntityNew?: boolean;
  /** Set if the login awaits a second factor. No token was issued, and the other fields are empty. */
  readonly mfaRequirement?: MfaRequirement;
}

/**
 * A handler's result: the facts to record, and the reply to send once they are applied. Most handlers return only
 * `facts` and `reply`. The interfaces that this one extends hold the optional members for special cases.
 */
export interface Decision<Fact>
  extends DecisionLoginMembers<Fact>,
    DecisionTransactionMembers,
    DecisionTrackingMembers {
  readonly facts?: readonly Fact[];
  /**
   * The reply, or a function that builds the reply from the `apply` result of each fact. The function must return
   * `results[0]` unchanged as `data`, because an idempotent retry is answered with `results[0]`.
   */
  readonly reply: Reply | ((results: readonly (JsonObject | undefined)[]) => Reply);
  /** Events sent to subscribers once the facts are applied; see `withEventOnSuccess`. */
  readonly events?: readonly EngineEvent[];
  /**
   * True if the reply contains a secret that is not written to the Raft log. The reply cannot be replayed, so a retry
   * with the same idempotency key is rejected.
   */
  readonly isSecret?: boolean;
  /** Requests a lease. The server creates it and adds it to the reply. */
  readonly lease?: LeaseGrant;
  /**
   * Callback that changes an external system, for example by creating a database user. It runs at most once, after the
   * facts and the lease (`call.lease`) are committed. The facts that it returns are committed too, and its reply goes
   * to the client. If it throws, the lease ends immediately.
   */
  readonly effect?: (call: Call) => Promise<EffectDecision<Fact>>;
  /** An error to return after the facts are recorded, such as a failed login that counts toward a lockout. */
  readonly refusal?: LockstepError;
}

/** The result of {@link Decision.effect}. */
export interface EffectDecision<Fact> extends Decision<Fact> {
  /**
   * Deletes the request's lease with the facts, without a revocation. Set it together with `refusal`, and only if it is
   * certain that the external system has not changed.
   */
  readonly cancelsLease?: true;
}

/** The terms of a lease that a handler requests for a credential. */
export interface LeaseGrant {
  /** Requested TTL; 0 uses the mount's default. */
  readonly ttlSeconds: number;
  /** The maximum lifetime, including renewals; 0 uses the mount's maximum. */
  readonly maxTtlSeconds: number;
  readonly isRenewable: boolean;
  /** The data that `renew` and `revoke` need to identify the credential. Stored encrypted. */
  readonly payload: Uint8Array;
}

/** The result of a successful login. */
export interface LoginGrant {
  /** The client's permanent name in this auth method, used to find its entity. Undefined if it has none. */
  readonly alias:
    | {
        readonly name: string;
        readonly metadata: { readonly [key: string]: string };
        /** Aliases are found ignoring case. If true, the login fails instead of using an alias that differs in case. */
        readonly isCaseSensitive?: boolean;
        /** True if the name changes whenever the client renews its credential, as a fingerprint does. */
        readonly isEphemeral?: boolean;
        /** The log time of the token's link to this name. The server sets it; see `findEarliestLinkTimeMs`. */
        readonly linkTimeMs?: number;
      }
    | undefined;
  /** The accessor of the presented AppRole secret ID, if it can be used again. The access inventory records it. */
  readonly credentialAccessor?: string | undefined;
  /** The verified claims of a presented JWT. The server checks the event of a service's job in them. */
  readonly claims?: JsonObject;
  /** The client's group names, according to this auth method. */
  readonly groups: readonly string[];
  /**
   * Allows logging in from an address outside `tokenSettings.boundCidrs`.
   * The issued token can still be used only from within those CIDR blocks.
   */
  readonly allowsAnyLoginAddress?: boolean;
  readonly displayName: string;
  /** Metadata that appears in token lookups and the audit log. */
  readonly metadata: { readonly [key: string]: string };
  readonly tokenSettings: TokenSettings;
  /** False issues a token that cannot be renewed. A login that awaits MFA loses this, so `renew` must also refuse. */
  readonly isRenewable?: boolean;
  /** The longest extension that one renewal may grant, whatever the client requests. */
  readonly renewalSecondsMax?: number;
  /** Opaque data passed to the engine's `renew` and `loginSource`. Includes at least the role used to log in. */
  readonly payload: Uint8Array;
  /** The role that the token records. Defaults to the role, or else the user, that was passed to `Call.noteLogin`. */
  readonly role?: string;
  /** The links of a credential that the auth method stores. The server adds those of a presented JWT or certificate. */
  readonly provenance?: readonly Link[] | undefined;
  /**
   * The DER certificates above the client's in the verified path, with the trust anchor.
   * The login inherits their links. The default is all that the client sent.
   */
  readonly issuers?: readonly Uint8Array[] | undefined;
}

/** A lease or login token, as passed to the engine that issued it. */
export interface IssuedLeaseOrToken {
  readonly payload: Uint8Array;
  readonly issuedMs: TimeMs;
  /** Expiry time in milliseconds since the Unix epoch; 0 means no expiry. */
  readonly expiresMs: number;
}

/** The authenticated caller. */
export interface Caller {
  /** The token's id in the state (never the token itself). */
  readonly tokenId: string;
  readonly accessor: string;
  /** False for a batch token, which has no stored record to attach data to. */
  readonly hasRecord: boolean;
  readonly displayName: string;
  readonly policies: readonly string[];
  readonly isRoot: boolean;
  /**
   * Whether the caller has the `sudo` capability on the requested path. Some routes use it to permit privileged
   * options.
   */
  readonly hasSudo: boolean;
  /** True if the token, and so its policies and entity, belong to another namespace than the request. */
  readonly isFromOtherNamespace?: boolean;
  /** The highest ancestor of the request's namespace in which the caller may contain principals, if any. */
  readonly operatorNamespace?: NamespaceId | undefined;
  /** The caller's entity id, or empty if the token has no entity. */
  readonly entityId: string;
  /** The MFA constraints that the entity's login satisfied, for `ClusterView.satisfiesMfa`. */
  readonly satisfiedMfa: readonly string[];
  /**
   * The caller's identity, for templates in roles. If it changes during the request, the handler runs again.
   * Empty for a caller from another namespace, whose names could equal those of this namespace's entities and groups.
   */
  readonly identity: TemplateIdentity;
  /**
   * The principals from which the token derives. The server copies them to a lease. Any
   * other credential must store `handOverLinks(call)`, or carry the result of `ClusterView.signProvenance`.
   */
  readonly provenance: readonly Link[];
  /**
   * Returns whether the caller has any capability on a path under `prefix`. Used to decide which mounts the caller may
   * see.
   */
  readonly hasAccessUnder: (prefix: string) => boolean;
  /** Returns the caller's capabilities on a path of the request's namespace. Used to decide what a message may name. */
  readonly listCapabilities?: ((path: string) => readonly string[]) | undefined;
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
  readonly cluster: ClusterView;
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
  /** Set if the route has {@link Route.authorizedAs}. Adds an implied request, or throws `denied`. */
  readonly authorize?: (request: ImpliedRequest) => void;
  /** Set in a request worker. Only `defineMainThreadTask` uses it. */
  readonly relayTask?: ((taskName: string, argument: unknown) => Promise<unknown>) | undefined;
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
 * An API endpoint of an engine. Create routes with {@link createRouteFactory}, which requires only `operation`, `path`,
 * `summary`, `fields` and `handle`. {@link RouteDeclaration} says what the route uses and exposes. The other interfaces
 * that this one extends hold the members for special cases.
 */
export interface Route<Fact>
  extends RouteDeclaration,
    RouteAuthorizationMembers,
    RouteProtocolMembers,
    RouteAuditMembers,
    RouteLoadMembers {
  readonly operation: Operation;
  /**
   * Path pattern relative to the mount, such as `issue/:role`. One parameter may have the form `:path*`, which matches
   * several segments. Each parameter must also be declared in `fields`.
   */
  readonly path: string;
  readonly summary: string;
  readonly fields: Fields;
  readonly handle: (call: Call, fields: never) => Decision<Fact> | Promise<Decision<Fact>>;
  /** Hints for the console's form. Only a write route has them. */
  readonly form?: FormHints | undefined;
  /**
   * Returns whether the target of a write already exists. If it does, the write requires the `update` capability;
   * otherwise `create`. Routes without this check always require `update`.
   */
  readonly exists: ((call: Call, fields: never) => boolean) | undefined;
  /** Also requires the `sudo` capability. */
  readonly needsSudo: boolean;
  /**
   * Requires no token, and spends no use of one. A route that needs a token but no capability sets `policyCheck`
   * instead.
   */
  readonly isPublic: boolean;
}

/**
 * - `revocation`: the route lists, looks up or revokes credentials. It serves tokens of namespaces above the lock, and
 *   only the policies of those namespaces apply.
 * - `unlock`: the route ignores the lock of the request's namespace, but not the locks of its ancestors.
 */
export type LockExemption = 'revocation' | 'unlock';

/** The declaration of a {@link Route}. Its `fields` determine the handler's input type. Flags default to false. */
export interface RouteDefinition<Fact, S extends Fields>
  extends Partial<
    Omit<Route<Fact>, 'authorizedAs' | 'exists' | 'findLoginRole' | 'revalidate' | 'storedSecrets' | 'handle'>
  > {
  readonly operation: Operation;
  readonly path: string;
  readonly summary: string;
  readonly fields: S;
  readonly authorizedAs?: (call: Call, fields: Partial<FieldValues<S>>) => ImpliedRequest;
  readonly exists?: (call: Call, fields: FieldValues<S>) => boolean;
  readonly findLoginRole?: (state: ReadableState, fields: Partial<FieldValues<S>>) => string;
  readonly revalidate?: (call: Call, fields: FieldValues<S>) => Validator;
  readonly storedSecrets?: (call: Call, fields: FieldValues<S>) => StoredSecrets;
  readonly handle: (call: Call, fields: FieldValues<S>) => Decision<Fact> | Promise<Decision<Fact>>;
}

/**
 * Returns a function that defines routes for an engine's fact type. Each handler's field types are inferred from its
 * route's `fields`.
 *
 * @example
 * const route = createRouteFactory<NoteFact>();
 * const writeNote = route.reviewed({
 *   operation: 'write',
 *   path: 'notes/:name',
 *   summary: 'Write a note',
 *   fields: {
 *     name: textField({ description: 'Name of the note', required: true }),
 *     body: textField({ description: 'Text of the note', default: '' }),
 *   },
 *   handle: (_call, { name, body }) => ({ facts: [{ type: 'noteWritten', name, body }], reply: {} }),
 * });
 */
export function createRouteFactory<Fact>(): RouteFactory<DefineRoute<Fact>> {
  return withShorthands<DefineRoute<Fact>>((exposes) => (definition) => ({
    operation: definition.operation,
    path: definition.path,
    aliasOf: definition.aliasOf,
    restrictedBy: definition.restrictedBy,
    versionedPatterns: definition.versionedPatterns,
    authorizedAs: definition.authorizedAs,
    isCombinable: definition.isCombinable,
    userData: definition.userData,
    provesCredential: definition.provesCredential,
    summary: definition.summary,
    fields: definition.fields,
    rejectsUnknownFields: definition.rejectsUnknownFields,
    form: definition.form,
    exists: definition.exists,
    findLoginRole: definition.findLoginRole,
    revalidate: definition.revalidate,
    storedSecrets: definition.storedSecrets,
    needsMainThread: definition.needsMainThread ?? false,
    needsSudo: definition.needsSudo ?? false,
    isPublic: definition.isPublic ?? false,
    policyCheck: definition.policyCheck ?? 'capability',
    onRepeat: definition.onRepeat ?? 'replay',
    takesBody: definition.takesBody ?? false,
    allowedWhenDiskFull: definition.allowedWhenDiskFull ?? definition.operation === 'delete',
    isPriority: definition.isPriority ?? false,
    isPathHint: definition.isPathHint ?? false,
    lockExemption: definition.lockExemption,
    exposes: definition.exposes ?? exposes,
    uses: definition.uses,
    issues: definition.issues,
    changes: definition.changes,
    handle: definition.handle,
  }));
}

type DefineRoute<Fact> = <S extends Fields>(definition: RouteDefinition<Fact, S>) => Route<Fact>;

/** Returns a route, followed by a copy of it at each of `paths`. See {@link Route.aliasOf}. */
export function withAliases<Fact>(route: Route<Fact>, ...paths: readonly string[]): readonly Route<Fact>[] {
  return [route, ...paths.map((path) => ({ ...route, path, aliasOf: route.aliasOf ?? route.path }))];
}

/** The index and timestamp of the Raft log entry that is being applied. */
export interface FactApplyContext {
  readonly index: LogIndex;
  /** The cluster time of the log entry. It decreases only if an operator sets the time back. */
  readonly timeMs: TimeMs;
  /** Version of the fact format that was active when this fact was written. */
  readonly factVersion: number;
}

/**
 * The definition of a secrets engine or auth method. Pass it to {@link defineEngine}.
 *
 * An engine that only stores data needs the members below and {@link SecretDeclarations}. Each other interface that
 * this one extends serves one purpose, such as leases or timers, and all of its members are optional.
 */
export interface EngineSpec<Fact>
  extends SecretDeclarations,
    EngineCredentialMembers<Fact>,
    EngineTimerMembers<Fact>,
    EngineLoginMembers<Fact>,
    EngineConcurrencyMembers,
    EngineReportingMembers,
    EngineCrossMountMembers<Fact> {
  /** Defaults to `secret`. */
  readonly class?: EngineClass;
  /** Engine type, such as `kv` or `pki`. It appears as `type` in `sys/mounts`. */
  readonly kind: string;
  /**
   * The fact format version that introduced this engine. Defaults to `oldestFactVersion`. The engine cannot be mounted
   * until `lockstep upgrade finish` activates that version, because older nodes cannot apply its facts.
   */
  readonly since?: number;
  readonly description: string;
  readonly facts: Codec<Fact>;
  readonly routes: readonly Route<Fact>[];
  /**
   * Applies one fact to the state. Must be deterministic, because every node runs it and must reach the same state. The
   * result is passed to the handler's `reply` function on the requesting node, and is stored for idempotent retries.
   */
  readonly apply: (state: WritableState, fact: Fact, at: FactApplyContext) => JsonObject | undefined;
  /**
   * Maps each path whose list operation shows data that a cluster file cannot recreate to a plural noun for that data,
   * as in `{ keys: 'private keys' }`. `lockstep apply --prune` keeps the resources below these paths, and a mount that
   * has any. It also keeps a mount whose configuration has a secret field. If an engine omits this, nothing in it is
   * pruned. Logins are never listed here, because removing one from a file must end its access.
   */
  readonly irreplaceableLists?: { readonly [path: string]: string } | undefined;
  /**
   * Keeps a restore from reviving the engine's ended credentials, and from undoing its revocations and password
   * changes. Every auth method needs it.
   */
  readonly restore?: RestoreRule<Call, Fact> | undefined;
  /** For an engine that rotates the passwords of another system's accounts, which a rollback can revert. */
  readonly listPasswordTests?: ((call: Call) => Promise<readonly PasswordTest<Call, Decision<Fact>>[]>) | undefined;
  /** Which writes wait for the standby region. */
  readonly standby?: StandbyRules<Fact>;
  /** How to treat fields of Vault's API that the routes do not declare. Any other unknown field causes a warning. */
  readonly vaultFields?: readonly UndeclaredVaultFieldRule[];
}

/** An engine as the server sees it. Its facts are encoded as bytes, so that all engines have one type. */
export interface Engine extends Omit<EngineSpec<Uint8Array>, 'facts'> {
  readonly class: EngineClass;
  readonly routes: readonly EngineRoute[];
  readonly due?: (call: Call, key: string) => Promise<EncodedDecision>;
  /** Decodes a fact for display. */
  readonly decodeFact: (bytes: Uint8Array) => unknown;
}

/** A route of an {@link Engine}. */
export interface EngineRoute extends Route<Uint8Array>, BuiltInRouteMembers {
  /** True if the response waits for the standby region. Derived from `EngineSpec.standby`. */
  readonly waitsForStandby?: boolean;
  readonly handle: (call: Call, fields: never) => Promise<EncodedDecision>;
}

/** A decision of an {@link Engine}. */
export interface EncodedDecision extends EffectDecision<Uint8Array> {
  readonly builtIn?: BuiltInAction;
  /** True if a fact is one of `StandbyRules.keyFacts`. */
  readonly hasKeyFact?: boolean;
}

/**
 * Creates a mountable engine from a typed definition.
 *
 * @returns An engine that encodes and decodes its facts with `spec.facts`.
 * @example
 * const notesEngine = defineEngine<NoteFact>({
 *   kind: 'notes',
 *   description: 'Stores notes',
 *   facts: createFactCodec({ noteWritten: [1, message({ name: text(1), body: text(2) })] }),
 *   routes: [writeNote],
 *   apply: (state, fact) => {
 *     state.put(`note/${fact.name}`, Buffer.from(fact.body));
 *     return undefined;
 *   },
 * });
 */
export function defineEngine<Fact>(spec: EngineSpec<Fact>): Engine {
  const { renew, revoke, due, handleDelegated, buildUnlockFact, credentials, timers = [], standby = {} } = spec;
  const { buildReportDeletions, restore, listPasswordTests } = spec;
  const encode: DecisionEncoder<Fact> = (call, decision, timer) => {
    const encoded = encodeDecision(decision, spec.facts, encode);
    if (!hasKeyFact(standby, decision.facts ?? [], call.state)) return encoded;
    if (timer === 'ca-rotation') return { ...encoded, hasKeyFact: true };
    return call.cluster.requireStandby().then(() => ({ ...encoded, hasKeyFact: true }));
  };
  const routeSecretFields = spec.routes.flatMap(({ fields }) => listSecretFieldNames(fields));
  return {
    class: spec.class ?? 'secret',
    kind: spec.kind,
    since: spec.since ?? oldestFactVersion,
    description: spec.description,
    dependsOnOptions: spec.dependsOnOptions ?? false,
    isWorkerSafe: spec.isWorkerSafe ?? false,
    workerSafeLogin: spec.workerSafeLogin,
    machineLogin: spec.machineLogin,
    loginSource: spec.loginSource,
    isSelfContained: spec.isSelfContained ?? spec.revoke === undefined,
    externalSystem: spec.externalSystem ?? (() => undefined),
    timers,
    gauges: spec.gauges ?? [],
    unsafeSettings: spec.unsafeSettings,
    plainAuditFields: spec.plainAuditFields ?? [],
    plainAuditRequestFields: spec.plainAuditRequestFields,
    findTrustBundle: spec.findTrustBundle,
    buildReportDeletions:
      buildReportDeletions &&
      (async (...selection) => (await buildReportDeletions(...selection)).map((fact) => spec.facts.encode(fact))),
    describeSvid: spec.describeSvid,
    acceptSvid: spec.acceptSvid,
    inventory: spec.inventory,
    findLeasedName: spec.findLeasedName,
    credentials: credentials && {
      ...credentials,
      revoke: async (call, keys) => encode(call, await credentials.revoke(call, keys)),
    },
    secretFields: [...new Set([...(spec.secretFields ?? []), ...routeSecretFields])],
    vaultFields: spec.vaultFields ?? [],
    standby,
    hasSecretBodies: spec.hasSecretBodies ?? false,
    irreplaceableLists: spec.irreplaceableLists,
    restore: restore && ((mount) => restore({ ...mount, record: (fact) => mount.record(spec.facts.encode(fact)) })),
    listPasswordTests:
      listPasswordTests &&
      (async (call) =>
        (await listPasswordTests(call)).map(({ rotate, ...test }) => ({
          ...test,
          rotate: rotate && (async (during) => encode(during, await rotate(during))),
        }))),
    routes: spec.routes.map((definition) => ({
      ...definition,
      waitsForStandby: isRestrictingWrite(standby, definition),
      handle: async (call: Call, fields: never) => {
        const decision = await definition.handle(call, fields);
        // The compiler does not reject an additional member in the result of a callback.
        if ('builtIn' in decision && !('isBuiltIn' in definition))
          throw new TypeError(`route "${definition.path}" set builtIn, but is not a built-in route`);
        return encode(call, decision);
      },
    })),
    decodeFact: spec.facts.decode,
    repeatsLostFact: (bytes, state) => spec.repeatsLostFact?.(spec.facts.decode(bytes), state) ?? false,
    apply: (state, bytes, at) => spec.apply(state, spec.facts.decode(bytes), at),
    ...(buildUnlockFact === undefined ? {} : { buildUnlockFact: (name) => spec.facts.encode(buildUnlockFact(name)) }),
    ...(renew === undefined ? {} : { renew: async (call, credential) => encode(call, await renew(call, credential)) }),
    ...(revoke && { revoke: async (call, credential) => encode(call, await revoke(call, credential)) }),
    ...(due && { due: async (call, key) => encode(call, await due(call, key), findTimerRule(timers, key)?.class) }),
    ...(handleDelegated === undefined
      ? {}
      : { handleDelegated: async (call, request, child) => encode(call, await handleDelegated(call, request, child)) }),
  };
}
