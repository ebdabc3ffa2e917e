import { isAccessGrantLink } from '@lockstep/contract/access-grant-links';
import { LockstepError } from '@lockstep/contract/errors';
import type { TimeMs } from '@lockstep/contract/ids';
import type { Secret } from '@lockstep/contract/secret';
import type { ApiRequest } from '../../../request/api-request.ts';
import { type Principal, authenticateRequest } from '../../../request/authorize/authenticate.ts';
import type { Authorizer } from '../../../request/runtime-interfaces.ts';
import { authorizeCaller, type RequiredAccess } from '../../../request/authorize/authorize-caller.ts';
import { findStandingAcl } from '../../../request/authorize/standing-access.ts';
import { listJwtLinks } from '../../../request/credentials/presented-links.ts';
import { resolveMount } from '../../../request/routing/resolve-mount.ts';
import { type ForwardingDestination, leasePathPattern } from './destination.ts';
import { canonicalizeForwardedRequest } from './forwarded-target.ts';
import { rootScope } from '../../../request/scope.ts';
import type { UseObserver } from '../../../request/inventory/use-recorder.ts';
import type { ObservedUse } from '../../../request/inventory/observed-use.ts';

/** Login paths, relative to their mount. */
const loginPaths = /^(?:login(?:\/.*)?|oidc\/(?:auth_url|callback|poll))$/;
const anonymousReads = /^(?:(?:ca|ca_chain|cert|crl|ocsp|public_key)(?:\/|$)|issuer\/[^/]+\/(?:pem|der|json|crl))/;

/**
 * Checks a request against this cluster's policies before it is forwarded to the source Vault. Every write requires
 * `update` rather than `create`, because this cluster cannot tell whether the path exists.
 *
 * @returns The authenticated client, the Vault token to send, if any, and the use to record if the request succeeds.
 */
export function authorizeForwardedRequest(
  runtime: Authorizer,
  request: ApiRequest,
  { to, now }: { readonly to: ForwardingDestination; readonly now: TimeMs },
): { readonly principal: Principal; readonly token: Secret | undefined; readonly use?: ObservedUse | undefined } {
  const describe = (caller: Principal): ForwardedAccess => describeAccess(runtime, request, to, caller);
  const { principal, described } = authorizeCaller(runtime, request, { scope: rootScope, now }, describe);
  if (described.isAnonymous) return { principal, token: undefined };

  const { path, data, remoteAddress: address } = request;
  // Reject a lease id in the body that differs from the one in the path. Vault would use the id in the body, but only
  // the path was authorized.
  const lease = leasePathPattern.exec(path)?.[1];
  if (lease !== undefined && (data['lease_id'] || lease) !== lease)
    throw new LockstepError('invalid-input', 'lease_id must be the lease that the path names');
  if (to.as === 'cluster' && to.vault.token === '')
    throw new LockstepError(
      'failed-precondition',
      'forwarding to the source Vault needs a token for locally authenticated clients; set one in sys/forwarding',
    );
  const use = described.use && { ...described.use, token: principal.token, scope: rootScope, nowMs: now, address };
  return { principal, token: to.token, use };
}

interface ForwardedAccess {
  readonly needs: RequiredAccess;
  /** True if the request is forwarded without a token. */
  readonly isAnonymous: boolean;
  readonly use?: Pick<ObservedUse, 'target' | 'capability' | 'usedSudo'>;
}

