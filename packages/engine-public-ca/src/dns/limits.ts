/** Maximum name servers of a zone, which are all asked at once. Zones rarely have more than 13. */
export const serversMax = 16;
/** TTL of a challenge's record. It is short, so that a CA's resolver does not keep the values of an earlier order. */
export const txtTtlSeconds = 10;
/** Allowed difference between the clocks of a node and a DNS server, as RFC 8945, section 10, recommends. */
export const tsigFudgeSeconds = 300;
