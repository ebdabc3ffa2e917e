// Limits of the x509 package and their rationale.

/**
 * Maximum names per certificate. The limit keeps the names under 70 KB, because a certificate must fit in one log
 * entry.
 */
export const namesPerCertificateMax = 256;
/** Maximum hostname length, excluding the trailing dot (RFC 1035 §2.3.4). */
export const hostnameLengthMax = 253;
/** Maximum length of an email address's local part (RFC 5321 §4.5.3.1.1). */
export const emailLocalPartLengthMax = 64;

/** Maximum size of a DER CSR. An ML-DSA-87 key and its signature leave 9 KB, which is enough for 100 names. */
export const csrBytesMax = 16_384;
/** Maximum length of a PEM CSR: `csrBytesMax` in base64, plus the description that `openssl req -text` adds. */
export const csrPemLengthMax = 65_536;
/** Maximum size of a DER certificate in a request, such as `revoke`. */
export const certificateBytesMax = 65_536;
export const certificatePemLengthMax = 96_000;
/** Maximum attributes in a CSR's subject. Enough for every known attribute type. */
export const subjectAttributesMax = 64;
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

/** Maximum number of presented intermediates considered during path building. */
export const intermediateCertificatesMax = 8;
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

/** Size of a serial number, the maximum in RFC 5280 §4.1.2.2. The top two bits are fixed, leaving 158 random bits. */
export const serialNumberBytes = 20;
/** Maximum length of a serial number in a request. 20 colon-separated bytes take 59 characters. */
export const serialNumberTextLengthMax = 128;

/** Maximum attempts to sample an EC private key. Each attempt fails with probability at most 2^-32. */
export const keyGenerationAttemptsMax = 128;

/** Maximum certificates per OCSP request. Clients usually query one, and a full chain also fits. */
export const ocspCertIdsMax = 16;
/** Maximum size of the OCSP nonce extension. Fits the longest nonce of RFC 8954 (32 bytes) and RFC 9654 (128 bytes). */
export const ocspNonceBytesMax = 160;
/** Maximum size of an OCSP request. Fits `ocspCertIdsMax` certificates; typical requests have a few hundred bytes. */
export const ocspRequestBytesMax = 4096;
/** Iterations for deriving the PKCS #12 MAC key. This is OpenSSL's default and takes about a millisecond. */
export const pkcs12MacIterations = 2048;
/** Maximum public exponent of an RSA key. A larger exponent would slow down signature verification. */
export const rsaExponentMax: number = 2 ** 32 - 1;

/** Maximum size of a DER key. The largest supported one, an expanded ML-DSA-87 private key, has about 5,000 bytes. */
export const derKeyBytesMax = 8192;
/**
 * Maximum PEM blocks in one field. Mozilla's root store has about 150, and OpenSSL parses each in under a millisecond.
 */
export const pemBlocksMax = 320;
/**
 * Maximum PEM blocks in a TLS client's certificate chain or key. The limit is low because these blocks are parsed in
 * the same step as the CA bundle, which alone can take 100 ms.
 */
export const clientChainPemBlocksMax = 16;
/** Maximum length of the PEM CA bundle for an outbound connection: more than twice that of Mozilla's root store. */
export const caBundleLengthMax: number = 512 * 1024;
/**
 * Maximum self-signatures in an OpenPGP key. Limits the time spent verifying them. A key needs one per user ID and one
 * per subkey.
 */
export const pgpSelfSignaturesMax = 32;
/** Maximum self-signatures in an Ed448 OpenPGP key. OpenPGP.js verifies these in JavaScript, about ten times slower. */
export const pgpEd448SelfSignaturesMax = 4;
/** Maximum packets in an OpenPGP key, including third-party certifications, which are parsed but not verified. */
export const pgpPacketsMax = 512;
/** Maximum size of an OpenPGP key or signature packet. An RSA-8192 subkey binding has about 2,200 bytes. */
export const pgpPacketBytesMax = 4096;
/** Time after its last recorded report at which a reporter of a trust bundle is forgotten. */
export const bundleReportLifetimeMs: number = 24 * 3_600_000;
/** Maximum reporters of a mount: one for each service account on each node of a large Kubernetes cluster. */
export const bundleReportsPerMountMax = 20_000;
/**
 * Maximum reporters of one entity or token, so that it cannot keep others out.
 * The agents of a fleet often share an entity.
 */
export const bundleReportsPerCallerMax = 5_000;
/** Maximum length of a reporter's name, which is that of a DNS name. */
export const reporterNameLengthMax = 253;
/** Maximum number of late reporters that a rotation's status names. */
export const lateReportersListedMax = 100;

/**
 * Maximum time for which the key of an expired CA is kept. It covers clock errors that the stable time does not detect.
 */
export const expiredCaRetentionMsMax: number = 24 * 3600_000;
/**
 * Maximum number of expired CAs that a mount keeps. Short-lived CAs would otherwise fill it while the stable time is
 * behind.
 */
export const expiredCasMax = 32;
/**
 * Time after a rewind for which a CA that is dated in the future is kept, because the rewind may have been the error.
 */
export const misdatedCaRetentionMs: number = 7 * 24 * 3600_000;
/** Interval at which a pending deletion checks whether the stable time has caught up. */
export const stableTimeCheckIntervalMs = 3600_000;
