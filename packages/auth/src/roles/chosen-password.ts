import { fieldError } from '@lockstep/contract/errors';

/** Minimum length of a password that its user chooses (NIST SP 800-63B-3, section 5.1.1.1). */
const passwordLengthMin = 8;

/** Throws `invalid-input` for `field` if a password that its user has chosen is too short. */
export function validateChosenPassword(field: string, password: string): void {
  if (password.length < passwordLengthMin)
    throw fieldError(field, `must have at least ${passwordLengthMin} characters`);
}
