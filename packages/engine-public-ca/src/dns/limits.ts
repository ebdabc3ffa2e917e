/** Timeout of one DNS exchange, including the connection. */
export const exchangeTimeoutMs = 5_000;
/** Maximum size of a DNS response. It holds over 250 challenge values. */
export const responseBytesMax: number = 16 * 1024;
/** Maximum records in a DNS response. */
export const responseRecordsMax = 300;
/** Maximum labels and compression pointers in one name of a response. It also ends a loop of pointers. */
export const nameStepsMax = 128;
/** Maximum aliases between a challenge's name and its TXT record. */
export const cnameChainLengthMax = 8;
/** Maximum name servers of a zone, which are all asked at once. Zones rarely have more than 13. */
export const serversMax = 16;
/** TTL of a challenge's record. It is short, so that a CA's resolver does not keep the values of an earlier order. */
export const txtTtlSeconds = 10;
/** Allowed difference between the clocks of a node and a DNS server, as RFC 8945, section 10, recommends. */
export const tsigFudgeSeconds = 300;
/** Attempts to change a record in Route 53 while other clients change it too. */
export const route53ChangeAttemptsMax = 5;
