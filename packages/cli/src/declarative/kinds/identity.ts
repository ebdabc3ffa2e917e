import type { Json, JsonObject } from '@lockstep/client/client';
import { type ApiClient, isObject } from '../../api.ts';
import { CliError } from '../../failure.ts';
import { formatValue } from '../../output.ts';
import { readIfExists, type ResourceHandler } from './resource-handler.ts';

/**
 * Manages entities and groups. The file uses names for `aliases` (keyed by auth mount) and `members`; this handler
 * translates them to the ids that the API requires.
 */
export const identityResourceHandler: ResourceHandler = {
  read: async (api, { path, data }) => {
    const current = await readIfExists(api, path);
    if (current === undefined) return undefined;
    return {
      ...current,
      aliases: getAliases(current),
      ...(data['members'] === undefined
        ? {}
        : { members: await resolveEntityNames(api, current['member_entity_ids']) }),
    };
  },
  write: async (api, { path, data: { aliases, members, ...data } }) => {
    const ids = members === undefined ? {} : { member_entity_ids: await resolveEntityIds(api, members) };
    await api.call('write', path, { ...data, ...ids });
    if (!isObject(aliases)) return;
    const id = formatValue((await readIfExists(api, path))?.['id']);
    const mounted = (await api.call('read', 'sys/auth')).data ?? {};
    for (const [mount, name] of Object.entries(aliases)) {
      const at = mounted[`${mount.replace(/^auth\//, '').replace(/\/$/, '')}/`];
      if (!isObject(at)) throw new CliError(2, `no login method is mounted at ${mount}`);
      const kind = path.startsWith('identity/group/') ? 'group-alias' : 'entity-alias';
      await api.call('write', `identity/${kind}`, { name, canonical_id: id, mount_accessor: at['accessor'] });
    }
  },
};

/** Returns alias names by mount path. An entity can have several aliases, a group at most one. */
function getAliases({ aliases, alias }: JsonObject): JsonObject {
  const all = Array.isArray(aliases) ? aliases : [alias];
  const named = all.flatMap((item) =>
    isObject(item) && typeof item['mount_path'] === 'string'
      ? [[item['mount_path'].replace(/\/$/, ''), item['name'] ?? null] as const]
      : [],
  );
  return Object.fromEntries(named);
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
