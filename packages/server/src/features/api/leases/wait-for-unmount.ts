import { setTimeout } from 'node:timers/promises';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { MountRecord } from '@lockstep/engine-system/facts.generated';
import { countLeases } from '@lockstep/engine-system/leases/read-leases';
import { findMountById } from '@lockstep/engine-system/mount-table';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import { areRequestedCallsAllowed, createExternalCallsPausedError } from '../../../apply/external-calls.ts';
import { sweepMountBeingDisabled } from '../cleanup/sweep-dependents.ts';
import { requestDeadlineMs, unmountWaitMs } from '../../../limits.ts';
import type { LogWriter, StateReader } from '../../../request/runtime-interfaces.ts';

/** Polling interval while an unmount waits for lease revocation. */
const unmountPollIntervalMs = 100;

/**
 * Revokes the tokens and leases of a mount that is being disabled, and waits until the mount is removed.
 *
 * @throws {LockstepError} `outcome-unknown` if credentials remain after the timeout. The leader continues in the
 * background.
 */
export async function waitForUnmount(
  runtime: LogWriter,
  { signal }: Pick<Call, 'signal'>,
  mount: Pick<MountRecord, 'id' | 'path'>,
): Promise<void> {
  const deadline = performance.now() + unmountWaitMs;
  for (let after = ''; ;) {
    await runtime.confirmRead(performance.now() + requestDeadlineMs);
    if (findMountById(runtime.state(getSiblingMounts(mount.id).system), mount.id) === undefined) return;
    const { facts, next } = await sweepMountBeingDisabled(runtime, mount, after);
    after = next;
    await runtime.recordFacts({ facts, expects: [] }, performance.now() + requestDeadlineMs);
    if (facts.length > 0) continue;
    if (performance.now() > deadline || signal.aborted || !areRequestedCallsAllowed(runtime))
      throw unmountPendingError(runtime, mount);
    await setTimeout(unmountPollIntervalMs);
  }
}

function unmountPendingError(runtime: StateReader, { id, path }: Pick<MountRecord, 'id' | 'path'>): LockstepError {
  const remaining = countLeases(runtime.state(getSiblingMounts(id).lease), id);
  const hint = areRequestedCallsAllowed(runtime)
    ? 'disable the mount again to keep waiting; `lockstep lease stuck` lists failed revocations'
    : createExternalCallsPausedError().message;
  return new LockstepError(
    'outcome-unknown',
    `"${path}" is closed and will be removed once its leases are revoked: ${remaining} leases are left`,
    { hint },
  );
}
