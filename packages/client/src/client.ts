// The client interface and its guarantees. `openClient` implements it over gRPC, and `openHttpClient` over HTTP.
import type { EpochTracker } from './epoch-tracker.ts';

export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
export interface JsonObject {
  readonly [key: string]: Json | undefined;
}

export type Operation = 'read' | 'write' | 'patch' | 'delete' | 'list' | 'scan';

/** Result of a request. Cluster and network failures are returned as outcomes; only misuse of the client throws. */
export type Outcome<Data = JsonObject> = AppliedOutcome<Data> | RefusedOutcome | UnknownOutcome;

/** The request succeeded. An applied write is durable. */
export interface AppliedOutcome<Data = JsonObject> {
  readonly kind: 'applied';
  /** Response data, or an empty object if there is none. */
  readonly data: Data;
  /** Vault's `auth` block, present after a login or token creation. */
  readonly auth?: JsonObject;
  /** The lease, if the response contains a leased secret. */
  readonly lease?: { readonly id: string; readonly durationSeconds: number; readonly isRenewable: boolean };
  /** Single-use token that retrieves the wrapped response from `sys/wrapping/unwrap`. */
  readonly wrapped?: { readonly token: string; readonly accessor: string; readonly ttlSeconds: number };
  /** Body of a non-JSON response, such as a CRL or PEM file. */
  readonly raw?: Uint8Array;
  readonly warnings?: readonly string[];
  /** Over HTTP, the entity tag of a KV secret or a service. `sys/revalidate` reports whether it is still current. */
  readonly etag?: string;
  /** Address of the responding node, as listed in `ClientOptions` or as learned. */
  readonly address: string;
}

/** The reason that a request failed. A newer server may return codes that this list lacks. */
export type ErrorCode =
  /** A field or a login credential is invalid. */
  | 'invalid-input'
  /** The current state does not allow the operation. */
  | 'failed-precondition'
  /** The token is missing or no longer valid, or no policy allows the request. */
  | 'denied'
  | 'not-found'
  | 'unsupported-operation'
  | 'unsupported-media-type'
  | 'too-large'
  | 'rate-limited'
  /** The cluster's state is older than a state that this caller has already seen. */
  | 'state-behind'
  /** The state is not the one that a conditional write has named. */
  | 'precondition-unmet'
  | 'not-initialized'
  /** An administrator has locked the namespace or one of its ancestors. */
  | 'namespace-locked'
  | 'sealed'
  | 'no-leader'
  /** Concurrent writes kept changing the state that the request depends on. */
  | 'contended'
  /** No node could be reached, or a system that the request depends on is down. */
  | 'unavailable'
  | 'disk-full'
  | 'corrupt'
  | 'deadline-exceeded'
  /** The request's `signal` aborted, or the gRPC client is closed. */
  | 'cancelled'
  | 'internal'
  | 'outcome-unknown';

/** Distinguishes failures that have the same code. A newer server may return subcodes that this list lacks. */
export type ErrorSubcode =
  /** `denied`: the path needs a token, and the request has none. */
  | 'missing-token'
  /** `denied`: the token is valid, but its policies do not allow the request. */
  | 'policy'
  /** `invalid-input`: the PKI role does not allow the key's type or size. */
  | 'key-not-allowed'
  | 'unknown-namespace'
  | 'unknown-pki-reference'
  /** `invalid-input`: ACME needs the `path` of the mount's `config/cluster`. */
  | 'missing-cluster-path'
  /** `rate-limited`: a rate limit quota refused the request before it started. */
  | 'rate-limit-quota'
  /** `unavailable`: the node shed the request. */
  | 'overloaded'
  /** `unavailable`: a credential's validity depends on a clock step that the cluster has not accepted. */
  | 'clock-step'
  /** `failed-precondition`: the request would change another system, which waits for `lockstep lease resume`. */
  | 'paused'
  /** `failed-precondition`: the lead of another team has invited the person, so `invited_by` must name that team. */
  | 'needs-invited-by'
  /** `failed-precondition`: `auth_mount` must say at which mount the person logs in. */
  | 'needs-auth-mount'
  /** `precondition-unmet`: the result of a read that the write names has changed. */
  | 'stale'
  /** `precondition-unmet`: the write only creates, and its object exists. */
  | 'exists'
  /** `unavailable`: the client could not connect for its last attempt. */
  | 'not-sent';

