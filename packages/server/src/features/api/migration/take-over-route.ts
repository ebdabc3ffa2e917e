import { type Call, createRouteFactory, type Reply, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, listField, refuseNulls } from '@lockstep/contract/fields';
import { MountId, rootNamespace } from '@lockstep/contract/ids';
import { ReadSet } from '@lockstep/contract/read-set';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { awaitsTakeOverOption, stagedPrefix } from '@lockstep/contract/take-over';
import { type MountRecord, type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { forwardingFacts } from '@lockstep/engine-system/forwarding/facts.generated';
import { isMountForwarded } from '@lockstep/engine-system/forwarding/records';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { readUsage } from '@lockstep/engine-system/namespaces/usage';
import { clusterMounts } from '@lockstep/storage/mounts';
import { createExternalCallsPausedError } from '../../../apply/external-calls.ts';
import type { FactRecord } from '../../../apply/transaction.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import { expectWithinQuotas } from '../../../request/quotas/namespace-quotas.ts';
import { getCallScope, listEnclosingTenants } from '../../../request/scope.ts';
import { getScanState } from '../../../background/credential-scans.ts';
import { stagedEntriesPerRequestMax, takeOverBatchBytesMax } from './limits.ts';
import { buildSwitchFacts, isAwaitingTakeOver } from './mount-state.ts';
import { convertEntry, encodeEntryFact } from './staged-entries.ts';

/** Waits until the plugins of these mounts run, or throws. */
export type InstanceWaiter = (ids: readonly MountId[]) => Promise<Reply>;

/** Returns the route that starts imported plugin and AWS mounts. It cannot check that the source Vault has stopped. */
export function createTakeOverRoute(runtime: LogWriter, awaitInstances: InstanceWaiter): Route<SystemFact> {
  return createRouteFactory<SystemFact>().reviewed({
    operation: 'write',
    path: 'import/take-over',
    summary:
      'Start imported plugin and AWS mounts with their leases; call it only when the source Vault no longer runs them',
    needsSudo: true,
    fields: refuseNulls({
      mounts: listField({ description: 'Paths of the mounts; all that await it if omitted' }),
      dry_run: booleanField({
        description: 'Check the quotas of leases and that external calls are allowed, and start nothing',
        default: false,
      }),
    }),
    handle: async (call, fields) => {
      const table = readMountTable(runtime.state(getCallScope(call).mounts.system));
      const find = (path: string): MountRecord => {
        const mount = table.byPath.get(`${path.replace(/\/$/, '')}/`);
        if (mount === undefined) throw fieldError('mounts', `names "${path}", which does not exist`);
        return mount;
      };
      const mounts = (fields.mounts?.map(find) ?? table.mounts).filter(isAwaitingTakeOver);
      if (mounts.length > 0 && !runtime.areExternalCallsAllowed()) throw createExternalCallsPausedError();
      const data = { mounts: mounts.map(({ path }) => path) };
      if (fields.dry_run) {
        await requireRoomForLeases(runtime, call, mounts);
        return { reply: { data } };
      }
      for (const { id } of mounts)
        while (!(await recordBatch(runtime, call, MountId(id)))) call.signal.throwIfAborted();
      const reply = await awaitInstances(mounts.map(({ id }) => MountId(id)));
      return { reply: { ...reply, data } };
    },
  });
}

async function requireRoomForLeases(runtime: LogWriter, call: Call, mounts: readonly MountRecord[]): Promise<void> {
  let count = 0;
  for (const { id } of mounts)
    for await (const _ of scanKeys(getScanState(runtime, MountId(id)), `${stagedPrefix}leases/`)) count++;
  const state = getScanState(runtime, clusterMounts.namespace);
  for (const id of count === 0 ? [] : listEnclosingTenants(getCallScope(call))) {
    const { path, quota } = readNamespace(state, id) ?? {};
    if (quota !== undefined && quota.leases > 0 && readUsage(state, id).leases + count > quota.leases)
      throw new LockstepError(
        'failed-precondition',
        `${count} more leases would exceed the quota max_leases (${quota.leases}) of namespace "${path}"; raise it first`,
      );
  }
}

/** Activates some of a mount's staged entries. With the last ones, it starts the mount and returns true. */
async function recordBatch(runtime: LogWriter, call: Call, id: MountId): Promise<boolean> {
  const reads = new ReadSet();
  const keys = await runtime.state(id).keys({ prefix: stagedPrefix, limit: stagedEntriesPerRequestMax + 1 });
  const { facts, isLast } = runtime.trackReads(reads, () => buildBatch(runtime, call, id, keys));
  // The staged entries already count against the storage quota.
  const expects = reads.take(expectWithinQuotas(getCallScope(call), { limitsStorage: false }));
  await runtime.recordFacts({ facts, expects }, performance.now() + requestDeadlineMs);
  return isLast;
}

function buildBatch(
  runtime: LogWriter,
  call: Call,
  id: MountId,
  keys: readonly string[],
): { readonly facts: readonly FactRecord[]; readonly isLast: boolean } {
  const { mounts } = getCallScope(call);
  const mount = readMountTable(runtime.state(mounts.system)).byId.get(id);
  if (mount === undefined || mount.isClosing || !isAwaitingTakeOver(mount)) return { facts: [], isLast: true };
  const facts: FactRecord[] = [];
  const add = (to: MountId, fact: Uint8Array): number =>
    facts.push({ mount: to, factVersion: runtime.factVersion, fact });
  let bytes = 0;
  for (const [index, stateKey] of keys.entries()) {
    if (index === stagedEntriesPerRequestMax || bytes > takeOverBatchBytesMax) return { facts, isLast: false };
    const key = stateKey.slice(stagedPrefix.length);
    const value = runtime.state(id).get(stateKey);
    if (value === undefined) continue;
    bytes += 3 * key.length + value.length;
    const converted = convertEntry(call, mount, key, value);
    if ('fact' in converted) add(id, converted.fact);
    else if (readLease(runtime.state(mounts.lease), converted.lease.id) === undefined)
      add(mounts.lease, leaseFacts.encode({ type: 'leaseCreated', ...converted.lease }));
    add(id, encodeEntryFact(mount, key, undefined));
  }
  const { path } = mount;
  const options = mount.options.filter(({ key }) => key !== awaitsTakeOverOption);
  add(mounts.system, systemFacts.encode({ ...mount, type: 'mountTuned', options }));
  const state = runtime.state(clusterMounts.forwarding);
  if (call.namespace.id === rootNamespace && isMountForwarded(state, path)) {
    const switched = buildSwitchFacts(runtime, { state }, [path]);
    for (const fact of [{ type: 'mountMoved', path } as const, ...switched])
      add(clusterMounts.forwarding, forwardingFacts.encode(fact));
  } else
    add(
      mounts.system,
      systemFacts.encode({ type: 'importRecorded', path, state: 'switched', source: '', localName: '' }),
    );
  return { facts, isLast: true };
}
