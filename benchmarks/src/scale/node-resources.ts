import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { TestCluster } from '@lockstep/test/support/cluster/test-cluster';

/**
 * Returns the largest memory use among the running nodes, in MiB (see proc(5)). `anonymous` is the memory that a node
 * needs. `resident` also counts LevelDB's mapped files, which the kernel can evict.
 */
export function readLargestNodeMemory(cluster: TestCluster): { readonly anonymous: number; readonly resident: number } {
  return readLargestMemory(cluster.nodes.flatMap(({ process: { pid } }) => pid ?? []));
}

/** Like {@link readLargestNodeMemory}, for any processes. */
export function readLargestMemory(pids: readonly number[]): { readonly anonymous: number; readonly resident: number } {
  const statuses = pids.map((pid) => readFileSync(`/proc/${pid}/status`, 'utf8'));
  const largest = (field: RegExp): number =>
    Math.round(Math.max(...statuses.map((status) => Number(field.exec(status)?.[1]))) / 1024);
  return { anonymous: largest(/^RssAnon:\s+(\d+)/m), resident: largest(/^VmRSS:\s+(\d+)/m) };
}

/** Returns the size of each node's data directory, in MiB. */
export function readNodeDiskMebibytes(cluster: TestCluster): readonly number[] {
  return cluster.nodes.map(({ configFile }) => Math.round(readFolderMebibytes(join(dirname(configFile), 'data'))));
}

/** Returns the total size of the files below a folder, in MiB. */
export function readFolderMebibytes(folder: string): number {
  const sizes = readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(
    (name) => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0,
  );
  return sizes.reduce((sum, size) => sum + size, 0) / 2 ** 20;
}
