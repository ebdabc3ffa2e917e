// Keeps an administrator's edits of a derived object while the object does not exist, so that deleting it lifts none.
import { isDeepStrictEqual } from 'node:util';
import { serviceOwnerFactVersion } from '@lockstep/contract/fact-version';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { serviceRolePrefix } from '@lockstep/service/names';
import { noEdits, type ObjectEdits } from '@lockstep/service/object-edits';
import { type DerivedReference, serviceFacts } from '../../apply/services/facts.generated.ts';
import { retainedEditsPrefix } from '../../apply/services/records.ts';
import type { NestedRequests } from './nested-requests.ts';

/** Identifies an object and its successors. A service's login role has the same key in every auth mount. */
export function getEditsKey({ host, scope }: NestedRequests, { mount, path }: DerivedReference): string {
  const mountPath = readMountTable(host.state(scope.mounts.system)).byId.get(mount)?.path ?? '';
  return `${mountPath.startsWith('auth/') && path.startsWith(`role/${serviceRolePrefix}`) ? 'login' : mount}/${path}`;
}

/** Stores the edits of a deleted object. A deletion with `sudo` discards them. */
export function retainEdits(requests: NestedRequests, key: string, edits: ObjectEdits): void {
  const { caller, factVersion } = requests.call;
  if (caller?.hasSudo !== true && factVersion >= serviceOwnerFactVersion && !isDeepStrictEqual(edits, noEdits))
    record(requests, key, JSON.stringify(edits));
}

/** Returns and removes the stored edits, for an object that is created again. */
export function takeRetainedEdits(requests: NestedRequests, key: string): ObjectEdits {
  const stored = requests.host.state(requests.scope.mounts.service).get(retainedEditsPrefix + key);
  if (stored === undefined) return noEdits;
  record(requests, key, '');
  return JSON.parse(Buffer.from(stored).toString());
}

function record(requests: NestedRequests, key: string, editsJson: string): void {
  requests.record(requests.scope.mounts.service, serviceFacts.encode({ type: 'editsRetained', key, editsJson }));
}
