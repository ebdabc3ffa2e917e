import { fieldError } from '@lockstep/contract/errors';
import { totpPeriodSecondsMax } from '@lockstep/otp/limits';
import type { TotpParameters } from '@lockstep/otp/totp';

export const totpAlgorithms: readonly string[] = ['SHA1', 'SHA256', 'SHA512'];

/** Checks the rules for `digits` and `period` that their field declarations cannot express. */
export function validateTotpParameters(input: {
  readonly algorithm: string;
  readonly digits: number;
  readonly period: number;
  readonly skew: number;
}): Omit<TotpParameters, 'secret'> {
  const { algorithm, digits, period: periodSeconds, skew } = input;
  if (digits !== 6 && digits !== 8) throw fieldError('digits', 'can only be 6 or 8');
  if (periodSeconds < 1 || periodSeconds > totpPeriodSecondsMax)
    throw fieldError('period', `must be from 1s to ${totpPeriodSecondsMax}s`);
  return { algorithm, digits, periodSeconds, skew };
}
