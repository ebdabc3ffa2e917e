// The JSON of the routes under `sys/access`. This module has only types, so that the CLI and the console can share it.
//
// A time is in RFC 3339 format. The time of a use can be up to an hour early. In a response, `namespace` is a path from
// the root namespace with a trailing slash, or empty for root, and each `path` is relative to the `namespace` next to
// it.

/** Selects the same range of each {@link Page} in a report. */
export type PageRequest = {
  readonly offset?: number;
  /** Defaults to 100. At most 1,000. */
  readonly limit?: number;
};

/** The fields that every report accepts. */
export type ReportRequest = PageRequest & {
  /**
   * The length of the period, such as `90d`. `0` selects the whole record, which is the default.
   * `unused` defaults to at most 90 days.
   */
  readonly since?: string;
};

/** A part of a list. Request the rest with `offset`. */
export type Page<T> = { readonly items: readonly T[]; readonly total: number };

/** The recorded uses on which a report is based. */
export type Evidence = {
  readonly period_start: string;
  readonly period_end: string;
  readonly record_start: string;
  /** The latest ranges of the period in which uses may be missing. The time before `record_start` is one of them. */
  readonly gaps: readonly { readonly start: string; readonly end: string; readonly reason: string }[];
  readonly gap_count: number;
  /** True if the period has no gap. */
  readonly is_complete: boolean;
};

/** The fields that every report has. */
export type Report = {
  readonly evidence: Evidence;
  /** True if the client may not see everything. The lists and totals then omit what it may not see. */
  readonly is_restricted: boolean;
  /** Sentences that limit the result, such as the reason for `is_restricted`. Always show them. */
  readonly notes: readonly string[];
};

/** `role` also covers the users and groups of an auth method, and token roles. */
export type ObjectKind = 'entity' | 'group' | 'role' | 'policy' | 'token' | 'secret-id';

/** A named object. To get its report, send `path` as the `name` of a {@link PrincipalRequest} in `namespace`. */
export type ObjectReference = {
  readonly kind: ObjectKind;
  readonly namespace: string;
  readonly name: string;
  /**
   * The login name or SPIFFE ID of an entity whose `name` is generated, or `host:NAME` for that of a removed host. Show
   * it instead of `name`.
   */
  readonly login_name?: string;
  /** The service or host group whose login role this is. Show it instead of `name`. */
  readonly derived_from?: { readonly kind: 'service' | 'host group'; readonly name: string };
  /**
   * For example `identity/entity/id/ID`, `auth/approle/role/web`, `sys/policies/acl/web` or
   * `auth/token/accessors/ACCESSOR`.
   */
  readonly path: string;
};

/** The tokens that share an entity, a role, policies and the entities that they derive from. */
export type ReportedCaller = {
  readonly id: string;
  readonly namespace: string;
  /** The best name for display: the login name or SPIFFE ID, or else the name of the entity, role or token. */
  readonly name: string;
  readonly entity: ObjectReference | null;
  readonly role: ObjectReference | null;
  /** For example `auth/spiffe/`. Empty if the mount is gone. */
  readonly auth_mount: string;
  readonly token_policies: readonly string[];
  /** The entities that vouched for the caller, such as the host of a workload. */
  readonly hosts: readonly ObjectReference[];
};

/** The last successful request of one caller with one capability on one path. */
export type ReportedUse = {
  readonly caller: ReportedCaller;
  readonly namespace: string;
  readonly path: string;
  /** `path` without the `data/` of a KV secret. */
  readonly display_path: string;
  /** A policy's capability, or `login`. */
  readonly capability: string;
  /** For `subscribe`, the type of the delivered event. */
  readonly event_type?: string;
  readonly last_used: string;
  readonly address: string;
  /** True if `path` ends in `*` and stands for many paths. Each of them was only possibly used. */
  readonly is_merged: boolean;
  /**
   * Set if the caller has read the values of this KV secret at another path, with which a move or copy connects it.
   * It is that API path, or empty if the client may not see it.
   */
  readonly read_at?: string;
};

