import { LockstepError } from '@lockstep/contract/errors';
import { createDirectoryBackupStore } from './directory-store.ts';
import { type S3Options, createS3BackupStore } from './s3-store.ts';

export type ChunkSink = (data: Uint8Array) => Promise<void>;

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
  /** Removes incomplete files older than `beforeMs`, such as those left by a crash. */
  readonly removeIncomplete: (beforeMs: number) => Promise<void>;
}

export function isS3Location(location: string): boolean {
  return /^s3:/i.test(location);
}

/**
 * Opens the backup store at `s3://bucket/prefix` or at a directory path. Throws `invalid-input` for a malformed S3 URL.
 */
export async function openBackupStore(location: string, options: S3Options): Promise<BackupStore> {
  if (!isS3Location(location)) return createDirectoryBackupStore(location);
  const [, bucket, prefix = ''] = /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/(.*))?$/.exec(location) ?? [];
  if (bucket === undefined)
    throw new LockstepError(
      'invalid-input',
      `"${location}" must be of the form s3://bucket/prefix, with a valid S3 bucket name`,
    );
  return await createS3BackupStore({ bucket, prefix: prefix.replace(/^\/+|\/+$/g, '') }, options);
}
