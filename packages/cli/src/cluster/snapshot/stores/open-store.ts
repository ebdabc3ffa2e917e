import { LockstepError } from '@lockstep/contract/errors';
import { createDirectoryBackupStore } from './directory-store.ts';
import { type S3Options, createS3BackupStore } from './s3-store.ts';
import { type BackupStore, isS3Location } from './backup-store.ts';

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
