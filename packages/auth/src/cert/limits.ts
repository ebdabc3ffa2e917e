/** Characters of the certificates that one role trusts: some dozens. */
export const certificateLengthMax: number = 64 * 1024;
/** Roles that a login without a name looks through: each costs a signature to check. */
export const rolesTriedMax = 256;
/** Names that one role allows, of each kind. */
export const namesMax = 256;
/** Revocation lists of one mount: each is looked into at every login. */
export const crlsMax = 64;
/** Bytes of one: some ten thousand revoked certificates, and well below what an entry of the log may have. */
export const crlBytesMax: number = 512 * 1024;
/** Between two fetches of a list that is published: a minute where it is overdue, a day where it is good for longer. */
export const crlRefreshMsMin = 60_000;
export const crlRefreshMsMax = 86_400_000;
/** For an answer of a responder or a publisher. Who waits longer holds a login that its client has given up. */
export const answerMsMax = 5_000;
/** Bytes of a responder's answer: a few certificates. */
export const ocspAnswerBytesMax: number = 64 * 1024;
/** Responders that one role names, or one certificate. */
export const ocspServersMax = 8;
/** Answers of responders that a node remembers; as in Vault. */
export const ocspCacheUsual = 100;
/** Allowed difference between our clock and that of an OCSP responder or a CRL issuer. */
export const clockSkewMs = 300_000;
/** Lifetime of an OCSP response without `nextUpdate`, which could otherwise be replayed forever. */
export const ocspAgeMsMax = 86_400_000;
/** Extensions that a role asks for, or tells of. */
export const extensionsMax = 64;
