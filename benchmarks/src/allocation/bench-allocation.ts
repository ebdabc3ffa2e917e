import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type BenchmarkArgs, UsageError } from '@lockstep/test/support/benchmark-args';
import type { Benchmark } from '../benchmark.ts';
import { findServerProgram } from '../cost/bench-cost.ts';
import { type CountSettings, countAllocation, loadedSettings, repeatableSettings } from './count-allocation.ts';
import { type CountedRequest, countedRequests, withCountedNode } from './counted-node.ts';

const profiledRequests = 2_000;

export const allocationBenchmark: Benchmark = {
  usage: `  allocation  KiB and promises that a node allocates for one request
    --update          record the counts as the gate's budgets; excludes the other options
    --requests LIST   default: ${countedRequests.join(',')}
    --loaded          use 32 clients and optimized code, which takes minutes
    --build REV       count for a commit, or the folder of a checkout, instead of this working tree
    --profile FOLDER  write V8's heap profile of ${profiledRequests} requests to FOLDER/REQUEST.heapprofile instead
`,
  options: ['requests', 'build', 'profile'],
  flags: ['update', 'loaded'],
  run: async (args, report) => {
    for (const other of ['requests', 'loaded', 'build', 'profile']) args.requireAtMostOne(['update', other]);
    const program = args.has('build') ? findServerProgram(args.text('build', ''), report) : undefined;
    const settings = { ...(args.has('loaded') ? loadedSettings : repeatableSettings), program };
    const requests = parseRequests(args);
    if (args.has('profile')) return { profiles: await writeProfiles(requests, settings, args.text('profile', '')) };
    const counts = await countAllocation(requests, settings);
    if (args.has('update'))
      writeFileSync(join(import.meta.dirname, 'budgets.json'), `${JSON.stringify(counts, null, 2)}\n`);
    return { bench: 'allocation', is_loaded: args.has('loaded'), requests: counts };
  },
};

function parseRequests(args: BenchmarkArgs): readonly CountedRequest[] {
  const names = args.text('requests', countedRequests.join(',')).split(',');
  const requests = countedRequests.filter((request) => names.includes(request));
  if (requests.length < names.length) throw new UsageError(`--requests must be of ${countedRequests.join(', ')}`);
  return requests;
}

async function writeProfiles(
  requests: readonly CountedRequest[],
  settings: CountSettings,
  folder: string,
): Promise<readonly string[]> {
  mkdirSync(folder, { recursive: true });
  const getFile = (request: CountedRequest): string => join(folder, `${request}.heapprofile`);
  await withCountedNode(settings, async (node) => {
    for (const request of requests) {
      await node.warmUp(request, settings.warmUpRequests);
      writeFileSync(getFile(request), await node.count('profile', request, profiledRequests));
    }
  });
  return requests.map(getFile);
}
