// Refuses the tokens of a service whose subject or host is disabled. See `request/login/service-login.ts`.
import { readEntity } from '@lockstep/auth/identity/read-identity';
import { toLinkedEntities } from '@lockstep/auth/token/links';
import type { Token } from '@lockstep/auth/token/lookup';
import { NamespaceId } from '@lockstep/contract/ids';
import { getServicePolicyName, serviceRolePrefix } from '@lockstep/service/names';
import { getNamespaceMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../runtime-interfaces.ts';

type Reader = Pick<StateReader, 'state'>;

/**
 * Reports whether the entity of the job, service account or host that obtained a service's token is disabled, deleted
 * or merged.
 */
export function hasDisabledSubject(runtime: Reader, token: Token): boolean {
  if (findServiceName(token.loginRole, token.policies) === undefined) return false;
  return toLinkedEntities(token.links).some(
    ({ entityId, namespace, isHandedOver }) =>
      !isHandedOver &&
      entityId !== token.entityId &&
      readEntity(runtime.state(getNamespaceMounts(NamespaceId(namespace)).identity), entityId)?.isDisabled !== false,
  );
}

function findServiceName(role: string, policies: readonly string[]): string | undefined {
  if (!role.startsWith(serviceRolePrefix)) return undefined;
  const name = role.slice(serviceRolePrefix.length);
  return policies.includes(getServicePolicyName(name)) ? name : undefined;
}
