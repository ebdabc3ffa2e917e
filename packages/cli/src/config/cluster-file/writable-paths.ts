import type { JsonObject } from '@lockstep/client/client';
import { getStringArrayField, isJsonObject } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { readIfExists } from './kinds/resource-handler.ts';

/** An API path that can be both read and written, according to the cluster's OpenAPI document. */
export interface WritablePath {
  /** Path of a collection, such as `auth/approle/role`, or of a single object, such as `pki/config/urls`. */
  readonly folder: string;
  readonly isFolder: boolean;
  /** JSON Schemas of the writable fields. */
  readonly fields: JsonObject;
  readonly required: readonly string[];
  readonly canResetFields: boolean;
  readonly isInPlugin: boolean;
}

/**
 * API paths left out of the cluster file's `objects` section, because they have their own section, are created by other
 * requests, or contain secrets.
 */
const excludedPaths = [
  /^sys\/(?!events\/webhooks\/|policies\/password\/|service-owners\/|teams\/|access-rules\/|enrollment-rules\/|quotas\/(?!namespace\/))/,
  /^identity\/(?!oidc\/)/,
  /^auth\/token\/(?!roles\/)/,
  /^cubbyhole\//,
  // KV secrets, the issuers and keys of a CA, and the CRLs of certificate login.
  /\/(\{path|issuer\/\{issuer_ref|key\/\{key_ref)\}$|^auth\/.+\/crls\/\{name\}$/,
  /\/config\/(issuers|keys|ca|zeroaddress)$/,
];
/** Matches singleton configurations, such as `auth/kubernetes/config` or `pki/config/urls`. */
const configuration = /\/config(\/[\w-]+)?$/;
const collectionItem = /^(?<folder>[^{}]+)\/\{\w+\}$/;

export async function listWritablePaths(api: ApiClient): Promise<readonly WritablePath[]> {
  const { data = {} } = await api.call('read', 'sys/internal/specs/openapi');
  return Object.entries(getNestedObject(data, 'paths')).flatMap(([template, path]) => {
    const at = template.slice(1);
    if (!isJsonObject(path) || !('get' in path) || excludedPaths.some((pattern) => pattern.test(at))) return [];
    const schema = getNestedObject(path, 'post', 'requestBody', 'content', 'application/json', 'schema');
    const fields = getNestedObject(schema, 'properties');
    const required = getStringArrayField(schema, 'required');
    const folder = collectionItem.exec(at)?.groups?.['folder'];
    if (Object.keys(fields).length === 0 || (folder === undefined && !configuration.test(at))) return [];
    const isInPlugin = isPluginPath(data, template);
    // Reading a plugin's other paths, such as `creds/{name}`, may create a credential.
    if (isInPlugin && folder !== undefined && !(isListed(data, folder) && 'delete' in path)) return [];
    const isFolder = folder !== undefined;
    return [
      { folder: folder ?? at, isFolder, fields, required, canResetFields: canResetFields(data, template), isInPlugin },
    ];
  });
}

/** The write route that serves an API path. */
export interface RouteSchema {
  /** The path with placeholders, such as `pki/roles/{name}`. */
  readonly template: string;
  /** JSON Schemas of the writable fields. */
  readonly fields: JsonObject;
  readonly required: readonly string[];
  readonly acceptsOtherFields: boolean;
  /** True if the route declares that a write keeps the values of the fields that it omits. */
  readonly keepsOmittedFields: boolean;
  readonly isInPlugin: boolean;
  /** Regular expressions for the names of the other fields that hold secrets. */
  readonly secretNames: readonly string[];
  /**
   * False if a write would replace the resource instead of editing it. A TOTP key, for example, would get a new secret.
   */
  readonly isEditable: boolean;
  readonly canResetFields: boolean;
}

/** Reads the schema of the write route at `path`. Returns undefined if there is no such route. */
export async function readRouteSchema(api: ApiClient, path: string): Promise<RouteSchema | undefined> {
  const document = getNestedObject((await readIfExists(api, `sys/internal/help/${path}`)) ?? {}, 'openapi');
  const routes = getNestedObject(document, 'paths');
  const [template, ...others] = Object.keys(routes).filter((name) => 'post' in getNestedObject(routes, name));
  if (template === undefined || others.length > 0) return undefined;
  const schema = getNestedObject(routes, template, 'post', 'requestBody', 'content', 'application/json', 'schema');
  return {
    template: template.slice(1),
    fields: getNestedObject(schema, 'properties'),
    acceptsOtherFields: schema['properties'] === undefined || schema['additionalProperties'] === true,
    required: getStringArrayField(schema, 'required'),
    keepsOmittedFields: getNestedObject(routes, template, 'post', 'x-lockstep-form')['update'] === 'merge',
    isInPlugin: isPluginPath(document, template),
    secretNames: getStringArrayField(schema, 'x-lockstep-secret-names'),
    isEditable: isEditable(document, template),
    canResetFields: canResetFields(document, template),
  };
}

/** Reports whether the server declares a secret in the field `name`, given the JSON Schemas of a route's fields. */
export function isDeclaredSecret(fields: JsonObject, name: string): boolean {
  return getNestedObject(fields, name)['x-lockstep-secret'] === true;
}

/** Returns false if the document does not publish defaults, or if the resource cannot be edited. */
function canResetFields(document: JsonObject, template: string): boolean {
  return (
    document['x-lockstep-has-defaults'] === true && isEditable(document, template) && !isPluginPath(document, template)
  );
}

function isPluginPath(document: JsonObject, template: string): boolean {
  return 'x-lockstep-plugin' in getNestedObject(document, 'paths', template, 'post');
}

function isListed(document: JsonObject, folder: string): boolean {
  return 'x-vault-list' in getNestedObject(document, 'paths', `/${folder}`, 'get');
}

function isEditable(document: JsonObject, template: string): boolean {
  return getNestedObject(document, 'paths', template, 'post', 'x-lockstep-form')['update'] !== 'none';
}

/**
 * Returns whether a path template names a role or configuration, as opposed to a secret, an issuer or a node setting.
 */
export function isConfigurationPath(template: string): boolean {
  if (excludedPaths.some((pattern) => pattern.test(template))) return false;
  return collectionItem.test(template) || configuration.test(template);
}

/** Returns the object at a sequence of keys, or an empty object if there is none. */
export function getNestedObject(from: JsonObject, ...names: readonly string[]): JsonObject {
  return names.reduce<JsonObject>((at, name) => (isJsonObject(at[name]) ? at[name] : {}), from);
}
