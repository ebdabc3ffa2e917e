import type { Json, JsonObject } from '@lockstep/client/client';
import { type ApiClient, isObject } from '../../api.ts';
import { CliError } from '../../failure.ts';
import { formatValue } from '../../output.ts';
import { pickChangedFields } from '../compare.ts';
import { readIfExists, type ResourceHandler } from './resource-handler.ts';

/**
 * Manages entities and groups. The file uses names for `aliases` (keyed by auth mount) and `members`; this handler
 * translates them to the ids that the API requires.
 */
export const identityResourceHandler: ResourceHandler = {
  read: async (api, { path }) => {
    const current = await readIfExists(api, path);
    if (current === undefined) return undefined;
    const aliases = Object.fromEntries(listAliases(current).map(({ mount, name }) => [mount, name]));
    // Do not report the members of an external group, because logins determine them rather than the cluster file.
    if (current['type'] !== 'internal') return { ...current, aliases };
    return { ...current, aliases, members: await resolveEntityNames(api, current['member_entity_ids']) };
  },
  addDefaults: (_, { data }, current) => {
    const members = 'member_entity_ids' in data ? {} : { members: [] };
    const own = 'type' in current ? { type: 'internal', member_group_ids: [], ...members } : { disabled: false };
    const changed = pickChangedFields(current, { policies: [], metadata: {}, ...own });
    return { ...changed, ...data, aliases: normalizeAliases(data['aliases']) };
  },
  write: async (api, { path, data: { aliases, members, ...data } }) => {
    const ids = members === undefined ? {} : { member_entity_ids: await resolveEntityIds(api, members) };
    await api.call('write', path, { ...data, ...ids });
    await replaceAliases(api, path, normalizeAliases(aliases));
  },
};

/** Returns the declared alias names by mount path, in the form `auth/userpass`. */
function normalizeAliases(aliases: Json | undefined): JsonObject {
  const entries = Object.entries(isObject(aliases) ? aliases : {});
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
    if (!isObject(method)) throw new CliError(2, `no login method is mounted at ${mount}`);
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
    .filter(isObject)
    .flatMap(({ id, name, mount_path: mount }) =>
      typeof mount === 'string' && mount !== ''
        ? [{ id: formatValue(id), name: formatValue(name), mount: mount.replace(/\/$/, '') }]
        : [],
    );
}

async function resolveEntityNames(api: ApiClient, ids: Json | undefined): Promise<readonly string[]> {
  const names: string[] = [];
  for (const id of Array.isArray(ids) ? ids : [])
    names.push(formatValue((await readIfExists(api, `identity/entity/id/${formatValue(id)}`))?.['name'] ?? id));
  return names;
}

async function resolveEntityIds(api: ApiClient, names: Json): Promise<readonly string[]> {
  const ids: string[] = [];
  for (const name of Array.isArray(names) ? names : [names]) {
    const entity = await readIfExists(api, `identity/entity/name/${formatValue(name)}`);
    if (entity === undefined)
      throw new CliError(2, `there is no entity ${formatValue(name)}: declare it under identity`);
    ids.push(formatValue(entity['id']));
  }
  return ids;
}
