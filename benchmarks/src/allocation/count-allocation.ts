import { type CountedNodeOptions, type CountedRequest, withCountedNode } from './counted-node.ts';
import type { CountKind } from './counter.ts';

/** What a node allocates for one request. */
export interface Allocation {
  readonly kibibytes: number;
  readonly promises: number;
}

export interface CountSettings extends CountedNodeOptions {
  readonly warmUpRequests: number;
  readonly rounds: number;
  readonly requestsPerRound: number;
}

/**
 * The settings of the budgets. Optimized code allocates less, and the time at which V8 optimizes a function depends on
 * the machine's load. So the optimizing compilers are off. The size of a batch depends on the load too, so there is one
 * client.
 */
export const repeatableSettings: CountSettings = {
  nodeArguments: ['--no-turbofan', '--no-maglev'],
  connections: 1,
  stopsTimers: true,
  warmUpRequests: 40,
  rounds: 3,
  requestsPerRound: 10,
};

/** The settings of a node under load. */
export const loadedSettings: CountSettings = {
  nodeArguments: [],
  connections: 32,
  stopsTimers: false,
  warmUpRequests: 10_000,
  rounds: 3,
  requestsPerRound: 1_000,
};

/** Starts a node, and counts what it allocates for each kind of request. */
export async function countAllocation(
  requests: readonly CountedRequest[],
  { rounds, requestsPerRound, warmUpRequests, ...options }: CountSettings,
): Promise<{ readonly [request: string]: Allocation }> {
  return await withCountedNode(options, async (node) => {
    const countPerRequest = async (kind: CountKind, request: CountedRequest): Promise<number> => {
      const total = await findLowestCount(rounds, () => node.count(kind, request, requestsPerRound));
      // The counter's own request allocates too.
      const overhead = await findLowestCount(rounds, () => node.count(kind, request, 0));
      return (total - overhead) / requestsPerRound;
    };
    const bytes = new Map<CountedRequest, number>();
    for (const request of requests) {
      await node.warmUp(request, warmUpRequests);
      bytes.set(request, await countPerRequest('bytes', request));
    }
    // A promise hook disables some of V8's optimizations for the life of the process, so promises are counted last.
    const counts: { [request: string]: Allocation } = {};
    for (const [request, count] of bytes) {
      await node.warmUp(request, 1);
      const promises = Math.round(await countPerRequest('promises', request));
      counts[request] = { kibibytes: Number((count / 1_024).toFixed(1)), promises };
    }
    return counts;
  });
}

/** A round allocates more if it grows a table or compiles a function. */
async function findLowestCount(rounds: number, count: () => Promise<string>): Promise<number> {
  const counts: number[] = [];
  for (let round = 0; round < rounds; round++) counts.push(Number(await count()));
  return Math.min(...counts);
}
