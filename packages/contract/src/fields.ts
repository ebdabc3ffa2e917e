import { parseDuration } from './base/duration.ts';
import { fieldError, LockstepError } from './errors.ts';
import { isRawNumber, type Json, type JsonObject } from './base/json.ts';

/** The type of a request field, as listed in the API reference. */
export type FieldType = 'string' | 'integer' | 'boolean' | 'duration' | 'list' | 'map' | 'object' | 'bytes' | 'body';

/**
 * Declaration of one request field. It drives validation, error messages, HTTP and gRPC decoding, and the API
 * reference.
 */
export interface FieldSpec<T> extends FieldHints {
  readonly type: FieldType;
  readonly description: string;
  readonly isRequired: boolean;
  /** Default value, used if the client omits the field. */
  readonly initial: T;
  /**
   * The label with which `lockstep login` asks for this field. Without one, it asks for the login's last secret field.
   */
  readonly prompt?: string;
  /** True if the handler rejects an omitted login field itself, with Vault's message. `lockstep login` requires it. */
  readonly isRequiredByHandler?: boolean;
  /** The allowed values of a string field, if they are limited. */
  readonly oneOf?: readonly string[];
  /** If false, an empty string stands for `emptyValue`. Otherwise `parse` receives it. */
  readonly takesEmpty?: boolean;
  /** The raw value that `null` stands for. Without one, `null` is an omitted value. See {@link resolveEmptyValue}. */
  readonly emptyValue?: Json | undefined;
  /**
   * Normalizes a value or list element, for example to lower case. ACL checks compare the normalized form; see
   * canonical.ts.
   */
  readonly canonical?: (text: string) => string;
  /** If true, `parse` returns the value as the client sent it instead of its canonical form. */
  readonly keepsSpelling?: boolean;
  /** Name of the field for which this field is an alias. A policy's constraints on either name apply to both. */
  readonly aliasOf?: string;
  /**
   * If true, a value sets or resets all other fields. A rule that constrains one of them must allow this field by name.
   */
  readonly replacesOthers?: boolean;
  /** A string that the handler splits at commas. The ACL checks each element. */
  readonly isCommaSeparated?: boolean;
  /**
   * Marks this field as a batch of requests with these fields. `parse` must return the items with their members
   * unparsed. The ACL checks each item of that result as it would check a request. See {@link batchField}.
   */
  readonly itemFields?: Fields;
  /** True for a list whose elements are objects instead of strings. */
  readonly hasObjectItems?: boolean;
  /** The members of the object that `parse` returns. A policy's constraint on a member's name applies to the member. */
  readonly memberFields?: Fields;
  /** If true, the handler receives JSON numbers exactly as the client wrote them. See {@link withExactNumbers}. */
  readonly hasExactNumbers?: boolean;
  /** If true, the value is never logged in plain text. Set it with `secretField`. */
  readonly isSecret?: boolean;
  /** Validates and converts a raw value. Throws `invalid-input`, naming the field and the rule. */
  readonly parse: (name: string, raw: unknown) => T;
}

/** Declarations that the OpenAPI document publishes for the CLI and the console. They do not affect parsing. */
interface FieldHints {
  /** The value that a new resource gets if the client omits the field, if that is neither `initial` nor empty. */
  readonly creationDefault?: CreationDefault;
  /**
   * Marks a field that can give a principal a policy. `names` lists policies that the resource's tokens or members
   * receive, and `choices` those that a caller may choose. `indirect` selects policies or their recipients in another
   * way.
   */
  readonly grantsPolicies?: 'names' | 'choices' | 'indirect';
  /**
   * Marks a field that the handler does not change in an existing resource: `always`, or `once-true` for a boolean that
   * cannot be turned off. `lockstep apply` refuses such a change before it writes anything.
   */
  readonly immutable?: 'always' | 'once-true';
  /** `multiline` gets a text area in forms. `hidden` is omitted from forms, as for a field without effect. */
  readonly display?: 'multiline' | 'hidden';
}

/**
 * Describes a default that the handler applies itself, for example because an update keeps the stored value.
 * It does not affect parsing. `lockstep apply` resets a field to it if the cluster file omits the field.
 */
