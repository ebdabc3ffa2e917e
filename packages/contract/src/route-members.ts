// The members of `Route` (engine.ts) that few routes declare, grouped by purpose. Each has a default.
import type { JsonObject } from './base/json.ts';
import type { Call } from './call.ts';
import type { Reply } from './reply.ts';
import type { ImpliedRequest } from './implied-request.ts';
import type { Validator } from './secret-revision.ts';
import type { ReadableState } from './state.ts';
import type { UserDataLocation } from './secret-fields.ts';

/** The members of a `Route` that change which policy rules and namespace locks apply to it. */
export interface RouteAuthorizationMembers {
  /**
   * The path pattern of the route for which this route is another name. A policy's `deny` rules and constraints on any
   * name bind all of them. Grants do not carry over.
   */
  readonly aliasOf?: string | undefined;
  /**
   * Path patterns whose `deny` rules and constraints also bind this route, but not the reverse. Declare them on a batch
   * form, or on any route that can do the work of another. A parameter takes the request's values of the field with
   * that name, and a pattern with a missing value is skipped. A final slash also selects the rules for `PATH/*`.
   */
  readonly restrictedBy?: readonly string[] | undefined;
  /**
   * Set on the routes of KV version 2 to all paths of the mount, as a policy writes them, such as `data/*`. A `deny`
   * rule that matches none of them binds the route if it matches the path without its first segment.
   */
  readonly versionedPatterns?: readonly string[] | undefined;
  /**
   * Returns the request that the caller's policies must allow instead of this one. The rules of the route's own path
   * then only restrict it. If the request is invalid, `fields` has only the path parameters.
   */
  readonly authorizedAs?: ((call: Call, fields: never) => ImpliedRequest) | undefined;
  /**
   * How policies apply, unless the route is public. The token must be valid and spends a use in each case.
   * - `capability`, the default: a policy must allow the request.
   * - `deny-only`: the token must reach the namespace, and no rule may deny the path. The handler authorizes each
   *   object.
   * - `none`: no rule applies to the path.
   */
  readonly policyCheck: 'capability' | 'deny-only' | 'none';
  /** Why a locked namespace still serves the route. If undefined, the route returns 503 there. */
  readonly lockExemption: LockExemption | undefined;
}

/**
 * - `revocation`: the route lists, looks up or revokes credentials. It serves tokens of namespaces above the lock, and
 *   only the policies of those namespaces apply.
 * - `unlock`: the route ignores the lock of the request's namespace, but not the locks of its ancestors.
 */
export type LockExemption = 'revocation' | 'unlock';

/** The members of a `Route` that change which requests it accepts, and how a client repeats one. */
export interface RouteProtocolMembers {
  /**
   * Makes an undeclared field an error instead of a warning. Set it on a route that grants access, unless Vault has it.
   */
  readonly rejectsUnknownFields?: boolean | undefined;
  /** Receives the raw body (`call.body`) if the content type is not JSON. */
  readonly takesBody: boolean;
  /** How to handle a retry with the same idempotency key: return the first reply again, or replace the first secret. */
  readonly onRepeat: 'replay' | 'supersede';
  /**
   * Returns the `etag` and `revision` that a read would have now, or throws as the read would. It lets a client ask
   * `sys/revalidate` instead of repeating the read. The tag must not derive from a secret value.
   */
  readonly revalidate: ((call: Call, fields: never) => Validator) | undefined;
  /**
   * Returns what the target of a write holds in the fields that no read returns. `lockstep apply` compares a declared
   * value with it if the hash of the last declaration does not decide. The values never leave the node.
   */
  readonly storedSecrets?: ((call: Call, fields: never) => StoredSecrets) | undefined;
  /**
   * What a conditional write compares if it names a state that this read has returned. By default, that is the whole
   * reply of a list, or of a read whose path can also be changed. Any other read cannot be a precondition.
   * - `reply`: the whole reply. The handler must only read the state.
   * - A function: its result for the reply's data. Omit what changes with time or use.
   * - `none`: the read cannot be a precondition, for example because it issues a credential.
   */
  readonly comparedState?: 'reply' | 'none' | ((data: JsonObject) => unknown) | undefined;
  /**
   * Returns whether a write would change an existing object, for `If-None-Match`. Declare it if the body names the
   * object. Unlike `exists`, it does not affect the required capability.
   */
  readonly replacesObject?: ((call: Call, fields: never) => boolean) | undefined;
  /**
   * True if the route exists only to tell callers the correct path. Such routes are omitted from the API documentation.
   */
  readonly isPathHint: boolean;
}

/**
 * By field: the stored text, which is empty if the field has no value, or a function that reports whether the request's
 * value is the stored one. A field without an entry cannot be compared.
 */
export type StoredSecrets = { readonly [field: string]: string | (() => boolean | Promise<boolean>) | undefined };

/** The members of a `Route` that say how it is audited. */
export interface RouteAuditMembers {
  /**
   * The part of the response's data that a user has supplied as free-form JSON. The audit log hashes its numbers. An
   * engine with `hasSecretBodies` need not set this.
   */
  readonly userData?: UserDataLocation | undefined;
  /**
   * Set on a public route that succeeds only for a client with a credential, such as an invitation, or for which the
   * function returns true. Such a request goes to the main audit log. A route that replies with `auth` need not set it.
   */
  readonly provesCredential?: true | ((reply: Reply) => boolean) | undefined;
}

/** The members of a `Route` that say where it runs, and how it is served under load or a quota. */
export interface RouteLoadMembers {
  /** Excludes the route from its engine's `EngineSpec.isWorkerSafe`. */
  readonly needsMainThread: boolean;
  /**
   * Returns whether the server may run the handler for several bodies under one admission, and merge the decisions. The
   * handler must be fast, and the route's authorization must depend only on its path. See docs/reference/batches.md.
   */
  readonly isCombinable?: ((call: Call, pathParameters: { readonly [name: string]: string }) => boolean) | undefined;
  /**
   * True if an overloaded node serves the route first, to callers with a valid token. The request also runs if its
   * client has disconnected. Used for revocations, renewals and the operator's remedies.
   */
  readonly isPriority: boolean;
  /**
   * True if the route stays available when disks are almost full. Set it for revocations; deletes have it by default.
   */
  readonly allowedWhenDiskFull: boolean;
  /**
   * True if a reply can have `audited.pollContent`. The handler then runs before the request's audit line is written.
   * See `server/request/audit/repeated-polls.ts`.
   */
  readonly mayBePoll: boolean;
  /**
   * Returns the name of the role that a login request selects, or an empty string. Rate limit quotas with a `role` can
   * be set only on auth methods that have such a route. It runs before the login is verified. `fields` is empty if the
   * request is invalid. After an empty string, a verified login counts for the role that it passed to `noteLogin`.
   */
  readonly findLoginRole: ((state: ReadableState, fields: never) => string) | undefined;
}
