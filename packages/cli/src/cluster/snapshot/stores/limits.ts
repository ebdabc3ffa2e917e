import { defaultDiskFullThresholdBytes } from '@lockstep/server/disk/limits';

const MiB = 1024 * 1024;

/** Space that a backup file must leave free, so that a node on the same volume keeps accepting writes. */
export const backupFreeBytesMin: number = defaultDiskFullThresholdBytes + 64 * MiB;

/** Age at which an incomplete upload is considered abandoned. A save takes hours at most. */
export const abandonedUploadAgeMs: number = 24 * 60 * 60_000;
