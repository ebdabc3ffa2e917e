// The costs of a node that are not those of a request.
import { setTimeout as pause } from 'node:timers/promises';
import { readCpuSeconds } from '@lockstep/test/support/cpu-time';
import { readLargestMemory } from '../scale/node-resources.ts';
import { findMedian, startCpuTimer } from './measure-operation.ts';
import { type Programs, startLockstepNode, startOpenBaoNode } from './start-servers.ts';

export interface NodeFigure {
  readonly name: string;
  readonly unit: string;
  /** Lockstep's figure, then OpenBao's. */
  readonly values: readonly number[];
}

const startCount = 3;
/** Time for the work that follows a start, such as compilation, to end. */
const settleMs = 5_000;
const idleSeconds = 10;

/** Measures the CPU time and the memory of processes that get no requests. */
export async function measureIdleNodes(pids: readonly number[]): Promise<readonly NodeFigure[]> {
  await pause(settleMs);
  const timers = pids.map(startCpuTimer);
  await pause(idleSeconds * 1_000);
  const values = timers.map((readSeconds) => (1_000 * readSeconds()) / idleSeconds);
  return [{ name: 'node-idle-cpu', unit: 'CPU ms a second', values }, measureMemory('node-idle-memory', pids)];
}

/** Counts anonymous memory, because the kernel can evict a mapped program or database file. */
export function measureMemory(name: string, pids: readonly number[]): NodeFigure {
  return { name, unit: 'MiB', values: pids.map((pid) => readLargestMemory([pid]).anonymous) };
}

/** Measures the median CPU time until a new node is initialized, unsealed and serves requests. */
export async function measureStart(programs: Programs): Promise<NodeFigure> {
  const values: number[] = [];
  for (const start of [startLockstepNode, startOpenBaoNode]) {
    const samples: number[] = [];
    while (samples.length < startCount) {
      await using node = await start(programs);
      samples.push(1_000 * (readCpuSeconds(node.pid) ?? Number.NaN));
    }
    values.push(findMedian(samples));
  }
  return { name: 'node-start', unit: 'CPU ms', values };
}
