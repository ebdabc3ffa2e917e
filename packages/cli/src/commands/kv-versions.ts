// Reads the versions of a secret for the commands that compare them.
import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import { classifyFieldChange, listChangedFields } from '@lockstep/service/field-changes';
import type { ApiClient } from '../api.ts';
import { CliEmptyResultError } from '../failure.ts';
import { formatPrintable } from '../output.ts';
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
