import { emptyValue } from '@lockstep/contract/state';
import { parseRotationIndexKey, rotationIndexKey, rotationIndexPrefix } from '@lockstep/contract/rotation-index';
import type { LogEntryWriteBuffer } from '@lockstep/storage/entry-writer';
import { internalMountId } from '@lockstep/storage/mounts';

/**
 * Copies the open transaction's changes of KV rotation indexes to the server's own mount, with `MOUNT_ID/NAME` as the
 * path. Due secrets are then found without visiting every namespace.
 * The purge of a disabled mount removes its copies too.
 */
export function updateClusterRotationIndex(writer: LogEntryWriteBuffer): void {
  for (const { mount, key, after } of writer.listTransactionChanges(isRotationKey)) {
    const { dueMs, path } = parseRotationIndexKey(key);
    const copy = rotationIndexKey(dueMs, `${mount}/${path}`);
    if (after === undefined) writer.mount(internalMountId).delete(copy);
    else writer.mount(internalMountId).put(copy, emptyValue);
  }
}

function isRotationKey(_mount: string, key: string): boolean {
  return key.startsWith(rotationIndexPrefix);
}
