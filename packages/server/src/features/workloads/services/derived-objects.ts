// Makes the stored policies and roles match those that a service or host group derives:
//
// - The policy `service/NAME` has the declared paths, the events of those and of its trust bundles, revoking the leases
//   of its database roles, and reading its definition. In a pod or job, it also has minting its SVIDs, and reporting
//   the trust bundles that its owner may report.
// - The login role `service-NAME` is a SPIFFE role on hosts, a Kubernetes role in a pod, and in a job a JWT role with
//   the repository, and the ref or environment. Its tokens last an hour, and a day with renewals.
// - The SPIFFE role `service-NAME` exists for pods and jobs, if the namespace has the mount. The ID is `/service/NAME`
//   in every place.
// - The PKI role `service-NAME` is a copy of the named role that allows only the declared names and TTL, also through
//   `not_after`. A service uses one role of each mount.
// - The policy, AppRole and SPIFFE role `hosts-GROUP` let hosts mint the SVIDs of the group's services, and receive the
//   events of their paths and trust bundles. A group without services has no SPIFFE role.
//
// `NestedRequests` runs the ordinary handler of each object, audits it, and adds its facts to the service's
// transaction. So a failure leaves all objects or none, and quotas apply to the whole. A record refers to its objects
// by mount ID, so it finds them after a mount has moved.
//
// `request/services/derived-roles.ts` keeps clients from changing these objects. An object can still be lost with its
// mount, or become outdated when the SPIFFE configuration changes. A check reports that, and the next write repairs it.
import { assert, LockstepError } from '@lockstep/contract/errors';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { type DerivedObject, getCompleteData, listEditedFields } from '@lockstep/service/derived-object';
import type { DerivedReference } from '../../../apply/services/facts.generated.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { resolveMount } from '../../../request/routing/resolve-mount.ts';
import type { Scope } from '../../../request/scope.ts';
import type { NestedRequests } from '../../../request/nested-requests.ts';

/** Builds the error for an object that cannot be written. `rule` starts with "needs". */
type ObjectRefusal = (object: DerivedObject, rule: string) => LockstepError;

/**
 * Writes the objects that are missing or differ, and deletes those of `owned` that are no longer derived.
 *
 * @param owned - What the previous call returned.
 * @throws The result of `refuse`, if an object exists and is not in `owned`, or if its mount refuses it.
 */
export async function reconcileObjects(
  requests: NestedRequests,
  objects: readonly DerivedObject[],
  owned: readonly DerivedReference[],
  refuse: ObjectRefusal,
): Promise<readonly DerivedReference[]> {
  const references = objects.map((object) => toReference(requests, object));
  const obsolete = owned.filter((old) => !references.some((reference) => isSameObject(reference, old)));
  await deleteObjects(requests, obsolete);
  for (const object of objects) {
    const stored = await requests.read(object.path);
    const old = findOwned(requests, object, owned);
    if (stored !== undefined && old === undefined)
      throw refuse(object, `needs to create ${object.path}, which already exists; delete it, or choose another name`);
    if (stored !== undefined && listEditedFields(object, stored).length === 0) continue;
    await requests.write(object.path, getCompleteData(object)).catch((error: unknown) => {
      const isRefusal = error instanceof LockstepError && ['invalid-input', 'failed-precondition'].includes(error.code);
      throw isRefusal ? refuse(object, `needs to write ${object.path}, which is refused: ${error.message}`) : error;
    });
  }
  return references;
}

/** Deletes the objects that still exist, wherever their mounts have moved. */
export async function deleteObjects(requests: NestedRequests, references: readonly DerivedReference[]): Promise<void> {
  for (const path of listDerivedPaths(requests.runtime, requests.scope, references))
    if ((await requests.read(path)) !== undefined) await requests.delete(path);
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
  return {
    mount: mount.view.id,
    path: mount.relativePath,
    copyJson: object.kind === 'pki-role' ? JSON.stringify(object.data) : '',
  };
}

const isSameObject = (a: DerivedReference, b: DerivedReference): boolean => a.mount === b.mount && a.path === b.path;
