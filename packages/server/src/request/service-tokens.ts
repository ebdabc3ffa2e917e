// Refuses the credentials of a service that has been deleted or has moved, or whose subject or host is disabled.
// See docs/design/services.md.
import { readEntity } from '@lockstep/auth/identity/read-identity';
import { deriveLoginPrincipal, toLinkedEntities } from '@lockstep/auth/token/links';
import { getTokenNamespace, type Token } from '@lockstep/auth/token/lookup';
import type { LoginGrant, MountView } from '@lockstep/contract/engine';
import { NamespaceId } from '@lockstep/contract/ids';
import { getServicePolicyName, serviceRolePrefix } from '@lockstep/service/names';
import { getNamespaceMounts } from '@lockstep/storage/mounts';
import { readRevokedMs } from '../apply/services/records.ts';
import type { StateReader } from './runtime-interfaces.ts';

type Reader = Pick<StateReader, 'state'>;

/** Reports whether a token is revoked with its service. Such a token is invalid at once, although it is deleted later. */
export function isRevokedWithService(runtime: Reader, token: Token): boolean {
  const revokedMs = findRevokedMs(runtime, getTokenNamespace(token), token.loginRole, token.policies);
  return revokedMs !== undefined && token.createdMs <= revokedMs;
}

/** Reports whether the entity of the job, service account or host that obtained a service's token is disabled, deleted or merged. */
export function hasDisabledSubject(runtime: Reader, token: Token): boolean {
  if (findServiceName(token.loginRole, token.policies) === undefined) return false;
  return toLinkedEntities(token.links).some(
    ({ entityId, namespace, isHandedOver }) =>
      !isHandedOver &&
      entityId !== token.entityId &&
      readEntity(runtime.state(getNamespaceMounts(NamespaceId(namespace)).identity), entityId)?.isDisabled !== false,
  );
}

/** Reports whether a login presents an SVID from before its service's revocation. An SVID's link to its ID has its time. */
export function hasRevokedSvid(
  runtime: Pick<StateReader, 'state' | 'time'>,
  mount: MountView,
  grant: LoginGrant,
): boolean {
  const { role = '', tokenSettings, alias, provenance = [] } = grant;
  const revokedMs = findRevokedMs(runtime, mount.namespace, role, tokenSettings.policies);
  if (revokedMs === undefined || alias === undefined) return false;
  const id = deriveLoginPrincipal(mount, alias.name);
  return provenance.some(({ principal, timeMs }) => principal === id && timeMs <= revokedMs + runtime.time.offsetMs);
}

function findRevokedMs(
  runtime: Reader,
  namespace: NamespaceId,
  role: string,
  policies: readonly string[],
): number | undefined {
  const name = findServiceName(role, policies);
  return name === undefined ? undefined : readRevokedMs(runtime.state(getNamespaceMounts(namespace).service), name);
}

function findServiceName(role: string, policies: readonly string[]): string | undefined {
  if (!role.startsWith(serviceRolePrefix)) return undefined;
  const name = role.slice(serviceRolePrefix.length);
  return policies.includes(getServicePolicyName(name)) ? name : undefined;
}
