import type { ErrorReply } from '../../request/response-format.ts';
import type { MessageSchema } from './api-schema.ts';
import { type GrpcMessage, jsonSuffix } from './grpc-request.ts';
import { isSent } from './typed-request.ts';

/**
 * Returns a function that makes an `invalid-input` error name the offending gRPC request field. Routes report HTTP
 * field names, so it adds the `_json` suffix where needed. If the error names no field of the request, it uses the
 * first required field that was not sent.
 */
export function createErrorFieldNameMapper(
  input: MessageSchema,
): (reply: ErrorReply, message: GrpcMessage) => ErrorReply {
  const required = input.fields.filter((field) => field.isRequired);
  return (reply, message) => {
    if (reply.code !== 'invalid-input') return reply;
    const field =
      input.fields.find(({ name }) => name === reply.field || name === `${reply.field}${jsonSuffix}`) ??
      required.find((one) => !isSent(one, message[one.name]));
    return field === undefined ? reply : { ...reply, field: field.name };
  };
}
