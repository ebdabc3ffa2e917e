import type { ChunkSink } from '@lockstep/storage/snapshot-archive/write-new-file';

export interface BackupFile {
  readonly name: string;
  readonly bytes: number;
}

/** Storage for snapshot backups: a directory, or a prefix in an S3 bucket. */
export interface BackupStore {
  /** Directory path or S3 URL, for display. */
  readonly location: string;
  /** Lists complete files, sorted by name. */
  readonly list: () => Promise<readonly BackupFile[]>;
  /**
   * Adds a file, which becomes visible only after `fill` succeeds and the data is durable. The name must not be in use.
   */
  readonly add: (name: string, fill: (sink: ChunkSink) => Promise<void>) => Promise<void>;
  readonly read: (name: string, sink: ChunkSink) => Promise<void>;
  readonly remove: (name: string) => Promise<void>;
  /** Removes a cluster's incomplete files that are older than `beforeMs`, such as those left by a crash. */
  readonly removeIncomplete: (clusterId: string, beforeMs: number) => Promise<void>;
}

export function isS3Location(location: string): boolean {
  return /^s3:/i.test(location);
}
