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
import type { StoredUse, UseCaller } from '../../../../apply/inventory/facts.generated.ts';
import { findHostKey, readHostUses } from '../../../../apply/inventory/host-uses.ts';
import {
  callerIndexPrefix,
  callerIndexRoot,
  hostUsesPrefix,
  hostUsesRoot,
  mountUsesPrefix,
  namespaceIndexPrefix,
  namespaceUsesPrefix,
  parseCallerId,
  pathUsesPrefix,
  subjectPrefix,
  callerKey,
  useKey,
} from '../../../../apply/inventory/keys.ts';
import { type CallerUse, readStoredCaller, readStoredUse } from '../../../../apply/inventory/records.ts';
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
  /** True if `lockstep run` read the secret for a program. */
  readonly isRun: boolean;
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
  /** The creation time of the oldest version that the caller has received, or 0 if it is unknown. */
  readonly oldestWrittenMs: number;
  /** Set for a carried read (see carried-reads.ts): the path that was read, and whether its secret was moved here. */
  readonly carriedFrom?: { readonly path: string; readonly isMoved: boolean };
  /** How long after the last use the irrevocable credentials from this path stay valid, or 0 if there are none. */
  readonly ttlSeconds: number;
}

/** Yields the uses of a canonical API path, and the merged uses of the folders above it. */
export function iterateUsesOfPath(runtime: Runtime, scope: Scope, path: string): AsyncGenerator<Use> {
  return iterateUsesOfPaths(runtime, scope, [path]);
}

