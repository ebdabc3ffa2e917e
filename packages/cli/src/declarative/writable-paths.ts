import type { JsonObject } from '@lockstep/client/client';
import { type ApiClient, isObject } from '../api.ts';

/** An API path that can be both read and written, according to the cluster's OpenAPI document. */
export interface WritablePath {
  /** Path of a collection, such as `auth/approle/role`, or of a single object, such as `pki/config/urls`. */
  readonly folder: string;
  readonly isFolder: boolean;
  /** JSON Schemas of the writable fields. */
  readonly fields: JsonObject;
}

/**
 * API paths left out of the cluster file's `objects` section, because they have their own section, are created by other
 * requests, or contain secrets.
 */
const excludedPaths = [
  /^sys\/(?!policies\/password\/|quotas\/)/,
  /^identity\/(?!oidc\/)/,
  /^auth\/token\/(?!roles\/)/,
  /^cubbyhole\//,
  /\/(data|metadata|issuer|key|crls)\/\{\w+\}$/,
  /\/config\/(issuers|keys|ca|zeroaddress)$/,
];
/** Matches singleton configurations, such as `auth/kubernetes/config` or `pki/config/urls`. */
const configuration = /\/config(\/[\w-]+)?$/;
const collectionItem = /^(?<folder>[^{}]+)\/\{\w+\}$/;

export async function listWritablePaths(api: ApiClient): Promise<readonly WritablePath[]> {
  const { data = {} } = await api.call('read', 'sys/internal/specs/openapi');
  return Object.entries(getNestedObject(data, 'paths')).flatMap(([template, path]) => {
    const at = template.slice(1);
    if (!isObject(path) || !('get' in path) || excludedPaths.some((pattern) => pattern.test(at))) return [];
    const fields = getNestedObject(path, 'post', 'requestBody', 'content', 'application/json', 'schema', 'properties');
    const folder = collectionItem.exec(at)?.groups?.['folder'];
    if (Object.keys(fields).length === 0 || (folder === undefined && !configuration.test(at))) return [];
    return [{ folder: folder ?? at, isFolder: folder !== undefined, fields }];
  });
}

/** Returns the object at a sequence of keys, or an empty object if there is none. */
export function getNestedObject(from: JsonObject, ...names: readonly string[]): JsonObject {
  return names.reduce<JsonObject>((at, name) => (isObject(at[name]) ? at[name] : {}), from);
}
