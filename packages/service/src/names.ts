// The fixed names of the mounts that services use, and of the objects that derive from them.
import { fieldError } from '@lockstep/contract/errors';
import { nameLengthMax } from './limits.ts';

/** Maximum length of a path in a definition. */
const pathLengthMax = 256;

export const spiffeMount = 'spiffe/';
export const spiffeAuthMount = 'auth/spiffe/';
export const appRoleMount = 'auth/approle/';

/** The audience of every token that a service presents at its login. */
export const loginAudience = 'lockstep';

/** The error of each service in an agent's last report. */
export const agentStoppedError = 'the agent has stopped';

export const servicePolicyPrefix = 'service/';
export const serviceRolePrefix = 'service-';
export const hostGroupRolePrefix = 'hosts-';

/** Starts the alias of a service's entity in a Kubernetes or JWT mount. No other login may use such an alias. */
export const serviceAliasPrefix = 'lockstep-service:';

export const getServicePolicyName = (service: string): string => servicePolicyPrefix + service;

/** Returns the name of a service's login role, SPIFFE role and PKI roles. */
export const getServiceRoleName = (service: string): string => serviceRolePrefix + service;

/** Returns the name of a host group's AppRole, policy and SPIFFE role. */
export const getHostGroupRoleName = (group: string): string => hostGroupRolePrefix + group;

/** Returns the role that mints a service's SVIDs on the hosts of `group`, or else in a pod or job. */
export const getSpiffeRolePath = (service: string, group: string | undefined): string =>
  `${spiffeMount}role/${group === undefined ? getServiceRoleName(service) : getHostGroupRoleName(group)}`;

export const getServicePath = (service: string): string => `sys/services/${service}`;

export const getRolloutPath = (service: string): string => `${getServicePath(service)}/rollout`;

export const getOwnerRecordPath = (owner: string): string => `sys/service-owners/${owner}`;

export const getEnrollmentRulePath = (group: string): string => `sys/enrollment-rules/${group}`;

/** Returns the path at which a machine enrolls itself in a host group. */
export const getEnrollmentPath = (group: string): string => `sys/hosts/groups/${group}/enroll`;

/** Returns the path of a service's SPIFFE ID. */
export const getServiceIdPath = (service: string): string => `/service/${service}`;

/** Returns the name of the service that a SPIFFE ID would identify, if it has that form. */
export const parseServiceId = (id: string): string | undefined =>
  /^spiffe:\/\/[^/]+\/service\/([a-z\d-]+)$/.exec(id)?.[1];

export const namePattern: RegExp = new RegExp(`^(?=.{1,${nameLengthMax}}$)[a-z\\d](?:[a-z\\d-]*[a-z\\d])?$`);

/** Describes {@link namePattern}. It completes "must be …". */
export const nameRule: string = `up to ${nameLengthMax} lower-case letters, digits and inner hyphens`;

/**
 * Returns the name of a service or host group.
 *
 * @throws {LockstepError} `invalid-input`, naming `field`, if it is malformed.
 */
export function requireName(field: string, name: string): string {
  if (!namePattern.test(name)) throw fieldError(field, `must be ${nameRule}`);
  return name;
}

/** Has no character with a meaning in a policy's path, in HCL or in a URL. */
export const pathPattern: RegExp = new RegExp(
  `^(?=.{1,${pathLengthMax}}$)(?!(.*/)?\\.\\.?(/|$))[\\w.@=:~-]+(/[\\w.@=:~-]+)*$`,
);

/** Describes {@link pathPattern}. */
export const pathRule: string = `up to ${pathLengthMax} letters, digits and _.@=:~-/, without a wildcard, a template or a final slash`;

/** The `User-Agent` of `lockstep run`. The record of uses keeps its reads apart from the same person's other reads. */
export const runUserAgent = 'lockstep-run';
