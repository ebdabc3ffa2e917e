const KiB = 1024;

/** Maximum length of a role or issuer name, in characters. */
export const roleOrIssuerNameLengthMax = 128;
/** Maximum length of a public key in OpenSSH format. Fits a 16,384-bit RSA key and a comment. */
export const publicKeyLengthMax: number = 8 * KiB;
/** Maximum length of a comma-separated list of users, domains or options. */
export const commaSeparatedListLengthMax: number = 16 * KiB;
/** Minimum and maximum RSA key sizes, following Vault and OpenSSH. */
export const rsaBitsMin = 2_048;
export const rsaBitsMax = 16_384;
/**
 * Maximum roles in a listing or IP lookup. Larger results are rejected, because a truncated list would look complete.
 */
export const rolesListedMax = 10_000;
