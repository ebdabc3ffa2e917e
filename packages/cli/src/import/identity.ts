import type { JsonObject } from '@lockstep/client/client';
import { getObjectField, getStringArrayField } from '../api.ts';
import { forEachConcurrently, type MigrationContext, listNames, runImportStepAndReportFailure } from './migration.ts';
import { writeObjectToTarget } from './objects.ts';
import { type MigrationClient, getStringField } from './migration-client.ts';

const entities = 'identity/entity/name';
const groups = 'identity/group/name';

/** Imports entities and groups by name. They get new ids on the target. */
export async function importIdentity(migration: MigrationContext): Promise<void> {
  const accessors = await readAuthAccessors(migration.to);
  await forEachConcurrently(migration, await listNames(migration.from, entities), {
    pathOf: (name) => `${entities}/${name}`,
    move: async (name) => await importEntity(migration, name, accessors),
  });
  // Import groups in passes, because a group can only be created after all its members.
  let waiting = await listNames(migration.from, groups);
  for (let left = waiting.length + 1; waiting.length > 0 && waiting.length < left; ) {
    left = waiting.length;
    const later: string[] = [];
    for (const name of waiting)
      await runImportStepAndReportFailure(migration.report, `${groups}/${name}`, async () => {
        if (!(await importGroup(migration, name))) later.push(name);
      });
    waiting = later;
  }
  for (const name of waiting)
    migration.report.addFinding(`${groups}/${name}`, 'failed', 'some of its members were not imported');
}

async function importEntity(
  migration: MigrationContext,
  name: string,
  accessors: ReadonlyMap<string, string>,
): Promise<void> {
  const path = `${entities}/${name}`;
  const source = await migration.from.request('GET', path);
  if (source === undefined) return;
  const { policies = [], metadata = {}, disabled = false } = source;
  await writeObjectToTarget(migration, {
    path,
    wanted: { policies: policies ?? [], metadata: metadata ?? {}, disabled },
  });
  if (migration.isDryRun) return;
  const target = await migration.to.request('GET', path);
  const known = new Set(
    getObjectArrayField(target, 'aliases').map(
      (alias) => `${getStringField(alias, 'mount_accessor')} ${getStringField(alias, 'name')}`,
    ),
  );
  for (const alias of getObjectArrayField(source, 'aliases')) {
    const accessor = accessors.get(getStringField(alias, 'mount_path'));
    if (accessor === undefined) {
      migration.report.addFinding(
        path,
        'incomplete',
        `the auth method ${getStringField(alias, 'mount_path')} of its alias is not mounted here`,
      );
      continue;
    }
    const desired = {
      name: getStringField(alias, 'name'),
      mount_accessor: accessor,
      canonical_id: getStringField(target, 'id'),
      custom_metadata: alias['custom_metadata'] ?? {},
    };
    if (!known.has(`${accessor} ${desired.name}`)) await migration.to.request('POST', 'identity/entity-alias', desired);
  }
}

/** Imports a group. Returns false if one of its members does not exist on the target yet. */
async function importGroup(migration: MigrationContext, name: string): Promise<boolean> {
  const path = `${groups}/${name}`;
  const source = await migration.from.request('GET', path);
  if (source === undefined) return true;
  const { policies, metadata, type } = source;
  if (type === 'external') {
    await writeObjectToTarget(migration, {
      path,
      wanted: { type, policies: policies ?? [], metadata: metadata ?? {} },
    });
    await importGroupAlias(migration, path, getObjectField(source, 'alias') ?? {});
    return true;
  }
  const members = await mapToTargetIds(migration, 'entity', getStringArrayField(source, 'member_entity_ids'));
  const inner = await mapToTargetIds(migration, 'group', getStringArrayField(source, 'member_group_ids'));
  const desired = {
    policies: policies ?? [],
    metadata: metadata ?? {},
    member_entity_ids: members,
    member_group_ids: inner,
  };
  const hasAllMembers =
    members.length + inner.length ===
    getStringArrayField(source, 'member_entity_ids').length + getStringArrayField(source, 'member_group_ids').length;
  // Missing group members are expected in a dry run, because it creates nothing on the target.
  if (!hasAllMembers && !migration.isDryRun) return false;
  await writeObjectToTarget(migration, { path, wanted: desired });
  return true;
}

/** Imports the alias of an external group. Its members are not imported, because each login determines them. */
async function importGroupAlias(
  { to, report, isDryRun }: MigrationContext,
  path: string,
  alias: JsonObject,
): Promise<void> {
  const [name, mountPath] = [getStringField(alias, 'name'), getStringField(alias, 'mount_path')];
  if (isDryRun || name === '') return;
  const mount_accessor = (await readAuthAccessors(to)).get(mountPath);
  if (mount_accessor === undefined)
    return report.addFinding(path, 'incomplete', `the auth method ${mountPath} of its alias is not mounted here`);
  const target = (await to.request('GET', path)) ?? {};
  if (target['type'] === 'external' && getStringField(getObjectField(target, 'alias'), 'name') === '')
    await to.request('POST', 'identity/group-alias', { name, mount_accessor, canonical_id: target['id'] });
}

/** Maps source ids to target ids by name, omitting entries that the target lacks. */
async function mapToTargetIds(
  migration: MigrationContext,
  kind: 'entity' | 'group',
  ids: readonly string[],
): Promise<readonly string[]> {
  const found: string[] = [];
  for (const id of ids) {
    const target = await findOnTarget(migration, kind, id);
    if (target !== undefined) found.push(getStringField(target, 'id'));
  }
  return found;
}

/** Finds the target's copy of a group member, which may belong to an ancestor namespace. */
async function findOnTarget(
  { from, to, parent }: MigrationContext,
  kind: 'entity' | 'group',
  id: string,
): Promise<JsonObject | undefined> {
  const name = getStringField(await from.request('GET', `identity/${kind}/id/${id}`), 'name');
  if (name !== '') return await to.request('GET', `identity/${kind}/name/${name}`);
  return parent === undefined ? undefined : await findOnTarget(parent, kind, id);
}

async function readAuthAccessors(to: MigrationClient): Promise<ReadonlyMap<string, string>> {
  const mounts = Object.entries((await to.request('GET', 'sys/auth')) ?? {});
  return new Map(mounts.map(([path, info]) => [`auth/${path}`, getStringField(info as JsonObject, 'accessor')]));
}

export function getObjectArrayField(object: JsonObject | undefined, name: string): readonly JsonObject[] {
  const value = object?.[name];
  return Array.isArray(value) ? value.filter((item) => typeof item === 'object' && item !== null) : [];
}
