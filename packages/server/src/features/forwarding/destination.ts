import { tokenOfAccessor } from '@lockstep/auth/token/lookup';
import { Secret } from '@lockstep/contract/secret';
import type { ForwardedMount, OldVault } from '@lockstep/engine-system/forwarding/facts.generated';
import { readForwarded, readOldVault } from '@lockstep/engine-system/forwarding/records';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import type { TimeMs } from '@lockstep/contract/ids';
import type { DoorRequest } from '../../request/door.ts';
import { tokenOfLease } from '../leases/token-leases.ts';
import { tokenPresented } from '../../request/gate.ts';
import type { Host } from '../../request/host.ts';

/** The target and credentials of a forwarded request. */
export interface Destination {
  readonly vault: OldVault;
  /** The forwarded mount. Undefined if the request concerns a token or lease of the old Vault. */
  readonly mount: ForwardedMount | undefined;
  /**
   * `caller` sends the client's own token. `cluster` sends the forwarding token for a locally authenticated client, if
   * its policies allow the request.
   */
  readonly as: 'caller' | 'cluster';
  readonly token: Secret | undefined;
}

const mountQuestion = 'sys/internal/ui/mounts/';
export const leasePaths: RegExp = /^sys\/(?:leases\/)?(?:renew|revoke|lookup)(?:\/(.+))?$/;
const wrappingPaths = /^sys\/wrapping\/(?:unwrap|lookup|rewrap)$/;
/** Paths that only the server that issued the calling token can serve. */
const ownPaths = /^(?:auth\/token|cubbyhole|sys\/wrapping)\//;

/** Returns where to forward a request, or undefined if this cluster serves it or no old Vault is configured. */
export function destinationOf(host: Host, request: DoorRequest, now: TimeMs): Destination | undefined {
  const state = host.state(host.mounts.forwarding);
  const vault = readOldVault(state);
  if (vault === undefined) return undefined;
  const { path, token } = request;
  const isOurs = token !== undefined && tokenPresented(host, token, now) !== undefined;
  const to = (mount: ForwardedMount | undefined): Destination =>
    isOurs
      ? { vault, mount, as: 'cluster', token: Secret.fromText(vault.token) }
      : { vault, mount, as: 'caller', token };
  const asked = path.startsWith(mountQuestion) ? path.slice(mountQuestion.length) : path;
  const mount = mountAt(readForwarded(state), asked);
  if (mount !== undefined) return to(mount);
  const inner = request.data['token'];
  if (wrappingPaths.test(path) && typeof inner === 'string' && inner !== '') {
    const wrapping = Secret.fromText(inner);
    const isHere = tokenPresented(host, wrapping, now) !== undefined;
    return isHere ? undefined : { vault, mount: undefined, as: 'caller', token: isOurs ? wrapping : token };
  }
  if (token === undefined) return undefined;
  // Both servers acknowledge the revocation of an unknown token or lease, so the target's issuer decides, not the caller's.
  const issuer = issuerOfTarget(host, request, now) ?? (!isOurs && ownPaths.test(path) ? 'old' : 'local');
  return issuer === 'old' ? to(undefined) : undefined;
}

/** Returns the mount whose path is the longest prefix of `path`. */
function mountAt(mounts: readonly ForwardedMount[], path: string): ForwardedMount | undefined {
  let found: ForwardedMount | undefined;
  for (const mount of mounts)
    if (`${path}/`.startsWith(mount.path) && mount.path.length > (found?.path.length ?? 0)) found = mount;
  return found;
}

/** Locates the token or lease that a request acts on. Undefined if the request names none. */
function issuerOfTarget(host: Host, { operation, path, data }: DoorRequest, now: TimeMs): 'local' | 'old' | undefined {
  if (operation !== 'write') return undefined;
  const locate = (id: unknown, find: (id: string) => object | undefined) => {
    if ((id ?? '') === '') return undefined;
    return typeof id === 'string' && find(id) !== undefined ? 'local' : 'old';
  };
  if (path === 'auth/token/revoke' || path === 'auth/token/revoke-orphan')
    return locate(data['token'], (token) => tokenPresented(host, Secret.fromText(token), now));
  if (path === 'auth/token/revoke-accessor')
    return locate(data['accessor'], (accessor) => tokenOfAccessor(host.state(host.mounts.token), accessor, now));
  const lease = leasePaths.exec(path);
  if (lease === null) return undefined;
  return locate(
    data['lease_id'] || lease[1],
    (id) => readLease(host.state(host.mounts.lease), id) ?? tokenOfLease(host, id, now),
  );
}