/**
 * Why access is not certain.
 *
 * - `template`: the rule's path depends on the identity that logs in.
 * - `external-group`: an identity provider decides the membership at each login.
 * - `constraints`: the rule limits parameters or requires response wrapping.
 * - `login`: the entity has the policy only if it logs in with the role, as it has before.
 * - `contained`: a containment blocks the entity until it is released.
 * - `access-grant`: the entity is a temporary member of a group.
 */
export type AccessCondition = 'template' | 'external-group' | 'constraints' | 'login' | 'contained' | 'access-grant';

/** How a principal gets a policy. Without `role` and `groups`, the principal has the policy itself. */
export type PolicyAssignment = {
  readonly policy: ObjectReference;
  readonly role: ObjectReference | null;
  /** The chain from the principal's own group to the group that has the policy. */
  readonly groups: readonly ObjectReference[];
};

/** A policy's rule, and how a principal gets it. */
export type ReportedRule = PolicyAssignment & {
  /** The rule's path as written, relative to the policy's namespace. `*` for the root policy. */
  readonly rule: string;
  /** Capabilities, or only `deny` or `root`. */
  readonly capabilities: readonly string[];
  readonly conditions: readonly AccessCondition[];
};

/** A principal that can use a path. An entity appears once for each set of token policies that changes its access. */
export type PathGrant = {
  readonly principal: ObjectReference;
  /**
   * The effective capabilities, or only `root`. Only `deny` for a login whose role overrides what its entity is
   * granted.
   */
  readonly capabilities: readonly string[];
  readonly conditions: readonly AccessCondition[];
  readonly rules: readonly ReportedRule[];
};

/** One way to obtain the access of another principal. */
export type AccessStep = {
  /** Completes "can …", and is followed by the name of `to`. For example `create a secret ID for`. */
  readonly action: string;
  /**
   * Where to send the request. `*` stands for a name that the client chooses.
   * The path is empty for a host that runs a service.
   */
  readonly namespace: string;
  readonly path: string;
  /** Null if the request can give any access in `namespace`. */
  readonly to: ObjectReference | null;
  /** Each completes "only if …". */
  readonly conditions: readonly string[];
};

/** How a principal may obtain capabilities that its own policies do not grant. */
export type IndirectGrant = Omit<PathGrant, 'rules'> & { readonly step: AccessStep };

/** `GET sys/access/path`. The path may start with a descendant namespace, and may omit the `data/` of a KV secret. */
export type PathRequest = ReportRequest & { readonly path: string; readonly copies?: SearchedValues };

/** The values of a KV secret whose copies a report lists: the current ones, or those replaced in the period. */
export type SearchedValues = 'current' | 'replaced';

/** A field in the newest version of a KV secret that contains a value of another field. Paths omit `data/`. */
export type ValueCopy = {
  readonly path: string;
  readonly field: string;
  /** The newest searched version that has the value. Without versions, that is 1. */
  readonly source: { readonly path: string; readonly field: string; readonly version: number };
};

/**
 * Why a search may have missed a copy.
 * - `unreadable-source`: the client may not read a version whose values it asked for.
 * - `missing-version`: such a version is deleted or destroyed.
 * - `unreadable-secrets`: the client may not read every secret in the folder, or may not list it.
 * - `quota`: a rate limit quota refused the read of some secrets.
 * - `limit`: the search had too many values or results, or too little time.
 */
export type CopySearchGap = 'unreadable-source' | 'missing-version' | 'unreadable-secrets' | 'quota' | 'limit';

/** The copies of a secret's values in its top folder. An empty list means that there are none only without gaps. */
export type CopySearchReport = Page<ValueCopy> & {
  /** Such as `secret/shop/`. */
  readonly folder: string;
  readonly gaps: readonly CopySearchGap[];
};

