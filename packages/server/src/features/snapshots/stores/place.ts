import { LockstepError } from '@lockstep/contract/errors';
import { folderPlace } from './folder-place.ts';
import { type S3Options, s3Place } from './s3-place.ts';

export type Take = (data: Uint8Array) => Promise<void>;

export interface KeptFile {
  readonly name: string;
  readonly bytes: number;
}

/** Storage for snapshot backups: a directory, or a prefix in an S3 bucket. */
export interface Place {
  /** Directory path or S3 URL, for display. */
  readonly at: string;
  /** Lists complete files, sorted by name. */
  readonly list: () => Promise<readonly KeptFile[]>;
  /**
   * Adds a file, which becomes visible only after `fill` succeeds and the data is durable. The name must not be in use.
   */
  readonly add: (name: string, fill: (take: Take) => Promise<void>) => Promise<void>;
  readonly read: (name: string, take: Take) => Promise<void>;
  readonly remove: (name: string) => Promise<void>;
  /** Removes incomplete files older than `beforeMs`, such as those left by a crash. */
  readonly clean: (beforeMs: number) => Promise<void>;
}

export function isInBucket(at: string): boolean {
  return /^s3:/i.test(at);
}

/**
 * Opens the backup store at `s3://bucket/prefix` or at a directory path. Throws `invalid-input` for a malformed S3 URL.
 */
export async function openPlace(at: string, options: S3Options): Promise<Place> {
  if (!isInBucket(at)) return folderPlace(at);
  const [, bucket, prefix = ''] = /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/(.*))?$/.exec(at) ?? [];
  if (bucket === undefined)
    throw new LockstepError(
      'invalid-input',
      `"${at}" must be of the form s3://bucket/prefix, with a valid S3 bucket name`,
    );
  return await s3Place({ bucket, prefix: prefix.replace(/^\/+|\/+$/g, '') }, options);
}
