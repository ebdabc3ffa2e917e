// The JSON of the routes under `sys/services` and `sys/hosts`.
// This module has only types, so that the agent, the CLI and the console can share it.
//
// Each route acts on the request's namespace, and paths are relative to it. A time is in RFC 3339 format.
import type { RolloutStatus } from './rollout-status.ts';
import type { JsonObject } from '@lockstep/contract/json';

/**
 * The body of `POST sys/services/NAME`, which replaces the whole definition. It is also an entry of the cluster file.
 */
export type ServiceDefinition = {
  /** The name of an identity group. */
  readonly owner: string;
  readonly runs_on: ServicePlace;
  /**
   * Secrets whose fields become variables of the same names. A later secret overrides an earlier one, and `env` all.
   */
  readonly env_from?: readonly string[];
  /** Maps a prefix to `PATH`, or a variable to `PATH#FIELD`, a `value` or a `template`. A KV path has no `data/`. */
  readonly env?: { readonly [name: string]: string | ServiceFile };
  /** The variables that must be set and not empty. An empty list differs from an absent one. */
  readonly require?: readonly string[];
  /** The requests that the program sends itself, by API path. */
  readonly allow?: { readonly [path: string]: readonly ('read' | 'update')[] };
  /** `max_parallel` is a number of hosts, such as `2`, or a percentage, such as `25%`. */
  readonly rollout?: { readonly max_parallel: string };
  /** Maps a file name to the settings that a CSI volume accepts. */
  readonly files?: { readonly [name: string]: ServiceFile };
  /** The services that may call this one. */
  readonly peers?: readonly string[];
  /** The credentials that a service on hosts receives even if no other entry needs them. */
  readonly identity?: ServiceIdentity;
};

export type ServiceIdentity = readonly ('svid' | 'token')[];

/** `mount` is the auth method's path. It defaults to `kubernetes` or `jwt`. */
export type ServicePlace =
  /** One host group, or several. A definition's list is sorted. */
  | { readonly hosts: string | readonly string[] }
  /** The service account, as `NAMESPACE/NAME`. */
  | { readonly kubernetes: string; readonly mount?: string }
  | { readonly github: ServiceRepository; readonly mount?: string }
  | { readonly gitlab: ServiceRepository; readonly mount?: string };

/** A job must match each member. `branch` and `tag` exclude each other, and may end with `*`. */
export type ServiceRepository = {
  readonly repository: string;
  readonly branch?: string;
  readonly tag?: string;
  readonly environment?: string;
  /** Values of GitHub's `event_name` or GitLab's `pipeline_source`. By default, those that no outsider can cause. */
  readonly events?: string | readonly string[];
};

/** See "A file" in docs/reference/agent.md. */
export type ServiceFile = { readonly [key: string]: string | readonly string[] | ServiceFile };

/** `GET sys/services/NAME`. The service's own token may read it. */
export type Service = ServiceDefinition & {
  readonly name: string;
  /**
   * Increases with each change of the definition or of `delivery`.
   * It starts at 1, or continues a deleted service's history.
   */
  readonly version: number;
  readonly updated_time: string;
  /** The API paths of the objects that belong to the service alone. */
  readonly derived: readonly string[];
  readonly delivery: ServiceDelivery;
};

/** What an agent, a CSI driver or `lockstep run` obtains for the service. */
export type ServiceDelivery = Pick<ServiceDefinition, 'env_from' | 'require'> & {
  readonly env: NonNullable<ServiceDefinition['env']>;
  /** The definition's files, with each PKI role replaced by the derived one. */
  readonly files: { readonly [name: string]: ServiceFile };
  /** Set if the definition has `$LOCKSTEP_FILES`. An agent that would not replace it refuses this key. */
  readonly uses_files_variable?: true;
  /** Null if the namespace has no SPIFFE mount. */
  readonly spiffe: {
    readonly id: string;
    /** For example `spiffe/role/service-orders`, or that of the first host group: `spiffe/role/hosts-web`. */
    readonly role: string;
    /** The SPIFFE IDs of the definition's peers. */
    readonly peers: readonly string[];
    /** The credentials that a service on hosts needs or asks for. Without this member, the service receives both. */
    readonly identity?: ServiceIdentity;
    /** Those of `identity` that only the service's relays need, if any. Their renewal does not reload the program. */
    readonly relay_identity?: ServiceIdentity;
  } | null;
  /** The number of writes with `replace_credentials`, if any. An agent reuses no credential of another generation. */
  readonly credentials_generation?: number;
};

/** `LIST sys/services`, with `after` and `limit`. Without `sudo`, it has only the services that the caller can read. */
export type ServiceList = {
  readonly keys: readonly string[];
  readonly key_info: { readonly [name: string]: ServiceSummary };
};

