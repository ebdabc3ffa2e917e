import { readTimedRecord } from '@lockstep/contract/cluster-time';
import type { Call, Reply, Route } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { booleanField, textField, refuseNulls } from '@lockstep/contract/fields';
import { getMountNamespace } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { createBuiltInRouteFactory } from '@lockstep/contract/built-in-route';
import { leasePrefix } from '@lockstep/engine-system/leases/keys';
import { countLeases } from '@lockstep/engine-system/leases/read-leases';
import type { LeaseFact } from '@lockstep/engine-system/leases/facts.generated';
import { jobDeferredCodec, hostFacts } from '../../../apply/facts.generated.ts';
import { jobRetryStoragePrefix, listDueJobs } from '@lockstep/storage/schedule-index';
import { leasesPerListOrRevokeBatchMax, requestDeadlineMs } from '../../../limits.ts';
import type { EngineRunner, StateReader } from '../../../request/runtime-interfaces.ts';
import { internalMountId, getSiblingMounts } from '@lockstep/storage/mounts';
import { type Scope, findScope, getCallScope } from '../../../request/scope.ts';
import { checkExternalPasswords } from './external-passwords.ts';

/** Maximum mounts with failed jobs that one search for irrevocable leases visits. Each costs one read. */
const failingMountsPerListMax = 10_000;

const route = createBuiltInRouteFactory<LeaseFact>();

/** Returns the routes that list irrevocable leases, count leases and resume external calls after a restore. */
export function leaseMaintenanceRoutes(runtime: EngineRunner): readonly Route<LeaseFact>[] {
  const type = textField({
    description: 'Set to irrevocable to include only leases whose revocation failed',
    default: '',
  });
  const children = booleanField({
    description: 'Include the irrevocable leases of descendant namespaces',
    default: false,
  });
  const list = (call: Call, includesDescendants: boolean): ReturnType<typeof listIrrevocableLeases> =>
    listIrrevocableLeases(runtime, getCallScope(call), { includesDescendants });
  return [
    route.harmless({
      operation: 'read',
      path: 'leases',
      isNamespaced: true,
      summary: 'List the leases whose revocation failed, with their errors',
      lockExemption: 'revocation',
      needsSudo: true,
      fields: { type, include_child_namespaces: children },
      handle: async (call, fields) => {
        const found = await list(call, fields.include_child_namespaces);
        const data = { ...found, ...(runtime.areExternalCallsAllowed() ? {} : { paused: true }) };
        return { reply: { data, ...warnAtLeaseLimit(found.lease_count) } };
      },
    }),
    route.harmless({
      operation: 'read',
      path: 'leases/count',
      isNamespaced: true,
      summary: 'Count the leases',
      lockExemption: 'revocation',
      fields: { type, include_child_namespaces: children },
      handle: async (call, fields) => {
        if (fields.include_child_namespaces && fields.type !== 'irrevocable')
          throw fieldError('include_child_namespaces', 'needs type=irrevocable; sys/quotas/usage counts all leases');
        const count =
          fields.type === 'irrevocable'
            ? (await list(call, fields.include_child_namespaces)).lease_count
            : countLeases(runtime.state(getCallScope(call).mounts.lease));
        return {
          reply: {
            data: { lease_count: count, counts: {} },
            ...(fields.type === 'irrevocable' && warnAtLeaseLimit(count)),
          },
        };
      },
    }),
    tidyRoute,
    resumeRoute(runtime),
  ];
}

const tidyRoute = route.reviewed({
  operation: 'write',
  path: 'leases/tidy',
  isNamespaced: true,
  summary: 'Accept a tidy request for compatibility; expired leases are removed automatically',
  fields: {},
  handle: () => ({
    reply: {
      http: { status: 202, headers: {} },
      warnings: ['Expired leases are removed automatically: there is nothing to tidy.'],
    },
  }),
});

