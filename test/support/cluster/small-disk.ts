import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';

/** A dedicated file system for a node's data, which can be filled without affecting the host. */
export interface SizeLimitedDisk {
  /** Fills the disk until at most `leaveBytes` are free. */
  readonly fill: (leaveBytes: number) => void;
  readonly freeBytes: () => number;
  readonly usedBytes: () => number;
  readonly free: () => void;
  readonly unmount: () => void;
}

export interface Volume {
  readonly bytes: number;
  /** A tmpfs uses memory. An ext4 file system is stored in a sparse file next to the folder, and needs root. */
  readonly kind: 'tmpfs' | 'ext4';
}

const fillerName = 'filling';

/** Mounts an empty file system. Returns undefined if mounting is not permitted. */
export function mountSizeLimitedDisk(folder: string, { bytes, kind }: Volume): SizeLimitedDisk | undefined {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const isMounted = kind === 'tmpfs' ? mountTmpfs(folder, bytes) : mountExt4(folder, bytes);
  if (!isMounted) return undefined;
  const fillerFile = join(folder, fillerName);
  const freeBytes = (): number => {
    const { bavail, bsize } = statfsSync(folder);
    return bavail * bsize;
  };
  const free = (): void => rmSync(fillerFile, { force: true });
  return {
    freeBytes,
    usedBytes: () => {
      const { blocks, bfree, bsize } = statfsSync(folder);
      return (blocks - bfree) * bsize;
    },
    fill: (leaveBytes) => {
      free();
      const length = Math.max(1, freeBytes() - leaveBytes);
      const filled = spawnSync('fallocate', ['--length', String(length), fillerFile], { encoding: 'utf8' });
      if (filled.status !== 0) throw new Error(`fallocate: ${filled.error?.message ?? filled.stderr}`);
    },
    free,
    unmount: () => void spawnSync('umount', ['--lazy', folder]),
  };
}

function mountTmpfs(folder: string, bytes: number): boolean {
  return spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${bytes},mode=700`, 'lockstep-test', folder]).status === 0;
}

function mountExt4(folder: string, bytes: number): boolean {
  const image = `${folder}.ext4`;
  execFileSync('mkfs.ext4', ['-q', '-m', '0', '-T', 'largefile', image, `${Math.floor(bytes / 1024)}k`]);
  const isMounted = spawnSync('mount', ['-o', 'loop', image, folder]).status === 0;
  // The loop device keeps the file until it is unmounted.
  rmSync(image);
  if (isMounted) rmSync(join(folder, 'lost+found'), { recursive: true });
  return isMounted;
}
