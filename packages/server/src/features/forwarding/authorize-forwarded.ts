import { LockstepError } from '@lockstep/contract/errors';
import type { TimeMs } from '@lockstep/contract/ids';
import type { Secret } from '@lockstep/contract/secret';
import type { ApiRequest } from '../../request/api-request.ts';
import { type Principal, authenticateRequest } from '../../request/authenticate.ts';
import type { Host } from '../../request/host.ts';
import { requireAllowedByPolicy } from '../../request/require-allowed.ts';
import { type ForwardingDestination, leasePathPattern } from './destination.ts';
import { canonicalizeForwardedRequest } from './forwarded-target.ts';

/** Login paths, relative to their mount. */
const loginPaths = /^(?:login(?:\/.*)?|oidc\/(?:auth_url|callback|poll))$/;
const anonymousReads = /^(?:(?:ca|ca_chain|cert|crl|ocsp|public_key)(?:\/|$)|issuer\/[^/]+\/(?:pem|der|json|crl))/;

/**
 * Authorizes a locally authenticated client's forwarded request against local policies. Returns the token to send to
 * the source Vault: the forwarding token, or none. A write needs `update`, because only the source Vault knows whether
 * the path exists.
 */
export function authorizeForwardedRequest(
  host: Host,
  request: ApiRequest,
  { to, now }: { readonly to: ForwardingDestination; readonly now: TimeMs },
): { readonly principal: Principal; readonly token: Secret | undefined } {
  const principal = authenticateRequest(host, request, now);
  if (principal === undefined) throw deniedError();
  if (isAnonymous(request, to, principal)) return { principal, token: undefined };
  const { mount, vault } = to;
  const { operation, path, data } = request;
  if (mount !== undefined && !`${path}/`.startsWith(mount.path)) {
    // The request is a mount lookup under `sys/internal/ui/mounts/`.
    if (operation !== 'read' || !principal.acl.grantsBelow(mount.path)) throw deniedError();
  } else {
    const anyOf = [operation === 'write' ? 'update' : operation] as const;
    const target = canonicalizeForwardedRequest(host, request, mount?.path ?? '');
    requireAllowedByPolicy(host, request, {
      acl: principal.acl,
      now,
      anyOf,
      target,
      needsSudo: needsSudo(request, to),
    });
  }
  // Policies checked the lease id in the path, but Vault prefers the one in the body.
  const lease = leasePathPattern.exec(path)?.[1];
  if (lease !== undefined && (data['lease_id'] || lease) !== lease)
    throw new LockstepError('invalid-input', 'lease_id must be the lease that the path names');
  if (vault.token === '')
    throw new LockstepError(
      'failed-precondition',
      'forwarding to the old Vault needs a token for locally authenticated clients; set one in sys/forwarding',
    );
  return { principal, token: to.token };
}

/**
 * Throws `denied` unless the caller has sudo on `sys/forwarding`. Only the operator who migrates a forwarded mount may
 * use its incomplete local copy.
 */
export function requireForwardingSudo(host: Host, request: ApiRequest, now: TimeMs): void {
  if (authenticateRequest(host, request, now)?.acl.allowsSudo('sys/forwarding') === true) return;
  throw new LockstepError('denied', 'permission denied', {
    hint: 'this mount is forwarded: X-Vault-No-Request-Forwarding needs sudo on sys/forwarding',
  });
}

export function isForwardedLogin({ path }: ApiRequest, { mount }: ForwardingDestination): boolean {
  return mount?.path.startsWith('auth/') === true && loginPaths.test(path.slice(mount.path.length));
}

/**
 * Returns whether to forward the request without a token: a login, a read of public PKI or SSH data that the policies
 * do not grant, or an OCSP request, whose binary body policies cannot inspect.
 */
function isAnonymous(request: ApiRequest, to: ForwardingDestination, { acl }: Principal): boolean {
  const { operation, path, rawBody } = request;
  if (rawBody !== undefined || isForwardedLogin(request, to)) return true;
  const isPublic = operation === 'read' && anonymousReads.test(path.slice(to.mount?.path.length));
  return isPublic && acl.findEffectiveRule(path)?.capabilities.has('read') !== true;
}

/** Returns true for the root-protected paths of the token store and the PKI engine. */
function needsSudo({ operation, path }: ApiRequest, { mount }: ForwardingDestination): boolean {
  if (path === 'auth/token/revoke-orphan') return true;
  return path.endsWith('/sign-self-issued') || (operation === 'delete' && path === `${mount?.path}root`);
}

function deniedError(): LockstepError {
  return new LockstepError('denied', 'permission denied');
}
