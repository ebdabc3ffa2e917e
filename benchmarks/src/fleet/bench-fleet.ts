// Measures a cluster under a fleet of hosts: a cold start, a steady period, a changed secret, a killed leader and a
// taint.
import { execSync } from 'node:child_process';
import { resolve } from 'node:path';
import { requestOrThrow } from '@lockstep/test/faults/grants/request-or-throw';
import { type BenchmarkArgs, UsageError } from '@lockstep/test/support/benchmark-args';
import { describeMachine } from '@lockstep/test/support/machine';
import { openFailoverClient } from '@lockstep/test/support/pki-cluster';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import type { Benchmark, WriteLine } from '../benchmark.ts';
import { findServerProgram } from '../cost/bench-cost.ts';
import type { PlannedHost } from './agent-process.ts';
import { configureDatabase } from './configure-database.ts';
import { limitCpu } from '../control-groups.ts';
import { servicesPerGroup } from './enroll-hosts.ts';
import type { AgentLogin } from './enrolled-agent.ts';
import { openEnrollment, startEnrolledCluster } from './enrolled-cluster.ts';
import { FleetPhases } from './fleet-phases.ts';
import { FleetProcesses } from './fleet-processes.ts';
import { type Baseline, formatSummary, summarizeFleet } from './fleet-summary.ts';
import {
  formatPhases,
  measureIdleCores,
  measurePhase,
  measureSubscribedCores,
  type PhaseFigures,
} from './phase-figures.ts';
import { drawStartCurve } from './start-curve.ts';

const laterPhases = ['steady', 'changed_secret', 'killed_leader', 'taint'];

interface FleetOptions {
  readonly hosts: number;
  readonly groups: number;
  /** How many of the hosts run a real agent. */
  readonly agents: number;
  /** How many services of each host have a reload command. */
  readonly reloads: number;
  readonly processes: number;
  readonly server: string | undefined;
  readonly nodeCores: number | undefined;
  readonly enrollment: string | undefined;
  readonly isEnrollmentOnly: boolean;
  /** The phases after the cold start. */
  readonly phases: readonly string[];
  readonly steadySeconds: number;
  readonly intervalSeconds: number | undefined;
  readonly ttlSeconds: number | undefined;
  readonly timeoutSeconds: number;
}

export const fleetBenchmark: Benchmark = {
  usage: `  fleet       enrolled hosts with ten services each: the time and the work for a cold start, a steady minute, a changed
              secret, a killed leader and a tainted CA (needs Linux). Exits with 1 if a phase times out or a credential expires
    --hosts 1000      number of hosts
    --groups 50       number of host groups
    --agents 4        how many hosts run a real agent. The others are light: they send the same requests, without keys or files
    --reloads N       how many services of a host have a reload command, and so rollouts; adds a halted period, and makes all agents real
    --processes 2     processes that run the hosts
    --server REV      run the nodes of a commit, or of a checkout in which \`npm run setup\` has run (default: this tree)
    --node-cores N    limit the nodes to N cores in total, such as 0.5 (needs root)
    --enrollment DIR  save the enrolled cluster in DIR, or start from the one that is there
    --enroll-only     stop after saving it
    --phases LIST     the phases after the cold start, or none (default: ${laterPhases.join(',')})
    --seconds 60      duration of the steady period
    --interval 60     seconds between a host's polls
    --ttl N           let SVIDs expire after N seconds instead of an hour, and measure at least that long after the leader is killed
    --timeout 1800    seconds after which a phase ends the run, with the figures so far
`,
  options: [
    'hosts',
    'groups',
    'agents',
    'reloads',
    'processes',
    'server',
    'node-cores',
    'enrollment',
    'phases',
    'seconds',
    'interval',
    'ttl',
    'timeout',
  ],
  flags: ['enroll-only'],
  run: (args, report, print) => benchFleet(parseOptions(args), report, print),
};

function parseOptions(args: BenchmarkArgs): FleetOptions {
  const hosts = args.count('hosts', 1_000, 4_000);
  args.requireAtMostOne(['agents', 'reloads']);
  const phases = args.text('phases', laterPhases.join(',')).split(',');
  if (phases.some((name) => name !== 'none' && !laterPhases.includes(name)))
    throw new UsageError(`--phases must be none, or a list of ${laterPhases.join(', ')}`);
  const nodeCores = args.has('node-cores') ? Number(args.text('node-cores', '')) : undefined;
  if (nodeCores !== undefined && !(nodeCores >= 0.1 && nodeCores <= 1_024))
    throw new UsageError('--node-cores must be a number from 0.1 to 1024');
  if (args.has('enroll-only') && !args.has('enrollment')) throw new UsageError('--enroll-only needs --enrollment');
  return {
    hosts,
    groups: args.count('groups', Math.min(50, hosts), 100),
    agents: args.has('reloads') ? hosts : args.count('agents', Math.min(4, hosts), hosts),
    reloads: args.has('reloads') ? args.count('reloads', 1, servicesPerGroup) : 0,
    processes: args.count('processes', 2, 64),
    server: args.has('server') ? args.text('server', '') : undefined,
    nodeCores,
    enrollment: args.has('enrollment') ? resolve(args.text('enrollment', '')) : undefined,
    isEnrollmentOnly: args.has('enroll-only'),
    phases,
    steadySeconds: args.count('seconds', 60, 86_400),
    intervalSeconds: args.has('interval') ? args.count('interval', 60, 3_600) : undefined,
    ttlSeconds: args.has('ttl') ? args.count('ttl', 1, 3_600) : undefined,
    timeoutSeconds: args.count('timeout', 1_800, 86_400),
  };
}

