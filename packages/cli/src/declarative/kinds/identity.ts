import type { Json, JsonObject } from '@lockstep/client/client';
import { type Api, isObject } from '../../api.ts';
import { Failure } from '../../failure.ts';
import { spelled } from '../../output.ts';
import { found, type Kind } from './kind.ts';

/**
 * Manages entities and groups. The file uses names for `aliases` (keyed by auth mount) and `members`; this handler
 * translates them to the ids that the API requires.
 */
export const identity: Kind = {
  read: async (api, { path, data }) => {
    const now = await found(api, path);
    if (now === undefined) return undefined;
    return {
      ...now,
      aliases: aliasesOf(now),
      ...(data['members'] === undefined ? {} : { members: await namesOf(api, now['member_entity_ids']) }),
    };
  },
  make: async (api, { path, data: { aliases, members, ...data } }) => {
    const ids = members === undefined ? {} : { member_entity_ids: await idsOf(api, members) };
    await api.call('write', path, { ...data, ...ids });
    if (!isObject(aliases)) return;
    const id = spelled((await found(api, path))?.['id']);
    const mounted = (await api.call('read', 'sys/auth')).data ?? {};
    for (const [mount, name] of Object.entries(aliases)) {
      const at = mounted[`${mount.replace(/^auth\//, '').replace(/\/$/, '')}/`];
      if (!isObject(at)) throw new Failure(2, `no login method is mounted at ${mount}`);
      const kind = path.startsWith('identity/group/') ? 'group-alias' : 'entity-alias';
      await api.call('write', `identity/${kind}`, { name, canonical_id: id, mount_accessor: at['accessor'] });
    }
  },
};

/** Returns alias names by mount path. An entity can have several aliases, a group at most one. */
function aliasesOf({ aliases, alias }: JsonObject): JsonObject {
  const all = Array.isArray(aliases) ? aliases : [alias];
  const named = all.flatMap((one) =>
    isObject(one) && typeof one['mount_path'] === 'string'
      ? [[one['mount_path'].replace(/\/$/, ''), one['name'] ?? null] as const]
      : [],
  );
  return Object.fromEntries(named);
}

async function namesOf(api: Api, ids: Json | undefined): Promise<readonly string[]> {
  const names: string[] = [];
  for (const id of Array.isArray(ids) ? ids : [])
    names.push(spelled((await found(api, `identity/entity/id/${spelled(id)}`))?.['name'] ?? id));
  return names;
}

async function idsOf(api: Api, names: Json): Promise<readonly string[]> {
  const ids: string[] = [];
  for (const name of Array.isArray(names) ? names : [names]) {
    const entity = await found(api, `identity/entity/name/${spelled(name)}`);
    if (entity === undefined) throw new Failure(2, `there is no entity ${spelled(name)}: declare it under identity`);
    ids.push(spelled(entity['id']));
  }
  return ids;
}
