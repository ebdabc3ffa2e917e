import { isDeepStrictEqual } from 'node:util';
import type { JsonObject } from '@lockstep/client/client';
import { isObject } from '../api.ts';
import { objectsIn, textsIn } from './identity.ts';
import type { Mount } from './mounts.ts';
import { each, type Move, namesAt, reportLoss } from './move.ts';
import { isEmpty } from './objects.ts';
import { type Side, textIn } from './side.ts';

/** The attributes that a login gets through one entity alias or group alias. They contain no ids, which differ between the servers. */
interface Access {
  readonly path: string;
  readonly attributes: JsonObject;
}

type ById = ReadonlyMap<string, JsonObject>;

/** Reports an auth method's aliases whose policies, groups, metadata or `disabled` flag differ on the target. */
export async function compareIdentity(move: Move, mount: Mount): Promise<void> {
  const [old, local] = await Promise.all([readAccess(move, move.from, mount), readAccess(move, move.to, mount)]);
  for (const [alias, { path }] of new Map([...local, ...old])) {
    const [there = {}, here = {}] = [old, local].map((side) => side.get(alias)?.attributes);
    const fields = Object.keys({ ...there, ...here }).filter((field) => !isDeepStrictEqual(there[field], here[field]));
    if (fields.length > 0) reportLoss(move, path, `${alias} differs here in ${fields.join(', ')}`);
  }
}

async function readAccess(move: Move, side: Side, mount: Mount): Promise<ReadonlyMap<string, Access>> {
  const about = (await side.ask('GET', 'sys/auth'))?.[mount.path.slice('auth/'.length)];
  const accessor = isObject(about) ? about['accessor'] : '';
  const groups = await readAll(move, side, 'identity/group/id');
  const access = new Map<string, Access>();
  for (const [id, group] of groups) {
    const { alias } = group;
    if (isObject(alias) && alias['mount_accessor'] === accessor)
      access.set(`group alias "${textIn(alias, 'name').toLowerCase()}"`, {
        path: `identity/group/name/${textIn(group, 'name')}`,
        attributes: { groups: withAncestors(groups, [id]) },
      });
  }
  for (const entity of (await readAll(move, side, 'identity/entity/id')).values())
    for (const alias of objectsIn(entity, 'aliases').filter((one) => one['mount_accessor'] === accessor)) {
      // A login recomputes the membership of its own method's external groups.
      const memberships = textsIn(entity, 'direct_group_ids').filter((id) => {
        const source = groups.get(id)?.['alias'];
        return !isObject(source) || source['mount_accessor'] !== accessor;
      });
      access.set(`alias "${textIn(alias, 'name').toLowerCase()}"`, {
        path: `identity/entity/name/${textIn(entity, 'name')}`,
        attributes: attributesOf(entity, {
          custom_metadata: alias['custom_metadata'],
          groups: withAncestors(groups, memberships),
        }),
      });
    }
  return access;
}

/** Returns the attributes of the groups and of all their ancestors, by name. */
function withAncestors(groups: ById, ids: readonly string[]): JsonObject {
  const all = new Set(ids);
  for (const id of all) for (const parent of textsIn(groups.get(id) ?? {}, 'parent_group_ids')) all.add(parent);
  return Object.fromEntries([...all].map((id) => [textIn(groups.get(id), 'name'), attributesOf(groups.get(id) ?? {})]));
}

/** Omits empty values, so that an entity created by a login equals no entity. */
function attributesOf(object: JsonObject, more: JsonObject = {}): JsonObject {
  const { disabled, metadata } = object;
  const attributes = { disabled, metadata, policies: textsIn(object, 'policies').toSorted(), ...more };
  return Object.fromEntries(Object.entries(attributes).filter(([, value]) => !isEmpty(value)));
}

async function readAll(move: Move, side: Side, list: string): Promise<ById> {
  const objects = new Map<string, JsonObject>();
  await each(move, await namesAt(side, list), {
    pathOf: (id) => `${list}/${id}`,
    move: async (id) => void objects.set(id, (await side.ask('GET', `${list}/${id}`)) ?? {}),
  });
  return objects;
}
