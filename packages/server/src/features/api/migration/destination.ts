import { derivePendingLoginId } from '@lockstep/auth/identity/mfa/pending-login';
import { readPendingLogin } from '@lockstep/auth/identity/mfa/records';
import { readTokenRecordByAccessor } from '@lockstep/auth/token/lookup';
import { isSessionCredential } from '@lockstep/auth/token/session-credential';
import { Secret } from '@lockstep/contract/secret';
import type { ForwardedMount, SourceVault } from '@lockstep/engine-system/forwarding/facts.generated';
import { readForwardedMounts, readSourceVaultConfig } from '@lockstep/engine-system/forwarding/records';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { type TimeMs, rootNamespace } from '@lockstep/contract/ids';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { ApiRequest } from '../../../request/api-request.ts';
import { findAnyTokenByLeaseId } from '../leases/token-leases.ts';
import { findAnyToken, findValidToken } from '../../../request/authorize/authenticate.ts';
import type { StateReader, TokenVerifier } from '../../../request/runtime-interfaces.ts';
import { rootScope } from '../../../request/scope.ts';
import { isAwaitingTakeOver } from './mount-state.ts';

/** The target and credentials of a forwarded request. */
export interface ForwardingDestination {
  readonly vault: SourceVault;
  /**
   * The forwarded mount. Undefined if the request concerns a token or lease of the Vault server being migrated from.
   */
  readonly mount: ForwardedMount | undefined;
  /**
   * Selects the token to send to the source Vault. `caller` is the client's own token. `cluster` is the token
   * configured in `sys/forwarding`, which is sent only if local policies allow the request.
   */
  readonly as: 'caller' | 'cluster';
  readonly token: Secret | undefined;
}

const mountLookupPrefix = 'sys/internal/ui/mounts/';
export const leasePathPattern: RegExp = /^sys\/(?:leases\/)?(?:renew|revoke|lookup)(?:\/(.+))?$/;
const wrappingPaths = /^sys\/wrapping\/(?:unwrap|lookup|rewrap)$/;
/** Paths that must be served by the issuer of the client's token: either this cluster or the source Vault. */
const tokenScopedPaths = /^(?:auth\/token|cubbyhole|sys\/wrapping)\//;

/** Returns where to forward a request, or undefined if this cluster serves it or no source Vault is configured. */
export function resolveForwardingDestination(
  runtime: TokenVerifier,
  request: ApiRequest,
  now: TimeMs,
): ForwardingDestination | undefined {
  const state = runtime.state(clusterMounts.forwarding);
  const vault = readSourceVaultConfig(state);
  if (vault === undefined) return undefined;
  const { path, token } = request;
  // Even an invalid session cookie must not be sent to the source Vault.
  const isLocalToken =
    token !== undefined && (isSessionCredential(token) || findValidToken(runtime, token, now) !== undefined);
  const buildDestination = (mount: ForwardedMount | undefined): ForwardingDestination =>
    isLocalToken
      ? { vault, mount, as: 'cluster', token: Secret.fromText(vault.token) }
      : { vault, mount, as: 'caller', token };
  const targetPath = path.startsWith(mountLookupPrefix) ? path.slice(mountLookupPrefix.length) : path;
  const mount = findForwardedMount(readForwardedMounts(state), targetPath);
  if (mount !== undefined) return buildDestination(mount);
  if (path === 'sys/mfa/validate')
    return continuesForwardedLogin(runtime, request)
      ? { vault, mount: undefined, as: 'caller', token: undefined }
      : undefined;
  const inner = request.data['token'];
  if (wrappingPaths.test(path) && typeof inner === 'string' && inner !== '') {
    const wrapping = Secret.fromText(inner);
    const isLocal = isSessionCredential(wrapping) || findValidToken(runtime, wrapping, now) !== undefined;
    return isLocal ? undefined : { vault, mount: undefined, as: 'caller', token: isLocalToken ? wrapping : token };
  }
  if (token === undefined) return undefined;
  // Send a request about a token or lease to its issuer: this cluster or the source Vault. A revocation sent to the
  // wrong server would report success but do nothing.
  const issuer =
    findTargetIssuer(runtime, request, now) ?? (!isLocalToken && tokenScopedPaths.test(path) ? 'old' : 'local');
  return issuer === 'old' ? buildDestination(undefined) : undefined;
}

/**
 * Reports whether a request must wait for the take-over of a held mount.
 * Even a read can create a lease there, and the last copy would miss it, as it would a renewal or revocation.
 */
export function isHeldForTakeOver(runtime: StateReader, { path, data }: ApiRequest): boolean {
  const lease = leasePathPattern.exec(path);
  const target = lease === null ? path : data['lease_id'] || lease[1];
  if (typeof target !== 'string') return false;
  const mount = findForwardedMount(readForwardedMounts(runtime.state(clusterMounts.forwarding)), target);
  return (
    mount?.isHeld === true &&
    isAwaitingTakeOver(readMountTable(runtime.state(rootScope.mounts.system)).byPath.get(mount.path))
  );
}

/** Returns whether an MFA request ID may come from a login that was forwarded to the source Vault. */
function continuesForwardedLogin(runtime: StateReader, { operation, transport, data }: ApiRequest): boolean {
  const requestId = data['mfa_request_id'];
  return (
    operation === 'write' &&
    transport === 'http' &&
    typeof requestId === 'string' &&
    readForwardedMounts(runtime.state(clusterMounts.forwarding)).some(({ path }) => path.startsWith('auth/')) &&
    readPendingLogin(runtime.state(rootScope.mounts.identity), derivePendingLoginId(requestId)) === undefined
  );
}

/** Returns the mount whose path is the longest prefix of `path`. */
function findForwardedMount(mounts: readonly ForwardedMount[], path: string): ForwardedMount | undefined {
  let found: ForwardedMount | undefined;
  for (const mount of mounts)
    if (`${path}/`.startsWith(mount.path) && mount.path.length > (found?.path.length ?? 0)) found = mount;
  return found;
}

/** Returns which server issued the token or lease that a request acts on, or undefined if the request names none. */
function findTargetIssuer(
  runtime: TokenVerifier,
  { operation, path, data }: ApiRequest,
  now: TimeMs,
): 'local' | 'old' | undefined {
  if (operation !== 'write') return undefined;
  const locate = (id: unknown, find: (id: string) => object | undefined) => {
    if ((id ?? '') === '') return undefined;
    return typeof id === 'string' && find(id) !== undefined ? 'local' : 'old';
  };
  if (path === 'auth/token/revoke' || path === 'auth/token/revoke-orphan')
    return locate(data['token'], (token) => findAnyToken(runtime, Secret.fromText(token), now));
  if (path === 'auth/token/revoke-accessor')
    return locate(data['accessor'], (accessor) =>
      readTokenRecordByAccessor(runtime.state(clusterMounts.token), rootNamespace, accessor),
    );
  const lease = leasePathPattern.exec(path);
  if (lease === null) return undefined;
  return locate(
    data['lease_id'] || lease[1],
    (id) =>
      readLease(runtime.state(rootScope.mounts.lease), id) ??
      findAnyTokenByLeaseId(runtime, id, { namespace: rootScope }),
  );
}
