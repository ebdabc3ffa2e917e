import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import {
  describeFollowers,
  expandReferences,
  listFollowers,
  type References,
} from '@lockstep/contract/field-references';
import { isJsonObject } from '@lockstep/contract/json';
import { describeStaleCopies, findStaleCopies } from '@lockstep/contract/stale-copies';
import { listChangedFields } from '@lockstep/service/field-changes';
import type { ApiClient } from '../../../connection/api.ts';
import { readVersionWithReferences } from '../../../api/kv/kv-versions.ts';
import { CliError, createLocalError } from '../../../program/failure.ts';
import { formatPrintable, formatValue } from '../../../program/output.ts';
import { type DeclaredResource, withKeptValues } from '../declared-resource.ts';
import { isPluginMount } from './plugins.ts';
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
  write: async (api, declared) => {
    const { dataPath, isVersioned, isKv } = await locateSecret(api, declared.path);
    const warnings = isVersioned
      ? await writeNextVersion(api, dataPath, declared)
      : await writeUnversioned(api, dataPath, declared, isKv);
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

/**
 * Like {@link writeNextVersion}, for a mount without versions.
 *
 * @param isKv - False for another engine, in which a patch may have another meaning.
 */
async function writeUnversioned(
  api: ApiClient,
  path: string,
  declared: DeclaredResource,
  isKv: boolean,
): Promise<readonly string[]> {
  for (let attempt = 1; ; attempt++) {
    const { data: before = {}, etag } = await api.call('read', path).catch((error: unknown) => {
      if (error instanceof CliError && error.status === 404) return { data: {}, etag: '' };
      throw error;
    });
    const { fields: data } = followReferences(withKeptValues(declared, before), { fields: before, references: {} });
    try {
      if (isKv && etag !== undefined) return (await api.call('patch', path, { data, etag })).warnings;
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      if (error.code === 'failed-precondition' && attempt < writeAttemptsMax) continue;
      // Vault, to which a mount may be forwarded, has no conditional write, nor has a node that awaits its upgrade.
      // They deny the request unless the token has the capability `patch`.
      if (error.status !== 405 && error.status !== 403) throw error;
    }
    return (await api.call('write', path, data)).warnings;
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
    const expanded = expandReferences({ fields, references });
    const stale = findStaleCopies(base.fields, { fields: expanded, references }).filter(
      ({ field }) => !Object.hasOwn(data, field),
    );
    if (stale.length > 0)
      throw createLocalError(
        formatPrintable(describeStaleCopies(stale)),
        'Declare each such field with the value that it should have, or turn it into a reference with lockstep kv edit.',
      );
    return { fields: expanded, followers };
  } catch (error) {
    throw error instanceof LockstepError ? createLocalError(error.message) : error;
  }
}

/** Resolves a secret's API path and KV version, with the same mount lookup as `kv get`. */
async function locateSecret(
  api: ApiClient,
  path: string,
): Promise<{ readonly dataPath: string; readonly isVersioned: boolean; readonly isKv: boolean }> {
  const { data = {} } = await api.call('read', `sys/internal/ui/mounts/${path}`);
  const mount = formatValue(data['path'] ?? '');
  const isVersioned = (data['options'] as JsonObject | null)?.['version'] === '2';
  const isKv = data['type'] === 'kv' && !isPluginMount(data);
  return { dataPath: isVersioned ? `${mount}data/${path.slice(mount.length)}` : path, isVersioned, isKv };
}