/** Like {@link iterateUsesOfPath}, for several paths. It reads the record of each of the namespace's hosts once. */
export async function* iterateUsesOfPaths(
  runtime: Runtime,
  scope: Scope,
  paths: readonly string[],
): AsyncGenerator<Use> {
  const barePaths = new Set(paths.map((path) => path.replace(/\/$/, '')));
  const storedPaths = new Set<string>();
  for (const bare of barePaths)
    for (const mount of listStoredMounts(runtime, scope, bare)) {
      const relative = bare.slice(mount.path.length);
      // The second path is the one from before the upgrade of a KV mount.
      const forms = [relative, relative.replace(/^(?:meta)?data(?:\/|$)/, '')];
      for (const form of forms) storedPaths.add(form);
      const folders = forms.flatMap((one) => [...one.matchAll(/\//g)].map(({ index }) => one.slice(0, index + 1)));
      for (const stored of new Set([...forms, ...folders, ''])) {
        const prefix = pathUsesPrefix({ namespace: scope.id, mount: mount.id, path: stored });
        for await (const use of iterateUses(runtime, prefix))
          if (use.isMerged ? `${bare}/`.startsWith(use.path) : use.path === bare) yield use;
      }
    }
  for await (const recorded of iterateHostUsesOfPaths(runtime, scope, storedPaths)) {
    const use = resolveUse(runtime, recorded);
    if (use !== undefined && barePaths.has(use.path)) yield use;
  }
}

/** Number of paths above which a search of a record's bytes takes longer than its decoding. */
const searchedPathsMax = 50;

/** Yields the uses in the records of a namespace's hosts that have one of the stored paths, in any mount. */
async function* iterateHostUsesOfPaths(
  runtime: Runtime,
  scope: Scope,
  paths: ReadonlySet<string>,
): AsyncGenerator<CallerUse> {
  const state = getUsesState(runtime);
  const encodedPaths = [...paths].map((path) => Buffer.from(path));
  if (encodedPaths.length === 0) return;
  for await (const key of scanKeys(state, hostUsesPrefix(scope.id))) {
    // Most hosts have used none of the paths, and a search of the bytes is much faster than their decoding.
    const bytes = Buffer.from(state.get(key) ?? []);
    if (paths.size > searchedPathsMax || encodedPaths.some((path) => bytes.includes(path)))
      yield* readHostUses(state, key).filter(({ use }) => paths.has(use.path));
  }
}

/**
 * Yields a namespace's uses whose paths start with `prefix`, and the merged uses of the folders above it. It reads all
 * uses of the mount, or of the namespace if no mount contains `prefix`, and those of the namespace's hosts.
 */
export async function* iterateUsesBelow(runtime: Runtime, scope: Scope, prefix: string): AsyncGenerator<Use> {
  const mounts = listStoredMounts(runtime, scope, prefix.slice(0, prefix.lastIndexOf('/') + 1));
  const ranges =
    mounts.length === 1 ? [namespaceUsesPrefix(scope.id)] : mounts.map(({ id }) => mountUsesPrefix(scope.id, id));
  for (const range of [...ranges, hostUsesPrefix(scope.id)])
    for await (const use of iterateUses(runtime, range))
      if (`${use.path}/`.startsWith(prefix) || (use.isMerged && prefix.startsWith(use.path))) yield use;
}

/** Returns the caller of a host's own login. Returns undefined if its uses are not in the host's record. */
export function findHostCaller(runtime: Runtime, scope: Scope, entityId: string): UseCaller | undefined {
  const uses = readHostUses(getUsesState(runtime), hostUsesPrefix(scope.id) + entityId);
  return uses.find(({ caller }) => caller.entityId === entityId)?.caller;
}

/** Yields a caller's uses in all namespaces. */
export async function* iterateUsesOfCaller(runtime: Runtime, caller: UseCaller): AsyncGenerator<Use> {
  for await (const recorded of iterateRecordedUses(runtime, caller)) {
    const use = resolveUse(runtime, recorded);
    if (use !== undefined) yield use;
  }
}

/** Yields a caller's uses of deleted mounts and namespaces. The sweeper merges them into one without a path. */
export async function* iterateDetachedUses(runtime: Runtime, caller: UseCaller): AsyncGenerator<StoredUse> {
  for await (const recorded of iterateRecordedUses(runtime, caller))
    if (isDetachedUse(runtime, recorded)) yield recorded.use;
}

/** Reports whether a use's mount or namespace is gone, and the use may have returned a secret or a credential. */
export function isDetachedUse(runtime: Runtime, recorded: CallerUse): boolean {
  const { isMissing, capability } = recorded.use;
  return !isMissing && !['login', 'subscribe'].includes(capability) && resolveUse(runtime, recorded) === undefined;
}

async function* iterateRecordedUses(runtime: Runtime, caller: UseCaller): AsyncGenerator<CallerUse> {
  const state = getUsesState(runtime);
  yield* listHostedUses(state, caller);
  if (readStoredCaller(state, caller.id) === undefined) return;
  const prefix = callerIndexPrefix(caller.id);
  for await (const key of scanKeys(state, prefix)) yield* readRecordedUses(state, key.slice(prefix.length));
}

/** Lists the uses of a caller that are in its host's record. */
function listHostedUses(state: ReadableState, caller: UseCaller): readonly CallerUse[] {
  const key = findHostKey(caller);
  return key === undefined ? [] : readHostUses(state, key).filter((one) => one.caller.id === caller.id);
}

/** A use that may not be decrypted yet. */
export interface ListedUse {
  /** The key that the use has, or would have outside a host's record. */
  readonly key: string;
  /** Returns undefined if the use, its mount or its namespace no longer exists. */
  readonly read: () => Use | undefined;
}

/** Returns a function that lists a caller's uses. Callers in the order of their IDs share range reads. */
export function createUseLister(runtime: Runtime): (caller: UseCaller) => Promise<readonly ListedUse[]> {
  const state = getUsesState(runtime);
  const listKeys = createUseKeyLister(state);
  return async (caller) => {
    const hosted = listHostedUses(state, caller).map((recorded) => ({
      key: useKey(caller.id, recorded.use),
      read: () => resolveUse(runtime, recorded),
    }));
    const keys = readStoredCaller(state, caller.id) === undefined ? [] : await listKeys(caller.id);
    return [...hosted, ...keys.map((key) => ({ key, read: () => readUses(runtime, key)[0] }))];
  };
}

/** Number of keys that one range read fetches for consecutive callers. */
const readAheadKeys = 128;

function createUseKeyLister(state: ReadableState): (callerId: string) => Promise<readonly string[]> {
  let page: readonly string[] = [];
  let at = 0;
  return async (callerId) => {
    const prefix = callerIndexPrefix(callerId);
    const found: string[] = [];
    let isLastPage = false;
    if (page[at]?.startsWith(prefix) !== true) at = page.length;
    for (;;) {
      for (let key = page[at]; key?.startsWith(prefix); key = page[++at]) found.push(key.slice(prefix.length));
      if (at < page.length || isLastPage) return found;
      const from = `${prefix}${found.at(-1) ?? ''}\0`;
      page = await state.keys({ prefix: callerIndexRoot, from, limit: readAheadKeys });
      at = 0;
      isLastPage = page.length < readAheadKeys;
    }
  };
}

/**
 * Yields the callers whose tokens belong to a namespace, or else those of all, even deleted ones.
 * Their uses may be in descendants.
 */
export async function* iterateCallers(runtime: Runtime, namespace?: NamespaceId): AsyncGenerator<UseCaller> {
  const state = getUsesState(runtime);
  // A caller can have uses in its host's record, and others under keys of their own.
  const hostedIds = new Set<string>();
  for await (const key of scanKeys(state, namespace === undefined ? hostUsesRoot : hostUsesPrefix(namespace)))
    for (const { caller } of readHostUses(state, key)) {
      if (hostedIds.has(caller.id)) continue;
      hostedIds.add(caller.id);
      yield caller;
    }
  for await (const key of scanKeys(state, namespace === undefined ? callerKey('') : namespaceIndexPrefix(namespace))) {
    const caller = readStoredCaller(state, parseCallerId(key))?.caller;
    if (caller !== undefined && !hostedIds.has(caller.id)) yield caller;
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

/** Returns the use at a use's own key, or all uses at the key of a host. */
export function readRecordedUses(state: ReadableState, key: string): readonly CallerUse[] {
  if (key.startsWith(hostUsesRoot)) return readHostUses(state, key);
  const use = readStoredUse(state, key);
  const { caller, tenant = '' } = readStoredCaller(state, parseCallerId(key)) ?? {};
  return use === undefined || caller === undefined ? [] : [{ caller, tenant, use }];
}

/** Gives a recorded use the current path of its mount. Returns undefined if the mount or the namespace is gone. */
export function resolveUse(runtime: Runtime, { caller, use: stored }: CallerUse): Use | undefined {
  const scope = findScope(runtime, NamespaceId(stored.namespace));
  if (scope === undefined) return undefined;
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
    isRun: detail === 'run' && revision !== undefined,
    eventType: capability === 'subscribe' ? detail : '',
    credentialAccessor: capability === 'login' && !detail.startsWith(subjectPrefix) ? detail : '',
    subject: getSubject(stored),
    lastMs: getLastMs(runtime, stored),
    address,
    revision,
    oldestWrittenMs: stored.oldestWrittenMs,
    ttlSeconds: stored.ttlSeconds,
  };
}

const getSubject = ({ detail }: StoredUse): string => (detail.startsWith(subjectPrefix) ? detail : '');

/** Returns the time of a use. A rewind leaves none in the future. */
export function getLastMs(runtime: Pick<Runtime, 'time'>, { lastMs, isRewound }: StoredUse): number {
  return isRewound ? Math.min(lastMs, getRewoundToMs(runtime)) : lastMs;
}

function decodeCapability({ capability }: StoredUse): Use['capability'] {
  return capability as Use['capability'];
}

async function* iterateUses(runtime: Runtime, prefix: string): AsyncGenerator<Use> {
  for await (const key of scanKeys(getUsesState(runtime), prefix)) yield* readUses(runtime, key);
}

function readUses(runtime: Runtime, key: string): readonly Use[] {
  return readRecordedUses(getUsesState(runtime), key).flatMap((recorded) => resolveUse(runtime, recorded) ?? []);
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