export type ServiceSummary = Pick<Service, 'owner' | 'runs_on' | 'version' | 'updated_time'> & {
  /** True if the caller is a member of the owner group. */
  readonly is_own: boolean;
  /** True if an owner record limits the owner's places. */
  readonly has_owner_record: boolean;
};

/** `POST sys/services/NAME` with `dry_run`. Without it, the response is the {@link Service}. */
export type ServiceDryRun = {
  /** The objects that belong to the service alone. */
  readonly derived: readonly { readonly path: string; readonly data: JsonObject }[];
  /** The objects that the request would write or delete, including those of host groups. */
  readonly changed: readonly string[];
};

/** `LIST sys/host-groups`, with `after` and `limit`. `derived` has the API paths of a group's policy and roles. */
export type HostGroupList = {
  readonly keys: readonly string[];
  readonly key_info: {
    readonly [name: string]: { readonly services: readonly string[]; readonly derived: readonly string[] };
  };
};

/** `GET sys/services/NAME/check`. It creates no credential. With `kinds`, it has only the steps of those kinds. */
export type ServiceCheck = {
  readonly name: string;
  /** True if no step has failed. */
  readonly ok: boolean;
  /** True if hosts run the service, and it is healthy on each. Otherwise absent. */
  readonly healthy?: boolean;
  /** In the order of a delivery, so the first failure is the first missing piece. */
  readonly steps: readonly ServiceCheckStep[];
};

export type ServiceCheckStep = {
  readonly kind:
    | 'owner'
    | 'derived'
    | 'place'
    | 'login'
    | 'identity'
    | 'secret'
    | 'database'
    | 'certificate'
    | 'peer'
    | 'rollout'
    | 'denial';
  /** A path, or the name of a group or service. */
  readonly subject: string;
  /** A warning does not stop the delivery. */
  readonly result: 'ok' | 'warning' | 'failed';
  /** What was found. It never contains a secret's value. */
  readonly message: string;
  /** What to do. Empty if the result is `ok`. */
  readonly next_step: string;
  /** True for a certificate whose PKI role has changed since the service copied it. */
  readonly is_outdated?: boolean;
  /** For a KV secret that is missing or lacks fields: where to add them. */
  readonly missing_secret?: { readonly mount: string; readonly path: string; readonly fields: readonly string[] };
  /** The names of a KV secret's fields, if the caller may read the secret or its subkeys. */
  readonly field_names?: readonly string[];
  /**
   * For a failure that concerns only some fields, other than those of `missing_secret`: the ones among them that the
   * definition selects by name. It can be empty.
   */
  readonly failed_fields?: readonly string[];
};

/** `GET sys/service-health`, with `offset`, `limit` and `include_child_namespaces`. */
export type ServiceHealth = {
  readonly counts: { readonly [result in ServiceResult['result']]: number };
  /** The sum of the counts. */
  readonly total: number;
  /** One page, in the order `failed`, `unchecked`, `warning`, `ok`. */
  readonly services: readonly ServiceResult[];
  /** True if the time ran out before each service had a result. Repeating the request continues. */
  readonly pending: boolean;
  /** True if there are so many services that some child namespaces were left out. */
  readonly truncated: boolean;
  /** True without `sudo`, when only the readable services count. It does not tell whether others exist. */
  readonly is_restricted?: boolean;
};

export type ServiceResult = {
  /** Empty, or the path of a child namespace with its final slash. */
  readonly namespace: string;
  readonly name: string;
  readonly result: ServiceCheckStep['result'] | 'unchecked';
  /** The first problem, or empty. */
  readonly message: string;
  /** At most five minutes ago. */
  readonly checked_time: string | null;
};

/** `GET sys/services/NAME/status`. */
export type ServiceStatus = {
  readonly name: string;
  readonly version: number;
  readonly instances: readonly ServiceInstance[];
  /** Only for a service on hosts. */
  readonly rollout?: RolloutStatus;
  /** The numbers of credentials that the service holds now. */
  readonly credentials: { readonly tokens: number; readonly leases: number };
  /** Newest first. */
  readonly denials: readonly ServiceDenial[];
  /** Says which of the lists are incomplete, and why. */
  readonly notes: readonly string[];
};

export type ServiceInstance = {
  readonly kind: 'host' | 'pod' | 'job';
  readonly name: string;
  readonly last_seen_time: string | null;
  /** The paths that the instance obtained. The times are exact to an hour. */
  readonly received: readonly { readonly path: string; readonly time: string }[];
  /** The last report of a host's agent. */
  readonly report?: HostServiceReport;
  /** The age of that report, and the state of its host. */
  readonly report_age_seconds?: number;
  readonly state?: EnrolledHost['state'];
};