/** The request failed and is guaranteed to have had no effect. */
export interface RefusedOutcome {
  readonly kind: 'refused';
  readonly code: ErrorCode;
  readonly subcode?: ErrorSubcode;
  /** Describes the failure to a person. The text may change, so branch on `code` and `subcode`. */
  readonly message: string;
  /** The request field that failed validation, if any. */
  readonly field?: string;
  /** Time after which the request may succeed, if the node reported one. */
  readonly retryAfterMs?: number;
}

/** The write may have been applied, or may still be applied. Read the state before retrying. */
export interface UnknownOutcome {
  readonly kind: 'unknown';
  readonly message: string;
}

/** Per-request options of the generated RPC methods, such as `client.kv.get`. */
export interface CallOptions {
  /** Cancels the request. The outcome is then `refused` with the code `cancelled`, or `unknown` if a write was sent. */
  readonly signal?: AbortSignal | undefined;
  /** Total time limit for the request, including retries. */
  readonly deadlineMs?: number;
  /**
   * Key that lets the caller retry the write safely. By default, one is generated unless `idempotencyKeys` is `none`.
   * Set it for a read that creates a lease, such as `database/creds/ROLE`, so that a retry revokes the first lease.
   */
  readonly idempotencyKey?: string;
  /**
   * Overrides the client's `idempotencyKeys` setting. Pass `none` when requesting a credential that is not stored, such
   * as a batch token or a certificate of a `no_store` role. Otherwise the node refuses the idempotency key, and the
   * client needs a second round trip to repeat the write without it.
   */
  readonly idempotencyKeys?: 'each-write' | 'none';
  /** Overrides the client's token. */
  readonly token?: string;
  /** Overrides the client's namespace. */
  readonly namespace?: string;
}

export interface RequestOptions extends CallOptions {
  /** Wraps the response in a single-use token with this TTL. */
  readonly wrapSeconds?: number;
  /**
   * If true, the request waits at a busy node instead of trying the others, for 55 seconds unless `deadlineMs` is set.
   * The client asks the node for heartbeats, and leaves it if they stop. A write without an idempotency key is then
   * `unknown`. If the node sheds the request, the client usually stays there, and the caller obeys `retryAfterMs`.
   *
   * Heartbeats need HTTP and batches. Without them, a slow request is repeated with a growing time limit.
   */
  readonly mayQueue?: boolean | undefined;
}

/**
 * Options of an event subscription. After the first message, the client resumes on another node whenever the stream
 * breaks. A permanent error, or a failure before the first message, is thrown as a `RequestError`.
 */
export interface SubscribeOptions {
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** Time limit for the first message. */
  readonly deadlineMs?: number;
  /** Overrides the client's token. */
  readonly token?: string;
  /** Overrides the client's namespace. */
  readonly namespace?: string;
}

export interface CertificateRequest {
  /** Mount path of the PKI engine. Defaults to `pki`. */
  readonly mount?: string;
  readonly role: string;
  readonly common_name: string;
  readonly alt_names?: string;
  readonly ip_sans?: readonly string[];
  readonly uri_sans?: readonly string[];
  readonly ttl?: string;
}

export interface IssuedCertificate {
  readonly certificate: string;
  readonly issuing_ca: string;
  readonly ca_chain: readonly string[];
  readonly private_key: string;
  readonly private_key_type: string;
  readonly serial_number: string;
  /** Expiration time, in seconds since the Unix epoch. */
  readonly expiration: number;
}

