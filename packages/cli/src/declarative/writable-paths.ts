import type { JsonObject } from '@lockstep/client/client';
import { type Api, isObject } from '../api.ts';

/** A path whose answer has the fields that are written there, as the cluster's OpenAPI document tells it. */
export interface WritablePath {
  /** Without what stands for the name: `auth/approle/role`. The whole path, where there is only one. */
  readonly folder: string;
  readonly isFolder: boolean;
  /** JSON Schemas of what may be written. */
  readonly fields: JsonObject;
}

/** They have sections of their own, are made by other requests, or hold what is secret. */
const elsewhere = [
  /^sys\/(?!policies\/password\/|quotas\/)/,
  /^identity\/(?!oidc\/)/,
  /^auth\/token\/(?!roles\/)/,
  /^cubbyhole\//,
  /\/(data|metadata|issuer|key|crls)\/\{\w+\}$/,
  /\/config\/(issuers|keys|ca|zeroaddress)$/,
];
/** One for a whole mount: `auth/kubernetes/config`, `pki/config/urls`, `sys/quotas/config`. */
const configuration = /\/config(\/[\w-]+)?$/;
const oneOfMany = /^(?<folder>[^{}]+)\/\{\w+\}$/;

export async function writablePaths(api: Api): Promise<readonly WritablePath[]> {
  const { data = {} } = await api.call('read', 'sys/internal/specs/openapi');
  return Object.entries(objectAt(data, 'paths')).flatMap(([template, path]) => {
    const at = template.slice(1);
    if (!isObject(path) || !('get' in path) || elsewhere.some((pattern) => pattern.test(at))) return [];
    const fields = objectAt(path, 'post', 'requestBody', 'content', 'application/json', 'schema', 'properties');
    const folder = oneOfMany.exec(at)?.groups?.['folder'];
    if (Object.keys(fields).length === 0 || (folder === undefined && !configuration.test(at))) return [];
    return [{ folder: folder ?? at, isFolder: folder !== undefined, fields }];
  });
}

/** The object that lies there; an empty one where there is none. */
export function objectAt(from: JsonObject, ...names: readonly string[]): JsonObject {
  return names.reduce<JsonObject>((at, name) => (isObject(at[name]) ? at[name] : {}), from);
}
