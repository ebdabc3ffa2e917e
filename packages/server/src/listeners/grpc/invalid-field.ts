import type { DescField, DescMessage } from '@bufbuild/protobuf';
import type { ErrorReply } from '../../request/response-format.ts';
import { type GrpcMessage, jsonSuffix } from './grpc-request.ts';
import { isSent } from './typed-request.ts';

/**
 * Returns a function that makes a route's `invalid-input` error name a field of the request message. A route knows a
 * `_json` field without its suffix, and many routes report a missing field only in Vault's wording.
 */
export function createInvalidFieldMapper(input: DescMessage): (reply: ErrorReply, message: GrpcMessage) => ErrorReply {
  const required = input.fields.filter(isRequiredField);
  return (reply, message) => {
    if (reply.code !== 'invalid-input') return reply;
    const field =
      input.fields.find(({ name }) => name === reply.field || name === `${reply.field}${jsonSuffix}`) ??
      required.find((one) => !isSent(one, message[one.name]));
    return field === undefined ? reply : { ...reply, field: field.name };
  };
}

/** Returns whether the comment of a field starts with "Required.". The field's message must not be a nested one. */
export function isRequiredField({ parent, proto }: DescField): boolean {
  const file = parent.file.proto;
  // A location's path has the field numbers of FileDescriptorProto.message_type and DescriptorProto.field.
  const wanted = [4, file.messageType.indexOf(parent.proto), 2, parent.proto.field.indexOf(proto)];
  const location = file.sourceCodeInfo?.location.find(
    ({ path }) => path.length === wanted.length && path.every((part, index) => part === wanted[index]),
  );
  return location?.leadingComments.startsWith(' Required.') === true;
}
