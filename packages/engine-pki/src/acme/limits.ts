// ACME limits and the reasons for them.

/** Lifetime of a nonce. Clients normally use one within seconds. */
export const nonceLifetimeMs: number = 3600_000;

/** Maximum identifiers per order, the same as Let's Encrypt. */
export const identifiersPerOrderMax = 100;
export const contactsPerAccountMax = 10;
export const contactLengthMax = 320;

/** Time allowed to finalize an order: one day, as in Vault. */
export const orderLifetimeMs: number = 24 * 3600_000;
export const orderRetentionMs: number = 48 * 3600_000;

/** Default maximum lifetime of an ACME certificate: 90 days, as in Vault. */
export const acmeMaxTtlSecondsDefault: number = 90 * 24 * 3600;
