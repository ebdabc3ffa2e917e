import type { JsonObject } from '@lockstep/client/client';
import { each, type Move, namesAt, told } from './move.ts';
import { putObject } from './objects.ts';
import { type Side, textIn } from './side.ts';

const entities = 'identity/entity/name';
const groups = 'identity/group/name';

/** Imports entities and groups by name. They get new ids on the target. */
export async function moveIdentity(move: Move): Promise<void> {
  const accessors = await accessorsOf(move.to);
  await each(move, await namesAt(move.from, entities), {
    pathOf: (name) => `${entities}/${name}`,
    move: async (name) => await moveEntity(move, name, accessors),
  });
  // Import groups in passes, because a group can only be created after all its members.
  let waiting = await namesAt(move.from, groups);
  for (let left = waiting.length + 1; waiting.length > 0 && waiting.length < left; ) {
    left = waiting.length;
    const later: string[] = [];
    for (const name of waiting)
      await told(move.report, `${groups}/${name}`, async () => {
        if (!(await moveGroup(move, name))) later.push(name);
      });
    waiting = later;
  }
  for (const name of waiting) move.report.find(`${groups}/${name}`, 'failed', 'some of its members were not imported');
}

async function moveEntity(move: Move, name: string, accessors: ReadonlyMap<string, string>): Promise<void> {
  const path = `${entities}/${name}`;
  const theirs = await move.from.ask('GET', path);
  if (theirs === undefined) return;
  const { policies = [], metadata = {}, disabled = false } = theirs;
  await putObject(move, { path, wanted: { policies: policies ?? [], metadata: metadata ?? {}, disabled } });
  if (move.isDryRun) return;
  const ours = await move.to.ask('GET', path);
  const known = new Set(
    objectsIn(ours, 'aliases').map((alias) => `${textIn(alias, 'mount_accessor')} ${textIn(alias, 'name')}`),
  );
  for (const alias of objectsIn(theirs, 'aliases')) {
    const accessor = accessors.get(textIn(alias, 'mount_path'));
    if (accessor === undefined) {
      move.report.find(path, 'incomplete', `the auth method ${textIn(alias, 'mount_path')} of its alias is not mounted here`);
      continue;
    }
    const wanted = {
      name: textIn(alias, 'name'),
      mount_accessor: accessor,
      canonical_id: textIn(ours, 'id'),
      custom_metadata: alias['custom_metadata'] ?? {},
    };
    if (!known.has(`${accessor} ${wanted.name}`)) await move.to.ask('POST', 'identity/entity-alias', wanted);
  }
}

/** Imports a group. Returns false if one of its members does not exist on the target yet. */
async function moveGroup(move: Move, name: string): Promise<boolean> {
  const path = `${groups}/${name}`;
  const theirs = await move.from.ask('GET', path);
  if (theirs === undefined) return true;
  const { policies, metadata, type } = theirs;
  if (type === 'external') {
    move.report.find(path, 'cannot-move', 'external groups are not imported: create the group and its alias here');
    return true;
  }
  const members = await idsHere(move, 'entity', textsIn(theirs, 'member_entity_ids'));
  const inner = await idsHere(move, 'group', textsIn(theirs, 'member_group_ids'));
  const wanted = {
    policies: policies ?? [],
    metadata: metadata ?? {},
    member_entity_ids: members,
    member_group_ids: inner,
  };
  const isWhole =
    members.length + inner.length ===
    textsIn(theirs, 'member_entity_ids').length + textsIn(theirs, 'member_group_ids').length;
  // A dry run has not created the members.
  if (!isWhole && !move.isDryRun) return false;
  await putObject(move, { path, wanted });
  return true;
}

/** Maps source ids to target ids by name, omitting entries that the target lacks. */
async function idsHere(
  { from, to }: Move,
  kind: 'entity' | 'group',
  ids: readonly string[],
): Promise<readonly string[]> {
  const found: string[] = [];
  for (const id of ids) {
    const name = textIn(await from.ask('GET', `identity/${kind}/id/${id}`), 'name');
    const here = name === '' ? undefined : await to.ask('GET', `identity/${kind}/name/${name}`);
    if (here !== undefined) found.push(textIn(here, 'id'));
  }
  return found;
}

async function accessorsOf(to: Side): Promise<ReadonlyMap<string, string>> {
  const mounts = Object.entries((await to.ask('GET', 'sys/auth')) ?? {});
  return new Map(mounts.map(([path, about]) => [`auth/${path}`, textIn(about as JsonObject, 'accessor')]));
}

export function objectsIn(object: JsonObject | undefined, name: string): readonly JsonObject[] {
  const value = object?.[name];
  return Array.isArray(value) ? value.filter((one) => typeof one === 'object' && one !== null) : [];
}

export function textsIn(object: JsonObject, name: string): readonly string[] {
  const value = object[name];
  return Array.isArray(value) ? value.filter((one) => typeof one === 'string') : [];
}
