import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { integerField, isObject, objectField, textField, withExactNumbers } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { tryParseTimestamp } from '@lockstep/contract/timestamp';
import type { Author, ImportedVersion, KvFact } from './facts.generated.ts';
import { retainedVersionsMax } from './limits.ts';
import { readMetadata } from './records.ts';
import { encodeSecret } from './secret-json.ts';
import { pathField, requireSecretPath } from './secret-path.ts';

/** Maximum length of each field of an imported author. It equals the limit of a token's display name. */
const authorFieldLengthMax = 128;

const timeLengthMax = 40;

export const importFields = {
  path: pathField,
  versions: withExactNumbers(
    objectField({
      description:
        'Map from version number to created_time, created_by, deletion_time, destroyed and, unless destroyed, data',
      required: true,
    }),
  ),
  oldest_version: integerField({
    description: 'Oldest version retained by the source; 0 if none was pruned',
    default: 0,
  }),
  created_time: textField({ description: 'Creation time of the secret', required: true, max: timeLengthMax }),
  updated_time: textField({ description: 'Time of the last update', required: true, max: timeLengthMax }),
};

export interface ImportRequest {
  readonly path: string;
  readonly versions: JsonObject;
  readonly oldest_version: number;
  readonly created_time: string;
  readonly updated_time: string;
}

/**
 * Imports versions from another server, preserving their numbers and timestamps. They must be newer than all existing
 * versions, so nothing is overwritten. A long history can be split across requests.
 */
export function importVersions(call: Call, request: ImportRequest): Decision<KvFact> {
  const path = requireSecretPath(request.path);
  const before = readMetadata(call.state, path);
  const versions = Object.entries(request.versions)
    .map(([number, given]) => parseImportedVersion(number, given))
    .sort((a, b) => a.version - b.version);
  const newest = before?.currentVersion ?? 0;
  const [first] = versions;
  if (first !== undefined && first.version <= newest)
    throw new LockstepError('failed-precondition', `version ${newest} already exists; imported versions must be newer`);
  if (versions.length + (before?.versions.length ?? 0) > retainedVersionsMax)
    throw fieldError('versions', `must total at most ${retainedVersionsMax}, including existing versions`);
  return {
    facts: [
      {
        type: 'versionsImported',
        path,
        createdMs: parseTimestamp('created_time', request.created_time),
        updatedMs: parseTimestamp('updated_time', request.updated_time),
        oldestVersion: request.oldest_version,
        versions,
      },
    ],
    reply: {},
  };
}

function parseImportedVersion(number: string, given: unknown): ImportedVersion {
  const name = `versions.${number}`;
  if (!/^[1-9]\d{0,14}$/.test(number)) throw fieldError('versions', 'must have version numbers as keys');
  if (!isObject(given)) throw fieldError(name, 'must be an object');
  const isDestroyed = given['destroyed'] === true;
  const { data } = given;
  if (isDestroyed === isObject(data))
    throw fieldError(`${name}.data`, 'must be present if and only if the version is not destroyed');
  const deletion = given['deletion_time'] ?? '';
  return {
    version: Number(number),
    createdMs: parseTimestamp(`${name}.created_time`, given['created_time']),
    deletionMs: deletion === '' ? 0 : parseTimestamp(`${name}.deletion_time`, deletion),
    isDestroyed,
    data: isDestroyed ? new Uint8Array(0) : encodeSecret(data as JsonObject),
    author: parseAuthor(`${name}.created_by`, given['created_by']),
  };
}

function parseAuthor(name: string, given: unknown): Author | undefined {
  if (given === undefined || given === null) return undefined;
  if (!isObject(given)) throw fieldError(name, 'must be an object');
  const parse = (member: string): string => {
    const value = given[member] ?? '';
    if (typeof value !== 'string') throw fieldError(`${name}.${member}`, 'must be a string');
    // Vault does not limit display names, and a long one must not fail a migration.
    return value.slice(0, authorFieldLengthMax).toWellFormed();
  };
  // Only this cluster vouches for a name, so an import has none.
  return { actor: parse('actor'), entityId: parse('entity_id'), operation: parse('operation'), name: '' };
}

function parseTimestamp(name: string, given: unknown): number {
  const ms = typeof given === 'string' ? tryParseTimestamp(given) : undefined;
  if (ms === undefined || ms < 0) throw fieldError(name, 'must be a time such as 2026-01-31T12:00:00Z');
  return ms;
}
