// Converts the message of a typed RPC to the request that the HTTP API receives for the same call.
import { parseDuration } from '@lockstep/contract/duration';
import { fieldError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import type { RequestFields } from '../../request/api-request.ts';
import type { FieldSchema, MessageSchema } from './api-schema.ts';
import { type GrpcMessage, jsonSuffix, parseJsonField, type RouteRequest } from './grpc-request.ts';
import { compilePathTemplate } from './path-template.ts';
import type { RpcRoute } from './rpc-table.ts';

/** Returns a function that converts a message of the type `input` to a request for `route`. */
export function createTypedRequestParser(
  route: RpcRoute,
  input: MessageSchema,
): (message: GrpcMessage) => RouteRequest {
  const { operation, mount, reservedSegment } = route;
  const fillMount = mount && compilePathTemplate(mount.path);
  const fillPath = compilePathTemplate(route.path, reservedSegment);
  return (message) => {
    const { wrap_ttl: wrapTtl, empty_fields: emptyFields, ...fields } = collectSentFields(input, message);
    const mounted = fillMount?.(fields);
    const { path, rest } = fillPath(mounted?.rest ?? fields, mounted?.path);
    if (Array.isArray(emptyFields)) addEmptyFields(input, emptyFields, rest);
    return {
      operation,
      path,
      ...(route.bodyField === undefined ? parseJsonFields(rest) : parseBody(route.bodyField, rest)),
      ...(mount && mounted && { expectedMount: { path: `${mounted.path}/`, kinds: mount.kinds } }),
      ...(typeof wrapTtl === 'string' && { wrapTtl: validateWrapTtl(wrapTtl) }),
    };
  };
}

/** Returns the fields that the client set (see `isSent`), with bytes encoded as base64. */
function collectSentFields(type: MessageSchema, message: GrpcMessage): { [name: string]: unknown } {
  const sent: { [name: string]: unknown } = {};
  for (const field of type.fields) {
    const value = message[field.name];
    if (!isSent(field, value)) continue;
    sent[field.name] = Array.isArray(value)
      ? value.map((item) => convertValue(field, item))
      : convertValue(field, value);
  }
  return sent;
}

/**
 * Returns whether the client set a field. A non-`optional` field with its default value counts as unset, because only
 * some protobuf encoders write such a value, and policy checks must not depend on the encoder.
 */
export function isSent(field: FieldSchema, value: unknown): boolean {
  if (value === undefined) return false;
  if (field.label === 'optional') return true;
  if (Array.isArray(value) || Buffer.isBuffer(value)) return value.length > 0;
  return value !== '' && value !== 0 && value !== false;
}

function convertValue(field: FieldSchema, value: unknown): unknown {
  if (field.label === 'map') return value;
  if (typeof field.type !== 'string' && 'fields' in field.type && isObject(value))
    return parseJsonFields(collectSentFields(field.type, value)).data;
  const isBinary = field.type === 'bytes' && !field.name.endsWith(jsonSuffix);
  return isBinary && Buffer.isBuffer(value) ? value.toString('base64') : value;
}

/**
 * Sets each list or map field named in `empty_fields` to an empty value. Clients need this to clear such a field,
 * because protobuf encodes an empty list or map like an unset one.
 */
function addEmptyFields(type: MessageSchema, names: readonly unknown[], data: { [name: string]: unknown }): void {
  for (const name of names) {
    const field = type.fields.find((one) => one.name === name && one.name !== 'empty_fields');
    if (field?.label !== 'repeated' && field?.label !== 'map')
      throw fieldError('empty_fields', 'must name only list and map fields of the request');
    if (field.name in data)
      throw fieldError('empty_fields', `names ${field.name} twice, or ${field.name} is not empty`);
    data[field.name] = field.label === 'repeated' ? [] : {};
  }
}

/** Replaces each `NAME_json` field with the parsed field `NAME`. */
function parseJsonFields(fields: { [name: string]: unknown }): RequestFields {
  let result: RequestFields = { data: fields };
  for (const jsonName of Object.keys(fields).filter((name) => name.endsWith(jsonSuffix))) {
    const name = jsonName.slice(0, -jsonSuffix.length);
    if (name in fields) throw fieldError(jsonName, `cannot be combined with ${name}`);
    const { data, readExactData } = parseJsonField(jsonName, fields[jsonName]);
    delete fields[jsonName];
    fields[name] = data;
    if (readExactData === undefined) continue;
    const readOtherFields = result.readExactData ?? (() => fields);
    result = { data: fields, readExactData: () => ({ ...readOtherFields(), [name]: readExactData() }) };
  }
  return result;
}

function parseBody(name: string, fields: GrpcMessage): RequestFields {
  if (fields[name] === undefined) throw fieldError(name, 'is required');
  return parseJsonField(name, fields[name]);
}

/**
 * Rejects a wrapping TTL below one second. It would disable wrapping, and the caller might pass on the plain secret in
 * the belief that it is wrapped.
 */
function validateWrapTtl(text: string): string {
  if (parseDuration('wrap_ttl', text) < 1) throw fieldError('wrap_ttl', 'must be at least 1s');
  return text;
}
