import { setTimeout } from 'node:timers/promises';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { MountRecord } from '@lockstep/engine-system/facts.generated';
import { countLeases } from '@lockstep/engine-system/leases/read-leases';
import { findMountById } from '@lockstep/engine-system/mount-table';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import { areRequestedCallsAllowed, createExternalCallsPausedError } from '../../apply/external-calls.ts';
import { sweepMountBeingDisabled } from '../cleanup/sweep-dependents.ts';
import { requestDeadlineMs, unmountPollIntervalMs, unmountWaitMs } from '../../limits.ts';
import type { LogWriter, StateReader } from '../../request/host-interfaces.ts';

/**
 * Revokes the tokens and leases of a mount that is being disabled, and waits until the mount is removed.
 *
 * @throws {LockstepError} `outcome-unknown` if credentials remain after the timeout. The leader continues in the
 * background.
 */
export async function waitForUnmount(
  host: LogWriter,
  { signal }: Pick<Call, 'signal'>,
  mount: Pick<MountRecord, 'id' | 'path'>,
): Promise<void> {
  const deadline = performance.now() + unmountWaitMs;
  for (let after = ''; ; ) {
    await host.confirmRead(performance.now() + requestDeadlineMs);
    if (findMountById(host.state(getSiblingMounts(mount.id).system), mount.id) === undefined) return;
    const { facts, next } = await sweepMountBeingDisabled(host, mount, after);
    after = next;
    await host.recordFacts({ facts, expects: [] }, performance.now() + requestDeadlineMs);
    if (facts.length > 0) continue;
    if (performance.now() > deadline || signal.aborted || !areRequestedCallsAllowed(host))
      throw unmountPendingError(host, mount);
    await setTimeout(unmountPollIntervalMs);
  }
}

function unmountPendingError(host: StateReader, { id, path }: Pick<MountRecord, 'id' | 'path'>): LockstepError {
  const remaining = countLeases(host.state(getSiblingMounts(id).lease), id);
  const hint = areRequestedCallsAllowed(host)
    ? 'disable the mount again to keep waiting; `lockstep lease stuck` lists failed revocations'
    : createExternalCallsPausedError().message;
  return new LockstepError(
    'outcome-unknown',
    `"${path}" is closed and will be removed once its leases are revoked: ${remaining} leases are left`,
    { hint },
  );
}
