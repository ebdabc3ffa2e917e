import { LockstepError } from '@lockstep/contract/errors';

/** Minimum automatic rotation interval, as in Vault. */
const autoRotateSecondsMin = 3_600;

export function validateAutoRotatePeriod(seconds: number): number {
  if (seconds !== 0 && seconds < autoRotateSecondsMin)
    throw new LockstepError('invalid-input', 'auto rotate period must be 0 to disable or at least an hour');
  return seconds;
}

export function rejectExternalKey(reference: string): void {
  if (reference !== '')
    throw new LockstepError('invalid-input', 'external_key_ref is not supported: keys are always stored in Lockstep');
}
