// Converts the OpenAPI document of a plugin to the form that the console and the cluster file read.
import { getObjectField, isJsonObject, type Json, type JsonObject } from '@lockstep/contract/json';
import { isSecretField } from '@lockstep/contract/secret-fields';

/**
 * Maximum size of a plugin's paths as JSON. Many paths can refer to one large schema, so the input's size is no bound.
 */
const pathsLengthMax = 2 * 1024 * 1024;
const bodyMembers = ['requestBody', 'content', 'application/json', 'schema'];

/**
 * Returns the paths of a plugin's document below its mount, with inline request schemas, `x-vault-list` on lists and
 * `x-lockstep-plugin` on writes. It omits the paths that exceed the size limit.
 *
 * @param document - The `openapi` member of the plugin's help. It is not trusted.
 * @param mountPath - The mount's path with a final slash.
 */
export function convertPluginPaths(document: JsonObject, mountPath: string): JsonObject {
  const schemas = getNested(document, 'components', 'schemas');
  const paths = new Map<string, JsonObject>();
  let length = 0;
  for (const [path, given] of Object.entries(getNested(document, 'paths'))) {
    const segments = path.split('/').filter((segment) => segment !== '');
    // A client must not be led out of the mount.
    if (!isJsonObject(given) || segments.some((segment) => !/^(?!\.+$)[\w.{}:@-]+$/.test(segment))) continue;
    const item = convertPathItem(given, schemas);
    length += JSON.stringify(item).length;
    if (length > pathsLengthMax) break;
    // Vault's SDK describes a list at the path with a final slash.
    const template = `/${mountPath}${segments.join('/')}`;
    paths.set(template, { ...paths.get(template), ...item });
  }
  return Object.fromEntries(paths);
}

function convertPathItem(given: JsonObject, schemas: JsonObject): JsonObject {
  const members = Object.entries(given).flatMap(([name, value]): readonly (readonly [string, Json | undefined])[] => {
    if (!['get', 'post', 'patch', 'delete'].includes(name))
      return name.startsWith('x-lockstep-') ? [] : [[name, value]];
    return isJsonObject(value) ? [[name, convertOperation(value, schemas)]] : [];
  });
  return Object.fromEntries(members);
}

function convertOperation(operation: JsonObject, schemas: JsonObject): JsonObject {
  const { summary = '', operationId, tags, parameters } = operation;
  const isList = Array.isArray(parameters) && parameters.some((item) => isJsonObject(item) && item['name'] === 'list');
  const given = getNested(operation, ...bodyMembers);
  const { $ref: reference } = given;
  const body = typeof reference === 'string' ? getNested(schemas, reference.replace(/^.*\//s, '')) : given;
  const fields = Object.entries(getNested(body, 'properties'));
  const properties = Object.fromEntries(fields.map(([name, field]) => [name, convertField(name, field)]));
  const schema = { type: 'object', properties, required: body['required'] };
  return {
    summary,
    operationId,
    tags,
    parameters,
    'x-lockstep-plugin': true,
    ...(fields.length === 0 ? {} : { 'x-lockstep-form': { common: Object.keys(properties).filter(isCommonField) } }),
    ...(isList ? { 'x-vault-list': true } : {}),
    ...(fields.length === 0 ? {} : { requestBody: { content: { 'application/json': { schema } } } }),
    responses: { '200': { description: 'OK' } },
  };
}

/** The SDK gives every role of an auth plugin about ten token settings, of which most users need two. */
function isCommonField(name: string): boolean {
  return !name.startsWith('token_') || name === 'token_policies' || name === 'token_ttl';
}

function convertField(name: string, given: Json | undefined): JsonObject {
  const field = isJsonObject(given) ? given : {};
  const { type, format, description, items, deprecated, enum: choices, default: initial } = field;
  const display = getNested(field, 'x-vault-displayAttrs');
  const isSecret = type !== 'boolean' && (display['sensitive'] === true || isSecretField({}, name));
  return {
    type,
    // Older SDKs call a duration `seconds`.
    format: format === 'seconds' ? 'duration' : format,
    description,
    items,
    deprecated,
    enum: choices,
    default: initial,
    ...(isSecret ? { 'x-lockstep-secret': true } : {}),
    'x-vault-displayAttrs': { sensitive: isSecret, hidden: deprecated === true, editType: display['editType'] },
  };
}

function getNested(from: JsonObject, ...names: readonly string[]): JsonObject {
  return names.reduce((at, name) => getObjectField(at, name) ?? {}, from);
}
