import type { Engine, EngineClass, MountView, Operation } from '@lockstep/contract/engine';
import type { MountId } from '@lockstep/contract/ids';
import { RouteTable } from '@lockstep/contract/route-table';
import type { ReadableState } from '@lockstep/contract/state';
import { defaultTtlSeconds } from '@lockstep/engine-system/limits';
import { readTokenMount } from '@lockstep/engine-system/built-in-mounts';
import {
  classOf,
  engineKind,
  type FoundMount,
  leftMountOf,
  mountAt,
  mountOf,
  readMountTable,
} from '@lockstep/engine-system/mount-table';
import { auditEngine } from '@lockstep/engine-system/audit/engine';
import { cubbyhole } from '@lockstep/engine-system/cubbyhole/engine';
import { forwardingEngine } from '@lockstep/engine-system/forwarding/engine';
import { leaseEngine } from '@lockstep/engine-system/leases/engine';
import { systemEngineOf } from '@lockstep/engine-system/engine';
import { toolsEngine } from '@lockstep/engine-transit/tools-engine';
import { policyEngine } from '@lockstep/policy/engine';
import { applyToken } from '@lockstep/auth/token/engine';
import { identity } from '@lockstep/auth/identity/engine';
import * as engines from '../engines.ts';
import { OutdatedBuild } from '../apply/outdated-build.ts';
import { webhookEngine } from '../features/events/webhooks/routes.ts';
import { untilGone } from '../features/leases/until-gone.ts';
import type { Host } from './host.ts';
import { hostMount, rootMounts } from '@lockstep/storage/mounts';

/** Where a request's path leads. */
export interface ResolvedMount {
  readonly view: MountView;
  readonly engine: Engine;
  readonly routes: RouteTable<Uint8Array>;
  /** The path within the mount. */
  readonly relativePath: string;
}

interface FixedMount {
  readonly path: string;
  readonly id: MountId;
  readonly engine: Engine;
}

const registered: readonly Engine[] = Object.values(engines);
const systemEngine = systemEngineOf(registered);

/** What folds the facts of the mounts that every cluster has, by their ids. */
const fixedApply: ReadonlyMap<MountId, Pick<Engine, 'apply'>> = new Map<MountId, Pick<Engine, 'apply'>>([
  [rootMounts.token, applyToken],
  [rootMounts.policy, policyEngine],
  [rootMounts.lease, leaseEngine],
  [rootMounts.system, systemEngine],
  [rootMounts.cubbyhole, cubbyhole],
  [rootMounts.identity, identity],
  [rootMounts.audit, auditEngine],
  [rootMounts.forwarding, forwardingEngine],
  [rootMounts.event, webhookEngine],
]);

// What the host answers itself comes first; the policies' paths lie under sys/ as well, as clients expect.
function fixedMounts(host: Host): readonly FixedMount[] {
  return [
    { path: 'sys/', id: hostMount, engine: host.ownRoutes },
    { path: 'sys/', id: host.mounts.lease, engine: host.leaseRoutes },
    { path: 'sys/', id: host.mounts.system, engine: host.memberRoutes },
    { path: 'sys/', id: host.mounts.system, engine: host.pluginRoutes },
    { path: 'sys/', id: host.mounts.token, engine: host.wrappingRoutes },
    { path: 'auth/token/', id: host.mounts.token, engine: host.tokenEngine },
    { path: 'cubbyhole/', id: host.mounts.cubbyhole, engine: cubbyhole },
    { path: 'identity/', id: host.mounts.identity, engine: identity },
    { path: 'sys/', id: hostMount, engine: toolsEngine },
    { path: 'sys/', id: host.mounts.forwarding, engine: host.forwardingRoutes },
    { path: 'sys/', id: host.mounts.event, engine: host.webhookRoutes },
    { path: 'sys/', id: host.mounts.audit, engine: host.auditRoutes },
    { path: 'sys/', id: host.mounts.audit, engine: auditEngine },
    { path: 'sys/', id: host.mounts.policy, engine: policyEngine },
    {
      path: 'sys/',
      id: host.mounts.system,
      engine: systemEngineOf(registered, async (call, mount) => await untilGone(host, call, mount)),
    },
  ];
}

const tables = new WeakMap<Engine, RouteTable<Uint8Array>>();
function routesOf(engine: Engine): RouteTable<Uint8Array> {
  const known = tables.get(engine) ?? new RouteTable(engine.routes);
  tables.set(engine, known);
  return known;
}

const enginesByKind: ReadonlyMap<string, Engine> = new Map(
  registered.map((engine) => [`${engine.class}/${engine.kind}`, engine]),
);

