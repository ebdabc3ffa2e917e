// A host logs in with an AppRole secret ID.
import { assert } from '@lockstep/contract/errors';
import { accessorIndexKey } from '@lockstep/auth/approle/keys';
import type { StoredHost } from '@lockstep/auth/identity/facts.generated';
import { MountId } from '@lockstep/contract/ids';
import { findMountById } from '@lockstep/engine-system/mount-table';
import { getRoutingState, type Scope, getCallScope } from '../../../request/scope.ts';
import { getScanState } from '../../../background/credential-scans.ts';
import { appRoleFacts } from '@lockstep/auth/approle/facts.generated';
import type { ParentFact } from '@lockstep/contract/delegation';
import type { Call, MountView } from '@lockstep/contract/engine';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { getSecretIdLinks } from '@lockstep/auth/approle/credential-store';

export function hasSecretId(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
  { mount, roleUid, secretIdAccessor }: StoredHost,
): boolean {
  return (
    findMountById(getRoutingState(runtime, scope.mounts), mount) !== undefined &&
    getScanState(runtime, MountId(mount)).get(accessorIndexKey(roleUid, secretIdAccessor)) !== undefined
  );
}

export function buildSecretIdDeletion(runtime: StateReader, call: Call, stored: StoredHost): readonly ParentFact[] {
  const { roleUid: uid, secretIdAccessor } = stored;
  const mount = MountId(stored.mount);
  if (findMountById(getRoutingState(runtime, getCallScope(call).mounts), mount) === undefined) return [];
  const hash = runtime.state(mount).get(accessorIndexKey(uid, secretIdAccessor));
  if (hash === undefined) return [];
  const hashes = [Buffer.from(hash).toString()];
  const fact = appRoleFacts.encode({ type: 'secretIdsDeleted', uid, hashes, hasMore: false });
  return [{ mount, factVersion: call.factVersion, fact }];
}

export function describeIssuedSecretId(
  mount: MountView,
  facts: readonly ParentFact[],
): Pick<StoredHost, 'mount' | 'roleUid' | 'secretIdAccessor' | 'links'> {
  const issued = facts
    .flatMap((record) => (record.mount === mount.id ? appRoleFacts.decode(record.fact) : []))
    .find((fact) => fact.type === 'secretIdIssued');
  assert(issued !== undefined, 'a secret ID was issued');
  const links = getSecretIdLinks(mount, issued);
  return { mount: mount.id, roleUid: issued.uid, secretIdAccessor: issued.accessor, links };
}
