import { assert, LockstepError } from '@lockstep/contract/errors';
import { type MountId, splitMountId } from '@lockstep/contract/ids';
import { storageKeyBytesMax } from './limits.ts';

/** Maximum length of a namespace or mount ID. Generated IDs have 36 characters. */
const namespaceOrMountIdCharsMax = 128;

// Key layout:
// - m/<name>: unencrypted metadata about the state
// - s/<namespace>/<mount>/<key>: engine data, with encrypted values

export const stateStorageKeyPrefix = 's/';
export const stateIdentityStorageKey = 'm/identity';
export const appliedIndexStorageKey = 'm/applied';
export const sealConfigStorageKey = 'm/control';
export const installedSnapshotStorageKey = 'm/installed';
export const lastRestoreStorageKey = 'm/restored';
export const stateDigestStorageKey = 'm/digest';
export const batchMarkerStorageKeyPrefix = 'm/batch/';
/** Sorts after all other keys, and never has a value. */
export const lastStorageKey = 'z';

/** Returns the key that marks the last written batch. See `readBatchNumber`. */
export function batchMarkerStorageKey(number: number): string {
  return `${batchMarkerStorageKeyPrefix}${number}`;
}

/** Returns the prefix of all keys of a mount. */
export function mountPrefix(mount: MountId): string {
  const { namespace, localId } = splitMountId(mount);
  for (const id of [namespace, localId])
    assert(
      /^[^/]+$/.test(id) && id.length <= namespaceOrMountIdCharsMax && id.isWellFormed(),
      `invalid namespace or mount id: ${id}`,
    );
  return `${stateStorageKeyPrefix}${namespace}/${localId}/`;
}

/** Throws if a storage key is empty, malformed or too long. The check is deterministic across nodes. */
export function validateStateKey(key: string): void {
  if (key.length === 0) throw new LockstepError('invalid-input', 'a state key must not be empty');
  // UTF-8 cannot encode a lone surrogate, so distinct keys would collide on disk.
  if (!key.isWellFormed()) throw new LockstepError('invalid-input', 'a state key must be well-formed text');
  if (key.length * 3 > storageKeyBytesMax && Buffer.byteLength(key) > storageKeyBytesMax)
    throw new LockstepError(
      'too-large',
      `a state key must be at most ${storageKeyBytesMax} bytes, got ${Buffer.byteLength(key)}`,
    );
}
