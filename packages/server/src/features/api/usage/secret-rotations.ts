// Reports the KV secrets that are due for rotation, as a list and as a gauge.
import { type Call, createRouteFactory, type MountView, type Route } from '@lockstep/contract/engine';
import { durationField } from '@lockstep/contract/fields';
import { getMountNamespace, type NamespaceId } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import type { ReadableState } from '@lockstep/contract/state';
import { withWorkBudgetSync, yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { parseRotationIndexKey, rotationIndexPrefix } from '@lockstep/contract/rotation-index';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { clusterMounts, internalMountId } from '@lockstep/storage/mounts';
import { Gauge, type Registry } from 'prom-client';
import type { Authorizer } from '../../../request/runtime-interfaces.ts';
import { hasUnprefixedDenial, listKvMounts } from '../../../request/routing/kv-path.ts';
import { findScope, isWithin, listEnclosingTenants, type Scope } from '../../../request/scope.ts';
import { resolveCallerPermissions } from '../namespaces/visible-namespaces.ts';
import type { GaugeDependencies } from './mount-gauges.ts';

/**
 * How long before its rotation time a KV secret counts as due soon. Two weeks leave time to obtain a third party's key.
 */
const rotationNoticeSeconds = 14 * 24 * 3600;
/** Maximum entries of a rotation index that one request or metrics scrape examines. */
const dueSecretsExaminedMax = 20_000;
/** Maximum secrets in a response of `sys/secret-rotations`. */
const dueSecretsPerListMax = 1_000;

export function createSecretRotationsRoute(runtime: Authorizer): Route<never> {
  return createRouteFactory<never>().harmless({
    operation: 'read',
    path: 'secret-rotations',
    summary: 'List the KV secrets that are due for rotation, in the namespace and its descendants',
    fields: {
      within: durationField({
        description: 'Also list the secrets that become due within this time',
        default: rotationNoticeSeconds,
      }),
    },
    handle: async (call, { within }) => ({
      reply: { data: await buildReport(runtime, call, call.now + within * 1000) },
    }),
  });
}

/** Registers the gauge of due secrets. Only the leader reports it. */
export function registerSecretRotationGauge(
  registry: Registry,
  { sealController, runtime, wallMs }: GaugeDependencies,
  isReporting: () => boolean,
): void {
  const gauge: Gauge<'state'> = new Gauge({
    name: 'lockstep_secret_rotations',
    help: `KV secrets of all namespaces that are overdue or soon due for rotation, up to ${dueSecretsExaminedMax}`,
    labelNames: ['state'],
    registers: [registry],
    collect: async () => {
      if (!isReporting() || sealController.isSealed) return gauge.reset();
      const nowMs = wallMs();
      const due = await listDue(runtime.state(internalMountId), nowMs + rotationNoticeSeconds * 1000);
      const overdue = due.filter(({ dueMs }) => dueMs <= nowMs).length;
      gauge.set({ state: 'overdue' }, overdue);
      gauge.set({ state: 'due-soon' }, due.length - overdue);
    },
  });
}

type IndexEntry = ReturnType<typeof parseRotationIndexKey>;

interface DueSecret extends IndexEntry {
  readonly scope: Scope;
  readonly mount: MountView;
}

async function buildReport(runtime: Authorizer, call: Call, untilMs: number): Promise<JsonObject> {
  const all = await listDue(runtime.state(internalMountId), untilMs);
  const mountIds = new Set(all.map(({ path }) => path.slice(0, path.indexOf('/'))));
  // The caller's namespace comes first and uses its own indexes, so that no other tenant's secrets can displace its
  // own.
  const namespaces = new Set([call.namespace.id, ...[...mountIds].map(getMountNamespace)]);
  const found: DueSecret[] = [];
  for await (const secret of iterateVisible(runtime, call, namespaces, untilMs))
    if (found.push(secret) > dueSecretsPerListMax) break;
  const secrets = found.slice(0, dueSecretsPerListMax).toSorted((a, b) => a.dueMs - b.dueMs);
  return {
    secrets: secrets.map(({ scope, mount, path, dueMs }) => ({
      namespace: scope.path.slice(call.namespace.path.length),
      mount: mount.path,
      name: path,
      next_rotation_time: new Date(dueMs).toISOString(),
      overdue: dueMs <= call.now,
    })),
    truncated: found.length > secrets.length || all.length >= dueSecretsExaminedMax,
    // It depends only on the caller, so it does not tell whether a hidden secret is due.
    ...(call.caller?.hasSudo !== true && { is_restricted: true }),
  };
}

/** Yields the due secrets whose metadata the caller can read, or all of them if it has `sudo`. */
async function* iterateVisible(
  runtime: Authorizer,
  call: Call,
  namespaces: ReadonlySet<NamespaceId>,
  untilMs: number,
): AsyncGenerator<DueSecret> {
  const hasSudo = call.caller?.hasSudo === true;
  const pacer = { yieldedAtMs: performance.now() };
  let examined = 0;
  for (const id of namespaces) {
    await yieldIfTimeSliceElapsed(pacer);
    const scope = findScope(runtime, id);
    if (scope === undefined || !isWithin(scope, call.namespace.id)) continue;
    const acl = hasSudo || isLocked(runtime, scope) ? undefined : resolveCallerPermissions(runtime, call, scope)?.acl;
    const canRead = (path: string): boolean =>
      withWorkBudgetSync(
        () =>
          acl?.allows(path, 'read', { parameters: {}, wrapSeconds: undefined }) === true &&
          !hasUnprefixedDenial(runtime, scope, acl, path),
      );
    for (const { mount } of listKvMounts(runtime, scope))
      for (const entry of await listDue(runtime.state(mount.id), untilMs)) {
        if (++examined > dueSecretsExaminedMax) return;
        await yieldIfTimeSliceElapsed(pacer);
        call.signal.throwIfAborted();
        if (hasSudo || canRead(`${mount.path}metadata/${entry.path}`)) yield { ...entry, scope, mount };
      }
  }
}

function isLocked(runtime: Authorizer, scope: Scope): boolean {
  const state = runtime.state(clusterMounts.namespace);
  return listEnclosingTenants(scope).some((id) => readNamespace(state, id)?.lock !== undefined);
}

const keysPerRead = 500;

/** Returns the entries of a mount's or the cluster's index that are due at `untilMs`, earliest first. */
async function listDue(state: ReadableState, untilMs: number): Promise<readonly IndexEntry[]> {
  const entries: IndexEntry[] = [];
  for (let from: string = rotationIndexPrefix; entries.length < dueSecretsExaminedMax;) {
    const keys = await state.keys({ prefix: rotationIndexPrefix, from, limit: keysPerRead });
    const due = keys.map(parseRotationIndexKey).filter(({ dueMs }) => dueMs <= untilMs);
    entries.push(...due);
    if (due.length < keysPerRead) break;
    from = `${keys.at(-1)}\0`;
  }
  return entries;
}
