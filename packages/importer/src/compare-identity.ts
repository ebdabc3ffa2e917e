import { isDeepStrictEqual } from 'node:util';
import type { JsonObject } from '@lockstep/client/client';
import { getObjectArrayField, getStringArrayField, isJsonObject } from '@lockstep/contract/json';
import {
  forEachConcurrently,
  type MigrationContext,
  listNames,
  reportUnenforcedRestriction,
  type Mount,
} from './migration.ts';
import { isEmpty } from './objects.ts';
import { type MigrationClient, getStringField } from './migration-client.ts';

/**
 * The policies, groups and metadata that a user gets by logging in through one entity alias or group alias. IDs are
 * left out, because they differ between the source and target servers.
 */
interface Access {
  readonly path: string;
  readonly attributes: JsonObject;
}

type ById = ReadonlyMap<string, JsonObject>;

/** Reports an auth method's aliases whose policies, groups, metadata or `disabled` flag differ on the target. */
export async function reportIdentityDifferences(migration: MigrationContext, mount: Mount): Promise<void> {
  const [old, local] = await Promise.all([
    readAccess(migration, migration.from, mount),
    readAccess(migration, migration.to, mount),
  ]);
  for (const [alias, { path }] of new Map([...local, ...old])) {
    const [source = {}, target = {}] = [old, local].map((server) => server.get(alias)?.attributes);
    const fields = Object.keys({ ...source, ...target }).filter(
      (field) => !isDeepStrictEqual(source[field], target[field]),
    );
    if (fields.length > 0)
      reportUnenforcedRestriction(migration, path, `${alias} differs here in ${fields.join(', ')}`);
  }
}

async function readAccess(
  migration: MigrationContext,
  server: MigrationClient,
  mount: Mount,
): Promise<ReadonlyMap<string, Access>> {
  const info = (await server.request('GET', 'sys/auth'))?.[mount.path.slice('auth/'.length)];
  const accessor = isJsonObject(info) ? info['accessor'] : '';
  const groups = await readAll(migration, server, 'identity/group/id');
  const access = new Map<string, Access>();
  for (const [id, group] of groups) {
    const { alias } = group;
    if (isJsonObject(alias) && alias['mount_accessor'] === accessor)
      access.set(`group alias "${getStringField(alias, 'name').toLowerCase()}"`, {
        path: `identity/group/name/${getStringField(group, 'name')}`,
        attributes: { groups: withAncestors(groups, [id]) },
      });
  }
  for (const entity of (await readAll(migration, server, 'identity/entity/id')).values())
    for (const alias of getObjectArrayField(entity, 'aliases').filter((item) => item['mount_accessor'] === accessor)) {
      // Ignore external groups that belong to this auth method, because their membership is recomputed at every login.
      const memberships = getStringArrayField(entity, 'direct_group_ids').filter((id) => {
        const source = groups.get(id)?.['alias'];
        return !isJsonObject(source) || source['mount_accessor'] !== accessor;
      });
      access.set(`alias "${getStringField(alias, 'name').toLowerCase()}"`, {
        path: `identity/entity/name/${getStringField(entity, 'name')}`,
        attributes: getAttributes(entity, {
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
  for (const id of all)
    for (const parent of getStringArrayField(groups.get(id) ?? {}, 'parent_group_ids')) all.add(parent);
  return Object.fromEntries(
    [...all].map((id) => [getStringField(groups.get(id), 'name'), getAttributes(groups.get(id) ?? {})]),
  );
}

/**
 * Returns the non-empty attributes of an entity or group. As a result, an entity with no attributes compares equal to a
 * missing entity.
 */
function getAttributes(object: JsonObject, more: JsonObject = {}): JsonObject {
  const { disabled, metadata } = object;
  const attributes = { disabled, metadata, policies: getStringArrayField(object, 'policies').toSorted(), ...more };
  return Object.fromEntries(Object.entries(attributes).filter(([, value]) => !isEmpty(value)));
}

async function readAll(migration: MigrationContext, server: MigrationClient, list: string): Promise<ById> {
  const objects = new Map<string, JsonObject>();
  await forEachConcurrently(migration, await listNames(server, list), {
    pathOf: (id) => `${list}/${id}`,
    move: async (id) => void objects.set(id, (await server.request('GET', `${list}/${id}`)) ?? {}),
  });
  return objects;
}
