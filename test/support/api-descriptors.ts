// The gRPC API as buf compiles it, which is independent of the tables that a node serves it from.
import { createFileRegistry, type DescField, type DescMethod, type FileRegistry, fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { readDescriptorSet } from '@lockstep/server/listeners/grpc/descriptor-set';

export function loadDescriptors(): FileRegistry {
  return createFileRegistry(fromBinary(FileDescriptorSetSchema, readDescriptorSet()));
}

export function listMethods(descriptors: FileRegistry, service: string): readonly DescMethod[] {
  const found = descriptors.getService(service);
  if (found === undefined) throw new Error(`protos have no service ${service}`);
  return found.methods;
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
