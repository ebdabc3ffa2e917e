// Finds deleted principals by their recorded callers. See "Ended credentials" in docs/design/containment.md.
import { formatMetadataAlias } from '@lockstep/auth/roles/role-name';
import { readStampMs } from '@lockstep/auth/token/generate-token';
import { deriveLoginPrincipal, stampSecretIdAccessor } from '@lockstep/auth/token/links';
import { readSalt } from '@lockstep/auth/token/token-id';
import { NamespaceId } from '@lockstep/contract/ids';
import { createLink, derivePrincipal } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { getHostGroupRoleName } from '@lockstep/service/names';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { UseCaller } from '../../../apply/inventory/facts.generated.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { getRoutingState, type Scope } from '../../../request/scope.ts';
import { getScanState } from '../../../background/credential-scans.ts';

/** A deleted token or secret ID that a name may mean. */
export interface EndedCredential {
  readonly accessor: string;
  readonly principal: string;
  /** The ID of a secret ID's mount. Undefined for a token. */
  readonly mount?: string;
}

/** Returns a credential's links to entities and to itself, or undefined unless its stamp is the caller's. */
export function findStampedLinks(
  runtime: StateReader,
  caller: UseCaller,
  { accessor, principal, mount }: EndedCredential,
): readonly Link[] | undefined {
  const isLogin = mount === caller.loginMount && stampSecretIdAccessor(accessor, caller.login) === accessor;
  const salt = readSalt(getScanState(runtime, clusterMounts.token));
  const timeMs = mount === undefined ? readStampMs(salt, accessor, caller.id) : undefined;
  if (timeMs === undefined && !isLogin) return undefined;
  const entities = [...caller.linkedEntities, ...(caller.entityId === '' ? [] : [{ ...caller, isHandedOver: false }])];
  return [
    ...entities.map(({ namespace, entityId, isHandedOver }) => ({
      ...createLink(derivePrincipal(NamespaceId(namespace), 'entity', entityId), 0),
      isHandedOver,
    })),
    timeMs === undefined ? createLink(principal, 0) : createLink(principal, timeMs, [caller.id]),
  ];
}

/** Reports whether a caller has logged in as the host with a name, which may have been removed since. */
export function isHostCaller(runtime: StateReader, scope: Scope, caller: UseCaller, name: string): boolean {
  if (!caller.role.startsWith(getHostGroupRoleName(''))) return false;
  const { accessor = '' } = readMountTable(getRoutingState(runtime, scope.mounts)).byId.get(caller.loginMount) ?? {};
  return (
    caller.login === deriveLoginPrincipal({ namespace: scope.id, accessor }, formatMetadataAlias(caller.role, name))
  );
}
