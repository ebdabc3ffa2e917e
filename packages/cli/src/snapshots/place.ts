import { once } from 'node:events';
import { basename, join } from 'node:path';
import { PassThrough } from 'node:stream';
import { LockstepError } from '@lockstep/contract/errors';
import type { Place, Take } from '@lockstep/server/features/snapshots/stores/place';
import type { InspectedSnapshot } from '@lockstep/storage/snapshot-archive/inspect-saved';
import type { Command } from 'commander';
import type { Api } from '../api.ts';
import { exitLocal, exitRemote, Failure, localFailure } from '../failure.ts';
import type { Terminal } from '../terminal.ts';
import { withTemporaryFolder } from './temporary-folder.ts';

export const snapshotRoute = 'sys/storage/raft/snapshot';

/** S3 connection options. Credentials come from the AWS SDK's default provider chain. */
export interface BucketOptions {
  readonly region?: string;
  readonly endpoint?: string;
  readonly pathStyle?: boolean;
}

export function withBucketOptions(made: Command): Command {
  return made
    .option('--region <name>', 'the region of the s3:// bucket (AWS_REGION)')
    .option('--endpoint <url>', 'the URL of an S3-compatible server (AWS_ENDPOINT_URL)')
    .option('--path-style', 'use path-style bucket URLs, which most S3-compatible servers require');
}

/** Opens the snapshot store at a directory or `s3://bucket/prefix`. */
export async function openKept(terminal: Terminal, at: string, options: BucketOptions): Promise<Place> {
  const { openPlace } = await import('@lockstep/server/features/snapshots/stores/place');
  const { environment: env } = terminal;
  return await told(async () => {
    return await openPlace(at, {
      region: options.region ?? env['AWS_REGION'] ?? env['AWS_DEFAULT_REGION'],
      endpoint: options.endpoint ?? env['AWS_ENDPOINT_URL_S3'] ?? env['AWS_ENDPOINT_URL'],
      pathStyle: options.pathStyle,
    });
  });
}

/** Calls `use` with the snapshot's local path. A snapshot in a bucket is downloaded to a temporary file first. */
export async function withFile<T>(
  of: { readonly terminal: Terminal; readonly at: string; readonly options: BucketOptions },
  use: (file: string) => Promise<T>,
): Promise<T> {
  const { isInBucket } = await import('@lockstep/server/features/snapshots/stores/place');
  if (!isInBucket(of.at)) return await use(of.at);
  const name = basename(of.at);
  const place = await openKept(of.terminal, of.at.slice(0, -name.length - 1), of.options);
  return await withCopy(place, name, use);
}

export async function withCopy<T>(place: Place, name: string, use: (file: string) => Promise<T>): Promise<T> {
  const { writeWhole } = await import('@lockstep/server/features/snapshots/stores/folder-place');
  return await withTemporaryFolder('lockstep-snapshot-', async (folder) => {
    const file = join(folder, name);
    await told(() => writeWhole(file, (take) => place.read(name, take)));
    return await use(file);
  });
}

/**
 * Streams a snapshot from a node to `write` while verifying its checksums. Throws if it is truncated or modified, so
 * the caller never commits it.
 */
export async function takeChecked(api: Api, take: Take): Promise<InspectedSnapshot> {
  const { inspectStream } = await import('@lockstep/storage/snapshot-archive/inspect-saved');
  const copy = new PassThrough();
  const inspected = inspectStream(copy).catch((fault: unknown) => {
    throw fault instanceof LockstepError
      ? new Failure(exitRemote, `the received snapshot can't be used: ${fault.message}`)
      : fault;
  });
  try {
    await Promise.race([
      inspected,
      api.download(snapshotRoute, async (data) => {
        await take(data);
        if (!copy.write(data)) await Promise.race([once(copy, 'drain'), inspected]);
      }),
    ]);
  } catch (fault) {
    copy.destroy();
    await inspected.catch(() => undefined);
    throw fault;
  }
  copy.end();
  return await inspected;
}

/** Runs `work` and converts snapshot store errors to CLI errors. */
export async function told<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (fault) {
    if (fault instanceof LockstepError) {
      const isHere = fault.code === 'invalid-input' || fault.code === 'failed-precondition';
      throw new Failure(isHere ? exitLocal : exitRemote, fault.message, fault.hint);
    }
    // A file system error, such as a missing or unreadable directory.
    if (fault instanceof Error && 'syscall' in fault) throw localFailure(fault.message);
    throw fault;
  }
}