/** The engine of that class and kind that this build has. */
export function engineFor(of: { readonly class: EngineClass; readonly kind: string }): Engine | undefined {
  return enginesByKind.get(`${of.class}/${of.kind}`);
}

const fixedByHost = new WeakMap<Host, readonly FixedMount[]>();

/** Longest path first; undefined where nothing is mounted. */
export function resolveMount(host: Host, operation: Operation, path: string): ResolvedMount | undefined {
  const asked = `${path}/`;
  const candidates = fixedMountsOf(host).filter((mount) => asked.startsWith(mount.path));
  const first = (kind: 'found' | 'other-operations'): FixedMount | undefined =>
    candidates.find((mount) => routesOf(mount.engine).find(operation, path.slice(mount.path.length)).kind === kind);
  const found = first('found') ?? first('other-operations') ?? candidates.at(-1);
  if (found !== undefined) return resolved(fixedView(host, found), found.engine, path);
  const mount = mountAt(host.state(host.mounts.system), path);
  if (mount === undefined) return undefined;
  const engine = engineFor(mount);
  return engine === undefined ? undefined : resolved(mount.view, engine, path);
}

function fixedMountsOf(host: Host): readonly FixedMount[] {
  const fixed = fixedByHost.get(host) ?? fixedMounts(host);
  fixedByHost.set(host, fixed);
  return fixed;
}

/** Every mount there is, with its engine: a path may have several, of which the first that knows a route answers. */
export function mountsOf(host: Host): readonly { readonly path: string; readonly engine: Engine }[] {
  const mounted = readMountTable(host.state(host.mounts.system)).mounts.map((mount) => ({
    path: mount.path,
    engine: engineFor({ class: classOf(mount), kind: engineKind(mount) }),
  }));
  return [...fixedMounts(host), ...mounted].flatMap(({ path, engine }) =>
    engine === undefined ? [] : [{ path, engine }],
  );
}

function fixedView(host: Host, mount: FixedMount): MountView {
  const token = mount.engine === host.tokenEngine ? readTokenMount(host.state(host.mounts.system)) : undefined;
  return {
    id: mount.id,
    namespace: host.namespace,
    path: mount.path,
    accessor: token?.accessor ?? '',
    options: {},
    defaultLeaseTtlSeconds: (token?.defaultLeaseTtlSeconds ?? 0) || defaultTtlSeconds,
    maxLeaseTtlSeconds: (token?.maxLeaseTtlSeconds ?? 0) || defaultTtlSeconds,
  };
}

function resolved(view: MountView, engine: Engine, path: string): ResolvedMount {
  return { view, engine, routes: routesOf(engine), relativePath: path.slice(view.path.length) };
}

/** An engine at work on a mount without a request: open, closing, or left (`leftMs`); undefined once the mount is gone. */
export function mountedEngine(
  system: Pick<ReadableState, 'get'>,
  id: string,
): (FoundMount & { readonly engine: Engine; readonly leftMs?: number }) | undefined {
  const mount = mountOf(system, id) ?? leftMountOf(system, id);
  const engine = mount === undefined ? undefined : engineFor(mount);
  return mount === undefined || engine === undefined ? undefined : { ...mount, engine };
}

/** Whom a key wakes that fell due: of the mounts that every cluster has, the one of those that share an id which knows such keys. */
export function engineWoken(
  host: Host,
  id: string,
): { readonly view: MountView; readonly engine: Engine; readonly leftMs?: number } | undefined {
  const fixed = fixedMountsOf(host).find((mount) => mount.id === id && mount.engine.due !== undefined);
  return fixed === undefined
    ? mountedEngine(host.state(host.mounts.system), id)
    : { view: fixedView(host, fixed), engine: fixed.engine };
}

/**
 * What folds a mount's facts: the fixed ones by their ids, the others by their kind in the mount table. Undefined where the mount is gone.
 * Throws `OutdatedBuild` where it is there, of a kind that this build does not have: newer nodes apply its facts.
 */
export function engineOfMount(id: MountId, system: Pick<ReadableState, 'get'>): Pick<Engine, 'apply'> | undefined {
  const fixed = fixedApply.get(id);
  const mount = fixed === undefined ? (mountOf(system, id) ?? leftMountOf(system, id)) : undefined;
  if (mount === undefined) return fixed;
  const engine = engineFor(mount);
  if (engine === undefined)
    throw new OutdatedBuild(`mount "${mount.view.path}" is of the unknown kind "${mount.kind}"`);
  return engine;
}
