import type { JsonObject } from '@lockstep/client/client';
import { getStringArrayField } from '@lockstep/contract/json';
import type { ApiClient } from '../../../connection/api.ts';
import { readEngineTypes } from '../../../api/mounts/engine-types.ts';
import { mapServices } from '../../../workloads/service/requests.ts';
import type { DeclaredResource } from '../declared-resource.ts';
import { createDerivationFinder, type DerivationFinder } from '../../../workloads/service/derivation.ts';
import { parseNameReference } from '../identity-names.ts';
import {
  entityFolder,
  findUndeclaredGrants,
  omitInvitedUsers,
  type NamedMember,
  type UndeclaredGrant,
} from './policy-grants.ts';
import {
  createUsageTest,
  findUndeclaredResources,
  getFolder,
  loginLoss,
  type UndeclaredResource,
} from './undeclared.ts';
import { omitTeamPeople } from './team-people.ts';

export interface PruneOptions {
  /** Full paths of irreplaceable resources, or of their collections, that may be deleted. */
  readonly acceptedLosses: readonly string[];
}

/** An undeclared resource that `--prune` reports but does not delete. */
export interface KeptResource {
  readonly namespace: string;
  readonly path: string;
  /** Completes the sentence "It is kept because …". */
  readonly reason: string;
  readonly grantsPolicies: boolean;
}

interface Pruning {
  readonly deletions: readonly (UndeclaredResource & { readonly namespace: string })[];
  readonly kept: readonly KeptResource[];
}

/**
 * Decides which undeclared resources to delete, and which to report.
 *
 * @param options.pruneSettings - The `prune` setting of each existing namespace. If a namespace has none and the file
 * declares contents for it, its grants are reported but nothing is deleted.
 */
export async function planPruning(
  api: ApiClient,
  declared: readonly DeclaredResource[],
  options: PruneOptions & { readonly pruneSettings: ReadonlyMap<string, boolean | undefined> },
): Promise<Pruning> {
  const types = await readEngineTypes(api);
  const byNamespace = Map.groupBy(declared, ({ namespace = '' }) => namespace);
  const members = listNamedMembers(declared);
  const accepted = new Set(options.acceptedLosses.map((path) => path.replaceAll(/^\/+|\/+$/g, '')));
  const results: Pruning[] = [];
  for (const [namespace, prunes] of options.pruneSettings) {
    const resources = byNamespace.get(namespace) ?? [];
    if (!(prunes ?? resources.length > 0)) continue;
    const scope = { namespace, prunes: prunes === true, types, accepted, members: members.get(namespace) ?? [] };
    results.push(await planNamespace(api.inNamespace(namespace), resources, scope));
  }
  return { deletions: results.flatMap(({ deletions }) => deletions), kept: results.flatMap(({ kept }) => kept) };
}

interface Scope {
  readonly namespace: string;
  readonly prunes: boolean;
  readonly types: JsonObject;
  readonly accepted: ReadonlySet<string>;
  /** This namespace's entities and groups that the file lists as group members. */
  readonly members: readonly NamedMember[];
}

async function planNamespace(api: ApiClient, declared: readonly DeclaredResource[], scope: Scope): Promise<Pruning> {
  const { namespace, prunes, types, accepted, members } = scope;
  const findDerivation = createDerivationFinder(api);
  const allGrants = await findUndeclaredGrants(api, declared, { types, members });
  const ownGrants = await omitTeamPeople(api, await omitInvitedUsers(api, declared, allGrants));
  const grants = await omitDerived(ownGrants, findDerivation);
  const reasons = new Map(grants.map(({ path, reason }) => [path, reason]));
  const omitted = new Set(allGrants.map(({ path }) => path).filter((path) => !reasons.has(path)));
  const found = prunes ? await findUndeclaredResources(api, declared, types) : [];
  const candidates = prunes ? addUndeclaredPrincipals(found, grants, declared) : [];
  const undeclared = await omitDerived(
    candidates.filter(({ path }) => !omitted.has(path)),
    findDerivation,
  );
  for (const { path, mount, reason } of allGrants)
    if (mount !== undefined && (omitted.has(path) || reasons.get(path) !== reason))
      reasons.set(`sys/${mount}`, 'services, hosts or declared entities log in there');
  const owners = declared.flatMap(({ service }) => service?.definition.owner ?? []);
  const ownerPaths = new Set(owners.map((owner) => `identity/group/name/${owner.toLowerCase()}`));
  const enforced = new Set(declared.flatMap(listEnforcedPaths));
  for (const { path } of [...grants, ...undeclared])
    if (ownerPaths.has(path.toLowerCase())) reasons.set(path, 'it owns a declared service');
    else if (enforced.has(path.toLowerCase())) reasons.set(path, 'a declared MFA enforcement lists it');
    else if ((await findDerivation(path)).kind === 'unknown')
      reasons.set(path, 'your token may not examine whether a service or host group derives it');
  const isDeleted = ({ path, collection, isIrreplaceable }: UndeclaredResource): boolean =>
    reasons.get(path) === undefined &&
    (!isIrreplaceable || accepted.has(namespace + path) || accepted.has(namespace + collection));
  const deleted = new Set(undeclared.filter(isDeleted).map(({ path }) => path));
  const inDeletedMounts = new Set(grants.filter(({ mount }) => deleted.has(`sys/${mount}`)).map(({ path }) => path));
  const deletions = undeclared
    .filter(({ path }) => deleted.has(path) && !inDeletedMounts.has(path))
    .map((resource) => ({ namespace, ...resource }));
  const kept = new Map<string, KeptResource>();
  for (const { path, loses } of undeclared.filter((resource) => !isDeleted(resource)))
    kept.set(path, {
      namespace,
      path,
      reason: reasons.get(path) ?? `deleting it loses ${loses}`,
      grantsPolicies: false,
    });
  for (const { path } of grants) {
    if (deleted.has(path) || inDeletedMounts.has(path)) continue;
    const fallback = prunes ? `the file does not manage ${getFolder(path)}` : 'its namespace has no prune: true';
    const reason = reasons.get(path) ?? kept.get(path)?.reason ?? fallback;
    kept.set(path, { namespace, path, reason, grantsPolicies: true });
  }
  return { deletions, kept: [...kept.values()] };
}

