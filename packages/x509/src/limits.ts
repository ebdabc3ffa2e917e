// Limits of the x509 package and their rationale.

/**
 * Maximum names per certificate. The limit keeps the names under 70 KB, because a certificate must fit in one log
 * entry.
 */
export const namesPerCertificateMax = 256;
/** Maximum hostname length, excluding the trailing dot (RFC 1035 §2.3.4). */
export const hostnameLengthMax = 253;

/** Maximum size of a DER CSR. An ML-DSA-87 key and its signature leave 9 KB, which is enough for 100 names. */
export const csrBytesMax = 16_384;
/** Maximum length of a PEM CSR: `csrBytesMax` in base64, plus the description that `openssl req -text` adds. */
export const csrPemLengthMax = 65_536;
/** Maximum size of a DER certificate in a request, such as `revoke`. */
export const certificateBytesMax = 65_536;
export const certificatePemLengthMax = 96_000;
/**
 * Maximum characters in a subject attribute, enough for any hostname. Vault does not enforce the smaller bounds of RFC
 * 5280, appendix A.1, and existing roles exceed them.
 */
export const subjectValueLengthMax = 256;

/**
 * Minimum RSA key size (NIST SP 800-131A). The maximum size, defined next, keeps RSA operations from blocking the event
 * loop.
 */
export const rsaBitsMin = 2048;
export const rsaBitsMax = 8192;

/**
 * Maximum cost of validating one leaf's certification paths, counted in name or policy comparisons. Enough to check 256
 * names against 500 name constraints.
 */
export const pathValidationCostMax = 200_000;
/**
 * Amount that one signature verification counts toward `pathValidationCostMax`. This allows 40 verifications per leaf
 * certificate.
 */
export const pathValidationCostPerSignature = 5_000;

/** Maximum length of a serial number in a request. 20 colon-separated bytes take 59 characters. */
export const serialNumberTextLengthMax = 128;

/** Maximum certificates per OCSP request. Clients usually query one, and a full chain also fits. */
export const ocspCertIdsMax = 16;
/** Maximum size of an OCSP request. Fits `ocspCertIdsMax` certificates; typical requests have a few hundred bytes. */
export const ocspRequestBytesMax = 4096;

/** Maximum length of the PEM CA bundle for an outbound connection: more than twice that of Mozilla's root store. */
export const caBundleLengthMax: number = 512 * 1024;