export type CreationDefault =
  | { readonly value: Json }
  /** The value of another field. A path parameter is taken in lower case. */
  | { readonly sameAs: string }
  /** The entry of `values` for the value of the field `selectedBy`. */
  | { readonly selectedBy: string; readonly values: JsonObject }
  /** The handler generates the value, so it is never reset. */
  | { readonly isGenerated: true };

// oxlint-disable-next-line typescript/no-explicit-any -- the value type is restored per field by FieldValues.
export type Fields = { readonly [name: string]: FieldSpec<any> };
/** The field specs that parse to the request type `V`. */
export type FieldSpecs<V> = { readonly [K in keyof V]: FieldSpec<V[K]> };
/** The parsed values of the field specs `S`, as passed to a handler. */
export type FieldValues<S extends Fields> = { readonly [K in keyof S]: S[K] extends FieldSpec<infer T> ? T : never };

interface BaseOptions extends FieldHints {
  readonly description: string;
}
interface WithDefault<T> extends BaseOptions {
  readonly default: T;
}
interface RequiredOptions extends BaseOptions {
  readonly required: true;
}

const throwFieldError = (name: string, rule: string): never => {
  throw fieldError(name, rule);
};

/** Go's zero values, to which Vault decodes `null`. It treats a duration of `null` as omitted. */
const emptyValues: { readonly [type in FieldType]?: Json } = {
  string: '',
  integer: 0,
  boolean: false,
  list: [],
  map: {},
  object: {},
};

function createField<T>(
  type: FieldType,
  options: BaseOptions,
  parse: (name: string, raw: unknown) => T,
): FieldSpec<T | undefined> {
  const given = options as Partial<WithDefault<T> & RequiredOptions> & BaseOptions;
  return {
    type,
    description: options.description,
    isRequired: given.required === true,
    initial: given.default,
    ...(options.creationDefault === undefined ? {} : { creationDefault: options.creationDefault }),
    ...(options.grantsPolicies === undefined ? {} : { grantsPolicies: options.grantsPolicies }),
    ...(options.immutable === undefined ? {} : { immutable: options.immutable }),
    ...(options.display === undefined ? {} : { display: options.display }),
    takesEmpty: type === 'duration' ? given.required !== true : type !== 'integer' && type !== 'boolean',
    emptyValue: emptyValues[type],
    parse,
  };
}

/** The default length limit for text, in UTF-16 code units: longer than any name, path or template in use. */
export const textLengthMax = 4096;

interface TextOptions {
  readonly max?: number;
  readonly oneOf?: readonly string[];
  /** If true, `null` and `""` are invalid choices of `oneOf`. Otherwise they select the default, also in an update. */
  readonly refusesEmpty?: true;
}
function parseText(options: TextOptions): (name: string, raw: unknown) => string {
  const max = options.max ?? textLengthMax;
  return (name, raw) => {
    if (typeof raw !== 'string' && typeof raw !== 'number' && typeof raw !== 'boolean')
      return throwFieldError(name, 'must be a string');
    const value = String(raw);
    if (value.length > max) return throwFieldError(name, `must be at most ${max} characters long`);
    if (value.includes('\0')) return throwFieldError(name, 'must not contain a NUL character');
    if (!value.isWellFormed()) return throwFieldError(name, 'must be valid Unicode');
    if (options.oneOf !== undefined && !options.oneOf.includes(value))
      return throwFieldError(name, `must be one of ${options.oneOf.join(', ')}`);
    return value;
  };
}
/**
 * Declares a string field. Numbers and booleans are converted to strings; NUL and invalid Unicode are rejected.
 *
 * @param options - `max` limits the length (default {@link textLengthMax}); `oneOf` lists the allowed values.
 * @example
 * const keyType = textField({ description: 'Key type', oneOf: ['rsa', 'ec'], default: 'ec' });
 */
