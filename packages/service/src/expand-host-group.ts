import { LockstepError } from '@lockstep/contract/errors';
import type { DerivedObject } from './derived-object.ts';
import { findMountType, type ServiceEnvironment } from './environment.ts';
import type { ServiceExpansion } from './expand-service.ts';
import { optionalHostRulesBytesMax, servicesPerHostGroupMax, tokenTtlSeconds } from './limits.ts';
import {
  appRoleMount,
  getHostGroupRoleName,
  getRolloutPath,
  getServiceIdPath,
  getServicePath,
  spiffeMount,
} from './names.ts';
import {
  formatEventRules,
  formatMintRules,
  formatReportRule,
  formatRule,
  getPkiReportPath,
  spiffeBundleEventRules,
  spiffeReportPath,
  subscribeRule,
} from './policy-rules.ts';
import { findSpiffeSettings, missingSpiffeRule } from './spiffe-settings.ts';

/** A service that runs on a group's hosts. */
export interface HostedService extends Pick<ServiceExpansion, 'watched' | 'pkiMounts'> {
  readonly name: string;
}

const keyPath = ['runs_on', 'hosts'];

/**
 * Returns the policy, AppRole and SPIFFE role of a host group. A group without services has no SPIFFE role.
 *
 * @throws {LockstepError} `failed-precondition` if a mount is missing, or the group has too many services.
 */
export function expandHostGroup(
  group: string,
  services: readonly HostedService[],
  environment: ServiceEnvironment,
): readonly DerivedObject[] {
  const refuse = (rule: string): never => {
    throw new LockstepError('failed-precondition', `host group "${group}" ${rule}`);
  };
  if (findMountType(environment, appRoleMount) !== 'approle')
    refuse(`needs an auth method of type approle at ${appRoleMount}`);
  if (services.length > servicesPerHostGroupMax)
    refuse(`can have at most ${servicesPerHostGroupMax} services; divide its hosts into several groups`);
  const name = getHostGroupRoleName(group);
  const login = {
    token_policies: [name],
    token_period: tokenTtlSeconds,
    token_type: 'service',
    alias_from_metadata: 'host',
  };
  if (services.length > 0 && findSpiffeSettings(environment) === undefined) refuse(missingSpiffeRule);
  return [
    deriveHostGroupPolicy(group, services),
    { kind: 'approle', path: `${appRoleMount}role/${name}`, data: login, keyPath },
    ...deriveHostGroupSpiffeRole(group, services, environment),
  ];
}

/** Returns the SPIFFE role of a host group, unless it has no services or the namespace has no SPIFFE mount. */
export function deriveHostGroupSpiffeRole(
  group: string,
  services: readonly HostedService[],
  environment: ServiceEnvironment,
): readonly DerivedObject[] {
  const spiffe = findSpiffeSettings(environment);
  if (services.length === 0 || spiffe === undefined) return [];
  const data = {
    template: getServiceIdPath('{{workload.name}}'),
    allowed_workloads: services.map((service) => service.name).sort(),
    ...spiffe.lifetimes,
  };
  return [{ kind: 'spiffe-role', path: `${spiffeMount}role/${getHostGroupRoleName(group)}`, data, keyPath }];
}

/** Returns the policy of a host group. It allows no secret to be read. */
export function deriveHostGroupPolicy(group: string, services: readonly HostedService[]): DerivedObject {
  const name = getHostGroupRoleName(group);
  const sorted = services.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const policy = [
    `# Derived from the services of the host group ${group}. Change their definitions instead of this policy.\n`,
    formatRule('sys/hosts/self', ['read', 'update']),
    formatRule(getRolloutPath('+'), ['read', 'update']),
    subscribeRule,
    formatReportRule(spiffeReportPath),
    services.length === 0 ? '' : formatMintRules(`${spiffeMount}role/${name}`) + spiffeBundleEventRules,
    ...sorted.map((service) => formatEventRules({ apiPath: getServicePath(service.name), isListable: false })),
    ...selectOptionalRules(sorted),
  ].join('');
  return { kind: 'policy', path: `sys/policies/acl/${name}`, data: { policy }, keyPath };
}

/**
 * Returns the rules for reports of trust bundles and for the events of secrets, up to the first that does not fit.
 * Each service's first rule precedes any second one, so that one team cannot use up the room of the others.
 */
function selectOptionalRules(services: readonly HostedService[]): ReadonlySet<string> {
  const candidates: { readonly rules: string; readonly rank: number }[] = [];
  for (const { pkiMounts, watched } of services) {
    const reportRules = pkiMounts.map((mount) => formatReportRule(getPkiReportPath(mount)));
    const eventRules = watched.map((path) => formatEventRules(path));
    for (const [rank, rules] of [...reportRules, ...eventRules].entries()) candidates.push({ rules, rank });
  }
  candidates.sort((a, b) => a.rank - b.rank);

  const selected = new Set<string>();
  let bytes = 0;
  for (const { rules } of candidates) {
    if (selected.has(rules)) continue;
    bytes += rules.length;
    if (bytes > optionalHostRulesBytesMax) break;
    selected.add(rules);
  }
  return selected;
}
