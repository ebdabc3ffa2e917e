// A host acts as a service exactly if it could mint the service's JWT-SVID, and log in with that.
import { LockstepError } from '@lockstep/contract/errors';
import { ReadSet } from '@lockstep/contract/read-set';
import { getServiceRoleName, getSpiffeRolePath, loginAudience, spiffeAuthMount } from '@lockstep/service/names';
import type { FactRecord } from '../../../apply/transaction.ts';
import type { AdmittedRequest } from '../../../request/admitted-request.ts';
import { type Principal, resolveCurrentPermissions } from '../../../request/authorize/authenticate.ts';
import { recordLoginUse } from '../../../request/inventory/request-use.ts';
import { describeLoginFailure } from '../../../request/audit/login-failures.ts';
import { decideImpliedLogin } from '../../../request/login/login.ts';
import { resolveRoute } from '../../../request/routing/resolve-request.ts';
import { admitNestedRequest } from '../../../request/nested-requests.ts';
import { recordFailure } from '../../../request/record-failure.ts';
import type { ScopedRequest } from '../../../request/scope.ts';
import { buildRequest, type DeliveryContext, type RequestPart, sendWrite, type WriteResult } from './host-requests.ts';

export interface ServiceLogin {
  readonly spiffeId: string;
  /** Its token is not stored, and has no value that a client could present. */
  readonly principal: Principal;
  readonly recordUse: () => void;
}

export type ImpliedLogin = {
  /** The result holds while these do. */
  readonly expects: AdmittedRequest['expects'];
} & (
  | { readonly kind: 'accepted'; readonly login: ServiceLogin }
  /** The login can be repeated once these facts have created or updated the service's entity. */
  | { readonly kind: 'needs-entity'; readonly facts: readonly FactRecord[]; readonly restoredIndex: number }
);

/**
 * Makes the checks of the mint and of the login, but signs and stores nothing.
 *
 * @throws {LockstepError} The error of the request that would fail.
 */
export function implyLogin(context: DeliveryContext, service: string): ImpliedLogin {
  const { runtime, scope } = context;
  const mint = admitWrite(context, buildRequest(context, 'write', describeMint(context, service)));
  const svid = runtime.trackReads(mint.reads, () => mint.engine.describeSvid?.(mint.call, mint.fields as never));
  const request = buildRequest(context, 'write', describeLogin(service));
  const admitted = admitWrite(context, request);
  const { call, engine, storedPath: path } = admitted;
  const role = getServiceRoleName(service);
  const reads = new ReadSet();
  const takeExpects = (): AdmittedRequest['expects'] =>
    [mint.reads, admitted.reads, reads].flatMap((one) => one.take<never>([]));
  try {
    const grant = svid && engine.acceptSvid?.(call, role, svid);
    if (svid === undefined || grant === undefined)
      throw new LockstepError(
        'failed-precondition',
        `${mint.call.mount.path} and ${call.mount.path} must be of type spiffe`,
      );
    return runtime.trackReads(reads, (): ImpliedLogin => {
      const { token, facts } = decideImpliedLogin(runtime, { request, path, call, grant, subjects: [svid.spiffeId] });
      if (facts.length > 0)
        return {
          kind: 'needs-entity',
          facts,
          restoredIndex: mint.restoredIndex,
          expects: [...mint.expects, ...takeExpects()],
        };
      const permissions = resolveCurrentPermissions(runtime, token, scope, call.now);
      if (permissions === undefined) throw new LockstepError('denied', 'permission denied');
      const recordUse = (): void => recordLoginUse(runtime, admitted, { login: grant, reply: {} }, token);
      const login = { spiffeId: svid.spiffeId, principal: { ...permissions, token, expects: [] }, recordUse };
      // The pipeline checks the host's own token and policies before it responds.
      return { kind: 'accepted', login, expects: takeExpects() };
    });
  } catch (error) {
    const login = describeLoginFailure(request, admitted, { role, user: svid?.spiffeId ?? '' }, error);
    recordFailure(runtime, request, { error, login, nowMs: call.now });
    throw error;
  }
}

/** Sends the real mint and login, each with its own audit lines and quotas. The reply has the token. */
export async function issueToken(context: DeliveryContext, service: string): Promise<WriteResult> {
  const minted = await sendWrite(context, describeMint(context, service));
  return minted.reply ? await sendWrite(context, describeLogin(service, minted.reply.data?.['token'])) : minted;
}

function describeMint({ call, host }: DeliveryContext, name: string): RequestPart {
  const data = { audience: [loginAudience], workload: { name } };
  return { path: `${getSpiffeRolePath(name, host.group)}/mintjwt`, data, token: call.presentedToken };
}

function describeLogin(service: string, jwt?: unknown): RequestPart {
  return { path: `${spiffeAuthMount}login`, data: { role: getServiceRoleName(service), jwt }, token: undefined };
}

function admitWrite({ runtime, call }: DeliveryContext, request: ScopedRequest): AdmittedRequest {
  const resolution = resolveRoute(runtime, request);
  if (resolution.kind !== 'route')
    throw new LockstepError('failed-precondition', `no mount serves ${request.path}; run lockstep service check`);
  return admitNestedRequest(runtime, { request, resolution }, call);
}
