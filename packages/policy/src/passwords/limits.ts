/** Minimum password length, as in Vault. Shorter passwords are trivial to guess. */
export const passwordLengthMin = 4;
/** Maximum password length, as in Vault. Some databases reject longer passwords. */
export const passwordLengthMax = 100;
/** Maximum number of characters in a charset. */
export const charsetLengthMax = 1_000;
