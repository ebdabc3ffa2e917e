import { LockstepError } from '@lockstep/contract/errors';
import { folderPlace } from './folder-place.ts';
import { type S3Options, s3Place } from './s3-place.ts';

export type Take = (data: Uint8Array) => Promise<void>;

export interface KeptFile {
  readonly name: string;
  readonly bytes: number;
}

/** Where snapshots are kept: a folder, or below a prefix in a bucket. */
export interface Place {
  /** As operators name it. */
  readonly at: string;
  /** What is there whole, in order of names. */
  readonly list: () => Promise<readonly KeptFile[]>;
  /** Nothing has that name until `fill` has ended well and all of it is durable. A file that is there is not overwritten. */
  readonly add: (name: string, fill: (take: Take) => Promise<void>) => Promise<void>;
  readonly read: (name: string, take: Take) => Promise<void>;
  readonly remove: (name: string) => Promise<void>;
  /** Removes what was begun before and never ended, as by a machine that was switched off. */
  readonly clean: (beforeMs: number) => Promise<void>;
}

export function isInBucket(at: string): boolean {
  return /^s3:/i.test(at);
}

/** `s3://bucket/prefix`, or a folder. */
export async function openPlace(at: string, options: S3Options): Promise<Place> {
  if (!isInBucket(at)) return folderPlace(at);
  const [, bucket, prefix = ''] = /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/(.*))?$/.exec(at) ?? [];
  if (bucket === undefined)
    throw new LockstepError(
      'invalid-input',
      `"${at}" must be of the form s3://bucket/prefix, with a bucket's name as S3 has them`,
    );
  return await s3Place({ bucket, prefix: prefix.replace(/^\/+|\/+$/g, '') }, options);
}
