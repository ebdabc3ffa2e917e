/** Lifetime of the context's token after each renewal. It is the default maximum TTL. */
export const tokenPeriodSeconds = 32 * 86_400;
/** Interval between renewals of that token, and between checks whether a snapshot is due. */
export const maintenanceIntervalMs = 3_600_000;
/** The default of `snapshot backup`. */
export const snapshotsMax = 14;
/** An eighth of a server's defaults, because the node may run on a laptop. */
export const auditFileBytesMax = 32 * 2 ** 20;
export const auditBytesMax = 512 * 2 ** 20;
export const invitationTtl = '1h';
export const pollIntervalMs = 100;
/** Longest wait for a restore to complete after its upload, or for a systemd unit to serve. */
export const waitMsMax = 60_000;
