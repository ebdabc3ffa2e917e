// Runs the handlers of policies, entities, groups and aliases over an overlay.
// These handlers use nothing but the state.
import { findEntityByName, findGroupByName, readAlias, readGroup } from '@lockstep/auth/identity/read-identity';
import { LockstepError } from '@lockstep/contract/errors';
import { listField, mapField } from '@lockstep/contract/fields';
import type { Json, JsonObject } from '@lockstep/contract/json';
import { withWorkBudget } from '@lockstep/contract/work-budget';
import { tokenMountRecord } from '@lockstep/engine-system/built-in-mounts';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { Scope } from '../../../../request/scope.ts';
import { listLineage, type ReportContext } from './context.ts';
import type { StateOverlay } from '@lockstep/contract/state-overlay';
import { resolveGroupAccess } from './subjects.ts';
import { findTarget, previewAsServer } from '../../../../request/nested-requests.ts';

export interface Change {
  readonly index: number;
  readonly operation: 'write' | 'delete';
  readonly scope: Scope;
  readonly path: string;
  readonly fields: JsonObject;
  /** True if `fields` is the request's body, and not the difference that it makes. */
  readonly isWholeBody?: boolean;
}

export interface Simulation {
  readonly overlay: StateOverlay;
  /**
   * The paths, from the root namespace, of the mounts and namespaces that the changes create. They have no callers yet.
   */
  readonly created: Set<string>;
}

export function throwUnevaluated(reason: string): never {
  throw new LockstepError('failed-precondition', reason);
}

/**
 * Applies a change to the overlay. It accepts the names that a cluster file has in place of IDs, and throws the
 * handler's errors.
 */
export async function simulateChange(context: ReportContext, simulation: Simulation, change: Change): Promise<void> {
  const withheld = Object.keys(change.fields).find((name) => change.fields[name] === null);
  if (withheld !== undefined) throwUnevaluated(`the value of ${withheld} is not known`);
  const { aliases, members, member_groups: groups, ...rest } = change.fields;
  const resolve = (kind: Kind, names: Json): readonly string[] =>
    memberList.parse('members', names).map((name) => resolveMember(context, simulation, { ...change, kind, name }));
  const fields = {
    ...rest,
    ...(members === undefined ? {} : { member_entity_ids: resolve('entity', members) }),
    ...(groups === undefined ? {} : { member_group_ids: resolve('group', groups) }),
  };
  await runHandler(context, simulation, { ...change, fields });
  if (aliases !== undefined) await replaceAliases(context, simulation, change);
}

type Kind = 'entity' | 'group';

const memberList = listField({ description: 'Names or IDs', default: [] });
const aliasMap = mapField({ description: 'Names by auth mount', default: {} });

async function runHandler(context: ReportContext, { overlay }: Simulation, change: Change): Promise<void> {
  const { runtime, call, visibility } = context;
  const { index, operation, scope, path, fields } = change;
  const target = findTarget(runtime, scope, operation, path);
  if (target === undefined || !visibility.showsChange(scope, path, operation)) throwUnevaluated('permission denied');
  const request = { ...target, data: fields, overlay, step: index };
  const { reply } = await withWorkBudget(() => previewAsServer(runtime, call, request, context.pace));
  const ownerId = typeof reply === 'function' ? undefined : reply.data?.['canonical_id'];
  const group = typeof ownerId === 'string' ? readGroup(overlay.read(target.mount.view.id), ownerId) : undefined;
  const current = { ...context.current, state: overlay.read.bind(overlay) };
  const rules = (group && resolveGroupAccess({ ...context, current }, scope, group, scope)?.acl.rules()) ?? [];
  if (rules.some(({ capabilities }) => capabilities.size === 0))
    throwUnevaluated('the group denies access, and an identity provider decides who joins it');
}

/** Each leading `../` selects the parent namespace. A name that is unknown or hidden is taken as an ID. */
function resolveMember(
  context: ReportContext,
  { overlay }: Simulation,
  { scope, kind, name: given }: { readonly scope: Scope; readonly kind: Kind; readonly name: string },
): string {
  const name = given.replace(/^(?:\.\.\/)+/, '');
  const home = listLineage(context, scope).at(-1 - (given.length - name.length) / '../'.length);
  if (home === undefined || !context.visibility.showsPath(home, `identity/${kind}/name/${name}`)) return given;
  return (
    (kind === 'entity' ? findEntityByName : findGroupByName)(overlay.read(home.mounts.identity), name)?.id ?? given
  );
}

async function replaceAliases(context: ReportContext, simulation: Simulation, change: Change): Promise<void> {
  const { scope } = change;
  const state = simulation.overlay.read(scope.mounts.identity);
  const [, kind, name = ''] = /^identity\/(entity|group)\/name\/(.+)$/.exec(change.path) ?? [];
  const owner = (kind === 'entity' ? findEntityByName : findGroupByName)(state, name);
  if (owner === undefined) return throwUnevaluated('aliases needs the path of an entity or group by name');
  const existing = new Set(
    ('aliasIds' in owner ? owner.aliasIds : [owner.aliasId]).flatMap((id) => readAlias(state, id) ?? []),
  );
  const mounts = [tokenMountRecord, ...readMountTable(context.runtime.state(scope.mounts.system)).mounts];
  const folder = `identity/${kind}-alias`;
  for (const [given, aliasName] of Object.entries(aliasMap.parse('aliases', change.fields['aliases'] ?? {}))) {
    const mountPath = `auth/${given.replaceAll(/^auth\/|\/$/g, '')}/`;
    if (simulation.created.has(scope.path + mountPath)) continue;
    const accessor = mounts.find(({ path }) => path === mountPath)?.accessor ?? mountPath;
    const alias = [...existing].find(({ mountAccessor }) => mountAccessor === accessor);
    if (alias !== undefined) existing.delete(alias);
    if (alias?.name === aliasName) continue;
    const fields = { name: aliasName, canonical_id: owner.id, mount_accessor: accessor };
    await runHandler(context, simulation, {
      ...change,
      fields,
      path: alias === undefined ? folder : `${folder}/id/${alias.id}`,
    });
  }
  for (const { id } of existing)
    await runHandler(context, simulation, { ...change, operation: 'delete', path: `${folder}/id/${id}`, fields: {} });
}
