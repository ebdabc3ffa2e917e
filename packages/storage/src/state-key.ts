import { assert, LockstepError } from '@lockstep/contract/errors';
import type { MountId, NamespaceId } from '@lockstep/contract/ids';
import { idCharsMax, keyBytesMax } from './limits.ts';

// LevelDB key layout:
// - m/<name>: unencrypted metadata about the state
// - s/<namespace>/<mount>/<key>: engine data, with encrypted values

export const statePrefix = 's/';
export const identityKey = 'm/identity';
export const appliedKey = 'm/applied';
export const controlKey = 'm/control';
export const installedKey = 'm/installed';
export const restoredKey = 'm/restored';
export const digestKey = 'm/digest';

/** Returns the prefix of all keys of a mount. */
export function mountPrefix(namespace: NamespaceId, mount: MountId): string {
  for (const id of [namespace, mount])
    assert(/^[^/]+$/.test(id) && id.length <= idCharsMax && id.isWellFormed(), `invalid namespace or mount id: ${id}`);
  return `${statePrefix}${namespace}/${mount}/`;
}

/** Throws if a state key is empty, malformed or too long. The result is the same on every node. */
export function validateStateKey(key: string): void {
  if (key.length === 0) throw new LockstepError('invalid-input', 'a state key must not be empty');
  // UTF-8 cannot encode a lone surrogate, so distinct keys would collide on disk.
  if (!key.isWellFormed()) throw new LockstepError('invalid-input', 'a state key must be well-formed text');
  if (key.length * 3 > keyBytesMax && Buffer.byteLength(key) > keyBytesMax)
    throw new LockstepError(
      'too-large',
      `a state key must be at most ${keyBytesMax} bytes, got ${Buffer.byteLength(key)}`,
    );
}

/** Returns an exclusive upper bound for keys that start with `prefix`. UTF-8 never contains the byte 0xff. */
export function prefixUpperBound(prefix: string): Buffer {
  return Buffer.concat([Buffer.from(prefix), Buffer.from([0xff])]);
}
