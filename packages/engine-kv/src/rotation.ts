// Rotation dates remind an operator to replace a secret. Each mount indexes its secrets by the time at which they are
// due.
import type { ReadableState, WritableState } from '@lockstep/contract/state';
import type { SecretMetadata, SecretSettings, SecretVersion, ValueOrigin } from './facts.generated.ts';
import { secretVersionStorageKey } from './keys.ts';
import { rotationIndexKey } from '@lockstep/contract/rotation-index';
import { readMetadata, readSecretSettings } from './records.ts';

/**
 * Number of recent versions with which a write is compared if the secret has a rotation setting. Apply reads each one.
 */
const versionsComparedPerWriteMax = 10;

/**
 * Returns when a secret needs a new value, in milliseconds since the Unix epoch, or undefined if it never does. A
 * soft-deleted version counts, because it can be restored. The index depends on the result, so a change needs a new
 * fact version.
 */
export function findRotationDueMs(metadata: SecretMetadata, settings: SecretSettings): number | undefined {
  const newest = metadata.versions.findLast(({ isDestroyed }) => !isDestroyed);
  if (newest === undefined) return undefined;
  const { version, createdMs } = newest.origin ?? newest;
  const { rotationPeriodSeconds, rotateByMs, rotateByVersion } = settings;
  const dueMs = Math.min(
    rotationPeriodSeconds > 0 ? createdMs + rotationPeriodSeconds * 1000 : Infinity,
    rotateByMs > 0 && version <= rotateByVersion ? rotateByMs : Infinity,
  );
  return dueMs === Infinity ? undefined : dueMs;
}

/** Returns the index key that a secret must have in its current state, if any. */
export function findRotationIndexKey(state: WritableState, path: string): string | undefined {
  const settings = readSecretSettings(state, path);
  const metadata = hasRotation(settings) ? readMetadata(state, path) : undefined;
  const dueMs = metadata && findRotationDueMs(metadata, settings);
  return dueMs === undefined ? undefined : rotationIndexKey(dueMs, path);
}

export function hasRotation({ rotationPeriodSeconds, rotateByMs }: SecretSettings): boolean {
  return rotationPeriodSeconds > 0 || rotateByMs > 0;
}

/**
 * Returns the version that first had `data`, if a recent version has it. A rollback or a repeated write is no rotation.
 */
export function findValueOrigin(
  state: Pick<ReadableState, 'get'>,
  { path, data }: { readonly path: string; readonly data: Uint8Array },
  versions: readonly SecretVersion[],
): ValueOrigin | undefined {
  const same = versions.slice(-versionsComparedPerWriteMax).find(({ version }) => {
    const stored = state.get(secretVersionStorageKey(path, version));
    return stored !== undefined && Buffer.compare(stored, data) === 0;
  });
  return same && (same.origin ?? { version: same.version, createdMs: same.createdMs });
}
