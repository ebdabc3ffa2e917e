import { LockstepError } from '@lockstep/contract/errors';
import { untilAborted } from '@lockstep/contract/until-aborted';

/** Waits for a plugin no longer than `signal` allows; rejects with `unavailable` then. */
export async function within<T>(signal: AbortSignal, name: string, work: Promise<T>): Promise<T> {
  return await untilAborted(work, signal).catch((error: unknown) => {
    throw signal.aborted ? unavailable(name, 'did not answer in time') : error;
  });
}

export function unavailable(name: string, why: string): LockstepError {
  return new LockstepError('unavailable', `the plugin "${name}" ${why}`);
}
