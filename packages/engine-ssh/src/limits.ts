const KiB = 1024;

/** Maximum length of a role or issuer name, in characters. */
export const roleOrIssuerNameLengthMax = 128;
/** Maximum issuers per mount. The limit is low because every signing request reads the whole issuer list. */
export const issuersPerMountMax = 32;
/** Maximum length of a public key in OpenSSH format. Fits a 16,384-bit RSA key and a comment. */
export const publicKeyLengthMax: number = 8 * KiB;
/** Maximum length of an imported private key, in characters. */
export const privateKeyLengthMax: number = 32 * KiB;
/** Maximum length of a comma-separated list of users, domains or options. */
export const commaSeparatedListLengthMax: number = 16 * KiB;
/** Maximum principals per certificate. Matches OpenSSH's limit. */
export const principalsPerCertificateMax = 256;
/** Maximum critical options or extensions per certificate. */
export const certificateOptionsMax = 64;
/** Minimum and maximum RSA key sizes, following Vault and OpenSSH. */
export const rsaBitsMin = 2_048;
export const rsaBitsMax = 16_384;
/** Largest RSA key that signs in the worker pool for short tasks. Larger keys take tens of milliseconds. */
export const rsaBitsForShortTaskMax = 4_096;
/** Maximum CIDR blocks in one list of a role. */
export const roleCidrBlocksMax = 1_000;
/**
 * Maximum roles in a listing or IP lookup. Larger results are rejected, because a truncated list would look complete.
 */
export const rolesListedMax = 10_000;
