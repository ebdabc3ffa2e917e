// Checks and describes one step of a chain, for the searches in both directions.
import { readGroup } from '@lockstep/auth/identity/read-identity';
import type { ChainStep, ObjectReference } from '@lockstep/contract/access-reports';
import { LockstepError } from '@lockstep/contract/errors';
import { getStringArrayField } from '@lockstep/contract/json';
import { serviceRolePrefix } from '@lockstep/service/names';
import type { AccessNode, EdgeContext, RequestEdge } from '../../../request/access-edges.ts';
import { readIdentity } from '../../../request/authenticate.ts';
import { readMfaConstraints } from '../../../request/login/mfa-constraints.ts';
import { findServiceRetirement } from '../../../request/service-links.ts';
import { type Grant, readRoleIndex } from '../grants.ts';
import { acceptsSubordinates, readMounts, readTrusts } from '../graph/trust-edges.ts';
import { isEntityContained } from '../holder.ts';
import type { ReportContext } from './context.ts';
import { chainChecksMax, chainSearchMsMax } from './limits.ts';
import { referToEntity, referToGroup, referToPolicy, referToRole } from './references.ts';
import { type AllowedRequest, findAllowedRequest } from './request-rules.ts';
import { type Access, readRoles, resolveAccess, type Subject } from './subjects.ts';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { clusterMounts } from '@lockstep/storage/mounts';
import { listEnclosingTenants, type Scope } from '../../../request/scope.ts';
import { listLoginTemplates } from './login-templates.ts';
import { fitAccess, fitRoleTemplate, fitTemplate, readSharedMounts } from './role-templates.ts';

/** A visible role, entity, group or namespace, with the requests that lead to it. */
export interface ChainTarget {
  readonly node: AccessNode;
  /** Null for a namespace. */
  readonly reference: ObjectReference | null;
  readonly role: Grant | undefined;
  /** The entity itself, the one that all logins of the role have, or empty. */
  readonly entityId: string;
  /** The paths of the AppRoles whose hosts run the role's service. */
  readonly hostRoles: readonly string[];
  readonly conditions: readonly string[];
  readonly edges: readonly RequestEdge[];
  /** The requests that need no token. */
  readonly publicEdges: readonly RequestEdge[];
}

/** Whoever sends a request. `access` is resolved in the request's namespace. */
export interface Sender {
  readonly access: Access;
  readonly role: Grant | undefined;
  readonly entityId: string;
}

/** Returns undefined if the client may not see the node. The login role of a service or host group stands for it. */
export async function readTarget(context: ReportContext, node: AccessNode): Promise<ChainTarget | undefined> {
  const { graph } = context;
  const role = node.kind === 'role' ? (await readRoles(context, node.scope)).byPath.get(node.name) : undefined;
  const reference = role === undefined ? referToIdentity(context, node) : referToRole(context, node.scope, role);
  if (reference === null && node.kind !== 'namespace') return undefined;
  if (role !== undefined && acceptsSubordinates((await graph.readOnce(readTrusts, node.scope)).get(role.path)))
    context.notes.add(
      "If a login's CA has cross-signed another CA, chains through that one are unknown until its mount has the certificate.",
    );
  const [source] = role === undefined ? [] : await graph.listEdges('to', node, ['logs-in-as']);
  const edges: RequestEdge[] = [];
  for (const one of [source?.from ?? [], node].flat())
    for (const { request, ...edge } of await graph.listEdges('to', one, ['can-issue', 'can-redefine']))
      if (request !== undefined) edges.push({ ...edge, request });
  const places = source === undefined ? [] : await graph.listEdges('to', source.from, ['runs']);
  const entityId =
    node.kind === 'entity' ? node.name : await findLogin(context, role && (source?.from ?? node), 'entity');
  const hostRoles: string[] = [];
  for (const { from } of places) hostRoles.push((await findLogin(context, from, 'role')) ?? '');
  return {
    node,
    reference,
    role,
    edges: edges.filter(({ request }) => !request.isPublic),
    publicEdges: edges.filter(({ request }) => request.isPublic),
    hostRoles,
    entityId: entityId ?? '',
    conditions: [source?.condition ?? []].flat(),
  };
}

/** Returns the name of the entity or role as which a node logs in. */
export async function findLogin(
  { graph }: ReportContext,
  node: AccessNode | undefined,
  kind: 'entity' | 'role',
): Promise<string | undefined> {
  return node && (await graph.listEdges('from', node, ['logs-in-as'])).find(({ to }) => to.kind === kind)?.to.name;
}

function referToIdentity(context: ReportContext, { kind, scope, name }: AccessNode): ObjectReference | null {
  if (kind === 'entity') return referToEntity(context, scope, name);
  const group = kind === 'group' ? readGroup(context.runtime.state(scope.mounts.identity), name) : undefined;
  return group === undefined ? null : referToGroup(context, scope, group);
}