/** Who can use a path, and who did. A path that no mount or route serves is an error (404). */
export type PathReport = Report & {
  readonly kind: 'path';
  readonly namespace: string;
  /** The API path that was evaluated. A folder's ends in a slash. */
  readonly path: string;
  readonly display_path: string;
  /** For a `folder`, `did` covers all paths below it, and `can` has those who can use any path below it. */
  readonly target: 'secret' | 'missing-secret' | 'folder' | 'path';
  readonly can: Page<PathGrant>;
  /**
   * Who can obtain the access of a principal in `can` in one step.
   * Steps without conditions come first, and those of administrators last.
   */
  readonly indirect: Page<IndirectGrant>;
  /**
   * Who may be able to obtain any access in the namespace, for example by writing a policy.
   * Their only capability is `any`.
   */
  readonly administrators: Page<IndirectGrant>;
  /** Sentences that limit `indirect` and `administrators`. Always show them with these lists. */
  readonly indirect_notes: readonly string[];
  /** The latest first. */
  readonly did: Page<ReportedUse>;
  /** Set for a versioned KV secret. */
  readonly current_version: {
    readonly version: number;
    readonly created: string;
    /** The last reads of the callers that are not known to have read this version, or whose hosts report another. */
    readonly not_read_by: Page<ReportedUse>;
    /** Whether `not_read_by` omits a caller that the client may not see. Set only for a secret of its own team. */
    readonly has_hidden_readers?: boolean;
  } | null;
  /** Set for a KV secret if the request has `copies`. */
  readonly copies?: CopySearchReport | undefined;
};

/**
 * `POST sys/access/principal`. An unknown name is an error (404), and so is an ambiguous one (400), which lists the
 * choices.
 */
export type PrincipalRequest = ReportRequest & {
  /** A name, ID, SPIFFE ID, `ObjectReference.path`, token, accessor, database user name or serial number. */
  readonly name: string;
  readonly kind?: ObjectKind;
};

/** A live credential. */
export type ReportedHolding = {
  readonly kind: 'token' | 'lease' | 'secret-id' | 'certificate' | 'acme-account' | 'oidc-grant';
  readonly namespace: string;
  /** The path that issued it. */
  readonly path: string;
  /** An accessor, lease ID or serial number. */
  readonly id: string;
  /** A display name, database user name or common name. May be empty. */
  readonly name: string;
  readonly expires: string | null;
  /**
   * True if the principal issued it, or its origin, for someone else: as a secret ID, an orphan token or a certificate.
   */
  readonly handed_over?: boolean;
};

/** What a principal can do, has done and holds. */
export type PrincipalReport = Report & {
  readonly kind: 'principal';
  readonly principal: ObjectReference;
  /** What the name was, such as `entity`, `login name` or `database user`. */
  readonly matched_by: string;
  /** If the name was a workload's credential, the host from which it derives. */
  readonly credential_host: ObjectReference | null;
  readonly is_disabled: boolean;
  readonly logins: readonly { readonly auth_mount: string; readonly name: string }[];
  /** `through` is the chain of groups that leads to an inherited group. */
  readonly groups: Page<{ readonly group: ObjectReference; readonly through: readonly ObjectReference[] }>;
  readonly policies: Page<PolicyAssignment & { readonly exists: boolean }>;
  /** The rules of those policies, including denials. */
  readonly can: Page<ReportedRule>;
  /** The roles, services, groups and namespaces whose access it can obtain in one step. Empty for the root policy. */
  readonly can_become: Page<AccessStep>;
  /** Sentences that limit `can_become`. Always show them with that list. */
  readonly indirect_notes: readonly string[];
  /** The latest first. For a group or role, the uses of its members. For a policy, the uses that its rules decide. */
  readonly did: Page<ReportedUse>;
  /** Empty for a group or policy. */
  readonly holds: Page<ReportedHolding>;
  /** Who has a policy, is in a group, or has logged in with a role. `through` lists the role or groups between them. */
  readonly members: Page<{ readonly principal: ObjectReference; readonly through: readonly ObjectReference[] }>;
};

/** `POST sys/access/lookup` decides whether `name` is a path or a principal. */
export type LookupRequest = PrincipalRequest & Pick<PathRequest, 'copies'>;
export type LookupReport = PathReport | PrincipalReport;

/** `role` is a role or user of an auth method. `engine-role` is a role of a secrets engine. */
export type UnusedKind = 'secret' | 'role' | 'engine-role' | 'secret-id' | 'policy' | 'entity';

