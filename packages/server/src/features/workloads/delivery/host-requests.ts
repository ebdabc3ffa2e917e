// The ordinary requests of which a delivery consists.
import type { StoredHost } from '@lockstep/auth/identity/facts.generated';
import type { Call, Reply } from '@lockstep/contract/engine';
import { assert, LockstepError } from '@lockstep/contract/errors';
import type { DeliveryError } from '@lockstep/reports/host-delivery';
import type { ApiRequest } from '../../../request/api-request.ts';
import { sendAsClient } from '../../../request/nested-requests.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import type { Scope, ScopedRequest } from '../../../request/scope.ts';
import type { DeliveryCaches } from './caches.ts';

/**
 * The part of a request's remaining time that a write may take, so that the other services still get their response.
 */
const writeTimeFraction = 0.6;

export interface DeliveryContext {
  readonly runtime: Runtime;
  readonly call: Call;
  readonly scope: Scope;
  readonly host: StoredHost;
  readonly caches: DeliveryCaches;
}

export type RequestPart = Pick<ApiRequest, 'path' | 'data' | 'token' | 'auditedByRequestId' | 'impliedSvid'>;

export type WriteResult =
  { readonly reply: Reply; readonly error?: undefined } | { readonly reply?: undefined; readonly error: DeliveryError };

/** Returns the request that the host would send from its address. */
export function buildRequest(
  { call: { from, signal }, scope }: DeliveryContext,
  operation: ApiRequest['operation'],
  part: RequestPart,
): ScopedRequest {
  return {
    operation,
    scope,
    namespace: scope.path,
    remoteAddress: from?.address ?? '',
    transport: from?.transport ?? 'http',
    requestId: from?.requestId ?? '',
    idempotencyKey: undefined,
    wrapTtl: undefined,
    deadlineMs: undefined,
    signal,
    ...part,
  };
}

/** Sends a write with the host's token. The delivery's audit lines have its data and its result. */
export function sendPart(context: DeliveryContext, path: string, data: RequestPart['data']): Promise<WriteResult> {
  const { presentedToken: token, from } = context.call;
  return sendWrite(context, { path, data, token, auditedByRequestId: from?.requestId ?? '' });
}

/**
 * Writes the delivery's deferred request line. The pipeline does so before a part of `sendPart` changes anything.
 * Any other change must follow a call of this function.
 *
 * @throws {LockstepError} `unavailable` if no audit device takes the line.
 */
export function auditRequest({ runtime, call }: DeliveryContext): Promise<void> {
  return runtime.audit.polls.flushRequest(call.from?.requestId ?? '');
}

/** Sends a write through the whole pipeline. It has a transaction of its own, so its failure affects no other part. */
export async function sendWrite(context: DeliveryContext, part: RequestPart): Promise<WriteResult> {
  const request = { ...buildRequest(context, 'write', part), deadlineMs: getWriteTimeoutMs(context) };
  const response = await sendAsClient(context.runtime, context.call, request);
  if (response.kind === 'reply') return { reply: response.reply };
  assert(response.kind === 'error', 'a part of a delivery has a reply or an error');
  return { error: { code: response.code, subcode: response.subcode, message: response.messages.join('; ') } };
}

export function getWriteTimeoutMs({ call }: DeliveryContext): number {
  return (call.deadline - performance.now()) * writeTimeFraction;
}

/** @throws The error itself if it is a bug. */
export function toDeliveryError(error: unknown): DeliveryError {
  if (!(error instanceof LockstepError) || error.code === 'internal') throw error;
  const { code, subcode, message, hint } = error;
  return { code, subcode, message: hint === undefined ? message : `${message}; ${hint}` };
}

/** Returns the text of an error in an audit line. */
export function formatError({ code, message }: DeliveryError): string {
  return message === '' ? code : `${code}: ${message}`;
}
