// Reads the record of uses. The iterators read in pages, yield to the event loop, and have no defined order. They do no
// authorization. Call `flushMembers` first, and report the result of `readEvidence` with theirs.
import type { Capability } from '@lockstep/contract/engine';
import type { SecretRevision } from '@lockstep/contract/secret-revision';
import { MountId, NamespaceId } from '@lockstep/contract/ids';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { ReadableState } from '@lockstep/contract/state';
import { findMountRecordByPath, getEngineKind, readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts } from '@lockstep/storage/mounts';
import { correctEnd } from '../../../../apply/inventory/coverage.ts';
import type { StoredUse, UseCaller } from '../../../../apply/inventory/facts.generated.ts';
import {
  callerIndexPrefix,
  callerIndexRoot,
  mountUsesPrefix,
  namespaceIndexPrefix,
  namespaceUsesPrefix,
  parseCallerId,
  pathUsesPrefix,
  subjectPrefix,
  callerKey,
} from '../../../../apply/inventory/keys.ts';
import { readStoredCaller, readStoredUse } from '../../../../apply/inventory/records.ts';
import type { StateReader } from '../../../../request/runtime-interfaces.ts';
import { findScope, getRoutingState, type Scope } from '../../../../request/scope.ts';

type Runtime = Pick<StateReader, 'state' | 'time'>;

/** The last time that a caller used a path in one way. A caller can have several uses of one path. */
export interface Use {
  readonly caller: UseCaller;
  /** The namespace of the request. */
  readonly scope: Scope;
  /** Undefined for a path outside the mount table, such as one below `sys/`. */
  readonly mount: MountId | undefined;
  /** The canonical API path in `scope`, below the mount's current path. A login has the path `auth/MOUNT/login`. */
  readonly path: string;
  /** The path as the ACL checks it: in the client's spelling, and with a final slash for a list. */
  readonly aclPath: string;
  /** `subscribe` is a delivered event. `login` is a use of `caller.role`, and needs no policy. */
  readonly capability: Capability | 'login';
  /** True if the route needs `sudo`, or if its handler asked for `sudo` and the caller had it. */
  readonly usedSudo: boolean;
  /** True if the response was 404. The caller needs the capability, but has read nothing. */
  readonly isMissing: boolean;
  /**
   * True if `path` is a folder, and stands for any path below it.
   * A merged login stands for any of its role's credentials.
   */
  readonly isMerged: boolean;
  /** True if a source Vault served the request. */
  readonly isForwarded: boolean;
  /** The type of a delivered event, or empty. */
  readonly eventType: string;
  /** The accessor of a login's secret ID, or empty. */
  readonly credentialAccessor: string;
  /** The hashed result of `EngineInventory.findSubject` for a login, or empty. */
  readonly subject: string;
  /** Milliseconds since the Unix epoch. The last use was less than `useResolutionMs` later. */
  readonly lastMs: number;
  /** The client's address at `lastMs`. Empty for a webhook. */
  readonly address: string;
  /** The newest version of a KV secret that the caller has received. Unlike `lastMs`, it is exact. */
  readonly revision: SecretRevision | undefined;
  /** How long after the last use the irrevocable credentials from this path stay valid, or 0 if there are none. */
  readonly ttlSeconds: number;
}

