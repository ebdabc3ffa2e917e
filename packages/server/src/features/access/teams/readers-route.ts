// Reports who can read the secrets of a team's protected environments without being one of their people.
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
import { listOwnedServices } from './owned-objects.ts';
import { requireTeam } from './read-teams.ts';

/** Maximum entries of a list. */
const listedMax = 1_000;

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
  const ownPolicies = new Set([getTeamPolicyName(group), ...services.map(getServicePolicyName)]);
  const secret = `secret/data/${team}/${environment}`;
  const others = new Map<string, OtherReader>();
  let isTruncated = false;
  for (const path of [secret, `${secret}/`]) {
    const { can } = await findWhoCan(context, scope, { path });
    isTruncated ||= can.total > can.items.length;
    for (const reader of can.items.flatMap((grant) => toOtherReader(grant, ownPolicies)))
      others.set(JSON.stringify(reader), reader);
  }
  return { other_readers: [...others.values()], is_truncated: isTruncated };
}

function toOtherReader(
  { principal, capabilities, rules }: PathGrant,
  ownPolicies: ReadonlySet<string>,
): readonly OtherReader[] {
  const allowsRead = (names: readonly string[]): boolean => names.includes('read') || names.includes('root');
  const granting = rules.filter((rule) => allowsRead(rule.capabilities)).map(({ policy }) => policy.name);
  const policies = [...new Set(granting)].filter((name) => !ownPolicies.has(name));
  if (!allowsRead(capabilities) || policies.length === 0) return [];
  return [{ kind: principal.kind, name: principal.login_name ?? principal.name, policies }];
}
