// A host acts as a service exactly if it could mint the service's JWT-SVID, and log in with that. The signature and the
// stored token would prove nothing that the host's token does not, so an implied login only makes the checks:
//
// 1. The host's policies must allow the mint, and its group's SPIFFE role must allow the service.
// 2. The auth mount must accept the trust domain and the audience, and its role the SPIFFE ID. With `profile=local`,
//    its `mount` must be the one that would sign. With another profile, its trust bundle must have that mount's current
//    JWT key.
// 3. The service's owner must allow the host group, no block may refuse a link, the entity must be enabled, and the
//    address must lie within the owner's `token_bound_cidrs`.
// 4. No MFA enforcement may apply, because a host has no passcode.
//
// Disabling the auth mount or replacing its trust bundle therefore stops the next delivery. A service's first implied
// login creates its entity. The reads of a service can yield, so the node then checks that nothing on which the login
// depended has changed. Otherwise it drops the values, and reads the service again.
//
// These controls apply only when a token is issued:
//
// - `token_max_ttl` limits the time until a login's checks are repeated. Every delivery repeats them, or confirms that
//   nothing they depend on has changed.
// - Lease count quotas limit stored tokens, and an implied login stores none.
// - Rate limit quotas on the mint and the login limit new tokens, not the reads of a token. To limit deliveries, set a
//   quota on `sys/hosts/self/deliver` or on the secrets.
// - The expiry or revocation of the SPIFFE mount's issuer ends the trust in a key, and an implied login relies on no
//   signature. To stop a host, contain it.
import { isAccessGrantLink } from '@lockstep/contract/access-grant-links';
import { LockstepError } from '@lockstep/contract/errors';
import type { UnsignedSvid } from '@lockstep/contract/implied-login';
import { ReadSet } from '@lockstep/contract/read-set';
import { getServiceRoleName, getSpiffeRolePath, loginAudience, spiffeAuthMount } from '@lockstep/service/names';
import type { AdmittedRequest } from '../../../request/admitted-request.ts';
import { resolveCurrentPermissions } from '../../../request/authorize/authenticate.ts';
import { describeLoginUse } from '../../../request/inventory/request-use.ts';
import { chargeRateLimitQuota } from '../../../request/quotas/charge-quota.ts';
import { describeLoginFailure } from '../../../request/audit/login-failures.ts';
import { decideImpliedLogin } from '../../../request/login/login.ts';
import { resolveRoute } from '../../../request/routing/resolve-request.ts';
import { admitNestedRequest } from '../../../request/nested-requests.ts';
import { recordFailure } from '../../../request/record-failure.ts';
import type { ScopedRequest } from '../../../request/scope.ts';
import {
  buildRequest,
  type DeliveryContext,
  type RequestPart,
  sendWrite,
  toDeliveryError,
  type WriteResult,
} from './host-requests.ts';
import type { ImpliedLogin } from './caches.ts';
import type { Computed } from './result-cache.ts';

/**
 * Makes the checks of the mint and of the login, but signs and stores nothing. The node keeps the result for this token
 * of the host at this address. The pipeline has checked that the token is still valid.
 *
 * @throws {LockstepError} The error of the request that would fail.
 */
export function implyLogin(context: DeliveryContext, service: string): Computed<ImpliedLogin> {
  const { scope, call, caches } = context;
  const key = `${scope.id} ${call.caller?.tokenId} ${call.from?.address} ${context.host.group} ${service}`;
  return caches.logins.get(key, () => checkLogin(context, service));
}

function checkLogin(context: DeliveryContext, service: string): ImpliedLogin {
  const { runtime, scope } = context;
  const { mint, svid } = checkMint(context, buildRequest(context, 'write', describeMint(context, service)));
  const request = buildRequest(context, 'write', describeLogin(service));
  const admitted = admitWrite(context, request);
  const { call, engine, storedPath: path } = admitted;
  const role = getServiceRoleName(service);
  const reads = new ReadSet();
  try {
    const grant = svid && engine.acceptSvid?.(call, role, svid);
    if (svid === undefined || grant === undefined)
      throw new LockstepError(
        'failed-precondition',
        `${mint.call.mount.path} and ${call.mount.path} must be of type spiffe`,
      );
    const { token, facts } = runtime.trackReads(reads, () =>
      decideImpliedLogin(runtime, { request, path, call, grant, subjects: [svid.spiffeId] }),
    );
    if (facts.length > 0) {
      const expects = [...mint.expects, ...[mint.reads, admitted.reads, reads].flatMap((one) => one.take<never>([]))];
      return { kind: 'needs-entity', isReusable: false, facts, expects, restoredIndex: mint.restoredIndex };
    }
    const permissions = resolveCurrentPermissions(runtime, token, scope, call.now);
    if (permissions === undefined) throw new LockstepError('denied', 'permission denied');
    // An access grant ends without a write. It can belong to the host, to the service, or to whoever invited the host.
    const hasAccessGrant =
      mint.expects.some(({ kind }) => kind === 'before') ||
      permissions.identity?.entity.accessGrantIds.length !== 0 ||
      token.links.some(isAccessGrantLink);
    return {
      kind: 'accepted',
      isReusable: !hasAccessGrant && call.clockStepMs === 0,
      spiffeId: svid.spiffeId,
      token,
      use: describeLoginUse(runtime, admitted, { login: grant }, token),
      macs: new Map(),
    };
  } catch (error) {
    const login = describeLoginFailure(request, admitted, { role, user: svid?.spiffeId ?? '' }, error);
    recordFailure(runtime, request, { error, login, nowMs: call.now });
    throw error;
  }
}

/**
 * Makes the checks of the mint again, and sends a real login with its result in place of a JWT. Both count toward their
 * rate limit quotas, and the login has audit lines of its own. The reply has the token.
 */
export async function issueToken(context: DeliveryContext, service: string): Promise<WriteResult> {
  const { runtime, call } = context;
  const request = buildRequest(context, 'write', describeMint(context, service));
  let impliedSvid: UnsignedSvid | undefined;
  try {
    chargeRateLimitQuota(runtime, request, call.now, resolveRoute(runtime, request));
    impliedSvid = checkMint(context, request).svid;
  } catch (error) {
    return { error: toDeliveryError(error) };
  }
  return await sendWrite(context, { ...describeLogin(service), impliedSvid });
}

/** Admits a mint, and returns what its JWT would prove. `svid` is undefined if the mount is of another type. */
function checkMint(
  context: DeliveryContext,
  request: ScopedRequest,
): { readonly mint: AdmittedRequest; readonly svid: UnsignedSvid | undefined } {
  const mint = admitWrite(context, request);
  const svid = context.runtime.trackReads(mint.reads, () =>
    mint.engine.describeSvid?.(mint.call, mint.fields as never),
  );
  return { mint, svid };
}

function describeMint({ call, host }: DeliveryContext, name: string): RequestPart {
  const data = { audience: [loginAudience], workload: { name } };
  return { path: `${getSpiffeRolePath(name, host.group)}/mintjwt`, data, token: call.presentedToken };
}

function describeLogin(service: string): RequestPart {
  return { path: `${spiffeAuthMount}login`, data: { role: getServiceRoleName(service) }, token: undefined };
}

function admitWrite({ runtime, call }: DeliveryContext, request: ScopedRequest): AdmittedRequest {
  const resolution = resolveRoute(runtime, request);
  if (resolution.kind !== 'route')
    throw new LockstepError('failed-precondition', `no mount serves ${request.path}; run lockstep service check`);
  return admitNestedRequest(runtime, { request, resolution }, call);
}