export interface Client {
  /**
   * Calls any API route.
   *
   * @param path - API path without the `/v1/` prefix.
   * @param data - Request fields.
   * @example
   * await client.request('write', 'secret/data/app', { data: { password } });
   */
  readonly request: (
    operation: Operation,
    path: string,
    data?: JsonObject,
    options?: RequestOptions,
  ) => Promise<Outcome>;
  /** Issues a certificate and private key from a PKI role. Concurrent calls are combined: see `ClientOptions.batch`. */
  readonly issueCertificate: (
    request: CertificateRequest,
    options?: CallOptions,
  ) => Promise<Outcome<IssuedCertificate>>;
  readonly close: () => void;
}

/**
 * Connection and retry settings.
 *
 * The client uses the node that responded last, and moves to another if that node fails or does not respond.
 * It retries only requests that had no effect, reads, and writes with an idempotency key. Retries are bounded by
 * `attemptsMax` and the deadline.
 *
 * An overloaded node responds with `unavailable`. The client then tries the other nodes, and waits for one to two times
 * `Retry-After` before the next round. Such retries share a budget of 100, and ten successful requests earn one more.
 */
export interface ClientOptions {
  /**
   * One or more node addresses: `host:port`, or `http://host:port` to disable TLS.
   * A name may have several IP addresses.
   */
  readonly addresses: readonly string[];
  /**
   * Addresses of the nodes in other regions. The client uses them after all of `addresses` have failed. While it sends
   * requests, it then probes one of `addresses` every 15 to 30 seconds, and returns as soon as one serves.
   */
  readonly fallbackAddresses?: readonly string[];
  /**
   * By default, a client with `caPem` or `caFile` learns the members' addresses over TLS, and uses them while the
   * configured ones fail. Set it to false if all requests must go to the configured addresses, such as that of a load
   * balancer.
   */
  readonly learnMembers?: boolean | undefined;
  /**
   * Keeps the learned addresses across restarts: store the text that `onChange` receives, and pass it as `saved`. The
   * text holds no secret, but protect it like `addresses`. It is ignored if it is malformed or the addresses differ.
   * `onChange` must not throw.
   */
  readonly memberStore?: { readonly saved: string; readonly onChange: (text: string) => void };
  /**
   * The epochs that the client has seen. After one response from a promoted region, it treats the old primary as
   * unavailable. By default, each client has its own tracker in memory.
   */
  readonly epochs?: EpochTracker;
  /** PEM certificate of the CA that signed the nodes' certificates. Takes precedence over `caFile`. */
  readonly caPem?: string;
  /** A PEM file, or a folder of them. The HTTP client reads it again whenever it connects. */
  readonly caFile?: string;
  /** PEM client certificate, followed by any intermediates, for certificate login. Requires `keyPem`. */
  readonly certPem?: string;
  /** PEM private key of `certPem`. */
  readonly keyPem?: string;
  readonly token?: string;
  /** Full path of the namespace for all requests, such as `shop/staging`. Defaults to the root namespace. */
  readonly namespace?: string;
  /** Time limit per request, including retries. Defaults to 10 seconds. */
  readonly deadlineMs?: number;
  /** Maximum attempts per request across all addresses. Defaults to 16. */
  readonly attemptsMax?: number;
  /**
   * If set, the HTTP client waits before it connects again to a node that it could not reach: about a second at first,
   * and at most this long. Meanwhile requests skip that node, or fail.
   * Set it in long-running processes of a large fleet.
   */
  readonly connectBackoffMsMax?: number;
  /**
   * With `each-write` (the default), every write has an idempotency key and is retried if its response is lost. With
   * `none`, a lost response yields `unknown`.
   */
  readonly idempotencyKeys?: 'each-write' | 'none';
  /**
   * By default, calls that start in the same event loop turn are sent in one batch, and a lone call is sent by itself.
   * Each call keeps its own token, deadline, retries and outcome. Calls for certificates of one role are also combined
   * into one request, if they have the same options. `false` turns both off.
   *
   * With `delayMs`, the client collects calls for that many milliseconds, and sends a node one batch at a time, so that
   * it needs one connection. The next batch also starts if the last has returned no result for half of an attempt's
   * timeout, or for 250 ms if only HTTP requests about leases remain.
   * Over HTTP, an overloaded node queues the calls instead of shedding them.
   */
  readonly batch?: false | { readonly delayMs: number };
}
