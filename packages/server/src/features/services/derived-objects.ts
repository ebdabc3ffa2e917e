// Makes the stored policies and roles match those that a service or host group derives.
import { assert, LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { Acl } from '@lockstep/policy/acl';
import { type DerivedObject, getCompleteData, listEditedFields } from '@lockstep/service/derived-object';
import {
  deletion,
  findEdits,
  findOverriddenDenial,
  formatBaseline,
  listForeignRestrictions,
  noEdits,
  type ObjectEdits,
  restrictObject,
  selectHiddenRestrictions,
} from '@lockstep/service/object-edits';
import type { DerivedReference } from '../../apply/services/facts.generated.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { resolveMount } from '../../request/resolve-mount.ts';
import type { Scope } from '../../request/scope.ts';
import type { NestedRequests } from '../../request/nested-requests.ts';
import { getEditsKey, readRetainedEdits, retainEdits, storeRetainedEdits } from './retained-edits.ts';

/** Builds the error for an object that cannot be written. `rule` starts with "needs". */
export type ObjectRefusal = (object: DerivedObject, rule: string) => LockstepError;

export interface ReconcileOptions {
  readonly refuse: ObjectRefusal;
  /** True if the service gets another place or owner, to which an edit must not pass. */
  readonly isTransfer?: boolean;
  /** The other policies of the service's tokens, whose `deny` rules a new need must not override. */
  readonly attached?: Acl | undefined;
}

/**
 * Writes the objects that are missing or differ, and deletes those of `owned` that are no longer derived. Every write keeps
 * an administrator's restrictions, and only a caller with `sudo` undoes other edits or a deletion.
 *
 * @param owned - What the previous call returned.
 * @throws The result of `refuse`, if an object exists and is not in `owned`, if its mount refuses it, or if it must change
 * and has edits that the caller may not undo.
 */
export async function reconcileObjects(
  requests: NestedRequests,
  objects: readonly DerivedObject[],
  owned: readonly DerivedReference[],
  { refuse, isTransfer = false, attached }: ReconcileOptions,
): Promise<readonly DerivedReference[]> {
  const references = objects.map((object) => toReference(requests, object));
  const obsolete = owned.filter((old) => !references.some((reference) => isSameObject(reference, old)));
  const deleted = await removeObjects(requests, obsolete);
  for (const object of objects) {
    const [stored, old] = [await requests.read(object.path), findOwned(requests, object, owned)];
    if (stored !== undefined && old === undefined)
      throw refuse(object, `needs to create ${object.path}, which already exists; delete it, or choose another name`);
    const key = getEditsKey(requests, toReference(requests, object));
    const edits = old ? readEdits(requests, old, stored) : (deleted.get(key) ?? readRetainedEdits(requests, key));
    deleted.delete(key);
    const lost =
      requests.call.caller?.hasSudo === true ? undefined : describeLostEdits(object, edits, stored, attached);
    if (lost !== undefined) {
      const problem = `${object.path}, ${lost}; only a request with sudo undoes that`;
      if (isTransfer || old?.copyJson !== formatBaseline(object)) throw refuse(object, `needs to write ${problem}`);
      requests.warnings.push(`the request does not write ${problem}`);
      continue;
    }
    storeRetainedEdits(requests, key, {
      ...noEdits,
      restrictions: selectHiddenRestrictions(object, edits.restrictions),
    });
    const restricted = restrictObject(object, edits.restrictions);
    if (stored !== undefined && listEditedFields(restricted, stored).length === 0) continue;
    await requests.write(object.path, getCompleteData(restricted)).catch((error: unknown) => {
      const isRefusal = error instanceof LockstepError && ['invalid-input', 'failed-precondition'].includes(error.code);
      throw isRefusal ? refuse(object, `needs to write ${object.path}, which is refused: ${error.message}`) : error;
    });
  }
  for (const [key, edits] of deleted) retainEdits(requests, key, edits);
  return references;
}

/** Returns a clause about the edits that writing an object would undo, if there are any. */
export function describeLostEdits(
  object: DerivedObject,
  { restrictions, otherFields, isDeleted }: ObjectEdits,
  stored: JsonObject | undefined,
  attached?: Acl,
): string | undefined {
  if (isDeleted) return 'which an administrator has deleted';
  const fields = [...otherFields, ...listForeignRestrictions(object, restrictions)];
  if (fields.length > 0) return `which an administrator has edited in ${fields.join(', ')}`;
  const denied = findOverriddenDenial(object, restrictions, stored, attached);
  return denied && `although an administrator has denied "${denied}"`;
}

/** Deletes the objects that still exist, wherever their mounts have moved, and retains their edits. */
export async function deleteObjects(requests: NestedRequests, references: readonly DerivedReference[]): Promise<void> {
  for (const [key, edits] of await removeObjects(requests, references)) retainEdits(requests, key, edits);
}

/** Returns the edits of the deleted objects, by `getEditsKey`. */
async function removeObjects(
  requests: NestedRequests,
  references: readonly DerivedReference[],
): Promise<Map<string, ObjectEdits>> {
  const deleted = new Map<string, ObjectEdits>();
  for (const reference of references)
    for (const path of listDerivedPaths(requests.runtime, requests.scope, [reference])) {
      const stored = await requests.read(path);
      deleted.set(getEditsKey(requests, reference), readEdits(requests, reference, stored));
      if (stored !== undefined) await requests.delete(path);
    }
  return deleted;
}

/** Like {@link findStoredEdits}, with the restrictions that the object does not show. */
function readEdits(requests: NestedRequests, reference: DerivedReference, stored: JsonObject | undefined): ObjectEdits {
  const edits = findStoredEdits(reference, stored);
  const { restrictions } = readRetainedEdits(requests, getEditsKey(requests, reference));
  return { ...edits, restrictions: { ...restrictions, ...edits.restrictions } };
}

export function findStoredEdits({ copyJson }: DerivedReference, stored: JsonObject | undefined): ObjectEdits {
  return stored === undefined ? deletion : findEdits(copyJson, stored);
}

/** Returns the API paths of the objects whose mounts still exist. */
export function listDerivedPaths(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
  references: readonly DerivedReference[],
): readonly string[] {
  const { byId } = readMountTable(runtime.state(scope.mounts.system));
  return references.flatMap(({ mount, path }) => {
    if (mount === scope.mounts.policy) return `sys/${path}`;
    const record = byId.get(mount);
    return record?.isClosing === false ? record.path + path : [];
  });
}

/** Returns the member of `owned` that refers to the object's path in its current mount. */
export function findOwned(
  requests: NestedRequests,
  object: DerivedObject,
  owned: readonly DerivedReference[],
): DerivedReference | undefined {
  const reference = toReference(requests, object);
  return owned.find((old) => isSameObject(reference, old));
}

function toReference({ runtime, scope }: NestedRequests, object: DerivedObject): DerivedReference {
  const mount = resolveMount(runtime, scope, 'write', object.path);
  assert(mount !== undefined, 'the expansion checks the mount of each object');
  return { mount: mount.view.id, path: mount.relativePath, copyJson: formatBaseline(object) };
}

const isSameObject = (a: DerivedReference, b: DerivedReference): boolean => a.mount === b.mount && a.path === b.path;
