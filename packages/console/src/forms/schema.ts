// Derives forms and editable resources from the server's OpenAPI document.
import { asObject, asObjectArray, asString, asStringArray, type JsonObject } from '../api/fields.ts';
import { encodePath, type Requester } from '../api/request.ts';

export type FieldType = 'string' | 'integer' | 'boolean' | 'duration' | 'list' | 'map' | 'object';

export interface Field {
  readonly name: string;
  readonly type: FieldType;
  readonly description: string;
  readonly isRequired: boolean;
  /** Common fields are shown first, and the others on request. */
  readonly isCommon: boolean;
  /** The field holds a secret. Its stored value is never shown, resent or written to a cluster file. */
  readonly isSensitive: boolean;
  /**
   * The field holds a secret of any type. Unless it is also sensitive, the form shows it, but a cluster file omits it.
   */
  readonly isSecret: boolean;
  /** True for a stored field that is not sensitive, but that the resource's read does not return. */
  readonly isWriteOnly?: boolean;
  /** The values of another field with which this one has an effect. */
  readonly onlyIf?: { readonly field: string; readonly values: readonly string[] } | undefined;
  readonly isMultiline: boolean;
  /** True for a flag that cannot be turned off once it is on. Only the form that creates a resource has it. */
  readonly isOneWay: boolean;
  /** True for a field that keeps its first value until the resource is deleted. */
  readonly isImmutable?: boolean;
  /** True if an empty string cannot remove a stored value, because the server ignores it or the value is fixed. */
  readonly isKeptIfEmpty?: boolean;
  /** The default value, or undefined if the document does not state one. */
  readonly initial: unknown;
  /** The value that the handler gives a new resource if the field is omitted, where it declares a fixed one. */
  readonly creationDefault?: unknown;
  /** The allowed values, or an empty array. If `isOpen` is set, they are only suggestions. */
  readonly allowed: readonly string[];
  readonly isOpen: boolean;
  /** API path that lists the possible values, or an empty string. */
  readonly choicesPath: string;
  /** Name of the field in a read response. */
  readonly responseName: string;
  /** For a sensitive field, the response field that tells whether it is set. */
  readonly indicator: string;
}

export interface FormSchema {
  readonly summary: string;
  readonly fields: readonly Field[];
  /** The effect of a write on an existing resource: `merge` keeps omitted fields, and `replace` may reset them. */
  readonly update: 'merge' | 'replace' | 'none';
}

export interface ResourceAction {
  readonly title: string;
  readonly method: 'GET' | 'POST';
  /** Path relative to the mount, in which `{name}` stands for the name of the resource. */
  readonly path: string;
  /** What the request does, or an empty string. */
  readonly effect: string;
  /** For work that continues in the background, the text that follows the request. Otherwise an empty string. */
  readonly outcome: string;
}

/** A collection of named resources, such as `roles`, or a single configuration, such as `config/urls`. */
export interface ResourceType {
  /** API path of the mount, without a trailing slash. */
  readonly mount: string;
  /** Path relative to the mount. */
  readonly path: string;
  readonly isCollection: boolean;
  /** Singular noun, such as `static role`. */
  readonly noun: string;
  readonly createForm: FormSchema;
  readonly editForm: FormSchema;
  /** Suffix of the path to which edits are written, such as `/config` for a transit key. */
  readonly editSuffix: string;
  /** If the server generates the names, the path that creates a resource, relative to the mount. */
  readonly createPath: string | undefined;
  /** True if the response to a creation can hold a secret that no read returns. */
  readonly returnsOnlyCopy: boolean;
  /** An effect of a creation that cannot be undone, or an empty string. `{FIELD}` stands for a field's value. */
  readonly creationEffect: string;
  readonly isDeletable: boolean;
  /** Path of a list, relative to the mount, whose entries a deletion also deletes. It is empty if there is none. */
  readonly deletedList: string;
  /** The summary of the route that deletes a resource, or an empty string. */
  readonly deleteSummary: string;
  readonly actions: readonly ResourceAction[];
}

/** The path items of an OpenAPI document, keyed by path template relative to the mount, such as `roles/{name}`. */
export interface MountDocument {
  readonly mount: string;
  readonly paths: JsonObject;
}

/** Reads the OpenAPI description of a mount, such as `pki` or `auth/userpass`. */
export async function readMountDocument(
  request: Requester,
  mount: string,
  signal?: AbortSignal,
): Promise<MountDocument> {
  const { data } = await request(`sys/internal/help/${encodePath(mount)}`, { signal });
  const paths = Object.entries(asObject(asObject(data['openapi'])['paths']));
  return { mount, paths: Object.fromEntries(paths.map(([path, item]) => [path.slice(mount.length + 2), item])) };
}

