import tls from 'node:tls';

/**
 * The only TLS group that the benchmarks' clients offer. Otherwise the host's OpenSSL configuration selects the group,
 * and a slow one, such as P-384, dominates the cost of a connection.
 */
export const keyExchangeGroup = 'X25519';

/** Restricts the TLS contexts that this process creates from now on. Every process that sends load must call it. */
export function restrictKeyExchange(): void {
  tls.DEFAULT_ECDH_CURVE = keyExchangeGroup;
}