export type ServiceDenial = {
  readonly time: string;
  readonly operation: string;
  readonly path: string;
  /** The host or pod, or empty. */
  readonly instance: string;
  readonly reason: string;
};

/** `POST sys/hosts/groups/GROUP/invite`, with `name`. */
export type HostInvitation = {
  readonly name: string;
  readonly group: string;
  /** Unwraps to a {@link HostCredentials}, once. The first report of the host must follow before `expire_time`. */
  readonly wrapping_token: string;
  readonly expire_time: string;
  /** The cluster's members. Those of the primary region come first. `region` may be empty. */
  readonly members: readonly { readonly address: string; readonly region: string }[];
};

/** `sys/enrollment-rules/GROUP`. It says which machines may enroll themselves in a host group. */
export type HostEnrollmentRule = {
  /** Without `auth/` and a final slash. Empty if the mount has been disabled. */
  readonly auth_mount: string;
  readonly role: string;
  readonly max_hosts: number;
  /** In seconds. 0 keeps silent hosts. */
  readonly remove_after: number;
};

/** `LIST sys/hosts/barred`: the removed hosts that may not enroll themselves. */
export type BarredHostList = {
  readonly keys: readonly string[];
  readonly key_info: { readonly [name: string]: { readonly group: string } };
};

/** The AppRole login of a host. `POST sys/hosts/groups/GROUP/enroll`, with `login`, returns it without wrapping. */
export type HostCredentials = {
  readonly name: string;
  readonly group: string;
  readonly role_id: string;
  readonly secret_id: string;
};

/** `GET sys/hosts`, with `name`, `group`, `after` and `limit`. `POST sys/hosts/groups/GROUP/remove` takes a `name`. */
export type HostList = {
  readonly hosts: readonly EnrolledHost[];
  /** The `after` of the next page, or empty. */
  readonly next: string;
  /** True if the list has only the hosts that a team lets the caller remove. It does not tell whether others exist. */
  readonly is_restricted?: boolean;
};

export type EnrolledHost = {
  /** Unique in the namespace. */
  readonly name: string;
  readonly group: string;
  readonly entity_id: string;
  /**
   * A `silent` host has not reported for 3 minutes, and none of its services counts as ready. A `revoked` host has lost
   * its secret ID. It must be removed and invited again. A `disabled` host has a disabled entity. Someone has logged in
   * with the invitation of an `unreported` host, but has not completed the enrollment.
   * That login ends with the invitation.
   */
  readonly state: 'invited' | 'unreported' | 'enrolled' | 'silent' | 'contained' | 'revoked' | 'disabled';
  /** True if the machine has enrolled itself. Absent for an invited host. */
  readonly self_enrolled?: boolean | undefined;
  /** True if the host has used over half of its ten enrollments, as when machines share a name. Otherwise absent. */
  readonly enrolls_often?: boolean | undefined;
  readonly agent_version: string;
  /** Exact to a minute. */
  readonly last_contact_time: string | null;
  readonly services: readonly HostServiceReport[];
};

/** `GET sys/hosts/self`, with a host's token. It says how the host obtains the tokens of its services. */
export type HostIdentity = {
  readonly name: string;
  readonly group: string;
  /** The names of the group's services. */
  readonly services: readonly string[];
  /** The role that mints the services' SVIDs. Its placeholder `workload.name` takes a service's name. */
  readonly spiffe_role: string;
  /** The SPIFFE auth method, and one of its audiences. A service logs in to its role `service-NAME`. */
  readonly login_mount: string;
  readonly login_audience: string;
  /** Set while the cluster issues no database account, because it awaits `lockstep lease resume`. */
  readonly paused?: true;
};

/** `POST sys/hosts/self`, with a host's token. */
export type HostReport = { readonly agent_version: string; readonly services: readonly HostServiceReport[] };

export type HostServiceReport = {
  readonly name: string;
  /** The version of the definition that the agent delivers, or 0 if it has not read one. */
  readonly version: number;
  /** Whether the files are delivered, the reload has not failed, and any health check passes. */
  readonly ready: boolean;
  /** True if the service is ready and has a health check. Otherwise absent. */
  readonly healthy?: boolean | undefined;
  /** The ID of the revision that the agent delivers, if it takes part in rollouts. */
  readonly revision?: string | undefined;
  /**
   * The KV versions that the program has last received, as `VERSION:WRITTEN_MS:PATH`.
   * `*` means that the report had no room for them.
   */
  readonly retained?: readonly string[] | undefined;
  /** The agent's last error, or empty. */
  readonly error: string;
};
