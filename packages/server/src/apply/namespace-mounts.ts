import { LogEntryWriteBuffer } from '@lockstep/storage/entry-writer';
import { MountId, getMountNamespace, rootNamespace, splitMountId } from '@lockstep/contract/ids';
import { clusterMounts } from '@lockstep/storage/mounts';
import { markNamespaceForSweep } from '@lockstep/engine-system/namespaces/apply';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';

/** Reports whether facts may change a mount: its namespace exists, and the deletion of its keys has not started. */
export function isInWritableNamespace(writer: LogEntryWriteBuffer, mount: MountId): boolean {
  const namespace = getMountNamespace(mount);
  if (namespace === rootNamespace) return true;
  const record = readNamespace(writer.mount(clusterMounts.namespace), namespace);
  return record !== undefined && record.deletion?.isPurging !== true;
}

/**
 * Marks a namespace for the sweeper if a fact of `mount` left one of the namespace's mounts closing or moving. The root
 * namespace needs no marker, because the sweeper always visits it.
 */
export function markNamespaceIfCleanupDue(writer: LogEntryWriteBuffer, mount: MountId): void {
  const { namespace, localId } = splitMountId(mount);
  if (namespace === rootNamespace || localId !== clusterMounts.system) return;
  if (readMountTable(writer.mount(mount)).all.some(({ isClosing, isMoving }) => isClosing || isMoving))
    markNamespaceForSweep(writer.mount(clusterMounts.namespace), namespace);
}
