// Generates the tables from which a node serves the gRPC API, so that it need not parse the protos.
import protobuf from 'protobufjs';
import { getFieldLabel, header, isRequired } from './generate-client.ts';

/** Returns the source of the server's `api-schema.generated.ts`. */
export function generateApiSchema(services: readonly protobuf.Service[]): string {
  const types = new Set<protobuf.ReflectionObject | null>();
  const rpcs = services.flatMap((service) =>
    service.methodsArray.map(({ name, resolvedRequestType, resolvedResponseType, requestStream, responseStream }) => {
      types.add(resolvedRequestType).add(resolvedResponseType);
      const [input, output] = [resolvedRequestType, resolvedResponseType].map(getIdentifier);
      const streams = `requestStream: ${requestStream === true}, responseStream: ${responseStream === true}`;
      return `  { service: '${service.fullName.slice(1)}', name: '${name}', input: ${input}, output: ${output}, ${streams} },\n`;
    }),
  );
  return `${header}\nimport type { EnumSchema, MessageSchema, RpcSchema } from './api-schema.ts';

${[...new Set([...types].flatMap(declareType))].join('')}
export const rpcSchemas: readonly RpcSchema[] = [
${rpcs.join('')}];
`;
}

/** Returns the declarations of the types that a type uses, and then its own. */
function declareType(type: protobuf.ReflectionObject | null): readonly string[] {
  if (type instanceof protobuf.Enum)
    return [`const ${getIdentifier(type)}: EnumSchema = { values: ${JSON.stringify(type.values)} };\n`];
  if (!(type instanceof protobuf.Type)) return [];
  const declaration = `const ${getIdentifier(type)}: MessageSchema = { fields: [${type.fieldsArray.map(renderField).join(', ')}] };\n`;
  return [...type.fieldsArray.flatMap((field) => declareType(field.resolvedType)), declaration];
}

function renderField(field: protobuf.Field): string {
  const label = getFieldLabel(field);
  if (
    (field.partOf !== null && label !== 'optional') ||
    (field instanceof protobuf.MapField && field.keyType !== 'string')
  )
    throw new Error(`${field.fullName}: the API supports no oneof, and only maps with string keys`);
  const type = field.resolvedType === null ? `'${field.type}'` : getIdentifier(field.resolvedType);
  const rest = `${label === undefined ? '' : `, label: '${label}'`}${isRequired(field) ? ', isRequired: true' : ''}`;
  return `{ name: '${field.name}', id: ${field.id}, type: ${type}${rest} }`;
}

function getIdentifier(type: protobuf.ReflectionObject | null): string {
  if (type === null) throw new Error('an RPC has an unresolved type');
  return type.fullName.slice(1).replaceAll('.', '_');
}
