import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import {
  describeFollowers,
  expandReferences,
  listFollowers,
  type References,
} from '@lockstep/contract/field-references';
import { isJsonObject } from '@lockstep/contract/json';
import { listChangedFields } from '@lockstep/service/field-changes';
import type { ApiClient } from '../../../connection/api.ts';
import { readVersionWithReferences } from '../../../api/kv/kv-versions.ts';
import { CliError, createLocalError } from '../../../program/failure.ts';
import { formatPrintable, formatValue } from '../../../program/output.ts';
import { type DeclaredResource, withKeptValues } from '../declared-resource.ts';
import { readIfExists, type ResourceHandler } from './resource-handler.ts';

/** Each further attempt follows a write of another client, so only a secret that changes without pause needs more. */
const writeAttemptsMax = 10;

/** Manages KV secrets. Undeclared fields are preserved, and follow the fields to which they refer. */
export const kvSecretResourceHandler: ResourceHandler = {
  read: async (api, { path }) => {
    const location = await locateSecret(api, path);
    const data = await readIfExists(api, location.dataPath);
    const values = location.isVersioned ? data?.['data'] : data;
    return isJsonObject(values) ? values : undefined;
  },
  write: async (api, declared, current) => {
    const { dataPath, isVersioned } = await locateSecret(api, declared.path);
    // Version 1 has no check-and-set.
    const warnings = isVersioned
      ? await writeNextVersion(api, dataPath, declared)
      : (await api.call('write', dataPath, { ...current, ...declared.data })).warnings;
    for (const warning of warnings) api.warn(formatPrintable(`${api.namespace}${declared.path}: ${warning}`));
  },
};

/** Writes the declared fields over the newest version, and starts again if another client writes first. */
async function writeNextVersion(
  api: ApiClient,
  dataPath: string,
  declared: DeclaredResource,
): Promise<readonly string[]> {
  const readNewest = async (): Promise<{ version: number; fields: JsonObject; references: References }> => {
    const found = await readVersionWithReferences(api, { path: () => dataPath });
    return { version: found?.version ?? 0, fields: found?.fields ?? {}, references: found?.references ?? {} };
  };
  let base = await readNewest();
  for (let attempt = 1; ; attempt++) {
    const { fields, followers } = followReferences(withKeptValues(declared, base.fields), base);
    try {
      // The server keeps each reference that holds for these values.
      const { warnings } = await api.call('write', dataPath, { data: fields, options: { cas: base.version } });
      return [...describeFollowers(followers), ...warnings];
    } catch (error) {
      if (!(error instanceof CliError) || error.status !== 400 || attempt === writeAttemptsMax) throw error;
      const newest = await readNewest();
      if (newest.version === base.version) throw error;
      base = newest;
    }
  }
}

/** Sets the declared fields, and expands the references of the fields that the file leaves. */
function followReferences(
  { data, generated, ignored }: DeclaredResource,
  base: { readonly fields: JsonObject; readonly references: References },
): { readonly fields: JsonObject; readonly followers: readonly string[] } {
  const isLeft = (name: string): boolean =>
    !Object.hasOwn(data, name) || generated?.has(name) === true || ignored?.includes(name) === true;
  const references = Object.fromEntries(Object.entries(base.references).filter(([name]) => isLeft(name)));
  const fields = { ...base.fields, ...data };
  try {
    const followers = listFollowers(references, listChangedFields(base.fields, fields));
    return { fields: expandReferences({ fields, references }), followers };
  } catch (error) {
    throw error instanceof LockstepError ? createLocalError(error.message) : error;
  }
}

/** Resolves a secret's API path and KV version, with the same mount lookup as `kv get`. */
async function locateSecret(
  api: ApiClient,
  path: string,
): Promise<{ readonly dataPath: string; readonly isVersioned: boolean }> {
  const { data = {} } = await api.call('read', `sys/internal/ui/mounts/${path}`);
  const mount = formatValue(data['path'] ?? '');
  const isVersioned = (data['options'] as JsonObject | null)?.['version'] === '2';
  return { dataPath: isVersioned ? `${mount}data/${path.slice(mount.length)}` : path, isVersioned };
}
