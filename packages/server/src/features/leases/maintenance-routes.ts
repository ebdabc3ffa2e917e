import { type Route, createRouteFactory } from '@lockstep/contract/engine';
import { booleanField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { leasePrefix } from '@lockstep/engine-system/leases/keys';
import { countLeases } from '@lockstep/engine-system/leases/read-leases';
import type { LeaseFact } from '@lockstep/engine-system/leases/facts.generated';
import { jobDeferredCodec, hostFacts } from '../../apply/facts.generated.ts';
import { jobRetryStoragePrefix, listDueJobs } from '@lockstep/storage/schedule-index';
import { leasesPerListOrRevokeBatchMax, requestDeadlineMs } from '../../limits.ts';
import type { Host } from '../../request/host.ts';
import { internalMountId, getSiblingMounts } from '@lockstep/storage/mounts';
import { type Scope, getCallScope } from '../../request/scope.ts';

const route = createRouteFactory<LeaseFact>();

/** Returns the routes that list irrevocable leases, count leases and resume external calls after a restore. */
export function leaseMaintenanceRoutes(host: Host): readonly Route<LeaseFact>[] {
  const type = textField({
    description: 'Set to irrevocable to include only leases whose revocation failed',
    default: '',
  });
  return [
    route({
      operation: 'read',
      path: 'leases',
      isNamespaced: true,
      summary: 'List the leases whose revocation failed, with their errors',
      needsSudo: true,
      fields: { type },
      handle: async (call) => ({
        reply: {
          data: {
            ...(await listIrrevocableLeases(host, getCallScope(call))),
            ...(host.areExternalCallsAllowed() ? {} : { paused: true }),
          },
        },
      }),
    }),
    route({
      operation: 'read',
      path: 'leases/count',
      isNamespaced: true,
      summary: 'Count the leases',
      fields: { type },
      handle: async (call, fields) => {
        const count =
          fields.type === 'irrevocable'
            ? (await listIrrevocableLeases(host, getCallScope(call))).lease_count
            : countLeases(host.state(getCallScope(call).mounts.lease));
        return { reply: { data: { lease_count: count, counts: {} } } };
      },
    }),
    route({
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
    }),
    resumeRoute(host),
  ];
}

function resumeRoute(host: Host): Route<LeaseFact> {
  return route({
    operation: 'write',
    path: 'leases/resume',
    summary: 'Resume changes to external systems after a restore or recovery, or preview the revocations with dry_run',
    needsSudo: true,
    fields: { dry_run: booleanField({ description: 'Only show what would happen', default: false }) },
    handle: async (call, fields) => {
      const due = await listDueJobs(host.state(internalMountId), {
        nowMs: call.now,
        from: '',
        limit: leasesPerListOrRevokeBatchMax,
      });
      const leases = due
        .filter(({ mount }) => mount === getSiblingMounts(mount).lease)
        .map(({ key }) => key.slice(leasePrefix.length));
      const isWaiting = !host.areExternalCallsAllowed();
      if (isWaiting && !fields.dry_run) {
        const { rollback, clusterId, factVersion } = host;
        const fact = hostFacts.encode({ type: 'externalCallsAllowed', restoredIndex: rollback.index, clusterId });
        const facts = [{ mount: internalMountId, factVersion, fact }];
        await host.recordFacts({ facts, expects: [] }, performance.now() + requestDeadlineMs);
      }
      return { reply: { data: { was_waiting: isWaiting, leases_due: leases, work_due: due.length } } };
    },
  });
}

/** Lists the namespace's leases whose revocation has failed. */
export async function listIrrevocableLeases(
  host: Host,
  scope: Scope,
): Promise<{ readonly lease_count: number; readonly leases: readonly JsonObject[] }> {
  const state = host.state(internalMountId);
  const keys = await state.keys({
    prefix: `${jobRetryStoragePrefix}${scope.mounts.lease}/`,
    limit: leasesPerListOrRevokeBatchMax,
  });
  const leases = keys.flatMap((key) => {
    const stored = state.get(key);
    if (stored === undefined) return [];
    const { key: leaseKey, cause, attempts, atMs, firstMs } = jobDeferredCodec.decode(stored);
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
  return { lease_count: leases.length, leases };
}