/** Returns the step, and the entity of the token that it yields. Returns undefined if the sender may not send the request. */
export async function takeStep(
  context: ReportContext,
  sender: Sender,
  edge: RequestEdge,
  target: ChainTarget,
): Promise<{ readonly step: ChainStep; readonly entityId: string } | undefined> {
  const { role, hostRoles, node } = target;
  const isHost = sender.role?.mount.namespace === node.scope.id && hostRoles.includes(sender.role.path);
  const runs = isHost && edge.from.name.includes(`/role/${sender.role?.name}/`);
  const kind = runs ? 'runs' : edge.request.kind;
  const allowed =
    findAllowedRequest(context, sender.access, { ...edge, kind }) ??
    (await findTemplatedRequest(context, sender, edge)) ??
    (await findChildRequest(context, sender, edge));
  if (allowed === undefined) return undefined;
  const entityId = inheritsEntity(target) ? sender.entityId : (edge.entityId ?? target.entityId);
  const conditions = [
    ...allowed.conditions,
    ...target.conditions,
    ...(await listLoginConditions(context, target, entityId)),
  ];
  if (
    role?.kind === 'token-role' &&
    (sender.role?.data['token_type'] === 'batch' || sender.role?.data['token_num_uses'])
  )
    conditions.push('its own token is a service token without a limit of uses');
  const service =
    hostRoles.length === 0 || isHost || conditions.length > 0 ? undefined : role?.name.slice(serviceRolePrefix.length);
  if (service !== undefined && findServiceRetirement(context.runtime, node.scope.id, service) !== undefined)
    conditions.push("the service's last move or deletion is more than 32 days old");
  if ([edge.from.scope, node.scope].some((scope) => isLocked(context, scope)))
    conditions.push('the namespace is unlocked');
  const request = { namespace: edge.from.scope.path, path: allowed.path };
  return {
    entityId,
    step: { kind, action: runs ? 'run' : edge.request.action, ...request, to: target.reference, conditions },
  };
}

/** Returns the step with which an administrator of the request's namespace follows an edge, or undefined if the request is hidden. */
export function describeAdministeredStep(
  { visibility }: ReportContext,
  { from, request: { kind, action }, condition }: RequestEdge,
  { reference }: ChainTarget,
  further: readonly string[] = [],
): ChainStep | undefined {
  const path = from.name.replaceAll(/(?<=\/)\+(?=\/|$)/g, '*');
  if (!visibility.showsPath(from.scope, path)) return undefined;
  return {
    kind,
    action,
    namespace: from.scope.path,
    path,
    to: reference,
    conditions: [condition ?? [], further].flat(),
  };
}

function isLocked({ runtime }: ReportContext, scope: Scope): boolean {
  return listEnclosingTenants(scope).some(
    (id) => readNamespace(runtime.state(clusterMounts.namespace), id)?.lock !== undefined,
  );
}

async function findTemplatedRequest(
  context: ReportContext,
  { access, role, entityId }: Sender,
  edge: RequestEdge,
): Promise<AllowedRequest | undefined> {
  const [home] = access.grants;
  const isNew = entityId === '' && (role ?? home?.groups) !== undefined;
  const ofLogin = await listLoginTemplates(context, access, role);
  if (home === undefined || (!isNew && ofLogin.size === 0)) return undefined;
  const find = (hasAlias: (accessor: string) => boolean): AllowedRequest | undefined => {
    const fitted = fitAccess(context, access, edge.from.name, (key, templates, path) => [
      ...(ofLogin.get(key) ?? []).map((one) => fitTemplate(one, path)),
      ...(isNew ? templates : [])
        .filter((one) =>
          [...one.text.matchAll(/entity\.aliases\.([^.]+)/g)].every(([, accessor = '']) => hasAlias(accessor)),
        )
        .flatMap((one) => fitRoleTemplate(one, role, path)),
    ]);
    return fitted && findAllowedRequest(context, fitted, edge);
  };
  let allowed = find(() => true);
  // The token of a token role has its creator's entity. A login has another mount's alias only through an existing entity.
  if (allowed !== undefined && isNew && role !== undefined && role.kind !== 'token-role') {
    const [own, shared] = [role.mount.accessor, await context.graph.readOnce(readSharedMounts, home.scope)];
    allowed = find((accessor) => accessor === own || shared.has(`${own} ${accessor}`));
  }
  return allowed && { ...allowed, conditions: [...allowed.conditions, 'its identity matches the template'] };
}

const childTokenCondition = 'its token can create tokens with a choice of policies';

/**
 * A token can create one with fewer policies, or an orphan without its entity, and so lose a rule that overrides a grant.
 * `step.to` is null if the client may not see the policy.
 */
