import { MountId } from '@lockstep/contract/ids';
import { findMountById } from '@lockstep/engine-system/mount-table';
import { disabledMountKey } from '@lockstep/engine-system/keys';
import { jobDeferredCodec, type HostFact } from './facts.generated.ts';
import { externalCallsKey } from './external-calls.ts';
import { deferredJobKey, setDueTime, getDueTime } from '@lockstep/storage/schedule-index';
import { deleteIdempotencyRecord } from './idempotency.ts';
import { hostMount, rootMounts } from '@lockstep/storage/mounts';
import type { EntryWriter } from '@lockstep/storage/state-db';

/**
 * Applies a fact recorded by the server itself instead of an engine. Such a fact may modify any mount, for example to
 * delete a disabled mount's storage keys.
 */
export function applyHostFact(writer: EntryWriter, fact: HostFact): undefined {
  switch (fact.type) {
    case 'idempotencyRecordsExpired':
      for (const dueKey of fact.dueKeys) deleteIdempotencyRecord(writer, dueKey);
      return undefined;
    case 'keysDropped': {
      // Mount ids are never reused, so a mount that still exists was never disabled.
      if (findMountById(writer.mount(rootMounts.system), fact.mount) !== undefined) return undefined;
      const mount = writer.mount(MountId(fact.mount));
      for (const key of fact.keys) mount.delete(key);
      return undefined;
    }
    case 'mountPurged':
      writer.mount(rootMounts.system).delete(disabledMountKey(fact.mount));
      return undefined;
    case 'jobCompleted': {
      const host = writer.mount(hostMount);
      // Unschedule the completed job, unless it was rescheduled to another time while it ran.
      if (getDueTime(host, fact) === fact.atMs) setDueTime(host, fact, undefined);
      host.delete(deferredJobKey(fact));
      return undefined;
    }
    case 'jobDeferred': {
      const host = writer.mount(hostMount);
      // The job was completed or canceled in the meantime.
      if (getDueTime(host, fact) === undefined) return undefined;
      setDueTime(host, fact, fact.atMs);
      host.put(deferredJobKey(fact), jobDeferredCodec.encode(fact));
      return undefined;
    }
    case 'eventsPublished':
      // `NodeStateMachine` stores all events of an entry together.
      return undefined;
    case 'externalCallsAllowed':
      writer.mount(hostMount).put(externalCallsKey, Buffer.from(`${fact.clusterId}/${fact.restoredIndex}`));
      return undefined;
    default:
      return fact satisfies never;
  }
}
