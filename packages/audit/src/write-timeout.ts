import { durationField, type FieldSpec } from '@lockstep/contract/fields';
import { fieldError } from '@lockstep/contract/errors';
import { deviceWriteTimeoutSecondsMax } from './limits.ts';

/** Vault's default for `write_timeout`. */
const deviceWriteTimeoutSecondsDefault = 2;

const seconds = durationField({
  description: 'Timeout for a write to the device',
  default: deviceWriteTimeoutSecondsDefault,
});

export const writeTimeoutField: FieldSpec<number> = {
  ...seconds,
  parse: (name, raw) => {
    const value = seconds.parse(name, raw);
    if (value < 1 || value > deviceWriteTimeoutSecondsMax)
      throw fieldError(name, `must be from 1s to ${deviceWriteTimeoutSecondsMax}s`);
    return value;
  },
};
