// What the reports learn from the access graph about declared services and their hosts.
import { readEntity, readGroup } from '@lockstep/auth/identity/read-identity';
import { getServicePolicyName, servicePolicyPrefix } from '@lockstep/service/names';
import { type AccessNode, getNodeKey } from '../../../../request/access-edges.ts';
import type { Scope } from '../../../../request/scope.ts';
import type { ReportContext } from './context.ts';
import type { EvaluatedUse } from './evaluate-use.ts';
import type { Candidate } from './holders.ts';
import { type Caller, listHostIds } from './recorded-uses.ts';
import { listRolePolicies, readRoles } from './subjects.ts';
import { hasPolicy } from '@lockstep/policy/read-policy';
import { findServiceRetirement } from '../../../../request/services/service-links.ts';

/** A service, host group or owner, with the requests that its policies must allow, whether or not they are recorded. */
export interface Dependent extends Pick<Candidate, 'subject' | 'group'> {
  readonly needs: readonly EvaluatedUse[];
}

export async function* iterateDependents(context: ReportContext, scope: Scope): AsyncGenerator<Dependent> {
  const byNode = new Map<string, { readonly node: AccessNode; readonly needs: EvaluatedUse[] }>();
  for (const { from, to, capability } of await context.graph.listDependencies(scope)) {
    await context.pace();
    if (capability === undefined) continue;
    const entry = byNode.get(getNodeKey(from)) ?? { node: from, needs: [] };
    entry.needs.push({ scope, path: to.name, aclPath: to.name, capability, usedSudo: false, isMerged: false });
    byNode.set(getNodeKey(from), entry);
  }
  for (const { node, needs } of byNode.values()) {
    const group =
      node.kind === 'group' ? readGroup(context.runtime.state(scope.mounts.identity), node.name) : undefined;
    const path = node.kind === 'role' ? node.name : await findLogin(context, node, 'role');
    const role = (await readRoles(context, scope)).byPath.get(path ?? '');
    const entityId = (await findLogin(context, node, 'entity')) ?? '';
    yield { subject: { scope, entityId, policies: role === undefined ? [] : listRolePolicies(role) }, group, needs };
  }
}

/** Returns the name of the entity or role as which a node logs in. */
export async function findLogin(
  { graph }: ReportContext,
  node: AccessNode,
  kind: 'entity' | 'role',
): Promise<string | undefined> {
  return (await graph.listEdges('from', node, ['logs-in-as'])).find(({ to }) => to.kind === kind)?.to.name;
}

/** Reports whether a caller is a deleted service, a removed host, or a service on a host that no longer runs it. */
export async function hasEnded(context: ReportContext, caller: Caller): Promise<boolean> {
  const { graph, runtime } = context;
  const { scope, role, policies } = caller;
  if (role === undefined) {
    const name = policies.find((policy) => policy.startsWith(servicePolicyPrefix))?.slice(servicePolicyPrefix.length);
    if (!caller.isRoleDeleted || name === undefined) return false;
    return (
      findServiceRetirement(runtime, scope.id, name) !== undefined ||
      !hasPolicy(runtime.state(scope.mounts.policy), getServicePolicyName(name))
    );
  }
  const [source] = await graph.listEdges('to', { kind: 'role', scope, name: role.path }, ['logs-in-as']);
  if (source === undefined) return false;
  const isHost = source.from.kind === 'host-group';
  const groups = (isHost ? [source] : await graph.listEdges('to', source.from, ['runs'])).map(({ from }) => from.name);
  const id = isHost ? caller.entityId : listHostIds(caller).at(-1);
  if (groups.length === 0 || id === undefined) return false;
  const logins = await graph.listEdges('to', { kind: 'entity', scope, name: id }, ['logs-in-as']);
  const hosts = logins.filter(({ from }) => from.kind === 'host');
  for (const { from } of hosts)
    if (groups.includes((await graph.listEdges('from', from, ['member-of']))[0]?.to.name ?? '')) return false;
  // A machine with a secret ID from an operator is not an enrolled host, and still runs the service.
  const entity = readEntity(runtime.state(scope.mounts.identity), id);
  return hosts.length > 0 || entity === undefined || entity.metadata.some(({ key }) => key === 'lockstep_host');
}