/** Reads the form of the write route that serves `path`. */
export async function readRouteForm(request: Requester, path: string, signal?: AbortSignal): Promise<FormSchema> {
  const { data } = await request(`sys/internal/help/${encodePath(path)}`, { signal });
  const items = Object.values(asObject(asObject(data['openapi'])['paths'])).map(asObject);
  return parseForm('', asObject(items.find((item) => 'post' in item)?.['post']));
}

/** Returns the path template of the one route that serves `path`, or undefined if the server names no single route. */
export async function readRouteTemplate(request: Requester, path: string): Promise<string | undefined> {
  const { data } = await request(`sys/internal/help/${encodePath(path)}`);
  const templates = Object.keys(asObject(asObject(data['openapi'])['paths']));
  return templates.length === 1 ? templates[0]?.slice(1) : undefined;
}

/** Finds the resources that a mount can read and write. Resources with hints come first. */
export function listResourceTypes(document: MountDocument): readonly ResourceType[] {
  const hasHints = (template: string): number => Number('x-lockstep-form' in getWrite(document, template));
  // Among equals, `roles` precedes `static-roles`, and `entity/name` precedes `entity-alias/id`.
  const countWords = (template: string): number => template.replace(/\{.*/, '').split(/[/-]/).length;
  const isPrimary = (template: string): number => Number(/^(config|roles)\//.test(template));
  return Object.keys(document.paths)
    .toSorted((a, b) => hasHints(b) - hasHints(a) || countWords(a) - countWords(b) || isPrimary(b) - isPrimary(a))
    .flatMap((template) => parseResourceType(document, template) ?? []);
}

/** Reports whether the resources are entities, groups, or the roles or users of an auth method. */
export function isPrincipalType({ isCollection, createForm }: ResourceType): boolean {
  return isCollection && createForm.fields.some(({ choicesPath }) => choicesPath === 'sys/policies/acl');
}

const getWrite = ({ paths }: MountDocument, template: string): JsonObject =>
  asObject(asObject(paths[template])['post']);
const getHints = (operation: JsonObject): JsonObject => asObject(operation['x-lockstep-form']);

function parseResourceType(document: MountDocument, template: string): ResourceType | undefined {
  const { mount, paths } = document;
  const item = asObject(paths[template]);
  const write = getWrite(document, template);
  const hints = getHints(write);
  if (!('get' in item) || !('requestBody' in write) || hints['hidden'] === true) return undefined;
  const [, folder, parameter = ''] = /^([^{}]+)\/\{(\w+)\}$/.exec(template) ?? [];
  const isListed = folder !== undefined && 'x-vault-list' in asObject(asObject(paths[folder])['get']);
  if (!isListed && !/(^|\/)config(\/[\w-]+)*$/.test(template)) return undefined;
  const path = folder ?? template;
  const editSuffix = `${template}/config` in paths ? '/config' : '';
  const creators = /(^|_)id$/.test(parameter) ? [path, path.replace(/\/id$/, '')] : [];
  return {
    mount,
    path,
    isCollection: isListed,
    noun: asString(hints['noun']) || toNoun(path, isListed),
    createForm: parseForm(mount, write),
    editForm: parseForm(mount, getWrite(document, `${template}${editSuffix}`)),
    editSuffix,
    createPath: creators.find((candidate) => 'post' in asObject(paths[candidate])),
    returnsOnlyCopy: hints['returnsOnlyCopy'] === true,
    creationEffect: asString(hints['creationEffect']),
    isDeletable: 'delete' in item,
    deletedList: asString(hints['deletedList']),
    deleteSummary: asString(asObject(item['delete'])['summary']),
    actions: asObjectArray(hints['actions']).map(({ title, method, path, effect, outcome }) => ({
      title: asString(title),
      method: method === 'GET' ? 'GET' : 'POST',
      path: asString(path),
      effect: asString(effect),
      outcome: asString(outcome),
    })),
  };
}

function toNoun(path: string, isCollection: boolean): string {
  const words = toWords(path.replace(/(^|\/)config(\/|$)/, '$1'));
  return isCollection ? words.replace(/s$/, '') : `${words} configuration`.trim();
}

/** A form with at most this many fields shows all of them, unless the document names the common ones. */
const shortFormFieldsMax = 8;
const usuallyCommon = /^(token_ttl|bound_.*)$/;

function parseForm(mount: string, operation: JsonObject): FormSchema {
  const hints = getHints(operation);
  const body = asObject(
    asObject(asObject(asObject(operation['requestBody'])['content'])['application/json'])['schema'],
  );
  const declared = asObject(body['properties']);
  const extra = asObject(hints['properties']);
  const schemas = Object.keys({ ...declared, ...extra })
    .map((name): readonly [string, JsonObject] => [name, { ...asObject(declared[name]), ...asObject(extra[name]) }])
    .filter(([, schema]) => !('x-alias-of' in schema) && asObject(schema['x-vault-displayAttrs'])['hidden'] !== true)
    // In an open body, this property stands for the undeclared fields.
    .filter(([, schema]) => body['additionalProperties'] !== true || schema['type'] !== 'object');
  const names = schemas.map(([name]) => name);
  const required = asStringArray(body['required']);
  const listsPolicies = (name: string): boolean => asObject(declared[name])['x-lockstep-grants-policies'] === 'names';
  const guessed = names.filter(
    (name) => names.length <= shortFormFieldsMax || listsPolicies(name) || usuallyCommon.test(name),
  );
  const common = [...required, ...('common' in hints ? asStringArray(hints['common']) : guessed)];
  const { update } = hints;
  const fields = schemas.map(([name, schema]) => ({
    ...parseField(mount, name, schema),
    isRequired: required.includes(name),
    // A write that replaces the resource resets an empty choice to its default.
    isKeptIfEmpty:
      schema['x-lockstep-immutable'] === 'always' ||
      (schema['x-lockstep-ignores-empty'] === true && (update === 'merge' || !('enum' in schema))),
    isCommon: common.length === 0 || common.includes(name),
    indicator: asString(asObject(hints['indicators'])[name]) || `${name}_set`,
  }));
  const rank = ({ name }: Field): number => (common.includes(name) ? common.indexOf(name) : common.length);
  return {
    summary: asString(operation['summary']),
    fields: fields.toSorted((a, b) => rank(a) - rank(b)),
    update: update === 'merge' || update === 'none' ? update : 'replace',
  };
}

function parseField(
  mount: string,
  name: string,
  schema: JsonObject,
): Omit<Field, 'isRequired' | 'isCommon' | 'indicator'> {
  const display = asObject(schema['x-vault-displayAttrs']);
  const listsPolicies = schema['x-lockstep-grants-policies'] === 'names' && schema['type'] === 'array';
  const choices = asString(schema['x-lockstep-choices']) || (listsPolicies ? '/sys/policies/acl' : '');
  const { field, values } = asObject(schema['x-lockstep-only-if']);
  return {
    name,
    type: parseFieldType(schema),
    description: asString(schema['description']),
    isSensitive: display['sensitive'] === true,
    isSecret: schema['x-lockstep-secret'] === true,
    isWriteOnly: schema['writeOnly'] === true,
    onlyIf: field === undefined ? undefined : { field: asString(field), values: asStringArray(values) },
    isMultiline: display['editType'] === 'textarea',
    isOneWay: schema['x-lockstep-immutable'] === 'once-true',
    isImmutable: schema['x-lockstep-immutable'] === 'always',
    initial: schema['default'],
    creationDefault: asObject(schema['x-lockstep-default'])['value'],
    allowed: asStringArray(schema['enum']),
    responseName: asString(schema['x-lockstep-response-name']) || name,
    isOpen: schema['x-lockstep-open'] === true,
    choicesPath: choices === '' || choices.startsWith('/') ? choices.slice(1) : `${mount}/${choices}`,
  };
}

function parseFieldType(schema: JsonObject): FieldType {
  const { type, format } = schema;
  if (format === 'duration') return 'duration';
  // A list of objects is edited as JSON.
  if (type === 'array') return asObject(schema['items'])['type'] === 'object' ? 'object' : 'list';
  if (type === 'object') return 'additionalProperties' in schema ? 'map' : 'object';
  return type === 'integer' || type === 'boolean' ? type : 'string';
}

const acronyms =
  /\b(acme|aia|api|arn|aws|ca|cel|cidr|cn|crl|csr|dns|dn|eab|iam|id|ip|jwks|jwt|mfa|ocsp|oid|oidc|ou|pem|pss|qr|san|sts|tls|totp|ttl|uri|url)(s?)\b/g;

/** Converts a field name or a path to words: `allowed_uri_sans` becomes `allowed URI SANs`. */
function toWords(name: string): string {
  return name
    .replaceAll(/[_/-]+/g, ' ')
    .trim()
    .replace(/^cas /, 'check-and-set ')
    .replaceAll(acronyms, (_, word: string, plural: string) => `${word.toUpperCase()}${plural}`);
}

export function capitalize(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}`;
}

export function formatLabel(fieldName: string): string {
  return capitalize(toWords(fieldName));
}

export function pluralize(noun: string): string {
  return noun.endsWith('s') ? `${noun}es` : `${noun.replace(/(?<=[^e])y$/, 'ie')}s`;
}
