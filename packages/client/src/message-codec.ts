import { fromJSON } from '@grpc/proto-loader';
import { messageSchemas } from './schema.generated.ts';
import type { FieldSchema, MessageSchema } from './schema.ts';

/** A protobuf message in protobufjs's plain form. Fields that were not received are absent. */
export interface Message {
  readonly [field: string]: unknown;
}

export interface MessageCodec {
  readonly serialize: (message: Message) => Buffer;
  readonly deserialize: (bytes: Buffer) => Message;
}

/** Compiles the protobuf codec of a message in `messageSchemas`. */
export function compileCodec(name: string): MessageCodec {
  const types = new Map<string, object>();
  const addType = (type: string): void => {
    const schema = messageSchemas[type];
    if (schema === undefined || types.has(type)) return;
    types.set(type, describeMessage(schema));
    for (const [, fieldType] of Object.values(schema)) addType(fieldType);
  };
  addType(name);
  const definition = fromJSON({ nested: Object.fromEntries(types) }, { longs: Number })[name];
  if (definition?.format !== 'Protocol Buffer 3 DescriptorProto') throw new Error(`the schema has no message ${name}`);
  return { serialize: definition.serialize, deserialize: (bytes) => ({ ...definition.deserialize(bytes) }) };
}

/**
 * Returns protobufjs's JSON descriptor of a message. As in protoc, each `optional` field is put in its own oneof, so
 * that an unset field can be distinguished from a zero value.
 */
function describeMessage(schema: MessageSchema): object {
  const fields = Object.entries(schema);
  const optional = fields.filter(([, [, , label]]) => label === 'optional');
  return {
    fields: Object.fromEntries(fields.map(([name, field]) => [name, describeField(field)])),
    oneofs: Object.fromEntries(optional.map(([name]) => [`_${name}`, { oneof: [name] }])),
  };
}

function describeField([id, type, label]: FieldSchema): object {
  if (label === 'map') return { id, type, keyType: 'string' };
  return label === 'repeated' ? { id, type, rule: label } : { id, type };
}
