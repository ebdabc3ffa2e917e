/** Maximum length of a key name, issuer or account name. */
export const totpNameLengthMax = 128;
/** Maximum size of a generated key, equal to the largest HMAC block size. HMAC would hash a longer key first. */
export const totpSecretBytesMax = 128;
/** Maximum validity period of a TOTP code. A longer one would defeat the purpose of a one-time password. */
export const totpPeriodSecondsMax = 3_600;
/** Maximum width and height of a QR code image, enough for a large screen. */
export const barcodePixelsMax = 1_000;
/** Maximum duration of a lockout. It limits an attacker to 24 guesses a day. */
export const lockoutMsMax = 3_600_000;
/** Number of periods for which used codes are retained. Older codes are invalid even with the maximum skew. */
export const retainedPeriods = 3;
