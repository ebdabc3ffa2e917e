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
    const { dataPath, isVersioned } = await locateSecret(api, declared.path);
    const warnings = isVersioned
      ? await writeNextVersion(api, dataPath, declared)
      : await writeUnversioned(api, dataPath, declared);
    for (const warning of warnings) api.warn(formatPrintable(`${api.namespace}${declared.path}: ${warning}`));
  },
};

/** Writes the declared fields over the newest version, and starts again if another client writes first. */
async function writeNextVersion(
  client: ApiClient,
  dataPath: string,
  declared: DeclaredResource,
): Promise<readonly string[]> {
  const api = client.withPreconditions();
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
      if (!(error instanceof CliError) || attempt === writeAttemptsMax) throw error;
      const isStale = error.subcode === 'stale';
      if (!isStale && error.status !== 400) throw error;
      // Vault checks only the version number.
      const newest = await readNewest();
      if (!isStale && newest.version === base.version) throw error;
      base = newest;
    }
  }
}

/** Like {@link writeNextVersion}, for a mount without versions. */
async function writeUnversioned(
  client: ApiClient,
  path: string,
  declared: DeclaredResource,
): Promise<readonly string[]> {
  const api = client.withPreconditions();
  for (let attempt = 1; ; attempt++) {
    const before = (await readIfExists(api, path)) ?? {};
    const { fields } = followReferences(withKeptValues(declared, before), { fields: before, references: {} });
    try {
      return (await api.call('write', path, fields)).warnings;
    } catch (error) {
      if (!(error instanceof CliError) || error.subcode !== 'stale' || attempt === writeAttemptsMax) throw error;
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
): Promise<{ readonly dataPath: string; readonly isVersioned: boolean }> {
  const { data = {} } = await api.call('read', `sys/internal/ui/mounts/${path}`);
  const mount = formatValue(data['path'] ?? '');
  const isVersioned = (data['options'] as JsonObject | null)?.['version'] === '2';
  return { dataPath: isVersioned ? `${mount}data/${path.slice(mount.length)}` : path, isVersioned };
}
