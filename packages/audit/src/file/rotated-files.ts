import { createReadStream, createWriteStream } from 'node:fs';
import { open, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';

/** Compression and retention settings for rotated audit files. */
export interface AuditRetentionRules {
  readonly compress: boolean;
  /** Maximum number of rotated files to retain. Unlimited if undefined. */
  readonly keepFiles: number | undefined;
  readonly keepMs: number | undefined;
  /** Maximum total size of the rotated files. The newest is retained even if it is larger. Unlimited if undefined. */
  readonly keepBytes?: number | undefined;
}

/** A rotated file that was deleted because it exceeded a retention limit. */
export interface DeletedAuditFile {
  /** File name, without its directory. */
  readonly name: string;
  /** Name of the retention setting that caused the deletion. */
  readonly limit: 'keep_files' | 'keep_for' | 'max_total_bytes';
}

interface CleanupOptions {
  readonly wallMs: number;
  /** The time against which `keepMs` is measured. */
  readonly stableMs: number;
  readonly signal: AbortSignal;
  readonly onDeleted?: ((file: DeletedAuditFile) => void) | undefined;
}

interface RotatedFile {
  readonly stamp: string;
  readonly names: readonly string[];
}

/** Returns `path` followed by its rotated files, newest first and without the `.gz` suffix. */
export async function listFilesNewestFirst(path: string): Promise<readonly string[]> {
  return [path, ...(await listRotatedFiles(path)).toReversed().map(({ stamp: timestamp }) => `${path}.${timestamp}`)];
}

/**
 * Returns an unused name for a rotated file, such as `audit.log.20260301T120000000Z`.
 * It sorts last, even if the clock went back.
 */
export async function chooseRotatedFileName(path: string, wallMs: number): Promise<string> {
  const newest = (await listRotatedFiles(path)).at(-1);
  const afterMs = newest === undefined ? 0 : parseTimestamp(newest.stamp) + 1;
  return `${path}.${formatTimestamp(afterMs > wallMs ? afterMs : wallMs)}`;
}

/**
 * Deletes and compresses rotated files according to `rules`, and completes work interrupted by a crash. An uncompressed
 * file is removed only after its compressed copy is synced to disk.
 */
export async function cleanUpRotatedFiles(
  path: string,
  rules: AuditRetentionRules,
  { wallMs, stableMs, signal, onDeleted }: CleanupOptions,
): Promise<void> {
  const folder = dirname(path);
  await rm(getTemporaryPath(path), { force: true });
  const newestFirst = (await listRotatedFiles(path)).toReversed();
  // Delete before compressing, to free disk space.
  const retained: RotatedFile[] = [];
  const expired: DeletedAuditFile[] = [];
  let totalBytes = 0;
  for (const [index, file] of newestFirst.entries()) {
    let rotatedMs = parseTimestamp(file.stamp);
    for (const name of file.names) {
      const { size, mtimeMs } = await stat(join(folder, name));
      totalBytes += size;
      // After a wrong clock, names stay in the future and give only the order.
      if (rotatedMs > wallMs) rotatedMs = mtimeMs;
    }
    const limit = findExceededLimit(rules, { index, totalBytes, ageMs: stableMs - rotatedMs }) ?? expired[0]?.limit;
    if (limit === undefined) retained.push(file);
    else expired.unshift(...file.names.map((name) => ({ name, limit })));
  }
  // Delete the oldest file first, so that an interruption leaves no gap in the hash chain.
  for (const file of expired) {
    await rm(join(folder, file.name), { force: true });
    onDeleted?.(file);
  }
  for (const { names } of retained.toReversed()) {
    const plain = names.find((name) => !name.endsWith('.gz'));
    if (plain === undefined) continue;
    if (names.length > 1) await rm(join(folder, plain));
    else if (rules.compress) await compress(join(folder, plain), getTemporaryPath(path), signal);
  }
}

/**
 * Returns the retention limit that a rotated file exceeds, if any. `index` is the number of newer rotated files, and
 * `totalBytes` is their size plus that of this file.
 */
function findExceededLimit(
  { keepFiles = Infinity, keepMs, keepBytes = Infinity }: AuditRetentionRules,
  file: { readonly index: number; readonly totalBytes: number; readonly ageMs: number },
): DeletedAuditFile['limit'] | undefined {
  if (file.index >= keepFiles) return 'keep_files';
  if (keepMs !== undefined && file.ageMs > keepMs) return 'keep_for';
  return file.index > 0 && file.totalBytes > keepBytes ? 'max_total_bytes' : undefined;
}

async function compress(file: string, part: string, signal: AbortSignal): Promise<void> {
  try {
    // The default level takes twice the CPU time, for a file that is at most an eighth smaller.
    const gzip = createGzip({ level: 2 });
    await pipeline(createReadStream(file), gzip, createWriteStream(part, { mode: 0o600 }), { signal });
    const written = await open(part, 'r+');
    try {
      await written.chmod((await stat(file)).mode & 0o777);
      await written.sync();
    } finally {
      await written.close();
    }
    await rename(part, `${file}.gz`);
  } catch (error) {
    await rm(part, { force: true });
    throw error;
  }
  await rm(file);
}

/**
 * Returns the temporary path to which a file is compressed. It starts with a dot, so that `audit.log*` does not match
 * it.
 */
function getTemporaryPath(path: string): string {
  return join(dirname(path), `.${basename(path)}.gz.part`);
}

/** Lists the rotated files of `path`, oldest first. */
async function listRotatedFiles(path: string): Promise<readonly RotatedFile[]> {
  const start = `${basename(path)}.`;
  const byStamp = new Map<string, string[]>();
  for (const name of await readdir(dirname(path))) {
    const timestamp = name.startsWith(start)
      ? /^(\d{8}T\d{9}Z)(\.gz)?$/.exec(name.slice(start.length))?.[1]
      : undefined;
    if (timestamp !== undefined) byStamp.set(timestamp, [...(byStamp.get(timestamp) ?? []), name]);
  }
  return [...byStamp]
    .map(([timestamp, names]) => ({ stamp: timestamp, names }))
    .toSorted((a, b) => (a.stamp < b.stamp ? -1 : 1));
}

/** Returns NaN if the digits are not a date. */
function parseTimestamp(stamp: string): number {
  return Date.parse(stamp.replace(/^(.{4})(..)(..T..)(..)(..)/, '$1-$2-$3:$4:$5.'));
}

function formatTimestamp(ms: number): string {
  return new Date(Math.max(0, ms)).toISOString().replaceAll(/[-:.]/g, '');
}
