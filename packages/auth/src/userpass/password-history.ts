// A containment must tell a new password from one that a user name has had. All passwords of a name therefore share one
// salt, and the history keeps 24 bits of each Argon2id hash, also after the user's deletion.
import type { ReadableState, WritableState } from '@lockstep/contract/state';
import { passwordHistoryMax } from './limits.ts';

type PointState = Pick<ReadableState, 'get'>;

/** Adds a stored hash to the history. An imported bcrypt hash cannot be compared, and is omitted. */
export function recordPassword(state: WritableState, name: string, hash: string): void {
  const [prefix, fingerprint] = splitHash(hash);
  const [known = prefix, ...former] = readHistory(state, name);
  if (!hash.startsWith('$argon2id$') || former.includes(fingerprint) || former.length >= passwordHistoryMax) return;
  state.put(historyKey(name), Buffer.from([known, ...former, fingerprint].join(' ')));
}

/** Returns the salt of a name's earlier passwords. */
export function findSalt(state: PointState, name: string): Uint8Array | undefined {
  const salt = readHistory(state, name)[0]?.split('$').at(-1);
  return salt === undefined ? undefined : Buffer.from(salt, 'base64');
}

/** Returns the history for {@link isNewPassword}. No password is new if the history may lack one, such as that of `currentHash`. */
export function formatPasswordHistory(state: PointState, name: string, currentHash: string | undefined): string {
  const history = readHistory(state, name);
  const hasCurrent = history.length > 0 && (currentHash === undefined || splitHash(currentHash)[0] === history[0]);
  return hasCurrent && history.length <= passwordHistoryMax ? history.join(' ') : 'unknown';
}

export function isNewPassword(hash: string, history: string): boolean {
  const [prefix, fingerprint] = splitHash(hash);
  const [known, ...former] = history.split(' ');
  return prefix === known && !former.includes(fingerprint);
}

const historyKey = (name: string): string => `password-history/${name.toLowerCase()}`;

/** Returns the prefix of the hashes, followed by their fingerprints. */
function readHistory(state: PointState, name: string): readonly string[] {
  const stored = state.get(historyKey(name));
  return stored === undefined ? [] : Buffer.from(stored).toString().split(' ');
}

/** Splits a PHC string after its parameters and salt. */
function splitHash(hash: string): readonly [prefix: string, fingerprint: string] {
  const end = hash.lastIndexOf('$');
  return [hash.slice(0, end), hash.slice(end + 1, end + 5)];
}
