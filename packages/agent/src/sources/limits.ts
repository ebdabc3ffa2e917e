/** Default interval between reads of a secret that has no lease, and between lookups of a lease. */
export const pollIntervalMsDefault = 60_000;
/** A poll interval varies by up to this fraction, so that processes that started together do not read together. */
export const pollJitterFraction = 0.2;
/** Delay between the scheduled rotation of a static credential and the next read, which lets the rotation finish. */
export const staticRotationDelayMs = 1_000;
/** Maximum replaced leases that a source remembers in order to revoke them. Older ones expire by themselves. */
export const replacedLeasesMax = 16;
/**
 * Maximum secrets and subfolders below all folders of a workload.
 * Each costs a request, and an audit line, at every refresh.
 */
export const folderEntriesMax = 500;
/** Time for which the lookup of a KV mount serves other secrets. It covers the start of a host's workloads. */
export const mountSharingMs = 10_000;
/** Time after its period for which a TOTP code counts as current. It covers the read of the next one. */
export const totpGraceMs = 5_000;
