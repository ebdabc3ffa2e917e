import type { Engine, MountView, Operation } from '@lockstep/contract/engine';
import { RouteTable } from '@lockstep/contract/route-table';
import type { ReadableState } from '@lockstep/contract/state';
import { systemLeaseTtlSeconds } from '@lockstep/engine-system/limits';
import { readTokenMount } from '@lockstep/engine-system/built-in-mounts';
import {
  getMountClass,
  getEngineKind,
  type MountEntry,
  findRecentlyDisabledMount,
  findMountByPath,
  findMountById,
  readMountTable,
} from '@lockstep/engine-system/mount-table';
import type { Host } from './host.ts';
import { findEngine } from '../apply/mount-engines.ts';
import type { FixedPathEngineMount } from './host-features.ts';
import { rootScope } from './scope.ts';

/** The mount, engine and route table that serve a request path. */
export interface ResolvedMount {
  readonly view: MountView;
  readonly engine: Engine;
  readonly routes: RouteTable<Uint8Array>;
  /** The path within the mount. */
  readonly relativePath: string;
}

const tables = new WeakMap<Engine, RouteTable<Uint8Array>>();
function getRouteTable(engine: Engine): RouteTable<Uint8Array> {
  const table = tables.get(engine) ?? new RouteTable(engine.routes);
  tables.set(engine, table);
  return table;
}

/** Returns the mount with the longest matching path, or undefined if there is none. */
export function resolveMount(host: Host, operation: Operation, path: string): ResolvedMount | undefined {
  const target = `${path}/`;
  const candidates = host.features.mounts.filter((mount) => target.startsWith(mount.path));
  const first = (kind: 'found' | 'other-operations'): FixedPathEngineMount | undefined =>
    candidates.find(
      (mount) => getRouteTable(mount.engine).find(operation, path.slice(mount.path.length)).kind === kind,
    );
  const found = first('found') ?? first('other-operations') ?? candidates.at(-1);
  if (found !== undefined) return toResolvedMount(createBuiltInView(host, found), found.engine, path);
  const mount = findMountByPath(host.state(rootScope.mounts.system), path);
  if (mount === undefined) return undefined;
  const engine = findEngine(mount);
  return engine === undefined ? undefined : toResolvedMount(mount.view, engine, path);
}

/** Lists all mounts with their engines. Engines that share a path appear in routing order. */
export function listMountedEngines(host: Host): readonly { readonly path: string; readonly engine: Engine }[] {
  const mounted = readMountTable(host.state(rootScope.mounts.system)).mounts.map((mount) => ({
    path: mount.path,
    engine: findEngine({ class: getMountClass(mount), kind: getEngineKind(mount) }),
  }));
  return [...host.features.mounts, ...mounted].flatMap(({ path, engine }) =>
    engine === undefined ? [] : [{ path, engine }],
  );
}

function createBuiltInView(host: Host, mount: FixedPathEngineMount): MountView {
  const token = mount.engine === host.tokenEngine ? readTokenMount(host.state(rootScope.mounts.system)) : undefined;
  return {
    id: mount.id,
    namespace: rootScope.id,
    path: mount.path,
    accessor: token?.accessor ?? '',
    options: {},
    defaultLeaseTtlSeconds: (token?.defaultLeaseTtlSeconds ?? 0) || systemLeaseTtlSeconds,
    maxLeaseTtlSeconds: (token?.maxLeaseTtlSeconds ?? 0) || systemLeaseTtlSeconds,
    auditNonHmacKeys: { request: token?.auditRequestKeys ?? [], response: token?.auditResponseKeys ?? [] },
  };
}

function toResolvedMount(view: MountView, engine: Engine, path: string): ResolvedMount {
  return { view, engine, routes: getRouteTable(engine), relativePath: path.slice(view.path.length) };
}

/**
 * Returns a mount and its engine by id. Also finds disabled mounts that are not yet permanently removed. `leftMs` is
 * the time of the unmount.
 */
export function findMountedEngine(
  system: Pick<ReadableState, 'get'>,
  id: string,
): (MountEntry & { readonly engine: Engine; readonly leftMs?: number }) | undefined {
  const mount = findMountById(system, id) ?? findRecentlyDisabledMount(system, id);
  const engine = mount === undefined ? undefined : findEngine(mount);
  return mount === undefined || engine === undefined ? undefined : { ...mount, engine };
}

/**
 * Returns the engine that runs a mount's scheduled jobs. If several built-in engines share the mount, returns the one
 * with a job handler.
 */
export function findEngineForScheduledJob(
  host: Host,
  id: string,
): { readonly view: MountView; readonly engine: Engine; readonly leftMs?: number } | undefined {
  const builtIn = host.features.mounts.find((mount) => mount.id === id && mount.engine.due !== undefined);
  return builtIn === undefined
    ? findMountedEngine(host.state(rootScope.mounts.system), id)
    : { view: createBuiltInView(host, builtIn), engine: builtIn.engine };
}