/**
 * Adds the undeclared logins and entities to the resources that were `found` in the file's collections. A file that has
 * an auth method manages all logins, so that removing the last user of a mount also deletes that user.
 */
function addUndeclaredPrincipals(
  found: readonly UndeclaredResource[],
  grants: readonly UndeclaredGrant[],
  declared: readonly DeclaredResource[],
): readonly UndeclaredResource[] {
  const managesLogins = declared.some(({ kind, path }) => kind === 'mount' && path.startsWith('sys/auth/'));
  const managesEntities = declared.some(({ kind }) => kind === 'identity');
  const isUsed = createUsageTest(declared);
  const foundPaths = new Set(found.map(({ path }) => path));
  const principals = grants.flatMap(({ path, loginCollection, entity, reason }): readonly UndeclaredResource[] => {
    const isManaged = foundPaths.has(path) || (managesLogins && !isUsed(path));
    if (loginCollection !== undefined && reason === undefined && isManaged)
      return [{ path, collection: loginCollection, ...loginLoss }];
    if (entity === undefined) return [];
    // The next login of a deleted entity's alias creates an entity that is not disabled.
    const loses = entity === 'disabled' ? 'the block of its logins' : 'its ID, aliases and MFA secrets';
    return [{ path, collection: entityFolder, loses, isIrreplaceable: entity === 'disabled' || !managesEntities }];
  });
  const added = new Set(principals.map(({ path }) => path));
  // A service is deleted before the roles that it uses.
  const isEarly = ({ collection }: UndeclaredResource): boolean =>
    /^sys\/(services|enrollment-rules)$/.test(collection);
  const others = found.filter(({ path }) => !added.has(path));
  return [...others.filter(isEarly), ...principals, ...others.filter((resource) => !isEarly(resource))];
}

/** Returns the paths, in lower case, of the entities and groups of its own namespace that an MFA enforcement lists. */
function listEnforcedPaths({ kind, data }: DeclaredResource): readonly string[] {
  if (kind !== 'mfa-enforcement') return [];
  return Object.entries({ entity: 'entities', group: 'groups' }).flatMap(([type, field]) =>
    getStringArrayField(data, field)
      .map(parseNameReference)
      .flatMap(({ levelsUp, name }) => (levelsUp === 0 ? `identity/${type}/name/${name.toLowerCase()}` : [])),
  );
}

async function omitDerived<T extends { readonly path: string }>(
  resources: readonly T[],
  findDerivation: DerivationFinder,
): Promise<readonly T[]> {
  const derivations = await mapServices(resources, ({ path }) => findDerivation(path));
  return resources.filter((_, index) => derivations[index]?.kind !== 'derived');
}

const memberFields = [
  ['entity', 'members'],
  ['entity', 'member_entity_ids'],
  ['group', 'member_groups'],
  ['group', 'member_group_ids'],
] as const;

/** Returns the members that declared groups list, by the namespace that each leading `../` selects. */
function listNamedMembers(declared: readonly DeclaredResource[]): ReadonlyMap<string, readonly NamedMember[]> {
  const members = declared
    .filter(({ kind }) => kind === 'identity')
    .flatMap(({ namespace = '', data }) =>
      memberFields.flatMap(([kind, field]) =>
        [data[field]]
          .flat()
          .filter((reference) => typeof reference === 'string')
          .flatMap((reference) => resolveMember(namespace, reference))
          .map((member) => ({ kind, ...member })),
      ),
    );
  const unique = new Map(members.map((member) => [JSON.stringify(member), member]));
  return Map.groupBy(unique.values(), ({ namespace }) => namespace);
}

/** Returns nothing for a member above the namespace in which the file is applied. */
function resolveMember(namespace: string, name: string): readonly { namespace: string; name: string }[] {
  if (!name.startsWith('../')) return [{ namespace, name }];
  return namespace === '' ? [] : resolveMember(namespace.replace(/(?<=^|\/)[^/]+\/$/, ''), name.slice('../'.length));
}
