import type { ClusterTime } from './cluster-time.ts';
import type { ExternalKey } from './external-key.ts';
import type { StateRollback } from './rollback.ts';
import type { Link } from './provenance.generated.ts';
import type { ProvenanceBinding } from './provenance.ts';
import type { SecretConsumers } from './secret-consumers.ts';
import type { Secret } from './secret.ts';

/** Read-only cluster information that is available to an engine. */
export interface ClusterView {
  /**
   * Returns the cluster's HTTP base URL, without a trailing slash.
   * It is `sys/config/cluster-address`, or else one member's address.
   */
  readonly address: () => string;
  /**
   * Returns when a snapshot restore or disaster recovery last rolled the cluster's state back, or `neverRolledBack` if
   * none has.
   */
  readonly rollback: () => StateRollback;
  readonly time: () => ClusterTime;
  /**
   * Looks up an auth mount by accessor. The lookup adds no precondition, so a concurrent change to the mount does not
   * make the handler run again.
   */
  readonly loginMount: (
    accessor: string,
  ) => { readonly path: string; readonly kind: string; readonly isClosing?: boolean } | undefined;
  /**
   * Returns the SPIFFE bundle, as JSON, that the secrets mount at `mountPath` in the call's namespace holds for a trust
   * domain. The decision depends on the bundle being unchanged.
   */
  readonly findTrustBundle: (mountPath: string, trustDomain: string) => Promise<string | undefined>;
  /**
   * Signs links for a credential that is not stored. A login with the credential inherits them, if it has the result in
   * `provenanceClaim` or in the extension of `x509/provenance-extension.ts`.
   *
   * @returns Base64, or undefined in `tryEngine`.
   */
  readonly signProvenance: (links: readonly Link[], binding: ProvenanceBinding) => string | undefined;
  /** Returns the links in a JWT's claims, or none unless this cluster signed them for that JWT. */
  readonly readProvenance: (claims: unknown) => readonly Link[];
  /**
   * Returns a key of `sys/external-keys` in the call's namespace, without contacting its HSM or KMS. The decision
   * depends on the key and its grant being unchanged. An operator can point a reference at another key, so compare the
   * public key.
   *
   * @param reference - `CONFIG:KEY`.
   * @throws {LockstepError} `invalid-input` if the reference is malformed.
   *   `failed-precondition` if the key does not exist or is not granted to the call's mount.
   */
  readonly getExternalKey: (reference: string) => ExternalKey;
  /**
   * Reports whether a containment refuses one of the links. The server has already checked the caller's and a login's.
   */
  readonly isContained: (links: readonly Link[]) => boolean;
  /** See `SourceContext.isCertificateRevoked`. */
  readonly isCertificateRevoked: (der: Uint8Array) => boolean;
  /** Returns a description of the login from which a valid token derives, for a credential that outlasts the token. */
  readonly describeOrigin: (token: Secret | undefined) => Uint8Array;
  /** Reports whether the source of a login would now refuse it. `origin` is a result of `describeOrigin`. */
  readonly hasSourceEnded: (origin: Uint8Array) => boolean;
  /** Reports whether a login satisfies the current MFA enforcements of the call's namespace and its ancestors. */
  readonly satisfiesMfa: (login: EarlierLogin) => boolean;
  /**
   * Returns the links that an SVID of `role` inherits from the service which has its ID. Any other ID has none.
   *
   * @throws {LockstepError} `denied` if the service's owner no longer allows its place.
   */
  readonly listServiceLinks: (spiffeId: string, role: string) => readonly Link[];
  /** Returns the services that use a KV secret, if any. `path` is as in a definition, such as `secret/shop/orders`. */
  readonly findSecretConsumers: (path: string) => SecretConsumers | undefined;
  /** Returns the KV version 2 mount that contains a path, in the call's namespace or a descendant, for a warning. */
  readonly findVersionedMount: (path: string) => VersionedMount | undefined;
  /** Reports whether the call's namespace has a child namespace with this name, ignoring case. */
  readonly hasChildNamespace: (name: string) => boolean;
  /**
   * Returns whether `id` is an entity or a group of an ancestor of the call's namespace, or undefined if it is neither.
   */
  readonly findAncestorIdentity: (id: string) => 'entity' | 'group' | undefined;
  /**
   * Throws `failed-precondition` if a team's lead has invited an entity, and no administrator has confirmed who holds
   * it. Call it before giving an entity or a login name more access. The entity may be of an ancestor namespace.
   */
  readonly requireConfirmedLogin: (
    login: { readonly entityId: string } | { readonly mountAccessor: string; readonly name: string },
  ) => void;
  /**
   * Waits until the standby region has every committed write on disk. Returns at once in a cluster without one. Call it
   * after reading a stored password, and before setting that password in an external system.
   *
   * @throws {LockstepError} `failed-precondition` if the standby does not confirm in time, unless an operator waived
   *   that.
   */
  readonly requireStandby: () => Promise<void>;
  /**
   * Returns a warning if the standby region has failed to confirm a CA rotation of the call's mount, and otherwise
   * none.
   */
  readonly listStandbyWarnings: () => readonly string[];
  /** Returns why the timer `key` of the call's mount is late, or undefined if it is on schedule. */
  readonly findTimerDelay: (key: string) => string | undefined;
  /** Reports whether the call's namespace or an ancestor has the quota `max_requests_per_second`. */
  readonly hasRateQuota: () => boolean;
}

/** A KV version 2 mount, where a secret's name follows a prefix such as `data/`. */
export interface VersionedMount {
  /** Ends with a slash. */
  readonly mountPath: string;
  /** See `Route.versionedPatterns`. */
  readonly patterns: readonly string[];
}

/** The login from which a token or an OIDC grant derives. */
export interface EarlierLogin {
  readonly entityId: string;
  /** Accessor of the auth mount, or empty if it is unknown. */
  readonly loginAccessor: string;
  /** See `Caller.satisfiedMfa`. */
  readonly satisfiedMfa: readonly string[];
}
