import type { JsonObject } from '@lockstep/client/client';
import type { ApiClient } from '../../api.ts';
import { readEngineTypes } from '../../engine-types.ts';
import { mapServices } from '../../services/requests.ts';
import type { DeclaredResource } from '../declared-resource.ts';
import { createDerivationFinder, type DerivationFinder } from '../../services/derivation.ts';
import { entityFolder, findUndeclaredGrants, omitDeclaredLogins, type NamedMember } from './policy-grants.ts';
import { findUndeclaredResources, getFolder, type UndeclaredResource } from './undeclared.ts';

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
  const grants = await omitDerived(await omitDeclaredLogins(api, declared, allGrants), findDerivation);
  const entities = grants.flatMap(({ path, loses }) =>
    loses === undefined ? [] : { path, collection: entityFolder, loses, isIrreplaceable: true },
  );
  const candidates = prunes ? [...entities, ...(await findUndeclaredResources(api, declared, types))] : [];
  const undeclared = await omitDerived(await omitDeclaredLogins(api, declared, candidates), findDerivation);
  const reasons = new Map(grants.map(({ path, reason }) => [path, reason]));
  const owners = declared.flatMap(({ service }) => service?.definition.owner ?? []);
  const ownerPaths = new Set(owners.map((owner) => `identity/group/name/${owner.toLowerCase()}`));
  for (const { path } of [...grants, ...undeclared])
    if (!isAddressable(path)) reasons.set(path, 'its name is not valid in a path');
    else if (ownerPaths.has(path.toLowerCase())) reasons.set(path, 'it owns a declared service');
    else if ((await findDerivation(path)).kind === 'unknown')
      reasons.set(path, 'your token may not examine whether a service or host group derives it');
  const isDeleted = ({ path, collection, isIrreplaceable }: UndeclaredResource): boolean =>
    reasons.get(path) === undefined &&
    (!isIrreplaceable || accepted.has(namespace + path) || accepted.has(namespace + collection));
  const deletions = undeclared.filter(isDeleted).map((resource) => ({ namespace, ...resource }));
  const deleted = new Set(deletions.map(({ path }) => path));
  const kept = new Map<string, KeptResource>();
  for (const { path, loses } of undeclared.filter((resource) => !isDeleted(resource)))
    kept.set(path, {
      namespace,
      path,
      reason: reasons.get(path) ?? `deleting it loses ${loses}`,
      grantsPolicies: false,
    });
  for (const { path, mount } of grants) {
    if (deleted.has(path) || deleted.has(`sys/${mount}`)) continue;
    const fallback = prunes ? `the file does not manage ${getFolder(path)}` : 'its namespace has no prune: true';
    const reason = reasons.get(path) ?? kept.get(path)?.reason ?? fallback;
    kept.set(path, { namespace, path, reason, grantsPolicies: true });
  }
  return { deletions, kept: [...kept.values()] };
}

async function omitDerived<T extends { readonly path: string }>(
  resources: readonly T[],
  findDerivation: DerivationFinder,
): Promise<readonly T[]> {
  const derivations = await mapServices(resources, ({ path }) => findDerivation(path));
  return resources.filter((_, index) => derivations[index]?.kind !== 'derived');
}

/** Returns false if a request to the path would fail or reach another resource, as for a group named `ops/`. */
function isAddressable(path: string): boolean {
  return path.split('/').every((segment) => !['', '.', '..'].includes(segment));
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
