/** Random bytes in a generated role ID or secret ID: 128 bits, as in Vault. */
export const generatedIdBytes = 16;
/** Maximum length of a custom ID, enough for a 4096-bit key in hex. */
export const roleOrSecretIdLengthMax = 1024;
/** Maximum use limit of a secret ID, as in Vault. */
export const secretIdUsesMax: number = 2 ** 31 - 1;
/** Maximum length of a metadata key, in characters. */
export const metadataKeyLengthMax = 128;
