// The text of the policies that a team derives. docs/reference/teams.md has the table of rights.
//
// Among a caller's team policies, as among any others, only the most specific rule applies. Two policies therefore name
// an environment's paths by the same patterns, whose rules merge.
import { teamPolicyHeader } from '@lockstep/policy/built-in';
import {
  formatEventRules,
  formatReportRule,
  formatRule,
  getPkiReportPath,
  spiffeReportPath,
  subscribeRule,
} from '@lockstep/service/policy-rules';
import { getTeamGroupName, getTeamPath } from '@lockstep/service/team-names';
import type { TeamEnvironment, TeamRecord } from '../../../apply/services/facts.generated.ts';

/** Members see the names in every environment, and manage the hosts of the open ones. */
export function formatMembersPolicy(team: TeamRecord): string {
  const { name, environments } = team;
  return joinRules([
    formatRule(getTeamPath(name), ['read']),
    formatRule(`${getTeamPath(name)}/people/list`, ['read']),
    formatRule(`secret/metadata/${name}/`, ['list']),
    formatRule('sys/hosts', ['read']),
    ...reportRules,
    ...environments.flatMap((environment) => [
      ...allow(listSecretPaths(name, environment, 'subkeys'), ['read']),
      formatRule(`secret/metadata/${name}/${environment.name}/*`, ['list', 'scan']),
      ...allow(listServicePaths(name, environment), ['read']),
    ]),
    ...environments.filter(({ isOpen }) => isOpen).flatMap((environment) => listHostRules(name, environment)),
  ]);
}

/** Leads are also members, and belong to the group of each environment. */
export function formatLeadsPolicy({ name, environments }: TeamRecord): string {
  return joinRules([
    formatRule(getTeamPath(name), ['read', 'update']),
    formatRule(`${getTeamPath(name)}/people/*`, ['create', 'read', 'update', 'delete', 'list']),
    formatRule(`${getTeamPath(name)}/readers`, ['read']),
    ...environments.flatMap((environment) => listHostRules(name, environment)),
  ]);
}

/**
 * The policy of an environment's group, which also limits its services. Temporary access gives this policy, so it has
 * no rule for hosts: a host would receive the secrets after the access has ended.
 */
export function formatEnvironmentPolicy(team: string, environment: TeamEnvironment): string {
  const secrets = (operation: string): readonly string[] => listSecretPaths(team, environment, operation);
  const named = (prefix: string): readonly string[] => listNames(team, environment).map((name) => prefix + name);
  const watch = (paths: readonly string[], capabilities: readonly string[]): readonly string[] =>
    paths.map((apiPath) => formatEventRules({ apiPath, isListable: false }, capabilities));
  return joinRules([
    formatRule(getTeamPath(team), ['read']),
    ...watch(secrets('data'), ['create', 'read', 'update', 'patch', 'delete']),
    ...allow(secrets('metadata'), ['create', 'read', 'update', 'patch', 'delete', 'list', 'scan']),
    ...allow(secrets('detailed-metadata'), ['list', 'scan']),
    ...allow(secrets('subkeys'), ['read']),
    ...allow(['delete', 'undelete', 'destroy'].flatMap(secrets), ['update']),
    ...allow(['database/creds/', 'database/roles/', 'database/static-roles/', 'pki/roles/'].flatMap(named), ['read']),
    ...watch(named('database/static-creds/'), ['read']),
    ...allow(['database/rotate-role/', 'pki/issue/', 'pki/sign/'].flatMap(named), ['update']),
    ...allow(listNestedPaths('sys/leases/revoke/database/creds/', team, environment), ['update']),
    formatRule('sys/leases/search', ['read']),
    ...allow(listServicePaths(team, environment), ['create', 'read', 'update', 'delete']),
    formatReportRule(getPkiReportPath('pki/')),
    formatReportRule(spiffeReportPath),
    subscribeRule,
    ...reportRules,
  ]);
}

/** A report shows only what its caller may see. */
const reportRules: readonly string[] = [
  ...allow(['sys/access/path', 'sys/access/unused'], ['read']),
  ...allow(['sys/access/lookup', 'sys/access/principal', 'sys/access/impact'], ['update']),
];

function listHostRules(team: string, environment: TeamEnvironment): readonly string[] {
  return allow(listNestedPaths('sys/hosts/groups/', team, environment), ['update']);
}

function listSecretPaths(team: string, { name }: TeamEnvironment, operation: string): readonly string[] {
  const path = `secret/${operation}/${team}/${name}`;
  return [path, `${path}/*`];
}

/** Includes the check, the status and the rollout of each service. */
function listServicePaths(team: string, environment: TeamEnvironment): readonly string[] {
  const name = getTeamGroupName(team, environment.name);
  const exact = [name, ...environment.adoptedServices].flatMap((service) => [service, `${service}/*`]);
  return [...exact, `${name}-*`].map((service) => `sys/services/${service}`);
}

function listNames(team: string, environment: TeamEnvironment): readonly string[] {
  const name = getTeamGroupName(team, environment.name);
  return [name, `${name}-*`];
}

/** Returns the patterns of all paths below `prefix` and one of the environment's names. */
function listNestedPaths(prefix: string, team: string, environment: TeamEnvironment): readonly string[] {
  const path = prefix + getTeamGroupName(team, environment.name);
  return [`${path}/*`, `${path}-*`];
}

function allow(paths: readonly string[], capabilities: readonly string[]): readonly string[] {
  return paths.map((path) => formatRule(path, capabilities));
}

const joinRules = (rules: readonly string[]): string => teamPolicyHeader + rules.join('');