function describeAccess(
  runtime: Authorizer,
  request: ApiRequest,
  to: ForwardingDestination,
  principal: Principal,
): ForwardedAccess {
  if (isAnonymous(runtime, request, to, principal)) return { needs: { policyCheck: 'none' }, isAnonymous: true };

  const { mount } = to;
  const { operation, path } = request;
  if (mount !== undefined && !`${path}/`.startsWith(mount.path)) {
    // This is a `sys/internal/ui/mounts/` lookup. Allow it if the client has access to any path in the mount.
    if (operation !== 'read' || !principal.acl.grantsBelow(mount.path)) throw deniedError();
    return { needs: { policyCheck: 'none' }, isAnonymous: false };
  }

  const capability = operation === 'write' ? 'update' : operation;
  const target = canonicalizeForwardedRequest(runtime, request, mount?.path ?? '');
  const usedSudo = needsSudo(request, to);
  return {
    needs: {
      policyCheck: 'capability',
      target,
      anyOf: [capability],
      needsSudo: usedSudo,
      canWrap: true,
      unlinkedKind: mayIssueCredentials(runtime, to) ? 'forwarded' : undefined,
    },
    isAnonymous: false,
    use: { target, capability, usedSudo },
  };
}

/**
 * Throws `denied` unless the caller has sudo on `sys/forwarding`. Bypassing forwarding exposes a partly migrated mount,
 * which only the operator may access.
 */
export function requireSudoToBypassForwarding(
  runtime: Authorizer & UseObserver,
  request: ApiRequest,
  now: TimeMs,
): void {
  const principal = authenticateRequest(runtime, request, rootScope, now);
  const use = { scope: rootScope, target: { path: 'sys/forwarding' }, nowMs: now, address: request.remoteAddress };
  if (principal?.acl.allowsSudo(use.target.path) === true)
    return runtime.uses.record({ ...use, token: principal.token, capability: 'sudo', usedSudo: true });
  throw new LockstepError('denied', 'permission denied', {
    hint: 'this mount is forwarded: X-Vault-No-Request-Forwarding needs sudo on sys/forwarding',
  });
}

/**
 * Throws `denied` if a login presents a JWT that derives from an access grant.
 * The source Vault's token would have no link.
 */
export function rejectTemporaryJwts(runtime: Authorizer, { data }: ApiRequest): void {
  const texts = Object.values(data).filter((value) => typeof value === 'string');
  if (listJwtLinks(runtime, texts).some(isAccessGrantLink))
    throw new LockstepError(
      'denied',
      'permission denied: temporary access does not apply to a forwarded login, because its token would outlast the access grant; log in with other credentials',
    );
}

export function isForwardedLogin({ path }: ApiRequest, { mount }: ForwardingDestination): boolean {
  return mount?.path.startsWith('auth/') === true && loginPaths.test(path.slice(mount.path.length));
}

/**
 * Returns whether to forward the request without a token. This is true for:
 * - logins;
 * - OCSP requests, whose binary body policies cannot inspect;
 * - reads of public PKI or SSH data by a client that lacks standing `read` on the path.
 */
function isAnonymous(
  runtime: Authorizer,
  request: ApiRequest,
  to: ForwardingDestination,
  principal: Principal,
): boolean {
  const { operation, path, rawBody } = request;
  if (rawBody !== undefined || isForwardedLogin(request, to)) return true;
  const isPublic = operation === 'read' && anonymousReads.test(path.slice(to.mount?.path.length));
  if (!isPublic) return false;
  const acl = mayIssueCredentials(runtime, to) ? findStandingAcl(runtime, principal, rootScope) : principal.acl;
  return acl?.findEffectiveRule(path)?.capabilities.has('read') !== true;
}

/** Only the local copy of a forwarded mount shows that it is a KV mount. */
function mayIssueCredentials(runtime: Authorizer, { mount }: ForwardingDestination): boolean {
  if (mount === undefined) return false;
  const local = resolveMount(runtime, rootScope, 'read', mount.path);
  return local?.view.path !== mount.path || !['kv', 'kv-v1'].includes(local.engine.kind);
}

/** Returns true for the token and PKI paths on which Vault requires the `sudo` capability. */
function needsSudo({ operation, path }: ApiRequest, { mount }: ForwardingDestination): boolean {
  if (path === 'auth/token/revoke-orphan') return true;
  return path.endsWith('/sign-self-issued') || (operation === 'delete' && path === `${mount?.path}root`);
}

function deniedError(): LockstepError {
  return new LockstepError('denied', 'permission denied');
}
