import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '@lockstep/test/support/benchmark-args';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import type { JsonFields, TestNode } from '@lockstep/test/support/cluster/test-node';
import { readPreciseCpuSeconds } from '@lockstep/test/support/cpu-time';
import { describeMachine } from '@lockstep/test/support/machine';
import type { Benchmark } from '../benchmark.ts';
import { readLargestNodeMemory } from '../scale/node-resources.ts';
import {
  buildServicePolicy,
  buildServiceRole,
  seedWorkloads,
  sharedSecretPath,
  type WorkloadSizes,
  workloadsPerHost,
} from './seed-workloads.ts';

export const accessBenchmark: Benchmark = {
  usage: `  access      time of each access report and of plan; fails on an election or a wrong report (needs Linux)
    --workloads 10000 number of workloads, each of which reads ten secrets
    --secrets 100000  number of secrets
    --policies 1000   number of policies, each with a login role
    --nodes 3         number of node processes
    --only REGEXP     run only the steps whose name matches
    --cache FOLDER    keep the seeded state in FOLDER, and reuse it if it is there
`,
  options: ['workloads', 'secrets', 'policies', 'nodes', 'only', 'cache'],
  run: async (args, report) => {
    const sizes = {
      workloads: args.count('workloads', 10_000, 100_000),
      secrets: args.count('secrets', 100_000, 10_000_000),
      policies: args.count('policies', 1_000, 1_000),
    };
    if (sizes.policies < workloadsPerHost || sizes.workloads < sizes.policies || sizes.secrets < 20 * sizes.policies)
      throw new UsageError(
        `the run needs ${workloadsPerHost} policies or more, and a workload and 20 secrets for each`,
      );
    const nodes = args.count('nodes', 3, 9);
    await using cluster = await TestCluster.create({ nodes: 0 });
    await seedWorkloads(cluster, { ...sizes, nodes, cache: args.text('cache', '') || undefined }, report);
    const steps = listSteps(sizes).filter(({ name }) => new RegExp(args.text('only', '')).test(name));
    const result = await measureSteps(cluster, steps, report);
    return { bench: 'access', nodes, ...sizes, machine: describeMachine(), ...result };
  },
};

interface Step {
  readonly name: string;
  readonly aimMs?: number;
  /** Throws if the result is wrong. */
  readonly run: (leader: TestNode) => Promise<void> | void;
}

function listSteps({ workloads, secrets, policies }: WorkloadSizes): readonly Step[] {
  const perService = Math.ceil(workloads / policies);
  const deletion = (path: string): JsonFields => ({ changes: [{ operation: 'delete', path }] });
  return [
    { name: 'path with few readers', aimMs: 1_000, run: request('path?path=secret/service-0/key-0', ['did.total', 1]) },
    {
      name: 'path that all read',
      aimMs: 1_000,
      run: request(`path?path=${sharedSecretPath}`, ['did.total', workloads]),
    },
    { name: 'path of the mount', run: request('path?path=secret/', ['did.total', 10 * workloads]) },
    {
      name: 'lookup of a workload',
      run: request('lookup', ['did.total', 10], { name: 'spiffe://example.org/service-0/host-0' }),
    },
    { name: 'principal: host', run: request('principal', ['holds.total', 2], { name: 'host-0', kind: 'entity' }) },
    {
      name: 'principal: role',
      run: request('principal', ['did.total', 10 * perService], { name: 'auth/spiffe/role/service-0' }),
    },
    {
      name: 'principal: policy',
      run: request('principal', ['did.total', 10 * perService], { name: 'sys/policies/acl/service-0' }),
    },
    { name: 'unused', aimMs: 5_000, run: request('unused', ['unused.secret.total', Math.floor(secrets / 2)]) },
    { name: 'tighten', run: request('tighten?policy=service-0', ['caller_count', perService]) },
    {
      name: 'impact of deleting a policy',
      run: request('impact', ['caller_count', perService], deletion('sys/policies/acl/service-0')),
    },
    {
      name: 'impact of deleting the mount',
      run: request('impact', ['caller_count', workloads], deletion('sys/mounts/secret')),
    },
    { name: 'plan that changes one policy', aimMs: 10_000, run: (leader) => plan(leader, policies, 1) },
    { name: 'plan that changes every policy', aimMs: 10_000, run: (leader) => plan(leader, policies, policies) },
  ];
}