function resumeRoute(runtime: EngineRunner): Route<LeaseFact> {
  return route.reviewed({
    operation: 'write',
    path: 'leases/resume',
    summary: 'Resume changes to external systems after a restore or recovery, or preview the revocations with dry_run',
    needsSudo: true,
    fields: refuseNulls({ dry_run: booleanField({ description: 'Only show what would happen', default: false }) }),
    handle: async (call, fields) => {
      const due = await listDueJobs(runtime.state(internalMountId), {
        nowMs: call.now,
        from: '',
        limit: leasesPerListOrRevokeBatchMax,
      });
      const leases = due
        .filter(({ mount }) => mount === getSiblingMounts(mount).lease)
        .map(({ key }) => key.slice(leasePrefix.length));
      const isWaiting = !runtime.areExternalCallsAllowed();
      if (isWaiting && !fields.dry_run) {
        const { rollback, clusterId, factVersion } = runtime;
        const fact = hostFacts.encode({ type: 'externalCallsAllowed', restoredIndex: rollback.index, clusterId });
        const facts = [{ mount: internalMountId, factVersion, fact }];
        await runtime.recordFacts({ facts, expects: [] }, performance.now() + requestDeadlineMs);
      }
      const passwords = isWaiting
        ? await checkExternalPasswords(runtime, call.now, { rotates: !fields.dry_run })
        : { rejected: [], rotated: [], warnings: [] };
      const rotated = passwords.rotated.length === 0 ? {} : { rotated_passwords: passwords.rotated };
      const stale = passwords.rejected.length === 0 ? {} : { stale_passwords: passwords.rejected };
      const data = { was_waiting: isWaiting, leases_due: leases, work_due: due.length, ...stale, ...rotated };
      const warnings = [...passwords.warnings, ...(warnAtLeaseLimit(due.length).warnings ?? [])];
      return { reply: warnings.length === 0 ? { data } : { data, warnings } };
    },
  });
}

/** Returns the warning for a list of leases that has reached its limit. */
export function warnAtLeaseLimit(count: number): Pick<Reply, 'warnings'> {
  return count < leasesPerListOrRevokeBatchMax
    ? {}
    : { warnings: [`The search stopped at ${count} entries, so there may be more leases.`] };
}

/** Lists the leases whose revocation has failed. Those of descendants come last, and have a `namespace` path. */
export async function listIrrevocableLeases(
  runtime: StateReader,
  scope: Scope,
  { includesDescendants = false }: { readonly includesDescendants?: boolean } = {},
): Promise<{ readonly lease_count: number; readonly leases: readonly JsonObject[] }> {
  const leases = await listFailedRevocations(runtime, scope, leasesPerListOrRevokeBatchMax);
  for await (const inner of includesDescendants ? findDescendantsWithFailedRevocations(runtime, scope) : []) {
    const limit = leasesPerListOrRevokeBatchMax - leases.length;
    if (limit === 0) break;
    const found = await listFailedRevocations(runtime, inner, limit);
    leases.push(...found.map((lease) => ({ ...lease, namespace: inner.path })));
  }
  return { lease_count: leases.length, leases };
}

/** Reads one key of each mount that has a failed job, so the cost does not depend on the number of namespaces. */
async function* findDescendantsWithFailedRevocations(runtime: StateReader, scope: Scope): AsyncGenerator<Scope> {
  const prefix = jobRetryStoragePrefix;
  let from = prefix;
  for (let visited = 0; visited < failingMountsPerListMax; visited++) {
    const [key] = await runtime.state(internalMountId).keys({ prefix, from, limit: 1 });
    if (key === undefined) return;
    const mount = key.slice(prefix.length, key.indexOf('/', prefix.length));
    const inner = findScope(runtime, getMountNamespace(mount));
    if (inner?.mounts.lease === mount && inner.ancestors.includes(scope.id)) yield inner;
    // "0" is the character after "/", so this skips the mount's other keys.
    from = `${prefix}${mount}0`;
  }
}

async function listFailedRevocations(runtime: StateReader, scope: Scope, limit: number): Promise<JsonObject[]> {
  const state = runtime.state(internalMountId);
  const keys = await state.keys({ prefix: `${jobRetryStoragePrefix}${scope.mounts.lease}/`, limit });
  return keys.flatMap((key) => {
    const stored = readTimedRecord(state, key, jobDeferredCodec.decode, ['atMs']);
    if (stored === undefined) return [];
    const { key: leaseKey, cause, attempts, atMs, firstMs } = stored;
    return [
      {
        lease_id: leaseKey.slice(leasePrefix.length),
        error: cause,
        attempts,
        first_failure: new Date(firstMs).toISOString(),
        next_attempt: new Date(atMs).toISOString(),
      },
    ];
  });
}
