// The names that belong to a team and its environments. These functions look only at a name: the team or environment
// that they return may not exist.
import { fieldError } from '@lockstep/contract/errors';
import type { ServicePlace } from '@lockstep/reports/service-reports';

/** The fact version that introduced teams. */
export const teamsFactVersion = 15;

/** Maximum length of the name of a team or environment. Both leave room for a service's own part of its name. */
const partLengthMax = 24;
const partPattern = new RegExp(`^[a-z][a-z\\d]{0,${partLengthMax - 1}}$`);

/** The last parts of the names of a team's two groups of people. */
export const teamRoles = ['members', 'leads'] as const;
export type TeamRole = (typeof teamRoles)[number];

/** The roles that services and host groups derive start with these words. */
const reservedTeamNames: readonly string[] = ['service', 'hosts'];

export const teamPolicyPrefix = 'team/';

/** An environment, such as `staging` of the team `shop`. */
export interface EnvironmentName {
  readonly team: string;
  readonly environment: string;
}

export const getTeamPath = (team: string): string => `sys/teams/${team}`;

/**
 * Returns the name of a team's group, such as `shop-leads` or `shop-staging`. An environment's group name is also its
 * full name, and the name of its owner record, access rule and first host group.
 *
 * @param part - A {@link TeamRole}, or the name of an environment.
 */
export const getTeamGroupName = (team: string, part: string): string => `${team}-${part}`;

/** Returns the name of the policy of a team's group. */
export const getTeamPolicyName = (group: string): string => teamPolicyPrefix + group;

/** Returns the path of an environment's own secret, which is also the folder of its other secrets. */
export const getEnvironmentFolder = ({ team, environment }: EnvironmentName): string => `secret/${team}/${environment}`;

/** Returns the places of an environment without `runs_on`. */
export function listOwnPlaces({ team, environment }: EnvironmentName): readonly ServicePlace[] {
  const name = getTeamGroupName(team, environment);
  return [{ hosts: [name, `${name}-*`] }];
}

/** Returns the environment for the name of a service, host group, database role or PKI role, such as `shop-dev-api`. */
export function parseOwnedName(name: string): EnvironmentName | undefined {
  const [team = '', environment = ''] = name.split('-', 2);
  return toEnvironmentName(team, environment);
}

const secretPattern = /^secret\/(?:data|metadata|detailed-metadata|subkeys|delete|undelete|destroy)\/([^/]+)\/([^/]+)/;
const namedPatterns = [
  /^database\/(?:creds|roles|static-creds|static-roles|rotate-role)\/([^/]+)/,
  /^pki\/(?:issue|sign|roles)\/([^/]+)/,
  /^sys\/(?:services|hosts\/groups|leases\/revoke\/database\/creds)\/([^/]+)/,
];

/** Returns the environment for an API path, such as `secret/data/shop/dev/orders` or `database/creds/shop-dev`. */
export function parseOwnedPath(apiPath: string): EnvironmentName | undefined {
  const [, team, environment = ''] = secretPattern.exec(apiPath) ?? [];
  if (team !== undefined) return toEnvironmentName(team, environment);
  const name = namedPatterns.map((pattern) => pattern.exec(apiPath)?.[1]).find((one) => one !== undefined);
  return name === undefined ? undefined : parseOwnedName(name);
}

function toEnvironmentName(team: string, environment: string): EnvironmentName | undefined {
  const isValid = partPattern.test(team) && partPattern.test(environment) && !isTeamRole(environment);
  return isValid ? { team, environment } : undefined;
}

export const isTeamRole = (part: string): part is TeamRole => teamRoles.some((role) => role === part);

const partRule = `up to ${partLengthMax} lower-case letters and digits, starting with a letter, and without a hyphen`;

/** @throws {LockstepError} `invalid-input`, naming `field`, unless a team may have the name. */
export function requireTeamName(field: string, name: string): string {
  if (!partPattern.test(name)) throw fieldError(field, `must be ${partRule}`);
  if (reservedTeamNames.includes(name)) throw fieldError(field, `cannot be "${name}", which is reserved`);
  return name;
}

/** @throws {LockstepError} `invalid-input`, naming `field`, unless an environment may have the name. */
export function requireEnvironmentName(field: string, name: string): string {
  if (!partPattern.test(name)) throw fieldError(field, `must name each environment with ${partRule}`);
  if (isTeamRole(name)) throw fieldError(field, `cannot have the environment "${name}", whose name is reserved`);
  return name;
}
