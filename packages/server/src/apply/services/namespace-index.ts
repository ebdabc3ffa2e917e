import { readCounter } from '@lockstep/contract/counter';
import { getMountNamespace } from '@lockstep/contract/ids';
import { emptyValue } from '@lockstep/contract/state';
import type { LogEntryWriteBuffer } from '@lockstep/storage/entry-writer';
import { getSiblingMounts, internalMountId } from '@lockstep/storage/mounts';
import { serviceCountKey } from './records.ts';

/** Prefix of the IDs of the namespaces that have services, in the server's own mount. */
export const serviceNamespacePrefix = 'service-namespace/';

/** Updates that index for the open transaction, so that all services are found without visiting every namespace. */
export function updateServiceNamespaceIndex(writer: LogEntryWriteBuffer): void {
  for (const { mount, after } of writer.listTransactionChanges(isServiceCount)) {
    const key = serviceNamespacePrefix + getMountNamespace(mount);
    if (readCounter(after) === 0) writer.mount(internalMountId).delete(key);
    else writer.mount(internalMountId).put(key, emptyValue);
  }
}

function isServiceCount(mount: string, key: string): boolean {
  return key === serviceCountKey && mount === getSiblingMounts(mount).service;
}
