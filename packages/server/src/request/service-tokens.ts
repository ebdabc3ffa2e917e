// Restricts the logins of services, and refuses the credentials of one that has been deleted or has moved.
// See docs/design/services.md.
import { deriveLoginPrincipal } from '@lockstep/auth/token/links';
import { getTokenNamespace, type Token } from '@lockstep/auth/token/lookup';
import type { LoginGrant, MountView } from '@lockstep/contract/engine';
import type { NamespaceId } from '@lockstep/contract/ids';
import { getServicePolicyName, serviceRolePrefix } from '@lockstep/service/names';
import { getNamespaceMounts } from '@lockstep/storage/mounts';
import { prependLinks } from '@lockstep/contract/provenance';
import { readRevokedMs } from '../apply/services/records.ts';
import type { StateReader } from './host-interfaces.ts';
import { findService, listServiceLinks, resolveServiceLinks } from './service-links.ts';

type Reader = Pick<StateReader, 'state'>;

/** Reports whether a token is revoked with its service. Such a token is invalid at once, although it is deleted later. */
export function isRevokedWithService(host: Reader, token: Token): boolean {
  const revokedMs = findRevokedMs(host, getTokenNamespace(token), token.loginRole, token.policies);
  return revokedMs !== undefined && token.createdMs <= revokedMs;
}

/** Adds the links of the service whose role a login uses, and of any service whose credential it presents. */
export function addServiceLinks(host: Reader, namespace: NamespaceId, grant: LoginGrant): LoginGrant {
  const { role = '', tokenSettings, provenance = [] } = grant;
  const name = findServiceName(role, tokenSettings.policies);
  const service = name === undefined ? undefined : findService(host, namespace, name);
  const placed = service === undefined ? [] : listServiceLinks(host, namespace, service);
  return { ...grant, provenance: prependLinks(placed, resolveServiceLinks(host, provenance)) };
}

/** Reports whether a login presents an SVID from before its service's revocation. An SVID's link to its ID has its time. */
export function hasRevokedSvid(
  host: Pick<StateReader, 'state' | 'time'>,
  mount: MountView,
  grant: LoginGrant,
): boolean {
  const { role = '', tokenSettings, alias, provenance = [] } = grant;
  const revokedMs = findRevokedMs(host, mount.namespace, role, tokenSettings.policies);
  if (revokedMs === undefined || alias === undefined) return false;
  const id = deriveLoginPrincipal(mount, alias.name);
  return provenance.some(({ principal, timeMs }) => principal === id && timeMs <= revokedMs + host.time.offsetMs);
}

/**
 * Keeps a service's login from using an alias that differs in case. A team chooses what its role accepts, and could otherwise
 * obtain the entity of a protected branch `main` with a job of the branch `Main`.
 */
export function restrictServiceAlias(grant: LoginGrant): LoginGrant {
  const { role = '', tokenSettings, alias } = grant;
  if (alias === undefined || findServiceName(role, tokenSettings.policies) === undefined) return grant;
  return { ...grant, alias: { ...alias, isCaseSensitive: true } };
}

function findRevokedMs(
  host: Reader,
  namespace: NamespaceId,
  role: string,
  policies: readonly string[],
): number | undefined {
  const name = findServiceName(role, policies);
  return name === undefined ? undefined : readRevokedMs(host.state(getNamespaceMounts(namespace).service), name);
}

function findServiceName(role: string, policies: readonly string[]): string | undefined {
  if (!role.startsWith(serviceRolePrefix)) return undefined;
  const name = role.slice(serviceRolePrefix.length);
  return policies.includes(getServicePolicyName(name)) ? name : undefined;
}
