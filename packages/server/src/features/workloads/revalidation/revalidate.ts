// Serves `sys/revalidate`. `feature.ts` has the terms and the invariants.
//
//     POST /v1/sys/revalidate
//     {"holders": [{"token": "hvs.…", "reads": {"secret/data/shop/api": "W/\"3-1767225600000-812\""},
//                   "leases": ["database/creds/shop/…"]}]}
//
//     {"data": {"holders": [{"valid": true, "changed": [], "lease_ttls": [2710]}]}}
//
// The response has the holders in the same order. `valid` is false if the token is not confirmed, and `changed` lists
// the paths to read again. `lease_ttls` has the remaining seconds of each lease, or 0 if it is not confirmed. Paths are
// API paths without `/v1/`.
import { isSessionCredential } from '@lockstep/auth/token/session-credential';
import { batchTokenLengthMax } from '@lockstep/auth/token/limits';
import { defineRoutes, noFacts } from '@lockstep/contract/built-in-route';
import { type Call, createRouteFactory, type Engine } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  type FieldValues,
  listField,
  mapField,
  objectListField,
  refuseNull,
  textField,
} from '@lockstep/contract/fields';
import { type Revalidation, revalidatedItemsMax } from '@lockstep/reports/revalidation';
import { Secret } from '@lockstep/contract/secret';
import { secretField } from '@lockstep/contract/secret-fields';
import { chargeWorkBudget, mapYielding } from '@lockstep/contract/work-budget';
import type { AdmittedRequest } from '../../../request/admitted-request.ts';
import type { ApiRequest } from '../../../request/api-request.ts';
import { authenticateRequest } from '../../../request/authorize/authenticate.ts';
import { recordRequestUse } from '../../../request/inventory/request-use.ts';
import { normalizeRequestPath } from '../../../request/routing/normalize-path.ts';
import { resolveRequest } from '../../../request/routing/resolve-request.ts';
import { admitNestedRequest } from '../../../request/nested-requests.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../request/scope.ts';
import { requireLease } from '../../api/leases/read-routes.ts';
import { resolveForwardingDestination } from '../../api/migration/destination.ts';

/** Estimated CPU time of one item, apart from its policy check. */
const itemNanoseconds = 50_000;

const holderFields = {
  token: secretField(textField({ description: 'Token of the holder', required: true, max: batchTokenLengthMax })),
  reads: mapField({ description: 'The ETag of each earlier read, by its path', default: {}, valueMax: 128 }),
  leases: listField({ description: 'Lease IDs', default: [] }),
};
type Holder = FieldValues<typeof holderFields>;
type Item = Pick<ApiRequest, 'operation' | 'path' | 'data'>;

export function createRevalidationRoutes(runtime: Runtime): Engine {
  const route = createRouteFactory<never>().harmless({
    operation: 'write',
    path: 'revalidate',
    summary: 'Check whether tokens, leases and earlier reads have changed. Any valid token may ask',
    // The holders' policies decide each item.
    policyCheck: 'deny-only',
    allowedWhenDiskFull: true,
    fields: {
      holders: refuseNull(
        objectListField({
          description: 'Objects with a `token`, its `reads` (the ETag by path) and its `leases` (a list of IDs)',
          max: revalidatedItemsMax,
          item: holderFields,
        }),
      ),
    },
    handle: async (call, { holders }) => {
      const count = holders.reduce((sum, { reads, leases }) => sum + 1 + Object.keys(reads).length + leases.length, 0);
      if (count > revalidatedItemsMax)
        throw fieldError('holders', `must have at most ${revalidatedItemsMax} tokens, reads and leases together`);
      // Each answer is right by itself. One write must not make the handler repeat all of them.
      const check = (holder: Holder): Promise<Revalidation> => revalidateHolder(runtime, call, holder);
      return { reply: { data: { holders: await runtime.withoutTracking(() => mapYielding(holders, check)) } } };
    },
  });
  return defineRoutes<never>({
    kind: 'revalidation',
    description: 'revalidation of what clients hold',
    facts: noFacts,
    standby: { ordinaryWrites: ['*'] },
    routes: [route],
  });
}