export async function* iterateChildTokens(
  context: ReportContext,
  { access: parent, entityId }: Pick<Sender, 'access' | 'entityId'>,
): AsyncGenerator<{ readonly step: ChainStep; readonly subject: Subject; readonly access: Access }> {
  const [home] = parent.grants;
  if (home === undefined || parent.tokenPolicies === undefined) return;
  const { scope, acl } = home;
  const done = new Set<string>();
  for (const [path, isOrphan] of await context.graph.readOnce(readChildTokenPaths, scope)) {
    await context.pace();
    const child = { scope, entityId: isOrphan ? '' : entityId };
    if (
      done.has(child.entityId) ||
      !acl.capabilities(path).includes('update') ||
      !context.visibility.showsPath(scope, path)
    )
      continue;
    done.add(child.entityId);
    const request = { kind: 'can-issue', action: 'create a token with only', namespace: scope.path, path } as const;
    for (const policy of parent.tokenPolicies) {
      await context.pace();
      const subject = { ...child, policies: [policy] };
      const access = resolveAccess(context.current, subject, parent.scope);
      const step = { ...request, to: referToPolicy(context, scope, policy), conditions: [childTokenCondition] };
      if (access !== undefined) yield { step, subject, access };
    }
  }
}

/** Returns the paths that create a token with some of its creator's policies. The value is true if that token is an orphan. */
async function readChildTokenPaths({ readOnce }: EdgeContext, scope: Scope): Promise<ReadonlyMap<string, boolean>> {
  const paths = new Map([
    ['auth/token/create', false],
    ['auth/token/create-orphan', true],
  ]);
  for (const { kind, name, data, policyGlobs } of (await readOnce(readRoleIndex, scope)).all)
    if (kind === 'token-role' && getStringArrayField(data, 'allowed_policies').length + policyGlobs.length === 0)
      paths.set(`auth/token/create/${name}`, data['orphan'] === true);
  return paths;
}

async function findChildRequest(
  context: ReportContext,
  sender: Sender,
  edge: RequestEdge,
): Promise<AllowedRequest | undefined> {
  for await (const { access } of iterateChildTokens(context, sender)) {
    const allowed = findAllowedRequest(context, access, edge);
    if (allowed !== undefined) return { ...allowed, conditions: [...allowed.conditions, childTokenCondition] };
  }
  return undefined;
}

/** Reports whether a target's tokens have the entity of their creator. */
export const inheritsEntity = ({ role }: ChainTarget): boolean =>
  role?.kind === 'token-role' && role.data['orphan'] !== true;

async function listLoginConditions(
  { runtime, graph }: ReportContext,
  { role, node: { scope } }: ChainTarget,
  entityId: string,
): Promise<readonly string[]> {
  const conditions: string[] = [];
  if (entityId !== '' && isEntityContained(runtime, scope, entityId)) conditions.push('the containment is released');
  if (role === undefined) return conditions;
  if (['token_bound_cidrs', 'secret_id_bound_cidrs'].some((field) => getStringArrayField(role.data, field).length > 0))
    conditions.push('it connects from an address that the role allows');
  const mountAccessor = role.mount.accessor;
  const mountType = (await graph.readOnce(readMounts, scope)).get(mountAccessor)?.engine.kind ?? '';
  const login = { mountAccessor, mountType, identity: readIdentity(runtime, scope, entityId) };
  if (readMfaConstraints(runtime, scope, login).length > 0) conditions.push('it passes MFA');
  return conditions;
}

/**
 * Runs a search, which calls `count` before each check of a step. Adds a note and returns false if chains may be missing,
 * because the search has reached a limit, or the edges of a mount are unknown.
 */
export async function searchWithinLimits(
  { graph, notes, visibility, pace }: ReportContext,
  search: (count: () => Promise<void>) => Promise<void>,
): Promise<boolean> {
  let checks = 0;
  const deadline = performance.now() + chainSearchMsMax;
  try {
    await search(() => {
      if (++checks > chainChecksMax) throw new LockstepError('too-large', `the search exceeds ${chainChecksMax} steps`);
      if (performance.now() > deadline) throw new LockstepError('too-large', 'the search took too long');
      return pace();
    });
  } catch (error) {
    if (!(error instanceof LockstepError) || error.code !== 'too-large') throw error;
    notes.add(`Further chains are unknown, because ${error.message}.`);
    return false;
  }
  const unknown = graph.unknownPaths.filter(({ scope, name }) => visibility.showsPath(scope, `${name}*`));
  for (const { kind, scope, name } of unknown) {
    const detail = kind === 'request' ? ' without a token' : kind === 'namespace' ? ' and later namespaces' : '';
    notes.add(`It is unknown who can obtain access through ${scope.path}${name}${detail}. Review that separately.`);
  }
  return unknown.length === 0;
}
