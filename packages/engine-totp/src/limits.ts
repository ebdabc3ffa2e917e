/** Characters of a key's name, and of what an authenticator shows beside the code. */
export const nameLengthMax = 128;
/** Characters of a URL with a key in it. */
export const urlLengthMax = 2_048;
/** Bytes of a key that is made: more than any hash takes as it is. */
export const keyBytesMax = 128;
/** Seconds that a code may live: longer is no one-time password. */
export const periodSecondsMax = 3_600;
/** Pixels of a barcode's side: a large screen. */
export const barcodePixelsMax = 1_000;
/** Keys of one list. More are refused, since a list that was cut would look like a whole one. */
export const listedMax = 20_000;
/** Consecutive wrong codes that lock a key. Vault's login MFA allows as many. */
export const failuresMax = 5;
/** Duration of the first lockout: one default period. Each further wrong code doubles it. */
export const lockoutMsFirst = 30_000;
/** Longest lockout. It leaves an attacker 24 guesses a day. */
export const lockoutMsMax = 3_600_000;