export function textField(options: TextOptions & (WithDefault<string> | RequiredOptions)): FieldSpec<string>;
export function textField(options: TextOptions & BaseOptions): FieldSpec<string | undefined>;
export function textField(options: TextOptions & BaseOptions): FieldSpec<string | undefined> {
  const field = createField('string', options, parseText(options));
  if (options.oneOf === undefined) return field;
  return { ...(options.refusesEmpty === true ? field : resetOnEmpty(field)), oneOf: options.oneOf };
}

interface IntegerOptions {
  readonly min?: number;
  readonly max?: number;
}
function parseInteger(options: IntegerOptions): (name: string, raw: unknown) => number {
  const min = options.min ?? 0;
  const max = options.max ?? Number.MAX_SAFE_INTEGER;
  return (name, raw) => {
    const value =
      typeof raw === 'number'
        ? raw
        : typeof raw === 'string' && /^[+-]?\d{1,16}$/.test(raw.trim())
          ? Number(raw)
          : Number.NaN;
    if (!Number.isSafeInteger(value)) return throwFieldError(name, 'must be a whole number');
    if (value < min || value > max)
      return throwFieldError(
        name,
        max === Number.MAX_SAFE_INTEGER ? `must be at least ${min}` : `must be from ${min} to ${max}`,
      );
    return value;
  };
}
/**
 * Declares an integer field. Accepts a number or a decimal string.
 *
 * @param options - `min` (default 0) and `max` (default 2^53-1) are inclusive.
 * @example
 * const digits = integerField({ description: 'Code length', min: 6, max: 8, default: 6 });
 */
export function integerField(options: IntegerOptions & (WithDefault<number> | RequiredOptions)): FieldSpec<number>;
export function integerField(options: IntegerOptions & BaseOptions): FieldSpec<number | undefined>;
export function integerField(options: IntegerOptions & BaseOptions): FieldSpec<number | undefined> {
  const field = createField('integer', options, parseInteger(options));
  return (options.min ?? 0) > 0 ? ignoreEmpty(field) : field;
}

/**
 * Parses a boolean like Go's `strconv.ParseBool`, because clients send `True`, `1` and `t`.
 *
 * @throws {LockstepError} `invalid-input` for any other value.
 */
export function parseBoolean(name: string, raw: unknown): boolean {
  if (typeof raw === 'boolean') return raw;
  const source = typeof raw === 'number' ? String(raw) : raw;
  if (typeof source === 'string') {
    if (/^(1|t|T|true|TRUE|True)$/.test(source)) return true;
    if (/^(0|f|F|false|FALSE|False)$/.test(source)) return false;
  }
  return throwFieldError(name, 'must be true or false');
}
/** Declares a boolean field. See {@link parseBoolean} for the accepted values. */
export function booleanField(options: WithDefault<boolean> | (RequiredOptions & BaseOptions)): FieldSpec<boolean>;
export function booleanField(options: BaseOptions): FieldSpec<boolean | undefined>;
export function booleanField(options: BaseOptions): FieldSpec<boolean | undefined> {
  return createField('boolean', options, parseBoolean);
}

/** Declares a duration field, such as `3600` or `"1h30m"`. The parsed value and the default are in seconds. */
export function durationField(options: WithDefault<number> | (RequiredOptions & BaseOptions)): FieldSpec<number>;
export function durationField(options: BaseOptions): FieldSpec<number | undefined>;
export function durationField(options: BaseOptions): FieldSpec<number | undefined> {
  return createField('duration', options, parseDuration);
}