/** Yields the uses of a canonical API path, and the merged uses of the folders above it. */
export async function* iterateUsesOfPath(runtime: Runtime, scope: Scope, path: string): AsyncGenerator<Use> {
  const bare = path.replace(/\/$/, '');
  for (const mount of listStoredMounts(runtime, scope, bare)) {
    const relative = bare.slice(mount.path.length);
    // The second path is the one from before the upgrade of a KV mount.
    const paths = [relative, relative.replace(/^(?:meta)?data\//, '')];
    const folders = paths.flatMap((one) => [...one.matchAll(/\//g)].map(({ index }) => one.slice(0, index + 1)));
    for (const stored of new Set([...paths, ...folders, '']))
      for await (const use of iterateUses(
        runtime,
        pathUsesPrefix({ namespace: scope.id, mount: mount.id, path: stored }),
      ))
        if (use.isMerged ? `${bare}/`.startsWith(use.path) : use.path === bare) yield use;
  }
}

/**
 * Yields a namespace's uses whose paths start with `prefix`, and the merged uses of the folders above it. It reads all
 * uses of the mount, or of the namespace if no mount contains `prefix`.
 */
export async function* iterateUsesBelow(runtime: Runtime, scope: Scope, prefix: string): AsyncGenerator<Use> {
  const mounts = listStoredMounts(runtime, scope, prefix.slice(0, prefix.lastIndexOf('/') + 1));
  const ranges =
    mounts.length === 1 ? [namespaceUsesPrefix(scope.id)] : mounts.map(({ id }) => mountUsesPrefix(scope.id, id));
  for (const range of ranges)
    for await (const use of iterateUses(runtime, range))
      if (`${use.path}/`.startsWith(prefix) || (use.isMerged && prefix.startsWith(use.path))) yield use;
}

/** Yields a caller's uses in all namespaces. */
export function iterateUsesOfCaller(runtime: Runtime, { id }: Pick<UseCaller, 'id'>): AsyncGenerator<Use> {
  const prefix = callerIndexPrefix(id);
  return iterateUses(runtime, prefix, prefix.length);
}

/** Number of keys that one range read fetches for consecutive callers. */
const readAheadKeys = 128;

/** Returns a function that lists the keys of a caller's uses. Callers in the order of their IDs share range reads. */
export function createUseKeyLister(runtime: Runtime): (caller: Pick<UseCaller, 'id'>) => Promise<readonly string[]> {
  let page: readonly string[] = [];
  let at = 0;
  return async ({ id }) => {
    const prefix = callerIndexPrefix(id);
    const found: string[] = [];
    let isLastPage = false;
    if (page[at]?.startsWith(prefix) !== true) at = page.length;
    for (;;) {
      for (let key = page[at]; key?.startsWith(prefix); key = page[++at]) found.push(key.slice(prefix.length));
      if (at < page.length || isLastPage) return found;
      const from = `${prefix}${found.at(-1) ?? ''}\0`;
      page = await getUsesState(runtime).keys({ prefix: callerIndexRoot, from, limit: readAheadKeys });
      at = 0;
      isLastPage = page.length < readAheadKeys;
    }
  };
}

/** Yields a caller's uses of deleted mounts and namespaces. The sweeper merges them into one without a path. */
export async function* iterateDetachedUses(runtime: Runtime, { id }: Pick<UseCaller, 'id'>): AsyncGenerator<StoredUse> {
  const prefix = callerIndexPrefix(id);
  for await (const key of scanKeys(getUsesState(runtime), prefix)) {
    const stored = readDetachedUse(runtime, key.slice(prefix.length));
    if (stored !== undefined) yield stored;
  }
}

/** Returns the use at a key if its mount or namespace is gone, and if it may have returned a secret or a credential. */
export function readDetachedUse(runtime: Runtime, key: string): StoredUse | undefined {
  const stored = readUse(runtime, key) === undefined ? readStoredUse(getUsesState(runtime), key) : undefined;
  return stored?.isMissing === false && !['login', 'subscribe'].includes(stored.capability) ? stored : undefined;
}

/**
 * Yields the callers whose tokens belong to a namespace, or else those of all, even deleted ones.
 * Their uses may be in descendants.
 */
export async function* iterateCallers(runtime: Runtime, namespace?: NamespaceId): AsyncGenerator<UseCaller> {
  const state = getUsesState(runtime);
  for await (const key of scanKeys(state, namespace === undefined ? callerKey('') : namespaceIndexPrefix(namespace))) {
    const caller = readStoredCaller(state, parseCallerId(key))?.caller;
    if (caller !== undefined) yield caller;
  }
}

export function getUsesState(runtime: Pick<Runtime, 'state'>): ReadableState {
  return ignoreConflicts(
    runtime.state(clusterMounts.uses),
    'uses are recorded in the background, after their requests',
  );
}

/** Returns the time that the last rewind set, or 0. */
export function getRewoundToMs({ time }: Pick<Runtime, 'time'>): number {
  return time.rewinds.at(-1)?.toMs ?? 0;
}

/** Returns the use at a storage key. Returns undefined if it, its mount or its namespace no longer exists. */
export function readUse(runtime: Runtime, key: string): Use | undefined {
  const state = getUsesState(runtime);
  const stored = readStoredUse(state, key);
  const caller = readStoredCaller(state, parseCallerId(key))?.caller;
  const scope = stored && findScope(runtime, NamespaceId(stored.namespace));
  if (stored === undefined || caller === undefined || scope === undefined) return undefined;
  const { mount, detail, usedSudo, isMissing, isMerged, address, revision } = stored;
  const record = mount === '' ? undefined : readMountTable(getRoutingState(runtime, scope.mounts)).byId.get(mount);
  if (mount !== '' && record === undefined) return undefined;
  const capability = decodeCapability(stored);
  const isList = capability === 'list' || capability === 'scan';
  let prefix = record?.path ?? '';
  // The upgrade of a KV mount moves its secrets to other API paths.
  if (detail === 'kv-v1' && record && getEngineKind(record) === 'kv') prefix += isList ? 'metadata/' : 'data/';
  const toApiPath = (relative: string): string =>
    isMerged ? prefix + relative : (prefix + relative).replace(/\/$/, '');
  return {
    caller,
    scope,
    mount: mount === '' ? undefined : MountId(mount),
    path: toApiPath(stored.path),
    aclPath: toApiPath(stored.spelling || stored.path) + (isList && !isMerged ? '/' : ''),
    capability,
    usedSudo,
    isMissing,
    isMerged,
    isForwarded: detail === 'forwarded',
    eventType: capability === 'subscribe' ? detail : '',
    credentialAccessor: capability === 'login' && !detail.startsWith(subjectPrefix) ? detail : '',
    subject: getSubject(stored),
    lastMs: readLastMs(runtime, key, stored),
    address,
    revision,
    ttlSeconds: stored.ttlSeconds,
  };
}

const getSubject = ({ detail }: StoredUse): string => (detail.startsWith(subjectPrefix) ? detail : '');

function readLastMs(runtime: Runtime, key: string, { lastMs }: StoredUse): number {
  return correctEnd(lastMs, { byMs: getUsesState(runtime).rewoundMs(key), toMs: getRewoundToMs(runtime) });
}

function decodeCapability({ capability }: StoredUse): Use['capability'] {
  return capability as Use['capability'];
}

async function* iterateUses(runtime: Runtime, prefix: string, keyStart = 0): AsyncGenerator<Use> {
  for await (const key of scanKeys(getUsesState(runtime), prefix)) {
    const use = readUse(runtime, key.slice(keyStart));
    if (use !== undefined) yield use;
  }
}

/** Returns the mounts under which a path's uses may be stored. A forwarded path has none until it is imported. */
function listStoredMounts(
  runtime: Runtime,
  scope: Scope,
  path: string,
): readonly { readonly id: string; readonly path: string }[] {
  const mount = findMountRecordByPath(getRoutingState(runtime, scope.mounts), path);
  return [...(mount === undefined ? [] : [mount]), { id: '', path: '' }];
}
