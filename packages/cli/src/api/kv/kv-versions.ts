// Reads the versions of a secret for the commands that compare them.
import type { JsonObject } from '@lockstep/client/client';
import type { References, ReferringSecret } from '@lockstep/contract/field-references';
import { getObjectField } from '@lockstep/contract/json';
import { classifyFieldChange, listChangedFields } from '@lockstep/service/field-changes';
import type { ApiClient } from '../../connection/api.ts';
import { CliEmptyResultError, CliError } from '../../program/failure.ts';
import { formatPrintable } from '../../program/output.ts';
import type { KvLocation } from './kv-path.ts';

export interface SecretVersion {
  /** 0 in a mount without versions. */
  readonly version: number;
  /** Undefined if the version is deleted or destroyed. */
  readonly fields: JsonObject | undefined;
}

/**
 * Reads a version, by default the newest. Returns undefined if the secret or the version does not exist.
 *
 * @throws {CliError} If the request is denied or fails.
 */
export async function readSecretVersion(
  api: ApiClient,
  location: KvLocation,
  version?: number,
): Promise<SecretVersion | undefined> {
  try {
    const { data = {} } = await api.forLookup().call('read', location.path('data'), version ? { version } : {});
    if (!location.hasVersions) return { version: 0, fields: data };
    return { version: Number(getObjectField(data, 'metadata')?.['version']), fields: getObjectField(data, 'data') };
  } catch (error) {
    if (error instanceof CliEmptyResultError) return undefined;
    throw error;
  }
}

/** Like {@link readSecretVersion}, for a version that the client will write again. */
export async function readVersionWithReferences(
  api: ApiClient,
  location: Pick<KvLocation, 'path'>,
  version?: number,
): Promise<(SecretVersion & { readonly references: References }) | undefined> {
  try {
    const data = await readWithReferences(api, location, version);
    const found = Number(getObjectField(data, 'metadata')?.['version']);
    return { version: found, fields: getObjectField(data, 'data'), references: getReferences(data) };
  } catch (error) {
    if (error instanceof CliEmptyResultError) return undefined;
    throw error;
  }
}

/** Returns the data of a version 2 read. It has no references if a policy forbids that parameter. */
export async function readWithReferences(
  api: ApiClient,
  location: Pick<KvLocation, 'path'>,
  version?: number,
): Promise<JsonObject> {
  const read = async (query: JsonObject): Promise<JsonObject> =>
    (await api.forLookup().call('read', location.path('data'), version ? { version, ...query } : query)).data ?? {};
  return await read({ references: true }).catch((error: unknown) => {
    if (error instanceof CliError && error.status === 403) return read({});
    throw error;
  });
}

/** Returns the references in the result of {@link readWithReferences}. */
export function getReferences(data: JsonObject): References {
  const entries = Object.entries(getObjectField(data, 'references') ?? {});
  return Object.fromEntries(entries.flatMap(([name, text]) => (typeof text === 'string' ? [[name, text]] : [])));
}

/**
 * Returns the members of a write's body that hold the secret. Vault ignores `references`, so `data` has every value.
 *
 * @param replaced - The references of the latest version, which the server would keep if they held.
 */
export function formatSecretBody({ fields, references }: ReferringSecret, replaced: References = {}): JsonObject {
  const isPlain = Object.keys(references).length + Object.keys(replaced).length === 0;
  return isPlain ? { data: fields } : { data: fields, references };
}

/** The names of the fields in which two values of a secret differ, each list sorted. */
export type FieldChanges = { readonly [Kind in 'added' | 'changed' | 'removed']: readonly string[] };

export function compareFields(before: JsonObject, after: JsonObject): FieldChanges {
  const names = listChangedFields(before, after).toSorted();
  const {
    added = [],
    changed = [],
    removed = [],
  } = Object.groupBy(names, (name) => classifyFieldChange(before, after, name));
  return { added, changed, removed };
}

/** Returns a phrase such as `added PORT; changed API_KEY, DEBUG`, or an empty string if nothing differs. */
export function describeFieldChanges(changes: FieldChanges): string {
  return Object.entries(changes)
    .filter(([, names]) => names.length > 0)
    .map(([kind, names]) => `${kind} ${formatPrintable(names.join(', '))}`)
    .join('; ');
}