/** The default maximum number of elements in a list field. */
export const listLengthMax = 1000;
interface ListOptions {
  readonly max?: number;
  /** The maximum length of one element, in characters. */
  readonly elementMax?: number;
  /**
   * The result for a list such as `[""]`, which an unset variable in a script produces. Set it if an empty list grants
   * more than others do. Without it, such a list is empty.
   */
  readonly ifAllBlank?: 'refuse' | readonly string[];
}
function parseList(options: ListOptions): (name: string, raw: unknown) => readonly string[] {
  const max = options.max ?? listLengthMax;
  const element = parseText(options.elementMax === undefined ? {} : { max: options.elementMax });
  return (name, raw) => {
    const parts = splitList(name, raw);
    if (parts.length > max) return throwFieldError(name, `must have at most ${max} elements`);
    const elements = parts.map((part: unknown) => element(name, part ?? '').trim()).filter((part) => part !== '');
    if (elements.length > 0 || parts.length === 0) return elements;
    return options.ifAllBlank === 'refuse'
      ? throwFieldError(name, 'must not have only blank elements; send an empty list if you mean none')
      : (options.ifAllBlank ?? []);
  };
}
function splitList(name: string, raw: unknown): readonly unknown[] {
  if (Array.isArray(raw)) return raw;
  // Lua encodes an empty list as `{}`.
  if (raw === '' || (isObject(raw) && Object.keys(raw).length === 0)) return [];
  if (typeof raw === 'string' || typeof raw === 'number' || typeof raw === 'boolean') return String(raw).split(',');
  return throwFieldError(name, 'must be a list of strings, or one string with commas');
}
/**
 * Declares a list of strings. Accepts a JSON array or a comma-separated string, trims the elements and drops empty
 * ones.
 *
 * @example
 * const domains = listField({ description: 'Allowed domains', max: 100, default: [] });
 */
export function listField(
  options: ListOptions & (WithDefault<readonly string[]> | RequiredOptions),
): FieldSpec<readonly string[]>;
export function listField(options: ListOptions & BaseOptions): FieldSpec<readonly string[] | undefined>;
export function listField(options: ListOptions & BaseOptions): FieldSpec<readonly string[] | undefined> {
  return createField('list', options, parseList(options));
}

/** Reports whether `raw` is an object other than null, an array or a raw number. */
export function isObject(raw: unknown): raw is { readonly [key: string]: unknown } {
  return typeof raw === 'object' && raw !== null && !Array.isArray(raw) && !isRawNumber(raw);
}

/**
 * Merges a list of objects into one, as Vault does, and returns any other value unchanged. Later keys win. An HCL block
 * becomes such a list in JSON, and PHP and Lua encode an empty map as `[]`.
 */
function mergeObjectList(raw: unknown): unknown {
  return Array.isArray(raw) && raw.every(isObject) ? Object.fromEntries(raw.flatMap(Object.entries)) : raw;
}

function parseObject(name: string, raw: unknown): JsonObject {
  if (!isObject(raw)) return throwFieldError(name, 'must be an object');
  return raw as JsonObject;
}
/** Declares a field that accepts any JSON object, or a list of them (see {@link mergeObjectList}). */
export function objectField(options: WithDefault<JsonObject> | (RequiredOptions & BaseOptions)): FieldSpec<JsonObject>;
export function objectField(options: BaseOptions): FieldSpec<JsonObject | undefined>;
export function objectField(options: BaseOptions): FieldSpec<JsonObject | undefined> {
  return createField('object', options, (name, raw) => parseObject(name, mergeObjectList(raw)));
}

/**
 * Declares an object field of a JSON merge patch (RFC 7396). The value `null`, which removes every key, is parsed as
 * `null`.
 */
export function patchObjectField(options: BaseOptions): FieldSpec<JsonObject | null | undefined> {
  const field = objectField(options);
  return { ...field, emptyValue: null, parse: (name, raw) => (raw === null ? null : field.parse(name, raw)) };
}

/**
 * Declares a list of at most `max` objects, each with the fields `item`. A single object counts as a list. An error
 * names the object's index. If one of the fields is secret, the whole list is secret.
 *
 * @example
 * const users = objectListField({ description: 'Users', max: 100, item: { name: nameField } });
 */
export function objectListField<S extends Fields>(
  options: BaseOptions & { readonly max: number; readonly item: S; readonly rejectsUnknownFields?: boolean },
): FieldSpec<readonly FieldValues<S>[]> {
  const { itemFields: _itemFields, ...list } = batchField(options);
  const parse = (name: string, raw: unknown): readonly FieldValues<S>[] =>
    list.parse(name, raw).map((item, index) => {
      try {
        if (options.rejectsUnknownFields === true) requireKnownFields(options.item, Object.keys(item));
        return parseFields(options.item, item).values;
      } catch (error) {
        if (!(error instanceof LockstepError)) throw error;
        return throwFieldError(name, `has an invalid object at index ${index}: ${error.message}`);
      }
    });
  return { ...list, initial: [], parse };
}

