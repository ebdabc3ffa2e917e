import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { registerExitCleanup } from '../../support/exit-cleanup.ts';

/** A dedicated file system for a node's data, which can be filled without affecting the host. */
export interface SizeLimitedDisk {
  /** Fills the disk until at most `leaveBytes` are free. */
  readonly fill: (leaveBytes: number) => void;
  readonly freeBytes: () => number;
  readonly free: () => void;
  readonly unmount: () => void;
}

/** Size of the tmpfs: twice a node's low-space warning threshold. Only written data uses memory. */
const diskBytes = 2 * 1024 * 1024 * 1024;
const fillerName = 'filling';

/** Mounts a tmpfs. Returns undefined if mounting is not permitted. */
export function mountSizeLimitedDisk(folder: string): SizeLimitedDisk | undefined {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const mounted = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${diskBytes},mode=700`, 'lockstep-chaos', folder]);
  if (mounted.status !== 0) return undefined;
  const unmount = (): void => void spawnSync('umount', ['--lazy', folder]);
  const unregister = registerExitCleanup(unmount);
  const fillerFile = join(folder, fillerName);
  const freeBytes = (): number => {
    const { bavail, bsize } = statfsSync(folder);
    return bavail * bsize;
  };
  return {
    freeBytes,
    fill: (leaveBytes) => {
      const bytes = Math.max(1, freeBytes() - leaveBytes);
      const filled = spawnSync('fallocate', ['--length', String(bytes), fillerFile], { encoding: 'utf8' });
      if (filled.status !== 0) throw new Error(`fallocate: ${filled.error?.message ?? filled.stderr}`);
    },
    free: () => rmSync(fillerFile, { force: true }),
    unmount: () => {
      unregister();
      unmount();
    },
  };
}
