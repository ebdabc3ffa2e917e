// Converts between the values of api.generated.ts and protobuf messages.
import type { Message } from './message-codec.ts';
import { parseResponseJson } from './parse-json.ts';
import { RequestError } from './request-error.ts';
import { messageSchemas } from './schema.generated.ts';
import type { FieldSchema, MessageSchema } from './schema.ts';

/** Suffix of a bytes field that holds JSON. The typed methods take and return the parsed value, without the suffix. */
export const jsonSuffix = '_json';

/**
 * Converts a request to a message. Validates it first, because protobufjs drops unknown fields and coerces values.
 *
 * @param parent - Name of the enclosing field with a trailing dot, for error messages.
 * @throws {RequestError} `invalid-input`, with the field's name.
 */
export function toRequestMessage(type: string, request: object, parent = ''): Message {
  const schema = messageSchemas[type] ?? {};
  const message: { [field: string]: unknown } = {};
  const emptyFields: string[] = [];
  for (const [key, value] of Object.entries(request)) {
    if (value === undefined) continue;
    const name = Object.hasOwn(schema, key) ? key : key + jsonSuffix;
    const field = schema[name];
    if (field === undefined) throw invalidField(parent + key, 'is not a field of this request');
    message[name] = name === key ? convertField(field, value, parent + key) : encodeJson(value, parent + key);
    if ((field[2] === 'repeated' || field[2] === 'map') && Object.keys(value).length === 0) emptyFields.push(name);
  }
  return 'empty_fields' in schema ? { empty_fields: emptyFields, ...message } : message;
}

function convertField([, type, label]: FieldSchema, value: unknown, name: string): unknown {
  if (label === 'repeated') {
    if (!Array.isArray(value)) throw invalidField(name, 'must be an array');
    return value.map((item, index) => convertValue(type, item, `${name}[${index}]`));
  }
  if (label !== 'map') return convertValue(type, value, name);
  const entries = Object.entries(requireObject(value, name));
  return Object.fromEntries(entries.map(([key, item]) => [key, convertValue(type, item, `${name}.${key}`)]));
}

function convertValue(type: string, value: unknown, name: string): unknown {
  if (type in messageSchemas) return toRequestMessage(type, requireObject(value, name), `${name}.`);
  if (type === 'bytes') {
    if (typeof value === 'string') return Buffer.from(value, 'utf8');
    if (!(value instanceof Uint8Array)) throw invalidField(name, 'must be a Uint8Array or a string');
  } else if (type === 'string') {
    if (typeof value !== 'string') throw invalidField(name, 'must be a string');
  } else if (type === 'bool') {
    if (typeof value !== 'boolean') throw invalidField(name, 'must be true or false');
  } else {
    const max = type === 'int32' ? 2 ** 31 - 1 : type === 'uint32' ? 2 ** 32 - 1 : Number.MAX_SAFE_INTEGER;
    const min = type.startsWith('u') ? 0 : -max;
    if (typeof value !== 'number' || !Number.isInteger(value) || value < min || value > max)
      throw invalidField(name, `must be an integer from ${min} to ${max}`);
  }
  return value;
}

function encodeJson(value: unknown, name: string): Buffer {
  return Buffer.from(JSON.stringify(requireObject(value, name)));
}

function requireObject(value: unknown, name: string): Message {
  if (!isMessage(value) || value instanceof Map) throw invalidField(name, 'must be a plain object');
  return value;
}

function isMessage(value: unknown): value is Message {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function invalidField(field: string, rule: string): RequestError {
  return new RequestError({ kind: 'refused', code: 'invalid-input', message: `${field} ${rule}`, field });
}

/** Converts a received message to a response. An absent field gets its default value, unless it is `optional`. */
export function fromResponseMessage(type: string, message: unknown): Message {
  const schema: MessageSchema = messageSchemas[type] ?? {};
  const response: { [field: string]: unknown } = {};
  for (const [name, field] of Object.entries(schema)) {
    const value = isMessage(message) ? message[name] : undefined;
    if (value === undefined && field[2] === 'optional') continue;
    if (name.endsWith(jsonSuffix)) response[name.slice(0, -jsonSuffix.length)] = decodeJson(value);
    else response[name] = decodeField(field, value);
  }
  return response;
}

function decodeJson(value: unknown): unknown {
  return Buffer.isBuffer(value) && value.length > 0 ? parseResponseJson(value.toString('utf8')) : {};
}

function decodeField([, type, label]: FieldSchema, value: unknown): unknown {
  if (label === 'repeated') return Array.isArray(value) ? value.map((item) => decodeValue(type, item)) : [];
  if (label !== 'map') return decodeValue(type, value);
  const entries = Object.entries(isMessage(value) ? value : {});
  return Object.fromEntries(entries.map(([key, item]) => [key, decodeValue(type, item)]));
}

function decodeValue(type: string, value: unknown): unknown {
  if (type in messageSchemas) return fromResponseMessage(type, value);
  if (type === 'bytes') return Buffer.isBuffer(value) ? value : Buffer.alloc(0);
  return value ?? (type === 'string' ? '' : type === 'bool' ? false : 0);
}
