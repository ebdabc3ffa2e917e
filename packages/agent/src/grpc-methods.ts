// Declares gRPC methods with codecs from `contract/base/wire`, so that the agent needs no .proto files at run time.
import {
  type MethodDefinition,
  type ServerUnaryCall,
  type sendUnaryData,
  status,
  type UntypedHandleCall,
} from '@grpc/grpc-js';
import { getErrorMessage } from '@lockstep/contract/errors';
import type { Codec } from '@lockstep/contract/wire';

/** Maximum length of a gRPC status message. Some clients close the connection if the trailers exceed 8 KiB. */
const statusDetailsLengthMax = 2_000;

/** An error that a handler returns to its caller, with a gRPC status code. */
export class StatusError extends Error {
  readonly code: status;

  constructor(code: status, message: string) {
    super(message);
    this.code = code;
  }
}

/**
 * Returns the status for an error. Errors other than {@link StatusError} count as a failed dependency.
 * A message may quote the caller's input, and grpc-js throws outside the handler if it has half of a surrogate pair.
 */
export const toStatus = (error: unknown): { readonly code: status; readonly details: string } => ({
  code: error instanceof StatusError ? error.code : status.UNAVAILABLE,
  details: getErrorMessage(error).slice(0, statusDetailsLengthMax).toWellFormed(),
});

/** @param path - Such as `/csi.v1.Node/NodeGetInfo`. */
export const defineMethod = <Request, Response>(
  path: string,
  request: Codec<Request>,
  response: Codec<Response>,
  streams: 'none' | 'responses' | 'both' = 'none',
): MethodDefinition<Request, Response> => ({
  path,
  requestStream: streams === 'both',
  responseStream: streams !== 'none',
  requestSerialize: request.encode,
  requestDeserialize: request.decode,
  responseSerialize: response.encode,
  responseDeserialize: response.decode,
});

/** Adds a method to a server. */
export type AddMethod = <Request, Response>(
  method: MethodDefinition<Request, Response>,
  handler: UntypedHandleCall,
) => void;

/** Serves a unary method. What `handle` throws becomes the call's status. */
export function serveUnary<Request, Response>(
  add: AddMethod,
  method: MethodDefinition<Request, Response>,
  handle: (request: Request) => Response | Promise<Response>,
): void {
  const respond = async (call: ServerUnaryCall<Request, Response>, send: sendUnaryData<Response>): Promise<void> => {
    try {
      send(null, await handle(call.request));
    } catch (error) {
      send(toStatus(error));
    }
  };
  add(method, (call: ServerUnaryCall<Request, Response>, send: sendUnaryData<Response>) => void respond(call, send));
}
