import { leasePrefix } from '@lockstep/engine-system/leases/keys';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { getMountNamespace } from '@lockstep/contract/ids';
import { getSiblingMounts, internalMountId } from '@lockstep/storage/mounts';
import { jobRunTimeStoragePrefix } from '@lockstep/storage/schedule-index';
import { filterYielding } from '@lockstep/contract/work-budget';
import { getScanState } from '../../../background/credential-scans.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import { findScope, type Scope } from '../../../request/scope.ts';
import { buildLeaseRevocation, recordRevocations, type SourceRuntime } from './revocations.ts';

/** Maximum leases and namespaces that one round of the continuous check reads. */
const leasesPerSweepMax = 256;

interface LeaseName {
  readonly scope: Scope;
  readonly id: string;
}

/**
 * Returns a task that checks all leases in turn. It finds the ends that mark no namespace and revoke no stored token:
 * that of a batch token, and the loss of a path through a policy, a group or a parent.
 */
export function createLeaseSweep(runtime: SourceRuntime): () => Promise<void> {
  let from = jobRunTimeStoragePrefix;
  const read = ({ scope, id }: LeaseName) => readLease(getScanState(runtime, scope.mounts.lease), id);
  return async () => {
    // Each lease has a scheduled job. Their index avoids a visit to each namespace.
    const range = { prefix: jobRunTimeStoragePrefix, from, limit: leasesPerSweepMax };
    const keys = await runtime.state(internalMountId).keys(range);
    from = keys.length < range.limit ? jobRunTimeStoragePrefix : `${keys.at(-1)}\0`;
    const names = keys.flatMap((key) => findLeaseName(runtime, key.slice(jobRunTimeStoragePrefix.length)) ?? []);
    const build = (name: LeaseName, nowMs: number) => {
      const lease = read(name);
      return lease && buildLeaseRevocation(runtime, { lease, scope: name.scope }, nowMs);
    };
    // Only a lease that appears to have ended is worth a round to the quorum.
    const ended = await filterYielding(names, (name) => build(name, 0) !== undefined);
    if (ended.length === 0) return;
    const nowMs = await runtime.confirmRead(performance.now() + requestDeadlineMs);
    const due = ended.map((name) => () => build(name, nowMs));
    // The next pass finds those that fail.
    if (due.length > 0) await recordRevocations(runtime, due);
  };
}

/** Returns undefined if a job, given as `MOUNT/KEY`, is not that of a lease. */
function findLeaseName(runtime: SourceRuntime, job: string): LeaseName | undefined {
  const mount = job.slice(0, job.indexOf('/'));
  const prefix = `${getSiblingMounts(mount).lease}/${leasePrefix}`;
  const scope = job.startsWith(prefix) ? findScope(runtime, getMountNamespace(mount)) : undefined;
  return scope && { scope, id: job.slice(prefix.length) };
}
