import assert from 'node:assert/strict';
import type { MethodDefinition } from '@grpc/grpc-js';
import { fromJSON, type MessageTypeDefinition } from '@grpc/proto-loader';
import { rpcSchemas } from './api-schema.generated.ts';
import type { FieldSchema, MessageSchema, RpcSchema } from './api-schema.ts';
import { computeOnce } from './compute-once.ts';

/** The path and the codecs of each RPC of a service, by the RPC's name. */
export interface ServiceDefinition {
  readonly [name: string]: MethodDefinition<object, object>;
}

type ServicesByName = ReadonlyMap<string, ServiceDefinition>;

/**
 * Returns the services of the API. Field names keep their case, and unset fields stay absent so that the route's
 * defaults apply. Each codec is compiled at its first use.
 */
export const loadProtos: () => ServicesByName = computeOnce(() => {
  const services = [...Map.groupBy(rpcSchemas, (rpc) => rpc.service)];
  return new Map(
    services.map(([name, rpcs]) => [name, Object.fromEntries(rpcs.map((rpc) => [rpc.name, defineMethod(rpc)]))]),
  );
});

export function getServiceDefinition(protos: ServicesByName, name: string): ServiceDefinition {
  const found = protos.get(name);
  if (found === undefined) throw new Error(`protos have no service ${name}`);
  return found;
}

function defineMethod({
  service,
  name,
  input,
  output,
  requestStream,
  responseStream,
}: RpcSchema): MethodDefinition<object, object> {
  const getRequestCodec = computeOnce(() => compileCodec(input));
  const getResponseCodec = computeOnce(() => compileCodec(output));
  return {
    path: `/${service}/${name}`,
    requestStream,
    responseStream,
    requestSerialize: (message) => getRequestCodec().serialize(message),
    requestDeserialize: (bytes) => getRequestCodec().deserialize(bytes),
    responseSerialize: (message) => getResponseCodec().serialize(message),
    responseDeserialize: (bytes) => getResponseCodec().deserialize(bytes),
  };
}

function compileCodec(schema: MessageSchema): MessageTypeDefinition<object, object> {
  const codec = fromJSON({ nested: { Message: describeMessage(schema) } }, { longs: Number, enums: String })['Message'];
  assert(codec?.format === 'Protocol Buffer 3 DescriptorProto');
  return codec;
}

/**
 * Returns protobufjs's JSON descriptor of a message, with the types of its fields nested in it. As in protoc, each
 * `optional` field is put in its own oneof, so that an unset field can be distinguished from a zero value.
 */
function describeMessage({ fields }: MessageSchema): object {
  const optional = fields.filter(({ label }) => label === 'optional');
  const types = fields.flatMap(({ name, type }) =>
    typeof type === 'string' ? [] : [[`Type_${name}`, 'fields' in type ? describeMessage(type) : type]],
  );
  return {
    fields: Object.fromEntries(fields.map((field) => [field.name, describeField(field)])),
    oneofs: Object.fromEntries(optional.map(({ name }) => [`_${name}`, { oneof: [name] }])),
    nested: Object.fromEntries(types),
  };
}

function describeField({ name, id, type, label }: FieldSchema): object {
  const field = { id, type: typeof type === 'string' ? type : `Type_${name}` };
  if (label === 'map') return { ...field, keyType: 'string' };
  return label === 'repeated' ? { ...field, rule: label } : field;
}
