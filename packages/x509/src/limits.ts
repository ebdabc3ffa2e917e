// Every bound of this package, with its reason.

/** Names in one certificate. Public CAs stop at 100; the certificate is one log entry, and 256 names of full length stay under 70 KB. */
export const namesMax = 256;
/** RFC 1035 §2.3.4, without the root's dot. */
export const hostnameLengthMax = 253;
/** RFC 5321 §4.5.3.1.1, the part before the @. */
export const mailboxLengthMax = 64;

/** A certificate request in DER: an RSA-8192 key, its signature and a hundred names fit twice. */
export const csrBytesMax = 16_384;
/** The same as PEM: base64 with line ends and the two borders. */
export const csrTextMax = 24_576;
/** A certificate in DER, as given to `revoke`. */
export const certificateBytesMax = 65_536;
export const certificateTextMax = 96_000;
/** Attributes in a request's subject: every known kind fits; linear work is all that a longer one would buy. */
export const subjectAttributesMax = 64;

/** RSA below 2048 bits is broken by NIST SP 800-131A; above 8192 a verification takes milliseconds of the loop. */
export const rsaBitsMin = 2048;
export const rsaBitsMax = 8192;

/** Presented intermediates that path building considers. */
export const intermediatesMax = 8;
/** Total work of building one leaf's paths, in comparisons of names or policies. It allows `namesMax` names under 500 constraints. */
export const pathWorkMax = 200_000;
/** The cost of one signature in that unit: at most 40 are verified, and the slowest (P-521) takes a few milliseconds. */
export const signatureWork = 5_000;

/** Random bytes in a serial: RFC 5280 §4.1.2.2 allows 20; the top two bits are fixed, so 158 are random. */
export const serialBytes = 20;
/** A serial as callers write it: 20 bytes with colons are 59 characters. */
export const serialTextMax = 128;

/** Draws of a private key before giving up: one draw fails with probability 2^-32 at most (half, for P-521, after masking: none in practice). */
export const keyDrawsMax = 128;

/** Certificates that one OCSP request asks about: clients ask about one; a chain has fewer than these. */
export const ocspQuestionsMax = 16;
/** The extension with a nonce of 32 bytes, the longest of RFC 8954, or of 128 as RFC 9654 has it. */
export const ocspNonceMax = 160;
/** A request for that many certificates; clients' have some hundred bytes. */
export const ocspRequestBytesMax = 4096;
/** OpenSSL's default: it takes a millisecond. Who keeps the file keeps its password elsewhere. */
export const macIterations = 2048;
/** The largest public exponent of an imported RSA key (as in certificates). A long exponent makes every verification slow. */
export const rsaExponentMax: number = 2 ** 32 - 1;

/** A key in DER. The largest supported one, an expanded ML-DSA-87 private key, has about 5,000 bytes. */
export const keyBytesMax = 8192;
/** Blocks in one PEM field. Mozilla's root store has about 150, and OpenSSL parses each in less than a millisecond. */
export const pemBlocksMax = 200;
/** Self-signatures in one OpenPGP key, each of which may be verified. A key needs one for each user ID and subkey. */
export const pgpSelfSignaturesMax = 32;
/** The same for Ed448, which OpenPGP.js verifies in JavaScript, about ten times slower. */
export const pgpEd448SelfSignaturesMax = 4;
/** Packets in one OpenPGP key, including third-party certifications, which are parsed but not verified. */
export const pgpPacketsMax = 512;
/** A key or signature packet. An RSA-8192 subkey binding with its embedded signature has about 2,200 bytes. */
export const pgpPacketBytesMax = 4096;
