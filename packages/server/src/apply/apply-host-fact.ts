import { MountId } from '@lockstep/contract/ids';
import { mountOf } from '@lockstep/engine-system/mount-table';
import { disabledKey } from '@lockstep/engine-system/keys';
import { jobDeferredCodec, type HostFact } from './facts.generated.ts';
import { outsideCallsKey } from './outside-calls.ts';
import { deferredKey, setWake, wakesAt } from '@lockstep/storage/wakes';
import { forgetOutcome } from './idempotency.ts';
import { hostMount, rootMounts } from '@lockstep/storage/mounts';
import type { EntryWriter } from '@lockstep/storage/state-db';

/**
 * Applies a host fact. Unlike engine facts, a host fact may modify other mounts, for example to delete a disabled
 * mount's keys.
 */
export function applyHostFact(writer: EntryWriter, fact: HostFact): undefined {
  switch (fact.type) {
    case 'idempotencyRecordsExpired':
      for (const dueKey of fact.dueKeys) forgetOutcome(writer, dueKey);
      return undefined;
    case 'keysDropped': {
      // Mount ids are never reused, so a mount that still exists was never disabled.
      if (mountOf(writer.mount(rootMounts.system), fact.mount) !== undefined) return undefined;
      const mount = writer.mount(MountId(fact.mount));
      for (const key of fact.keys) mount.delete(key);
      return undefined;
    }
    case 'mountPurged':
      writer.mount(rootMounts.system).delete(disabledKey(fact.mount));
      return undefined;
    case 'jobCompleted': {
      const host = writer.mount(hostMount);
      // Keep the new due time if the job was rescheduled in the meantime.
      if (wakesAt(host, fact) === fact.atMs) setWake(host, fact, undefined);
      host.delete(deferredKey(fact));
      return undefined;
    }
    case 'jobDeferred': {
      const host = writer.mount(hostMount);
      // The job was completed or canceled in the meantime.
      if (wakesAt(host, fact) === undefined) return undefined;
      setWake(host, fact, fact.atMs);
      host.put(deferredKey(fact), jobDeferredCodec.encode(fact));
      return undefined;
    }
    case 'eventsPublished':
      // `NodeStateMachine` stores all events of an entry together.
      return undefined;
    case 'externalCallsAllowed':
      writer.mount(hostMount).put(outsideCallsKey, Buffer.from(`${fact.clusterId}/${fact.restoredIndex}`));
      return undefined;
    default:
      return fact satisfies never;
  }
}
