// Reports who has, or had, the secrets of a team's protected environments without being one of their people.
import { createRouteFactory, type Route } from '@lockstep/contract/engine';
import { textField } from '@lockstep/contract/fields';
import type { PathGrant } from '@lockstep/reports/access-reports';
import type { EnvironmentReaders, MemberRead, OtherReader } from '@lockstep/reports/team-reports';
import { getServicePolicyName } from '@lockstep/service/names';
import { getTeamGroupName, getTeamPath, getTeamPolicyName } from '@lockstep/service/team-names';
import { readIdentity } from '../../../request/authorize/authenticate.ts';
import { resolveKvPath } from '../../../request/routing/kv-path.ts';
import { getCallScope } from '../../../request/scope.ts';
import type { ReportContext } from '../inventory/reports/context.ts';
import { referToEntity } from '../inventory/reports/references.ts';
import { type ReportDependencies, runReport } from '../inventory/reports/run-report.ts';
import { iterateUsesAndCarriedReads } from '../inventory/reports/secret-readers.ts';
import { findWhoCan } from '../inventory/reports/who-can.ts';
import { listOwnedServices } from './owned-objects.ts';
import { requireTeam } from './read-teams.ts';

/** Maximum entries of each list. */
const listedMax = 1_000;

/** The report has the server's view of the namespace, and returns only names. A lead could not read most of them. */
export function createReadersRoute(dependencies: ReportDependencies): Route<never> {
  return createRouteFactory<never>().harmless({
    operation: 'read',
    path: 'teams/:name/readers',
    restrictedBy: ['teams/:name'],
    summary: "Report who else can read a team's protected environments, and what its members have read there",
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
  const reads = new Map<string, Set<string>>();
  const findMember = createMemberFinder(context, team, group);
  let isTruncated = false;
  for (const path of [secret, `${secret}/`]) {
    const { can } = await findWhoCan(context, scope, { path });
    isTruncated ||= can.total > can.items.length;
    for (const reader of can.items.flatMap((grant) => toOtherReader(grant, ownPolicies)))
      others.set(JSON.stringify(reader), reader);
    for await (const use of iterateUsesAndCarriedReads(context, scope, path)) {
      const member = use.capability === 'read' && !use.isMissing ? findMember(use.caller.entityId) : undefined;
      if (member === undefined) continue;
      const { shortPath } = resolveKvPath(runtime, scope, use.isMerged ? `${use.path}*` : use.path);
      if (reads.has(shortPath) || reads.size < listedMax)
        reads.set(shortPath, (reads.get(shortPath) ?? new Set()).add(member));
      else isTruncated = true;
    }
  }
  const memberReads = [...reads].map(([path, names]): MemberRead => ({ path, members: [...names].sort() }));
  return { other_readers: [...others.values()], member_reads: memberReads, is_truncated: isTruncated };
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

/** Returns a function that names an entity if it is a member of the team, and is not in the environment's `group`. */
function createMemberFinder(
  context: ReportContext,
  team: string,
  group: string,
): (entityId: string) => string | undefined {
  const { runtime, scope } = context;
  const names = new Map<string, string | undefined>();
  return (entityId) => {
    if (entityId === '' || names.has(entityId)) return names.get(entityId);
    const groups = readIdentity(runtime, scope, entityId)?.groups.map(({ name }) => name) ?? [];
    const isOnlyMember = groups.includes(getTeamGroupName(team, 'members')) && !groups.includes(group);
    const entity = isOnlyMember ? referToEntity(context, scope, entityId) : null;
    names.set(entityId, entity?.login_name ?? entity?.name);
    return names.get(entityId);
  };
}
