// Keeps an administrator's edits of a derived object while the object does not exist or does not show them.
import { isDeepStrictEqual } from 'node:util';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { serviceRolePrefix } from '@lockstep/service/names';
import { noEdits, type ObjectEdits } from '@lockstep/service/object-edits';
import { type DerivedReference, serviceFacts } from '../../apply/services/facts.generated.ts';
import { retainedEditsPrefix } from '../../apply/services/records.ts';
import type { NestedRequests } from '../../request/nested-requests.ts';

/** Identifies an object and its successors. A service's login role has the same key in every auth mount. */
export function getEditsKey({ runtime, scope }: NestedRequests, { mount, path }: DerivedReference): string {
  const mountPath = readMountTable(runtime.state(scope.mounts.system)).byId.get(mount)?.path ?? '';
  return `${mountPath.startsWith('auth/') && path.startsWith(`role/${serviceRolePrefix}`) ? 'login' : mount}/${path}`;
}

/** Stores the edits of a deleted object. A deletion with `sudo` discards them. */
export function retainEdits(requests: NestedRequests, key: string, edits: ObjectEdits): void {
  storeRetainedEdits(requests, key, requests.call.caller?.hasSudo === true ? noEdits : edits);
}

/** Returns the edits that were stored before this request. */
export function readRetainedEdits({ runtime, scope }: NestedRequests, key: string): ObjectEdits {
  const stored = runtime.state(scope.mounts.service).get(retainedEditsPrefix + key);
  return stored === undefined ? noEdits : JSON.parse(Buffer.from(stored).toString());
}

/** Replaces the stored edits. Records nothing if they are unchanged. */
export function storeRetainedEdits(requests: NestedRequests, key: string, edits: ObjectEdits): void {
  if (isDeepStrictEqual(edits, readRetainedEdits(requests, key))) return;
  const editsJson = isDeepStrictEqual(edits, noEdits) ? '' : JSON.stringify(edits);
  requests.record(requests.scope.mounts.service, serviceFacts.encode({ type: 'editsRetained', key, editsJson }));
}
