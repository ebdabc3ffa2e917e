// Finds the subject of a principal report. The name may be a token, so no error repeats it.
import { findHostEntityId, readHost } from '@lockstep/auth/identity/hosts/records';
import type { Group } from '@lockstep/auth/identity/facts.generated';
import {
  findAliasByName,
  findEntityByName,
  findGroupByName,
  readEntity,
  readGroup,
} from '@lockstep/auth/identity/read-identity';
import { getTokenLinks } from '@lockstep/auth/token/links';
import { findTokenByAccessor, type Token } from '@lockstep/auth/token/lookup';
import type { ObjectReference } from '@lockstep/reports/access-reports';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { hasPolicy } from '@lockstep/policy/read-policy';
import { getServiceRoleName, namePattern } from '@lockstep/service/names';
import { clusterMounts } from '@lockstep/storage/mounts';
import { readServiceRecord } from '../../../../apply/services/records.ts';
import { descendByPath } from '../../../../request/routing/resolve-scope.ts';
import type { Scope } from '../../../../request/scope.ts';
import { findGrant, type Grant } from '../grants.ts';
import { findHolder } from '../../../../background/credential-holder.ts';
import { findPrincipals } from '../resolve-principal.ts';
import { listDescendants, type ReportContext } from './context.ts';
import { listLogins, referToEntity, referToGroup, referToPolicy, referToRole, referToToken } from './references.ts';
import { readRoles } from './subjects.ts';

/** Maximum number of principals that the error for an ambiguous name lists. */
const choicesPerErrorMax = 20;

type Target =
  | { readonly kind: 'entity'; readonly id: string }
  | { readonly kind: 'group'; readonly group: Group }
  | { readonly kind: 'role'; readonly role: Grant }
  | { readonly kind: 'policy'; readonly name: string }
  /** A token, or anything else that has no entity. `principals` selects what derives from it. */
  | {
      readonly kind: 'credential';
      readonly token: Token | undefined;
      readonly principals: readonly string[];
      readonly callerId?: string | undefined;
    };

/** A principal that the client may see. */
export type FoundPrincipal = Target & {
  readonly scope: Scope;
  readonly reference: ObjectReference;
  readonly matchedBy: string;
  readonly credentialHost?: ObjectReference | null;
};

/**
 * Finds a principal by its name or by one of its credentials. The name may start with a descendant namespace.
 * Without one, the descendants are searched only if the request's namespace has no match.
 *
 * @throws {LockstepError} `invalid-input` if several visible principals match.
 */
export async function findPrincipal(
  context: ReportContext,
  given: string,
  kind: string | undefined,
): Promise<FoundPrincipal | undefined> {
  const { scope, path: name } = descendByPath(context.runtime, context.scope, given);
  const select = (found: readonly FoundPrincipal[]): FoundPrincipal | undefined =>
    selectOne(
      context,
      found.filter(({ reference }) => (kind ?? reference.kind) === reference.kind),
    );
  const found =
    select(await findByName(context, context.scope, given)) ??
    select(await findByName(context, scope, name)) ??
    select(await findByCredential(context, scope, name, kind));
  if (found !== undefined) return found;
  const below: FoundPrincipal[] = [];
  for (const descendant of await listDescendants(context, scope))
    below.push(...(await findByName(context, descendant, name)));
  return select(below);
}

/**
 * Selects the only match. If a user or AppRole and its entity both match, returns the entity, whose report covers both.
 */
function selectOne(context: ReportContext, all: readonly FoundPrincipal[]): FoundPrincipal | undefined {
  const { runtime, scope } = context;
  const logins = all.flatMap((one) =>
    one.kind === 'entity'
      ? listLogins(context, one.scope, readEntity(runtime.state(one.scope.mounts.identity), one.id))
      : [],
  );
  const isOwnAppRole = (role: Grant): boolean =>
    logins.some(
      ({ mountId, isAppRole, name }) => isAppRole && mountId === role.mount.id && name.toLowerCase() === role.name,
    );
  const hasLogin = (home: Scope): boolean =>
    all.some((one) => one.matchedBy === 'login name' && one.scope.id === home.id);
  const found = all.filter(
    (one) => one.kind !== 'role' || !(one.role.kind === 'user' ? hasLogin(one.scope) : isOwnAppRole(one.role)),
  );
  const choices = new Set(found.map(({ reference }) => reference.namespace.slice(scope.path.length) + reference.path));
  if (choices.size <= 1) return found[0];
  const listed =
    [...choices].slice(0, choicesPerErrorMax).join(', ') + (choices.size > choicesPerErrorMax ? ' and more' : '');
  throw new LockstepError('invalid-input', `the name matches ${choices.size} principals; use one of ${listed}`);
}