/**
 * Declares a batch of at most `max` requests, each with the fields `item`. A single object counts as a list. A policy's
 * parameter constraints bind each item. The handler parses each item with {@link parseFields}.
 */
export function batchField(
  options: BaseOptions & { readonly max: number; readonly item: Fields },
): FieldSpec<readonly RawFields[]> {
  const parse = (name: string, given: unknown): readonly RawFields[] => {
    const raw = isObject(given) ? [given].filter((item) => Object.keys(item).length > 0) : given;
    if (!Array.isArray(raw) || raw.length > options.max)
      return throwFieldError(name, `must be a list of at most ${options.max} objects`);
    return raw.map((item: unknown, index) =>
      isObject(item) ? item : throwFieldError(name, `has an invalid object at index ${index}: item must be an object`),
    );
  };
  const isSecret = Object.values(options.item).some((spec) => spec.isSecret === true);
  return {
    type: 'list',
    description: options.description,
    isRequired: false,
    initial: [],
    emptyValue: [],
    hasObjectItems: true,
    itemFields: options.item,
    isSecret,
    parse,
  };
}

/** Declares a field that receives the whole request body, with any keys. Path parameters are not included. */
export function bodyField(options: BaseOptions): FieldSpec<JsonObject> {
  return { type: 'body', description: options.description, isRequired: false, initial: {}, parse: parseObject };
}

/**
 * Marks an object or body field as user data, whose numbers must be returned as they were written.
 * Its value can contain `RawNumber`s. Store it with `JSON.stringify` and read it with `parseExactJson`.
 */
export function withExactNumbers<T>(spec: FieldSpec<T>): FieldSpec<T> {
  return { ...spec, hasExactNumbers: true };
}

interface MapOptions extends BaseOptions {
  /** The maximum length of one value, in characters. */
  readonly valueMax?: number;
}
/** Declares a map of strings. Accepts an object, a "key=value" string, or a list of either. A null value becomes "". */
export function mapField(
  options: MapOptions & WithDefault<{ readonly [key: string]: string }>,
): FieldSpec<{ readonly [key: string]: string }>;
export function mapField(options: MapOptions): FieldSpec<{ readonly [key: string]: string } | undefined>;
export function mapField(options: MapOptions): FieldSpec<{ readonly [key: string]: string } | undefined> {
  const element = parseText({});
  const parseValue = parseText({ max: options.valueMax ?? textLengthMax });
  return createField('map', options, (name, given) => {
    const raw = mergeObjectList(given);
    const pairs: readonly (readonly [string, unknown])[] = isObject(raw)
      ? Object.entries(raw)
      : (Array.isArray(raw)
          ? raw
          : typeof raw === 'string'
            ? [raw]
            : throwFieldError(name, 'must be an object of strings')
        ).map((pair: unknown): readonly [string, unknown] => {
          const source = parseValue(name, pair);
          const at = source.indexOf('=');
          return at < 1
            ? throwFieldError(name, 'must hold elements of the form key=value')
            : [source.slice(0, at), source.slice(at + 1)];
        });
    if (pairs.length > listLengthMax) return throwFieldError(name, `must have at most ${listLengthMax} keys`);
    return Object.fromEntries(
      pairs.map(([key, value]) => [element(name, key), parseValue(`${name}.${key}`, value ?? '')]),
    );
  });
}

/** Declares a field for which `null` and an empty string are omitted values, so that an update keeps the stored one. */
export function ignoreEmpty<T>(spec: FieldSpec<T>): FieldSpec<T> {
  return { ...spec, takesEmpty: false, emptyValue: undefined };
}

/** Declares a field for which `null` and an empty string select the default, also in an update. */
export function resetOnEmpty<T>(spec: FieldSpec<T>): FieldSpec<T> {
  const { creationDefault = { value: undefined } } = spec;
  return { ...spec, takesEmpty: false, emptyValue: 'value' in creationDefault ? creationDefault.value : undefined };
}

