import type { DescField, DescMessage } from '@bufbuild/protobuf';
import type { ErrorReply } from '../../request/pipeline/5-respond/response-format.ts';
import { type GrpcMessage, jsonSuffix } from './grpc-request.ts';
import { isSent } from './typed-request.ts';

/**
 * Returns a function that makes an `invalid-input` error name the offending gRPC request field. Routes report HTTP
 * field names, so it adds the `_json` suffix where needed. If the error names no field of the request, it uses the
 * first required field that was not sent.
 */
export function createErrorFieldNameMapper(
  input: DescMessage,
): (reply: ErrorReply, message: GrpcMessage) => ErrorReply {
  const required = input.fields.filter(isRequiredField);
  return (reply, message) => {
    if (reply.code !== 'invalid-input') return reply;
    const field =
      input.fields.find(({ name }) => name === reply.field || name === `${reply.field}${jsonSuffix}`) ??
      required.find((one) => !isSent(one, message[one.name]));
    return field === undefined ? reply : { ...reply, field: field.name };
  };
}

/**
 * Returns whether a field's comment in the .proto file starts with "Required.". Supports only fields of top-level
 * messages.
 */
export function isRequiredField({ parent, proto }: DescField): boolean {
  const file = parent.file.proto;
  // Protobuf identifies a comment by a path of field numbers and indexes. Here 4 is FileDescriptorProto.message_type,
  // and 2 is DescriptorProto.field.
  const wanted = [4, file.messageType.indexOf(parent.proto), 2, parent.proto.field.indexOf(proto)];
  const location = file.sourceCodeInfo?.location.find(
    ({ path }) => path.length === wanted.length && path.every((part, index) => part === wanted[index]),
  );
  return location?.leadingComments.startsWith(' Required.') === true;
}
