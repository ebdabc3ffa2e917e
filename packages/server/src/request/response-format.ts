import type { AuthReply, Operation, Reply } from '@lockstep/contract/engine';
import { isReadOperation } from '@lockstep/contract/operation';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { MfaRequirement } from '@lockstep/contract/login-mfa';
import { isEmptyValue } from '@lockstep/contract/unsupported-field';
import { requestsInFlightMax } from '../limits.ts';
import type { ApiRequest, ApiResponse } from './api-request.ts';

/** Returns whether a read or list has no result, which Vault reports as `not-found` without a message. */
export function isEmptyReadResult(operation: Operation, reply: Reply): boolean {
  if (!isReadOperation(operation)) return false;
  const { raw, auth, warnings, wrapped } = reply;
  if ([raw, auth, warnings, wrapped].some((part) => part !== undefined)) return false;
  if (reply.data === undefined) return true;
  const keys = reply.data['keys'];
  return operation === 'list' && Array.isArray(keys) && keys.length === 0;
}

/** Builds the `auth` object of a Vault response. */
export function formatAuth(auth: AuthReply): JsonObject {
  if (auth.mfaRequirement !== undefined) return formatPendingAuth(auth.mfaRequirement);
  return {
    client_token: auth.clientToken,
    accessor: auth.accessor,
    policies: auth.policies,
    token_policies: auth.tokenPolicies ?? auth.policies,
    ...(auth.identityPolicies === undefined ? {} : { identity_policies: auth.identityPolicies }),
    // Clients distinguish null from an empty object.
    metadata: Object.keys(auth.metadata).length === 0 ? null : auth.metadata,
    lease_duration: auth.leaseDurationSeconds,
    renewable: auth.isRenewable,
    entity_id: auth.entityId ?? '',
    token_type: auth.tokenType,
    orphan: auth.isOrphan,
    mfa_requirement: null,
    num_uses: auth.numUses,
  };
}

function formatPendingAuth({ requestId, constraints }: MfaRequirement): JsonObject {
  const formatted = constraints.map(({ name, methods }) => [
    name,
    {
      any: methods.map(({ id, name }) => ({ type: 'totp', id, uses_passcode: true, ...(name === '' ? {} : { name }) })),
    },
  ]);
  return {
    client_token: '',
    accessor: '',
    policies: null,
    metadata: null,
    lease_duration: 0,
    renewable: false,
    entity_id: '',
    token_type: 'default',
    orphan: false,
    mfa_requirement: { mfa_request_id: requestId, mfa_constraints: Object.fromEntries(formatted) },
    num_uses: 0,
  };
}

/** Builds the `wrap_info` object of a Vault response. */
export function formatWrapInfo(wrapped: NonNullable<Reply['wrapped']>): JsonObject {
  return {
    token: wrapped.token,
    accessor: wrapped.accessor,
    ttl: wrapped.ttlSeconds,
    creation_time: new Date(wrapped.createdMs).toISOString(),
    creation_path: wrapped.path,
    wrapped_accessor: wrapped.wrappedAccessor ?? '',
  };
}

export type ErrorReply = Extract<ApiResponse, { kind: 'error' }>;

export const tooManyRequests: ErrorReply = {
  kind: 'error',
  code: 'rate-limited',
  messages: [`more than ${requestsInFlightMax} requests are in flight`],
  retryAfterSeconds: 1,
};

/**
 * Converts a thrown value to an error response. Anything but a `LockstepError` becomes `internal`, with its message
 * hidden.
 */
export function toErrorReply(error: unknown): ErrorReply {
  if (!(error instanceof LockstepError)) return { kind: 'error', code: 'internal', messages: ['internal error'] };
  return {
    kind: 'error',
    code: error.code,
    messages: error.message === '' ? [] : [error.message],
    ...(error.field === undefined ? {} : { field: error.field }),
    ...(error.subcode === undefined ? {} : { subcode: error.subcode }),
    ...(error.replyBody === undefined ? {} : { body: error.replyBody as JsonObject }),
  };
}

/**
 * Builds Vault's response envelope. Every field is present, because clients distinguish responses by which are null.
 */
export function buildResponseEnvelope(response: Extract<ApiResponse, { kind: 'reply' }>): JsonObject {
  const { data, auth, warnings, wrapped, refreshSeconds = 0 } = response.reply;
  return {
    request_id: response.requestId,
    lease_id: response.reply.lease?.id ?? '',
    renewable: response.reply.lease?.isRenewable ?? false,
    lease_duration: response.reply.lease?.ttlSeconds ?? refreshSeconds,
    data: data ?? null,
    wrap_info: wrapped === undefined ? null : formatWrapInfo(wrapped),
    warnings: warnings ?? null,
    auth: auth === undefined ? null : formatAuth(auth),
  };
}

/** Adds Vault's warning about the fields of a request's `data` that its route does not declare. */
export function warnOfUnknownFields(reply: Reply, names: readonly string[], data: ApiRequest['data']): Reply {
  if (names.length === 0) return reply;
  // A warning turns an empty 204 reply into a 200, where Vault would return 204. Add the warning to an empty reply only
  // if an unknown field had a non-empty value.
  const hasBody = reply.data !== undefined || reply.auth !== undefined;
  if (!hasBody && names.every((name) => isEmptyValue(data[name]))) return reply;
  const warning = `Endpoint ignored these unrecognized parameters: [${[...names].sort().join(' ')}]`;
  return { ...reply, warnings: [...(reply.warnings ?? []), warning] };
}
