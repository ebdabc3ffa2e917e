// Reports who can obtain a protected environment's secrets or credentials without being one of its people.
import { createRouteFactory, type Route } from '@lockstep/contract/engine';
import { textField } from '@lockstep/contract/fields';
import type { PathGrant } from '@lockstep/reports/access-reports';
import type { EnvironmentReaders, OtherReader } from '@lockstep/reports/team-reports';
import { getServicePolicyName } from '@lockstep/service/names';
import { getTeamGroupName, getTeamPath, getTeamPolicyName } from '@lockstep/service/team-names';
import { getCallScope } from '../../../request/scope.ts';
import type { ReportContext } from '../inventory/reports/context.ts';
import { type ReportDependencies, runReport } from '../inventory/reports/run-report.ts';
import { findWhoCan } from '../inventory/reports/who-can.ts';
import { listOwnedHostGroups, listOwnedRoles, listOwnedServices } from './owned-objects.ts';
import { requireTeam } from './read-teams.ts';

/** Maximum entries of a list. */
const listedMax = 1_000;

/** The routes that give the credentials of a collection's roles. */
const credentialRoutes = [
  { collection: 'database/roles', folder: 'database/creds/', capability: 'read' },
  { collection: 'database/static-roles', folder: 'database/static-creds/', capability: 'read' },
  { collection: 'pki/roles', folder: 'pki/issue/', capability: 'update' },
  { collection: 'pki/roles', folder: 'pki/sign/', capability: 'update' },
] as const;

interface Access {
  readonly path: string;
  readonly capability: 'read' | 'update';
}

/** The report has the server's view of the namespace, and returns only names. A lead could not read most of them. */
export function createReadersRoute(dependencies: ReportDependencies): Route<never> {
  return createRouteFactory<never>().harmless({
    operation: 'read',
    path: 'teams/:name/readers',
    restrictedBy: ['teams/:name'],
    summary: "Report who else can read a team's protected environments",
    fields: { name: textField({ description: 'Name of the team', required: true, max: 256 }) },
    handle: async (call, { name }) => {
      const team = requireTeam(dependencies.runtime, getCallScope(call), name);
      const build = async (context: ReportContext) => {
        const environments = new Map<string, EnvironmentReaders>();
        for (const environment of team.environments)
          if (!environment.isOpen)
            environments.set(environment.name, await findReaders(context, name, environment.name));
        return { environments: Object.fromEntries(environments) };
      };
      const fields = { since: undefined, offset: 0, limit: listedMax };
      const job = { path: `${getTeamPath(name)}/readers`, fields, build, showsNamespace: true };
      return { reply: { data: await runReport(dependencies, call, job) } };
    },
  });
}

async function findReaders(context: ReportContext, team: string, environment: string): Promise<EnvironmentReaders> {
  const { runtime, scope } = context;
  const group = getTeamGroupName(team, environment);
  const services = await listOwnedServices(runtime, scope, group);
  const ownPolicies = new Set([
    ...[group, getTeamGroupName(team, 'leads')].map(getTeamPolicyName),
    ...services.map(getServicePolicyName),
  ]);
  const others = new Map<string, OtherReader>();
  let isTruncated = false;
  for (const { path, capability } of await listAccesses(context, team, environment)) {
    const { can } = await findWhoCan(context, scope, { path });
    isTruncated ||= can.total > can.items.length;
    for (const reader of can.items.flatMap((grant) => toOtherReader(grant, capability, ownPolicies)))
      others.set(JSON.stringify(reader), reader);
  }
  return { other_readers: [...others.values()], is_truncated: isTruncated };
}

/** Whoever invites a host receives the secrets of its services. The environment's own name counts before it is used. */
async function listAccesses(
  { runtime, call, scope }: ReportContext,
  team: string,
  environment: string,
): Promise<readonly Access[]> {
  const group = getTeamGroupName(team, environment);
  const secret = `secret/data/${team}/${environment}`;
  const accesses: Access[] = [secret, `${secret}/`].map((path) => ({ path, capability: 'read' }));
  for (const { collection, folder, capability } of credentialRoutes)
    for (const role of new Set([group, ...(await listOwnedRoles(runtime, call, collection, group))]))
      accesses.push({ path: folder + role, capability });
  const hostGroups = await listOwnedHostGroups(runtime, scope, group);
  for (const name of new Set([group, ...hostGroups.map((one) => one.name)]))
    accesses.push({ path: `sys/hosts/groups/${name}/invite`, capability: 'update' });
  return accesses;
}

function toOtherReader(
  { principal, capabilities, rules }: PathGrant,
  capability: Access['capability'],
  ownPolicies: ReadonlySet<string>,
): readonly OtherReader[] {
  const allows = (names: readonly string[]): boolean => names.includes(capability) || names.includes('root');
  const granting = rules.filter((rule) => allows(rule.capabilities)).map(({ policy }) => policy.name);
  const policies = [...new Set(granting)].filter((name) => !ownPolicies.has(name));
  if (!allows(capabilities) || policies.length === 0) return [];
  return [{ kind: principal.kind, name: principal.login_name ?? principal.name, policies }];
}
