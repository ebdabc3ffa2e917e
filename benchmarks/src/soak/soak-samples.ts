import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { formatMultiColumnTable } from '@lockstep/reports/text-table';
import type { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { waitUntil } from '@lockstep/test/support/wait';
import type { LoadResult } from '../load.ts';
import { readFolderMebibytes, readLargestNodeMemory, readNodeDiskMebibytes } from '../scale/node-resources.ts';
import { summarizeLoadResult } from '../vault/summary.ts';
import { type HeapSample, sampleHeap } from './heap-probe.ts';

/** The requests of one minute, and the state at its end. A figure of the nodes is that of the largest one. */
export interface SoakSample {
  readonly minute: number;
  readonly requests: number;
  /** Requests that were refused, or whose outcome is unknown. */
  readonly failed: number;
  /** Requests that were still waiting for a connection when the minute ended. */
  readonly unsent: number;
  readonly p50_ms: number;
  readonly p99_ms: number;
  readonly anonymous_mib: number;
  readonly data_mib: number;
  readonly audit_mib: number;
  readonly backups_mib: number;
  /** Set only at the end of a row. */
  readonly heaps?: SoakHeaps;
}

interface SoakHeaps {
  readonly nodes: readonly HeapSample[];
  /** The benchmark's own process, in which the agents run. */
  readonly agents: HeapSample;
}

type Figure = Exclude<keyof SoakSample, 'heaps'>;

const meanColumns = ['p50_ms', 'p99_ms', 'anonymous_mib', 'data_mib', 'audit_mib', 'backups_mib'] as const;
const totalColumns = ['failed', 'unsent'] as const;

export const minutesPerRow = 10;

export function takeSample(sources: {
  readonly cluster: TestCluster;
  readonly load: LoadResult;
  readonly backupFolder: string;
}): Omit<SoakSample, 'minute'> {
  const { cluster, load, backupFolder } = sources;
  const { requests, refused, unknown, unsent = 0, p50_ms, p99_ms } = summarizeLoadResult(load);
  const auditSizes = cluster.nodes.map(({ folder }) => readFolderMebibytes(join(folder, 'audit')));
  return {
    requests,
    failed: refused + unknown,
    unsent,
    p50_ms,
    p99_ms,
    anonymous_mib: readLargestNodeMemory(cluster).anonymous,
    data_mib: Math.max(...readNodeDiskMebibytes(cluster)),
    audit_mib: Math.round(Math.max(...auditSizes)),
    backups_mib: Number(readFolderMebibytes(backupFolder).toFixed(1)),
  };
}

/** Formats a row for every ten minutes, with their mean figures, the last heap, and their totals of requests. */
export function formatSamples(samples: readonly SoakSample[]): string {
  const periods = Map.groupBy(samples, ({ minute }) => Math.ceil(minute / minutesPerRow));
  const rows = [...periods.values()].map((period) => {
    const sum = (name: Figure): number => period.reduce((total, sample) => total + sample[name], 0);
    const heaps = period.at(-1)?.heaps?.nodes ?? [];
    return [
      `${period[0]?.minute}-${period.at(-1)?.minute}`,
      ...meanColumns.map((name) => (sum(name) / period.length).toFixed(1)),
      Math.max(...heaps.map(({ heap_mib }) => heap_mib)).toFixed(1),
      ...totalColumns.map((name) => String(sum(name))),
    ];
  });
  return formatMultiColumnTable(['minutes', ...meanColumns, 'heap_mib', ...totalColumns], rows);
}

/** Measures the heaps after a forced garbage collection. `folder` is where the nodes' `heap-probe.ts` writes. */
export async function sampleHeaps(cluster: TestCluster, folder: string): Promise<SoakHeaps> {
  const samples: HeapSample[] = [];
  for (const { name, process: child } of cluster.nodes) {
    assert(child.isRunning && child.pid !== undefined, `${name} has stopped`);
    const file = join(folder, `${child.pid}.json`);
    process.kill(child.pid, 'SIGUSR2');
    await waitUntil(() => existsSync(file), `${name} has measured its heap`);
    samples.push(JSON.parse(readFileSync(file, 'utf8')));
    rmSync(file);
  }
  return { nodes: samples, agents: sampleHeap() };
}
