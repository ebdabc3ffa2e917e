/** Lifetime of the context's token after each renewal. It is the default maximum TTL. */
export const tokenPeriodSeconds = 32 * 86_400;
/** Interval between renewals of that token, and between checks whether a snapshot is due. */
export const maintenanceIntervalMs = 3_600_000;
/** Interval between looks at the members and the wall clock. Timers do not count the time of a suspend. */
export const tickIntervalMs = 2_000;
export const snapshotIntervalMs = 86_400_000;
/** The default of `snapshot backup`. */
export const snapshotsMax = 14;
/** Shortest interval between recent snapshots. With a tick and the save itself, a change is saved within a minute. */
export const recentSnapshotIntervalMs = 50_000;
/** Largest recent snapshot. Its save takes a small part of the shutdown timeout, and it may be repeated all day. */
export const recentSnapshotBytesMax = 16 * 2 ** 20;
/** An eighth of a server's defaults, because the node may run on a laptop. */
export const auditFileBytesMax = 32 * 2 ** 20;
export const auditBytesMax = 512 * 2 ** 20;
export const invitationTtl = '1h';
export const pollIntervalMs = 100;
/** Time after which the user learns why the node is not ready. An election takes a few seconds. */
export const slowStartMs = 10_000;
/** Longest wait for a restore to complete after its upload, or for a systemd unit to serve. */
export const waitMsMax = 60_000;