/** Finds the principal whose API path is `given`. */
export async function findPrincipalAtPath(context: ReportContext, given: string): Promise<FoundPrincipal | undefined> {
  const { runtime, call } = context;
  const { scope, path } = descendByPath(runtime, context.scope, given);
  const state = runtime.state(scope.mounts.identity);
  const [, folder = '', name = ''] = /^([^/]+\/[^/]+\/[^/]+)\/(.+)$/s.exec(path) ?? [];
  const match = createMatchers(context, scope);
  if (folder === 'identity/entity/id') return match.entity(readEntity(state, name)?.id);
  if (folder === 'identity/entity/name') return match.entity(findEntityByName(state, name)?.id);
  if (folder === 'identity/group/id') return match.group(readGroup(state, name));
  if (folder === 'identity/group/name') return match.group(findGroupByName(state, name));
  if (folder === 'sys/policies/acl') return match.policy(name.toLowerCase());
  if (folder === 'auth/token/accessors')
    return match.token(findTokenByAccessor(runtime.state(clusterMounts.token), scope.id, name, call.now));
  return context.visibility.showsPath(scope, path)
    ? match.role(await findGrant(runtime, scope, call, path))
    : undefined;
}

async function findByName(context: ReportContext, scope: Scope, name: string): Promise<readonly FoundPrincipal[]> {
  await context.pace();
  const state = context.runtime.state(scope.mounts.identity);
  const match = createMatchers(context, scope);
  const enrolled = readHost(state, name);
  const isSpiffeId = name.startsWith('spiffe://');
  const aliases = readMountTable(context.runtime.state(scope.mounts.system))
    .mounts.flatMap(
      ({ accessor }) => findAliasByName(state, { mountAccessor: accessor, name, isGroupAlias: false }) ?? [],
    )
    .filter((alias) => !isSpiffeId || alias.name === name);
  const roles = (await readRoles(context, scope)).all.filter(
    (role) => role.kind !== 'config' && role.name.toLowerCase() === name.toLowerCase(),
  );
  return [
    match.entity((readEntity(state, name) ?? findEntityByName(state, name))?.id),
    match.entity(enrolled && findHostEntityId(state, enrolled), 'host name'),
    ...aliases.map(({ ownerId }) => match.entity(ownerId, isSpiffeId ? 'SPIFFE ID' : 'login name')),
    match.group(readGroup(state, name) ?? findGroupByName(state, name)),
    ...roles.map((role) => match.role(role)),
    match.role(await findServiceRole(context, scope, name), 'service name'),
    match.policy(name.toLowerCase()),
  ].filter((found) => found !== undefined);
}

/** Returns a service's login role, to which all of the service's callers and credentials belong. */
async function findServiceRole(context: ReportContext, scope: Scope, name: string): Promise<Grant | undefined> {
  const service = namePattern.test(name)
    ? readServiceRecord(context.runtime.state(scope.mounts.service), name)
    : undefined;
  return service && (await readRoles(context, scope)).byLogin.get(`${service.loginMount}/${getServiceRoleName(name)}`);
}

/** Finds a credential by name and returns its holder, or the credential itself if `kind` selects it. */
async function findByCredential(
  context: ReportContext,
  scope: Scope,
  name: string,
  kind = 'entity',
): Promise<readonly FoundPrincipal[]> {
  const { runtime, call, visibility } = context;
  if (!visibility.showsAll(scope)) return [];
  const match = createMatchers(context, scope);
  return (await findPrincipals(runtime, { ...call, namespace: scope }, Secret.fromText(name))).flatMap<FoundPrincipal>(
    (found) => {
      const { entity, token, principals } = found;
      const origin = referToEntity(context, scope, findHolder(runtime, scope, found.links).host?.id ?? '');
      if (origin !== null)
        context.notes.add(`The credential derives from the host ${origin.login_name ?? origin.name}.`);
      const matchedBy = found.foundBy.replace('-id', ' ID').replace('-', ' ');
      if (entity !== undefined && kind === 'entity') {
        const holder = match.entity(entity.id, matchedBy);
        return holder === undefined ? [] : { ...holder, credentialHost: origin };
      }
      if (token !== undefined) return match.token(token, matchedBy) ?? [];
      const shownKind = found.kind === 'token' || found.kind === 'secret-id' ? found.kind : 'entity';
      const reference = visibility.reveal(scope, { kind: shownKind, name: found.name, path: found.name });
      return reference === null
        ? []
        : { kind: 'credential' as const, token, principals, callerId: found.caller?.id, scope, reference, matchedBy };
    },
  );
}

/** Each function returns undefined if its object is missing or hidden. */
function createMatchers(context: ReportContext, scope: Scope) {
  const { runtime } = context;
  const build = (
    target: Target,
    reference: ObjectReference | null,
    matchedBy: string = target.kind,
  ): FoundPrincipal | undefined => (reference === null ? undefined : { ...target, scope, reference, matchedBy });
  return {
    entity: (id = '', matchedBy?: string) =>
      build({ kind: 'entity', id }, referToEntity(context, scope, id), matchedBy),
    group: (group?: Group) => group && build({ kind: 'group', group }, referToGroup(context, scope, group)),
    role: (role?: Grant, matchedBy?: string) =>
      role && build({ kind: 'role', role }, referToRole(context, scope, role), matchedBy),
    policy: (name: string) =>
      build(
        { kind: 'policy', name },
        hasPolicy(runtime.state(scope.mounts.policy), name) ? referToPolicy(context, scope, name) : null,
      ),
    token: (token?: Token, matchedBy = 'accessor') => {
      if (token === undefined) return undefined;
      const principals = getTokenLinks(token)
        .slice(-1)
        .map((link) => link.principal);
      return build({ kind: 'credential', token, principals }, referToToken(context, scope, token), matchedBy);
    },
  };
}