async function revalidateHolder(runtime: Runtime, call: Call, holder: Holder): Promise<Revalidation> {
  const token = Secret.fromText(holder.token);
  const attempt = <T>(item: Item, check: (request: ApiRequest) => T): T | undefined => {
    if (call.signal.aborted || performance.now() > call.deadline)
      throw new LockstepError('deadline-exceeded', 'the node was too busy to revalidate in time');
    // The charge also fails once the policy checks of earlier items have used up the budget.
    chargeWorkBudget('revalidating', itemNanoseconds);
    try {
      return check(buildRequest(call, token, item));
    } catch (error) {
      // The client repeats the request itself, and so learns the reason.
      if (error instanceof LockstepError) return undefined;
      throw error;
    }
  };
  const isUsable = (request: ApiRequest): boolean =>
    authenticateRequest(runtime, request, getCallScope(call), call.now)?.token.numUses === 0;
  // A token with a use limit must pay for each answer, and a session is valid only as a cookie.
  if (isSessionCredential(token) || !attempt({ operation: 'read', path: 'auth/token/lookup-self', data: {} }, isUsable))
    return { valid: false, changed: Object.keys(holder.reads), lease_ttls: holder.leases.map(() => 0) };
  const changed = await mapYielding(Object.entries(holder.reads), ([path, etag]) =>
    attempt({ operation: 'read', path, data: {} }, (request) => isCurrent(runtime, admit(runtime, call, request), etag))
      ? []
      : [path],
  );
  const ttls = await mapYielding(holder.leases, (id) =>
    attempt({ operation: 'write', path: 'sys/leases/lookup', data: { lease_id: id } }, (request) =>
      findLeaseTtlSeconds(runtime, admit(runtime, call, request), id),
    ),
  );
  return { valid: true, changed: changed.flat(), lease_ttls: ttls.map((seconds = 0) => seconds) };
}

/** Returns the request that the holder would send from the caller's address. */
function buildRequest({ from, namespace, signal }: Call, token: Secret, { operation, path, data }: Item): ApiRequest {
  return {
    operation,
    path: normalizeRequestPath(path),
    data,
    token,
    namespace: namespace.path,
    remoteAddress: from?.address ?? '',
    transport: from?.transport ?? 'http',
    requestId: from?.requestId ?? '',
    idempotencyKey: undefined,
    wrapTtl: undefined,
    deadlineMs: undefined,
    signal,
  };
}

/** Applies the pipeline's checks of the token, the policies and the fields. */
function admit(runtime: Runtime, { now, deadline }: Call, received: ApiRequest): AdmittedRequest {
  const { request, resolution } = resolveRequest(runtime, received, now);
  if (resolution.kind !== 'route' || resolveForwardingDestination(runtime, request, now) !== undefined)
    throw new LockstepError('not-found', 'this cluster does not serve the path');
  return admitNestedRequest(runtime, { request, resolution }, { now, deadline });
}

/** A confirmed read counts as a use of its revision, because the holder still has the value. */
function isCurrent(runtime: Runtime, admitted: AdmittedRequest, etag: string): boolean {
  const validator = admitted.route.revalidate?.(admitted.call, admitted.fields as never);
  if (validator?.etag !== etag) return false;
  recordRequestUse(runtime, admitted, { revision: validator.revision });
  return true;
}

function findLeaseTtlSeconds(runtime: Runtime, admitted: AdmittedRequest, id: string): number {
  const { isRevoking, expiresMs } = requireLease(runtime, admitted.call, id);
  recordRequestUse(runtime, admitted, {});
  return isRevoking ? 0 : Math.max(0, Math.floor((expiresMs - admitted.call.now) / 1_000));
}