/** Returns a step that requests a report, and requires the number at the dotted `field` to be at least `least`. */
function request(route: string, [field, least]: readonly [string, number], body?: JsonFields): Step['run'] {
  return async (leader) => {
    const data = await leader.data(body === undefined ? 'GET' : 'POST', `sys/access/${route}`, body);
    const value = Number(field.split('.').reduce<unknown>((parent, name) => Object(parent)[name], data));
    assert(
      value >= least,
      `${field} is ${value}, below ${least}: ${JSON.stringify([data['evidence'], data['notes']])}`,
    );
  };
}

/** Plans a file with every policy and role, in which `changed` policies lose the shared secret. */
function plan(leader: TestNode, policies: number, changed: number): void {
  const services = Array.from({ length: policies }, (_, n) => n);
  const declared = {
    policies: Object.fromEntries(
      services.map((n) => [`service-${n}`, buildServicePolicy(n, n < changed ? [] : undefined)]),
    ),
    objects: Object.fromEntries(services.map((n) => [`auth/spiffe/role/service-${n}`, buildServiceRole(n)])),
  };
  const file = join(leader.folder, 'cluster.yaml');
  writeFileSync(file, JSON.stringify(declared, null, 1));
  const cli = join(import.meta.dirname, '../../../scripts/bundle/cli.cjs');
  const { status, stdout, stderr } = spawnSync(process.execPath, [cli, 'plan', '-f', file], {
    env: {
      HOME: leader.folder,
      LOCKSTEP_CACERT: leader.caFile,
      LOCKSTEP_ADDR: leader.http,
      LOCKSTEP_TOKEN: leader.rootToken,
    },
    encoding: 'utf8',
    maxBuffer: 2 ** 26,
    timeout: 300_000,
  });
  const output = stdout + stderr;
  assert(status === 0 && output.includes('spiffe://'), `plan failed or named no caller: ${output.slice(-1_000)}`);
}

/** Runs the steps against the leader, because a delay of its event loop causes an election. */
export async function measureSteps(
  cluster: TestCluster,
  steps: readonly Step[],
  report: (line: string) => void,
): Promise<object> {
  const leader = await cluster.waitForLeader();
  const readCpuMs = (): number => 1000 * readPreciseCpuSeconds(leader.process.pid ?? 0);
  const { term } = await scrape(cluster);
  const results = [];
  for (const { name, aimMs, run } of steps) {
    const startMs = performance.now();
    const startCpuMs = readCpuMs();
    const error = await Promise.resolve(leader).then(run).catch(String);
    const ms = Math.round(performance.now() - startMs);
    results.push({
      name,
      ms,
      leader_cpu_ms: Math.round(readCpuMs() - startCpuMs),
      event_loop_delay_ms: (await scrape(cluster)).delayMs,
      ...(aimMs === undefined ? {} : { aim_ms: aimMs, is_met: ms <= aimMs }),
      error,
    });
    report(JSON.stringify(results.at(-1)));
  }
  const elections = (await scrape(cluster)).term - term;
  if (elections !== 0 || results.some(({ error }) => error !== undefined)) process.exitCode = 1;
  return {
    steps: results,
    elections,
    longest_event_loop_delay_ms: Math.max(...results.map((result) => result.event_loop_delay_ms)),
    anonymous_mib: readLargestNodeMemory(cluster).anonymous,
  };
}

/**
 * Returns the highest term, and the longest event loop delay of any node since the previous scrape, plus up to 50 ms.
 */
export async function scrape(cluster: TestCluster): Promise<{ readonly term: number; readonly delayMs: number }> {
  const metrics = await Promise.all(cluster.nodes.map((node) => node.call('GET', 'sys/metrics')));
  const readMax = (name: string): number =>
    Math.max(...metrics.map(({ text }) => Number(new RegExp(`^${name} (.+)`, 'm').exec(text)?.[1])));
  return {
    term: readMax('lockstep_raft_term'),
    delayMs: Math.round(1000 * readMax('nodejs_eventloop_lag_max_seconds')),
  };
}
