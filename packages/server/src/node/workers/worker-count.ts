import type { NodeConfig } from '../config/config.ts';
import { defaultWorkersMax } from '../../limits.ts';
import type { ResourceLimits } from './resource-limits.ts';

/** Fewest CPUs with which a node starts workers by default. Workers add CPU time to each request. */
const workersCpusMin = 4;
/** CPUs that the default leaves to the main thread, the databases and the task pool. */
const mainThreadCpus = 2;
/** Memory that the default leaves to the rest of the node, as docs/cluster/sizing.md recommends. */
const mainThreadMemoryBytes = 2 * 1024 * 1024 * 1024;
/** Memory that the default requires for each worker. A busy worker uses about 150 MiB. */
const workerMemoryBytes = 256 * 1024 * 1024;

/** A number of request workers, and the setting or resource that decided it. */
export interface WorkerCount {
  readonly workers: number;
  readonly reason: 'configured' | 'restricted' | 'dev' | 'platform' | 'cpus' | 'memory' | 'default-maximum';
}

/** Returns the number of request workers that a node runs. */
export function chooseWorkerCount(
  { requestWorkers, isDev, onlyTokens }: Pick<NodeConfig, 'requestWorkers' | 'isDev' | 'onlyTokens'>,
  { cpus, memoryBytes, platform }: ResourceLimits & { readonly platform: NodeJS.Platform },
): WorkerCount {
  // Only the main thread enforces `onlyTokens`.
  if (onlyTokens !== undefined) return { workers: 0, reason: 'restricted' };
  if (requestWorkers !== undefined) return { workers: requestWorkers, reason: 'configured' };
  // The nodes of a development cluster share one machine.
  if (isDev) return { workers: 0, reason: 'dev' };
  // Several workers need Linux's SO_REUSEPORT.
  if (platform !== 'linux') return { workers: 0, reason: 'platform' };
  if (cpus < workersCpusMin) return { workers: 0, reason: 'cpus' };
  const byCpus = Math.floor(cpus) - mainThreadCpus;
  const byMemory = Math.max(0, Math.floor((memoryBytes - mainThreadMemoryBytes) / workerMemoryBytes));
  const workers = Math.min(byCpus, byMemory, defaultWorkersMax);
  if (workers === defaultWorkersMax) return { workers, reason: 'default-maximum' };
  return { workers, reason: workers === byCpus ? 'cpus' : 'memory' };
}
