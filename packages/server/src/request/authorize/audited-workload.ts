import type { AuditedWorkload } from '@lockstep/audit/audited-auth';
import { readEntity } from '@lockstep/auth/identity/read-identity';
import { listLinkedEntities } from '@lockstep/auth/token/links';
import { getTokenLineage, getTokenNamespace, type Token } from '@lockstep/auth/token/lookup';
import type { MountId } from '@lockstep/contract/ids';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts, getNamespaceMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../runtime-interfaces.ts';

/**
 * Describes the SPIFFE login from which a token or one of its ancestors comes. Returns undefined for any other token. A
 * login or host in another namespace than the token's is omitted, because a tenant can search the audit log.
 */
export function findAuditedWorkload(runtime: Pick<StateReader, 'state'>, token: Token): AuditedWorkload | undefined {
  const read = (mount: MountId): ReadableState => ignoreConflicts(runtime.state(mount), 'only the audit log uses it');
  const login = token.parentId === '' ? token : (getTokenLineage(read(clusterMounts.token), token).at(-1) ?? token);
  const spiffeId = login.meta.find(({ key }) => key === 'spiffe_id')?.value;
  if (spiffeId === undefined) return undefined;
  const namespace = getTokenNamespace(token);
  const { system, identity } = getNamespaceMounts(namespace);
  // With other auth methods, a client or its identity provider can choose the metadata.
  if (readMountTable(read(system)).byId.get(login.loginMount)?.kind !== 'spiffe') return undefined;
  const minter = listLinkedEntities(login).findLast((link) => link.entityId !== login.entityId && !link.isHandedOver);
  if (minter?.namespace !== namespace) return { spiffeId };
  return { spiffeId, host: readEntity(read(identity), minter.entityId)?.name ?? minter.entityId };
}