/**
 * Declares a field that Vault does not have. It refuses `null`, and an empty string in place of a number or boolean.
 * No reference says whether they clear the field or keep it, and either guess could leave more access than the client
 * intended. The read-back test finds the fields that need this declaration.
 */
export function refuseNull<T>(spec: FieldSpec<T>): FieldSpec<T> {
  const rule = `must not be ${spec.takesEmpty === false ? 'null or empty' : 'null'}; omit it, or give a value`;
  const parse = (name: string, raw: unknown): T => (raw === null ? throwFieldError(name, rule) : spec.parse(name, raw));
  return { ...spec, emptyValue: null, parse };
}

/** Applies {@link refuseNull} to each field of a route that Vault does not have. */
export function refuseNulls<S extends Fields>(specs: S): S {
  return Object.fromEntries(Object.entries(specs).map(([name, spec]) => [name, refuseNull(spec)])) as S;
}

/**
 * Returns the raw value that a request's value stands for, or undefined if the field counts as omitted.
 *
 * As in Vault, `null` stands for the empty value of the field's type, so it clears a stored value. Go encodes a nil
 * slice or map so. For a duration or a required field, `null` counts as omitted.
 * A field's `emptyValue` declares an exception.
 */
export function resolveEmptyValue(spec: FieldSpec<unknown>, raw: unknown): unknown {
  if (raw !== null && (raw !== '' || spec.takesEmpty !== false)) return raw;
  return spec.isRequired ? undefined : spec.emptyValue;
}

/** Throws `invalid-input` if `specs` lacks one of `names`. See `Route.rejectsUnknownFields`. */
export function requireKnownFields(specs: Fields, names: readonly string[]): void {
  const unknown = names.find((name) => !Object.hasOwn(specs, name));
  if (unknown === undefined) return;
  // The audit log has errors in plaintext, and a misplaced secret can arrive as a field's name.
  const subject = /^[a-z_]{1,32}$/.test(unknown) ? `the field "${unknown}"` : 'a field';
  throw new LockstepError('invalid-input', `${subject} is unknown; the fields are ${Object.keys(specs).join(', ')}`);
}

type RawFields = { readonly [name: string]: unknown };

/**
 * Parses a request's body and path parameters. Unknown fields are not an error, because Vault's clients send some.
 *
 * @param parameters - Path parameters. They override body fields of the same name.
 * @param readExactBody - Returns the body for fields declared with {@link withExactNumbers}, if it differs from `body`.
 * @returns The parsed values, and the names of unknown fields for use in a warning.
 * @throws {LockstepError} `invalid-input` if a value is invalid or a required field is missing.
 * @example
 * const specs = { ttl: durationField({ description: 'Lease TTL', default: 60 }) };
 * parseFields(specs, { ttl: '1h', extra: 1 }); // { values: { ttl: 3600 }, unknown: ['extra'] }
 */
export function parseFields<S extends Fields>(
  specs: S,
  body: RawFields,
  parameters: RawFields = {},
  readExactBody?: () => RawFields,
): { values: FieldValues<S>; unknown: readonly string[] } {
  const raw = { ...body, ...parameters };
  const values: { [name: string]: Json | undefined } = {};
  let takesBody = false;
  for (const name of Object.keys(specs)) {
    const spec = specs[name];
    if (spec === undefined) continue;
    const exactBody = spec.hasExactNumbers === true ? readExactBody?.() : undefined;
    if (spec.type === 'body') {
      values[name] = spec.parse(name, exactBody ?? body);
      takesBody = true;
      continue;
    }
    const given = Object.hasOwn(raw, name) ? resolveEmptyValue(spec, (exactBody ?? raw)[name]) : undefined;
    if (given === undefined) {
      if (spec.isRequired) throwFieldError(name, 'is required');
      values[name] = spec.initial;
    } else values[name] = spec.parse(name, given);
  }
  const unknown = takesBody ? [] : Object.keys(body).filter((name) => !Object.hasOwn(specs, name));
  return { values: values as FieldValues<S>, unknown };
}
