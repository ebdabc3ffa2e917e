import { durationField, type FieldSpec } from '@lockstep/contract/fields';
import { fieldError } from '@lockstep/contract/errors';
import { writeTimeoutSeconds, writeTimeoutSecondsMax } from './limits.ts';

const seconds = durationField({
  description: 'Timeout for a write to the device',
  default: writeTimeoutSeconds,
});

export const writeTimeoutField: FieldSpec<number> = {
  ...seconds,
  parse: (name, raw) => {
    const value = seconds.parse(name, raw);
    if (value < 1 || value > writeTimeoutSecondsMax)
      throw fieldError(name, `must be from 1s to ${writeTimeoutSecondsMax}s`);
    return value;
  },
};