/** `GET sys/access/unused`. */
export type UnusedRequest = ReportRequest & { readonly kind?: UnusedKind | 'missing-policy' };

/** An object without a recorded use in the period. */
export type UnusedObject = {
  readonly kind: UnusedKind;
  readonly namespace: string;
  /** A secret's path without `data/`, a secret ID's accessor, or the object's name. */
  readonly name: string;
  /** The object's API path. For a secret ID, that of its role. */
  readonly path: string;
  /**
   * - `unused`: the record covers the whole period.
   * - `not-recorded`: the period has a gap.
   * - `possibly-used`: a merged path covers the object, some of its uses are not recorded, or only `plan` may have read
   *   it.
   * - `new`: the object was created during the period. Unless `since` gives a length, it is also at most 31 days old.
   */
  readonly status: 'unused' | 'not-recorded' | 'possibly-used' | 'new';
  /** The last recorded use before the period. */
  readonly last_used: string | null;
  /** Null if the object does not store it. Such an object may be younger than the period. */
  readonly created: string | null;
};

export type UnusedReport = Report & {
  readonly unused: { readonly [Kind in UnusedKind]: Page<UnusedObject> };
  readonly missing_policies: Page<{ readonly policy: string; readonly named_by: ObjectReference }>;
};

/** `GET sys/access/tighten`, which needs `sudo`. A period that is longer than the record is an error. */
export type TightenRequest = ReportRequest & { readonly policy: string };

export type TightenedRule = {
  readonly rule: string;
  readonly action: 'kept' | 'narrowed' | 'removed';
  readonly reason: string;
};

export type TightenReport = Report & {
  readonly name: string;
  /** The proposed policy, as HCL. Nothing is written. */
  readonly policy: string;
  readonly is_changed: boolean;
  /** The number of callers that had the policy and made a request in the period. */
  readonly caller_count: number;
  readonly rules: Page<TightenedRule>;
};

/** An API request that is evaluated and not executed. */
export type ProposedChange = {
  /** `replace` is a write whose `fields` are the whole body, so that the route may reset the others. */
  readonly operation: 'write' | 'replace' | 'delete';
  /** Relative to the request's namespace. */
  readonly namespace?: string;
  readonly path: string;
  /**
   * The fields that change, including those that return to their defaults. Send null as the value of a secret field.
   * An entity or group also accepts `aliases`, `members` and `member_groups`, as in a cluster file.
   */
  readonly fields?: { readonly [name: string]: unknown };
};

/** `POST sys/access/impact`. The changes are evaluated together, in their order. At most 5,000. */
export type ImpactRequest = ReportRequest & { readonly changes: readonly ProposedChange[] };

/** A recorded use that works now, and would or might fail after the changes. */
export type ImpactedUse = ReportedUse & {
  readonly outcome: 'denied' | 'denied-at-next-login' | 'may-be-denied';
  /** The index of the responsible change. */
  readonly change: number;
  readonly reason: string;
  /** The number of the caller's leases of this path that would be revoked. */
  readonly lease_count: number;
};

/** An object that declares a need which the changes would or might break, even if no use is recorded. */
export type Dependent = {
  /** The name of a `setting` is the API path of a mount, a webhook or a configuration. */
  readonly kind: 'service' | 'host-group' | 'setting';
  readonly namespace: string;
  readonly name: string;
  readonly path: string;
  /** One API path or host group that it loses. */
  readonly needs: string;
  readonly is_certain: boolean;
  /** The index of the responsible change. */
  readonly change: number;
  readonly reason: string;
};

export type ImpactReport = Report & {
  /** Certain failures first. */
  readonly dependents: Page<Dependent>;
  /** Certain denials first, and then the latest first. */
  readonly impacted: Page<ImpactedUse>;
  /** The number of distinct callers in all pages of `impacted`. */
  readonly caller_count: number;
  /** The number of leases that would be revoked, because their tokens end or lose their paths. */
  readonly lease_count: number;
  /** The changes whose effect is unknown. They are not known to be harmless. */
  readonly unevaluated: readonly { readonly change: number; readonly reason: string }[];
};
