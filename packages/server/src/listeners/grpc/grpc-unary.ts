import { LockstepError } from '@lockstep/contract/errors';
import type { ApiRequest, ApiResponse } from '../../request/api-request.ts';
import { type ErrorReply, isEmptyReadResult, toErrorReply } from '../../request/response-format.ts';
import { rejectDisabledBatch } from '../batch.ts';
import { toGrpcError } from './grpc-error.ts';
import type { toGenericCallResponse } from './grpc-reply.ts';
import {
  describeRejectedCall,
  type GrpcCall,
  type GrpcMessage,
  parseGrpcCallMetadata,
  type RouteRequest,
} from './grpc-request.ts';
import type { GrpcStreamCallbacks } from './grpc-streams.ts';
import { UndecodableMessage } from './strict-message.ts';

type SuccessResponse = Parameters<typeof toGenericCallResponse>[0];

export interface UnaryMethod {
  readonly nameInvalidField: (reply: ErrorReply, message: GrpcMessage) => ErrorReply;
  /** Whether the response message has a field for a wrapping token. Without one, a wrapped response would be lost. */
  readonly canWrap: boolean;
  readonly target: (message: GrpcMessage) => RouteRequest;
  readonly response: (result: SuccessResponse, requestId: string) => GrpcMessage;
}

type UnaryAnswer =
  | { readonly error: null; readonly message: GrpcMessage }
  | { readonly error: ReturnType<typeof toGrpcError>; readonly message?: undefined };

/** Runs a unary call, which may be an item of a batch. Rejects only if no response can be built. */
export async function answerUnaryCall(
  listener: GrpcStreamCallbacks & { readonly refusesBatches: boolean },
  method: UnaryMethod,
  { call, request }: { readonly call: GrpcCall; readonly request: GrpcMessage | UndecodableMessage },
  handle: (request: Omit<ApiRequest, 'signal'>) => Promise<ApiResponse>,
): Promise<UnaryAnswer> {
  const requestId = listener.newRequestId();
  let target: RouteRequest | undefined;
  try {
    const context = parseGrpcCallMetadata(call, listener);
    if (request instanceof UndecodableMessage) throw request.error;
    if (!method.canWrap && context.wrapTtl !== undefined)
      throw new LockstepError('invalid-input', 'this RPC does not support x-vault-wrap-ttl; use SysService.Call');
    target = method.target(request);
    if (target.items !== undefined && listener.refusesBatches) rejectDisabledBatch();
    const reply = await handle({ ...context, ...target, requestId });
    if (reply.kind === 'error') return toError(method.nameInvalidField(reply, request));
    if (reply.kind === 'stream') {
      await reply.close();
      return toError({
        kind: 'error',
        code: 'unsupported-operation',
        messages: ['the response is too large for one message: use SaveSnapshot to stream it'],
      });
    }
    // Unreachable: the handler rejects a subscription unless `takesEvents` is set.
    if (reply.kind === 'events') throw new Error('the handler returned an event stream for a unary call');
    if (reply.kind === 'reply' && isEmptyReadResult(target.operation, reply.reply))
      return toError({ kind: 'error', code: 'not-found', messages: [] });
    return { error: null, message: method.response(reply, requestId) };
  } catch (error) {
    const refusal = toErrorReply(error);
    if (refusal.code === 'internal') listener.onFault(error, requestId);
    const rejected = describeRejectedCall(call, target, listener.resolveOrigin);
    return toError(await listener.onRefused({ ...rejected, requestId, refusal }));
  }

  function toError(reply: ErrorReply): UnaryAnswer {
    // Add a message to Vault's empty 404. Otherwise a gRPC caller would see only the status code.
    const isBare = reply.code === 'not-found' && reply.messages.join('') === '' && target !== undefined;
    const described = isBare ? { ...reply, messages: [`no value found at ${target?.path}`] } : reply;
    return { error: toGrpcError(described, requestId) };
  }
}
