// Decides whether an exposed secret has been replaced. A new version does not show that, because a rollback, a repeated
// write and a patch of another key all keep the exposed value.
import { hash } from 'node:crypto';
import type { SecretRevision } from '@lockstep/contract/secret-revision';
import { isRawNumber, type Json } from '@lockstep/contract/json';
import type { ReadableState } from '@lockstep/contract/state';
import { secretVersionStorageKey } from './keys.ts';
import { fingerprintLimits } from './limits.ts';
import { readMetadata } from './records.ts';
import { decodeSecret } from './secret-json.ts';
import { followMoves } from './lineage.ts';

/** A new value does not end a token, and the reader's containment does not list what the token has read or unwrapped. */
const tokenPattern = /hv[sb]\.[\w-]{20}/;

/**
 * Returns the current version's write time and number of values, and a short hash of each value in any retained version.
 * The result is empty if the current version has no data, or if the secret held a token or exceeds {@link fingerprintLimits}.
 */
export function fingerprintValues(state: ReadableState, name: string): string {
  const versions = readMetadata(state, followMoves(state, name))?.versions ?? [];
  const current = versions.at(-1);
  if (current === undefined || current.isDestroyed) return '';
  const hashes = hashVersions(state, name, versions);
  const distinct = new Set(hashes?.flat());
  if (hashes === undefined || distinct.size > fingerprintLimits.values) return '';
  return [current.createdMs, hashes.at(-1)?.length, ...distinct].join(' ');
}

/** Reports whether each value of a fingerprint has been replaced in `version`, by default the current one. A removed value may still be valid elsewhere. */
export function hasOnlyNewValues(state: ReadableState, name: string, fingerprint: string, version?: number): boolean {
  const [values = '', salt = name] = fingerprint.split('\n');
  const [writtenMs, count, ...exposed] = values.split(' ');
  const current = readMetadata(state, followMoves(state, name))?.versions.findLast(
    (one) => one.version === (version ?? one.version),
  );
  if (current === undefined || current.createdMs < Number(writtenMs)) return false;
  const hashes = hashVersions(state, name, [current], salt)?.[0] ?? [];
  return hashes.length >= Math.max(1, Number(count)) && new Set(hashes).isDisjointFrom(new Set(exposed));
}

/** Keeps the hashes of a fingerprint, with the name that salts them. A copy may be older, and have fewer values. */
export function toCopyRevision(name: string, fingerprint: string): string {
  return fingerprint === '' || fingerprint.includes('\n')
    ? fingerprint
    : `${fingerprint.replace(/^\S+ \S+/, '0 0')}\n${name}`;
}

/** Reports whether a secret still has the data that a read returned. */
export function isRetained(state: ReadableState, name: string, read: Omit<SecretRevision, 'stateVersion'>): boolean {
  const found = readMetadata(state, followMoves(state, name))?.versions.find(({ version }) => version === read.version);
  return found?.createdMs === read.writtenMs && !found.isDestroyed;
}

/** Returns the hashes of each version's values, or undefined for a token or above the limits. A collision only hides a replacement. */
function hashVersions(
  state: ReadableState,
  name: string,
  versions: readonly { readonly version: number }[],
  salt: string = name,
): readonly (readonly string[])[] | undefined {
  if (versions.length > fingerprintLimits.versions) return undefined;
  const hashes: string[][] = [];
  let bytes = 0;
  for (const { version } of versions) {
    const stored = state.get(secretVersionStorageKey(followMoves(state, name), version));
    bytes += stored?.length ?? 0;
    if (bytes > fingerprintLimits.bytes) return undefined;
    const values = listValues(stored && decodeSecret(stored));
    if (values.length > fingerprintLimits.values || values.some((value) => tokenPattern.test(value))) return undefined;
    hashes.push(values.map((value) => hash('sha256', `${salt} ${value}`, 'base64').slice(0, 5)));
  }
  return hashes;
}

/** Returns the nonempty strings and the numbers at any depth. */
function listValues(json: Json | undefined): readonly string[] {
  if (json === undefined || json === null || json === '' || typeof json === 'boolean') return [];
  if (typeof json === 'string') return [json];
  return typeof json === 'number' || isRawNumber(json)
    ? [JSON.stringify(json)]
    : Object.values(json).flatMap(listValues);
}
