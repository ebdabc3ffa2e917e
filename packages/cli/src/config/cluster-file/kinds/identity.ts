import type { Json, JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import type { ApiClient } from '../../../connection/api.ts';
import { CliError } from '../../../program/failure.ts';
import { formatValue } from '../../../program/output.ts';
import { pickChangedFields } from '../compare.ts';
import {
  formatNameReference,
  type IdentityKind,
  isIdentityId,
  needsIdentityLookup,
  parseIdentityPath,
  resolveRequestPath,
} from '../identity-names.ts';
import { readIfExists, resolveAncestorReference, type ResourceHandler } from './resource-handler.ts';

/**
 * Manages entities and groups. The file uses names for `aliases` (keyed by auth mount), `members` and
 * `member_groups`; this handler translates them to the ids that the API requires.
 */
export const identityResourceHandler: ResourceHandler = {
  read: async (api, { path, data }) => {
    const current = await readIfExists(api, path);
    if (current === undefined) return undefined;
    const aliases = Object.fromEntries(listAliases(current).map(({ mount, name }) => [mount, name]));
    // Do not report the members of an external group, because logins determine them rather than the cluster file.
    const entities = { ids: current['member_entity_ids'], declared: data['members'] };
    const members = current['type'] === 'internal' ? { members: await resolveNames(api, 'entity', entities) } : {};
    if (!('member_groups' in data)) return { ...current, aliases, ...members };
    const groups = { ids: current['member_group_ids'], declared: data['member_groups'] };
    return { ...current, aliases, ...members, member_groups: await resolveNames(api, 'group', groups) };
  },
  addDefaults: (_, { data }, current) => {
    const members = 'member_entity_ids' in data ? {} : { members: [] };
    const groups = 'member_groups' in data ? {} : { member_group_ids: [] };
    const own = 'type' in current ? { type: 'internal', ...groups, ...members } : { disabled: false };
    const changed = pickChangedFields(current, { policies: [], metadata: {}, ...own });
    return { ...changed, ...data, aliases: normalizeAliases(data['aliases']) };
  },
  write: async (api, { path, data: { aliases, members, member_groups: groups, ...data } }) => {
    await api.call('write', await resolveRequestPath(api, path), {
      ...data,
      ...(needsIdentityLookup(path) ? { name: parseIdentityPath(path)?.name } : {}),
      ...(members === undefined ? {} : { member_entity_ids: await resolveIds(api, 'entity', members) }),
      ...(groups === undefined ? {} : { member_group_ids: await resolveIds(api, 'group', groups) }),
    });
    await replaceAliases(api, path, normalizeAliases(aliases));
  },
};

/** Returns the declared alias names by mount path, in the form `auth/userpass`. */
export function normalizeAliases(aliases: Json | undefined): JsonObject {
  const entries = Object.entries(isJsonObject(aliases) ? aliases : {});
  return Object.fromEntries(entries.map(([mount, name]) => [`auth/${mount.replaceAll(/^auth\/|\/$/g, '')}`, name]));
}

/** Creates, renames and deletes the aliases of the entity or group at `path`, so that they match `desired`. */
async function replaceAliases(api: ApiClient, path: string, desired: JsonObject): Promise<void> {
  const owner = (await readIfExists(api, path)) ?? {};
  const existing = listAliases(owner);
  const folder = path.startsWith('identity/group/') ? 'identity/group-alias' : 'identity/entity-alias';
  for (const [mount, name] of Object.entries(desired)) {
    const alias = existing.find((item) => item.mount === mount);
    if (alias?.name === name) continue;
    const method = (await api.call('read', 'sys/auth')).data?.[`${mount.slice('auth/'.length)}/`];
    if (!isJsonObject(method)) throw new CliError(2, `no login method is mounted at ${mount}`);
    const fields = { name, canonical_id: owner['id'], mount_accessor: method['accessor'] };
    await api.call('write', alias === undefined ? folder : `${folder}/id/${alias.id}`, fields);
  }
  for (const { id, mount } of existing) if (!(mount in desired)) await api.call('delete', `${folder}/id/${id}`);
}

interface Alias {
  readonly id: string;
  readonly mount: string;
  readonly name: string;
}

/** Lists the aliases in a read response. An entity can have several aliases, a group at most one. */
function listAliases({ aliases, alias }: JsonObject): readonly Alias[] {
  return (Array.isArray(aliases) ? aliases : [alias])
    .filter(isJsonObject)
    .flatMap(({ id, name, mount_path: mount }) =>
      typeof mount === 'string' && mount !== ''
        ? [{ id: formatValue(id), name: formatValue(name), mount: mount.replace(/\/$/, '') }]
        : [],
    );
}

/** Returns the names of a group's members. An id is kept if the file lists it, or if the caller cannot resolve it. */
async function resolveNames(
  api: ApiClient,
  kind: IdentityKind,
  { ids, declared }: { readonly ids: Json | undefined; readonly declared: Json | undefined },
): Promise<readonly string[]> {
  const names: string[] = [];
  for (const id of Array.isArray(ids) ? ids.map(formatValue) : [])
    names.push([declared].flat().includes(id) ? id : ((await findName(api, kind, id)) ?? id));
  return names;
}

/** Finds a member's name in the client's namespace, or as `../NAME` in the ancestors that the caller may read. */
export async function findName(api: ApiClient, kind: IdentityKind, id: string): Promise<string | undefined> {
  const name = (await readIfExists(api, `identity/${kind}/id/${id}`))?.['name'];
  if (typeof name === 'string') return formatNameReference(name);
  if (api.namespace === '') return undefined;
  const inherited = await findName(api.inNamespace('..'), kind, id).catch((error: unknown) => {
    if (error instanceof CliError && error.status === 403) return undefined;
    throw error;
  });
  return inherited === undefined ? undefined : `../${inherited}`;
}

export async function resolveIds(api: ApiClient, kind: IdentityKind, references: Json): Promise<readonly string[]> {
  const ids: string[] = [];
  for (const reference of [references].flat().map(formatValue)) {
    const { owner, name } = resolveAncestorReference(api, reference);
    const id = (await readIfExists(owner, `identity/${kind}/name/${name}`))?.['id'];
    if (id === undefined && !isIdentityId(reference))
      throw new CliError(2, `there is no ${kind} ${reference}: declare it under identity`);
    ids.push(formatValue(id ?? reference));
  }
  return ids;
}

/** Reports whether `lockstep host invite` created an entity. Its name is then `host-NAME`. */
export function isHostEntity({ metadata }: JsonObject): boolean {
  return isJsonObject(metadata) && 'lockstep_host' in metadata;
}
