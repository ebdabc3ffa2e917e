import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { requireFactVersion } from '@lockstep/contract/fact-version';
import type { KeyType } from './key-types.ts';
import { autoRotateSecondsMin } from './limits.ts';

export function validateAutoRotatePeriod(seconds: number): number {
  if (seconds !== 0 && seconds < autoRotateSecondsMin)
    throw new LockstepError('invalid-input', 'auto rotate period must be 0 to disable or at least an hour');
  return seconds;
}

export function requireKeyTypeEnabled(call: Call, type: KeyType): void {
  if (type.since !== undefined) requireFactVersion(call, type.since, `key type ${type.name}`);
}

export function rejectExternalKey(reference: string): void {
  if (reference !== '')
    throw new LockstepError('invalid-input', 'external_key_ref is not supported: keys are always stored in Lockstep');
}