/** Hosts that run out of file descriptors would retry until the benchmark's deadline. */
function requireOpenFiles({ hosts, agents, processes }: FleetOptions): void {
  // Node.js has raised its soft limit to the hard one. A real agent with ten services was seen to use 27 descriptors.
  const limit = Number(execSync('ulimit -n', { encoding: 'utf8' }));
  const processesMin = Math.ceil((agents * 32 + (hosts - agents) * 8) / limit);
  if (processes < processesMin)
    throw new UsageError(`a process may open only ${limit} files; raise ulimit -n, or use --processes ${processesMin}`);
}

async function benchFleet(options: FleetOptions, report: WriteLine, print: WriteLine): Promise<object> {
  const { hosts, groups, reloads, server, nodeCores, ttlSeconds } = options;
  requireOpenFiles(options);
  const enrollment = {
    shape: { hosts, groups, server: server ?? '' },
    program: server === undefined ? undefined : findServerProgram(server, report),
    folder: options.enrollment ?? createTemporaryFolder('lockstep-fleet-').path,
  };
  const logins = await openEnrollment(enrollment, report);
  if (options.isEnrollmentOnly) return { bench: 'fleet', hosts, groups, enrollment: enrollment.folder };

  await using resources = new AsyncDisposableStack();
  const cluster = resources.use(await startEnrolledCluster(enrollment));
  const root = resources.adopt(openFailoverClient(cluster, cluster.nodes, 'http'), (one) => one.close());
  await configureDatabase(root, resources);
  if (ttlSeconds !== undefined)
    await requestOrThrow(root, ['write', 'sys/mounts/spiffe/tune', { max_lease_ttl: ttlSeconds }]);
  const fleet = resources.adopt(new FleetProcesses(options.processes, report), (one) => one.stop());
  // A process answers when it has loaded.
  await fleet.count();
  const nodePids = cluster.nodes.flatMap((node) => node.process.pid ?? []);
  if (nodeCores !== undefined) resources.use(limitCpu(nodePids, nodeCores));

  const measured = { cluster, root, fleet, hosts };
  const phases = new FleetPhases(measured, options.timeoutSeconds * 1_000);
  const runs = {
    cold_start: () => phases.start(planHosts(logins, options)),
    steady: () => phases.rest(options.steadySeconds),
    changed_secret: () => phases.changeSecret(),
    ...(reloads > 0 && {
      bad_secret: () => phases.haltRollouts(groups, reloads),
      halted: () => phases.rest(options.steadySeconds),
    }),
    killed_leader: () => phases.killLeader(ttlSeconds ?? 0),
    taint: () => phases.taint(),
  };
  const results = new Map<string, PhaseFigures>();
  let baseline: Baseline | undefined;
  for (const [name, run] of Object.entries(runs)) {
    if (laterPhases.includes(name) && !options.phases.includes(name)) continue;
    // A host's first poll has full audit lines, which it repeats only after hours.
    if (name === 'steady') await phases.rest(options.intervalSeconds ?? 60);
    const figures = await measurePhase(measured, run);
    // A large fleet takes many minutes, and a later phase may fail.
    report(`\n${formatPhases(new Map([[name, figures]]))}`);
    results.set(name, figures);
    if (!figures.is_complete || figures.expired_credentials > 0) process.exitCode = 1;
    if (!figures.is_complete) break;
    if (name !== 'steady') continue;
    const idleCores = await measureIdleCores(measured);
    baseline = { idleCores, subscribedCores: await measureSubscribedCores(measured, options.steadySeconds * 1_000) };
  }

  const summary = summarizeFleet(results, hosts, baseline);
  print(`\n${formatPhases(results)}\n\n${drawStartCurve(phases.curve, hosts)}\n\n${formatSummary(summary)}`);
  const figures = { summary, ...Object.fromEntries(results), start_curve: phases.curve };
  return { bench: 'fleet', ...options, ...figures, machine: describeMachine() };
}

/** Spreads the real agents evenly over the order of arrival. */
function planHosts(logins: readonly AgentLogin[], options: FleetOptions): readonly PlannedHost[] {
  const { hosts, agents, reloads, intervalSeconds } = options;
  const realIndexes = new Set(Array.from({ length: agents }, (_, at) => Math.floor((at * hosts) / agents)));
  return logins.map((login, index) => ({
    ...login,
    index,
    kind: realIndexes.has(index) ? 'real' : 'light',
    reloads,
    refreshIntervalMs: intervalSeconds && intervalSeconds * 1_000,
  }));
}
