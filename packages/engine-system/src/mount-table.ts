import { readTimedRecord } from '@lockstep/contract/cluster-time';
import type { EngineClass, MountView } from '@lockstep/contract/engine';
import { parseTokenKind } from '@lockstep/contract/token-settings';
import { MountId, NamespaceId } from '@lockstep/contract/ids';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { recentlyDisabledMountStorageKey, mountsKey } from './keys.ts';
import { getKvVersion } from './kv-version.ts';
import { systemLeaseTtlSeconds } from './limits.ts';
import { resolveLockoutSettings } from './mount-lockout.ts';
import { type MountPlugin, type MountRecord, storedDetachedMountCodec, storedMountsCodec } from './facts.generated.ts';

/** The parsed mount table, indexed by path and by id. */
export interface MountTable {
  /** Active mounts, sorted by path. */
  readonly mounts: readonly MountRecord[];
  /** All mounts, including those that are being unmounted. */
  readonly all: readonly MountRecord[];
  readonly byPath: ReadonlyMap<string, MountRecord>;
  readonly byId: ReadonlyMap<string, MountRecord>;
}

type TableState = Pick<ReadableState, 'get'>;

const emptyTable: MountTable = { mounts: [], all: [], byPath: new Map(), byId: new Map() };

const parseTable = memoizeParser((bytes): MountTable => {
  const { mounts: all } = storedMountsCodec.decode(bytes);
  const mounts = all.filter((mount) => !mount.isClosing);
  return {
    mounts,
    all,
    byPath: new Map(mounts.map((mount) => [mount.path, mount])),
    byId: new Map(all.map((mount) => [mount.id, mount])),
  };
});

/** Returns the mount table. The result is cached until the table changes. */
export function readMountTable(state: TableState): MountTable {
  const stored = state.get(mountsKey);
  return stored === undefined ? emptyTable : parseTable(stored);
}

/** Returns `auth` for mounts under `auth/`, and `secret` for all others. */
export function getMountClass(mount: Pick<MountRecord, 'path'>): EngineClass {
  return mount.path.startsWith('auth/') ? 'auth' : 'secret';
}

export interface MountEntry {
  readonly class: EngineClass;
  /** Kind of the engine that serves the mount. */
  readonly kind: string;
  readonly view: MountView;
  /** Set if an external plugin serves the mount. */
  readonly plugin: MountPlugin | undefined;
}

/** Returns the active mount that contains a request path, such as `pki/issue/web` or `pki`. Mounts never overlap. */
export function findMountByPath(state: TableState, path: string): MountEntry | undefined {
  const mount = findMountRecordByPath(state, path);
  return mount === undefined ? undefined : resolveMount(mount);
}

export function findMountRecordByPath(state: TableState, path: string): MountRecord | undefined {
  const { byPath } = readMountTable(state);
  // Try each prefix that ends with a slash, shortest first.
  for (let slashAt = path.indexOf('/'); slashAt >= 0; slashAt = path.indexOf('/', slashAt + 1)) {
    const mount = byPath.get(path.slice(0, slashAt + 1));
    if (mount !== undefined) return mount;
  }
  // The path may be the mount's own, without the final slash.
  return byPath.get(`${path}/`);
}

/** Returns the mount with this ID, even while it is being unmounted. Returns undefined once it is removed. */
export function findMountById(state: TableState, id: string): MountEntry | undefined {
  const mount = readMountTable(state).byId.get(id);
  return mount === undefined ? undefined : resolveMount(mount);
}

/**
 * Returns a recently disabled mount, which clients can no longer see. Its record is kept so that credentials whose
 * creation overlapped the unmount can still be revoked. `leftMs` is the time at which it left the mount table.
 */
export function findRecentlyDisabledMount(
  state: Pick<ReadableState, 'get' | 'rewoundMs'>,
  id: string,
): (MountEntry & { readonly leftMs: number }) | undefined {
  const stored = readTimedRecord(state, recentlyDisabledMountStorageKey(id), parseDetachedMount, ['detachedMs']);
  if (stored?.mount === undefined) return undefined;
  return { ...resolveMount(stored.mount), leftMs: stored.detachedMs };
}

const parseDetachedMount = memoizeParser(storedDetachedMountCodec.decode);

function resolveMount(mount: MountRecord): MountEntry {
  return { class: getMountClass(mount), kind: getEngineKind(mount), view: getMountView(mount), plugin: mount.plugin };
}

/** Returns the kind of engine that serves a mount. The type `kv` maps to `kv-v1` unless its `version` option is 2. */
export function getEngineKind(mount: MountRecord): string {
  return mount.kind === 'kv' && getKvVersion(mount.options) === 1 ? 'kv-v1' : mount.kind;
}

const views = new WeakMap<MountRecord, MountView>();

export function getMountView(mount: MountRecord): MountView {
  const cached = views.get(mount);
  if (cached !== undefined) return cached;
  const view = {
    id: MountId(mount.id),
    namespace: NamespaceId(mount.namespace),
    path: mount.path,
    accessor: mount.accessor,
    options: Object.fromEntries(mount.options.map(({ key, value }) => [key, value])),
    defaultLeaseTtlSeconds: mount.defaultLeaseTtlSeconds || systemLeaseTtlSeconds,
    maxLeaseTtlSeconds: mount.maxLeaseTtlSeconds || systemLeaseTtlSeconds,
    auditNonHmacKeys: { request: mount.auditRequestKeys, response: mount.auditResponseKeys },
    ...(getMountClass(mount) === 'auth'
      ? { lockout: resolveLockoutSettings(mount), tokenKind: parseTokenKind(mount.tokenKind) }
      : {}),
  };
  views.set(mount, view);
  return view;
}
