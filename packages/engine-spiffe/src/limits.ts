/** Maximum number of names in a list response without `limit`. A longer list is refused, not truncated. */
export const listedMax = 10_000;
/** Minimum `key_lifetime`: ten times the shortest refresh hint. */
export const keyLifetimeSecondsMin = 10;
/** Number of refresh intervals for which an issuer is published before it signs. */
export const refreshIntervalsBeforeUse = 3;
/** Time by which certificates are backdated, for verifiers whose clocks are behind. It is the default of a PKI role. */
export const backdateMs = 30_000;
/** Maximum number of federated trust domains. One response holds all their bundles. */
export const federationsMax = 64;
/**
 * Maximum interval between checks of the parent, which bounds how late the mount learns that the parent's key is
 * compromised.
 */
export const parentCheckSecondsMax = 60;
