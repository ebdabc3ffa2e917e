// Measures a cluster under a fleet of agents: a cold start, a steady period, a changed secret, a killed leader and a
// taint.
import { execFileSync, execSync, spawn } from 'node:child_process';
import type { Client } from '@lockstep/client/client';
import type { BenchmarkArgs } from '@lockstep/test/support/benchmark-args';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { requestOrThrow } from '@lockstep/test/faults/grants/request-or-throw';
import { roundToHundredths } from '@lockstep/test/support/histogram';
import { describeMachine } from '@lockstep/test/support/machine';
import { openFailoverClient } from '@lockstep/test/support/pki-cluster';
import { pause, waitUntil } from '@lockstep/test/support/wait';
import type { Benchmark, WriteLine } from '../benchmark.ts';
import { configureDatabase } from './configure-database.ts';
import { declareServices, enrollHost, prepareTeam, servicesPerGroup } from './enroll-hosts.ts';
import { FleetProcesses } from './fleet-processes.ts';
import type { AgentLogin } from './enrolled-agent.ts';
import { formatPhases, measurePhase, type PhaseFigures, type PhaseTimes } from './phase-figures.ts';

interface FleetOptions {
  readonly hosts: number;
  readonly groups: number;
  /** How many services of each host have a reload command. */
  readonly reloads: number;
  readonly processes: number;
  readonly rampSeconds: number;
  readonly steadySeconds: number;
  readonly ttlSeconds: number | undefined;
  readonly isPinned: boolean;
  readonly busyLoops: number;
  readonly lastPhase: string;
  readonly skippedPhase: string | undefined;
}

export const fleetBenchmark: Benchmark = {
  usage: `  fleet       enrolled hosts with ten services each: the time and the work for a cold start, a steady minute, a changed
              secret, a killed leader and a tainted CA (needs Linux)
    --hosts 1000      number of hosts
    --groups 50       number of host groups
    --reloads N       how many services of a host have a reload command, and so rollouts; adds a halted period (default: none)
    --processes 2     processes that run the agents
    --ramp N          start the hosts evenly over N seconds (default: all at once)
    --seconds 60      duration of the steady period
    --ttl N           let SVIDs expire after N seconds instead of an hour, and keep measuring that long after the leader is killed
    --pin             run the nodes on core 0, and the agents and PostgreSQL on core 1 (needs taskset)
    --busy-loops N    like --pin, with N busy loops on the nodes' core
    --until PHASE     stop after cold_start, steady, changed_secret or killed_leader
    --skip PHASE      omit steady, changed_secret or killed_leader
`,
  options: ['hosts', 'groups', 'reloads', 'processes', 'ramp', 'seconds', 'ttl', 'busy-loops', 'until', 'skip'],
  flags: ['pin'],
  run: (args, report, print) => benchFleet(parseOptions(args), report, print),
};

function parseOptions(args: BenchmarkArgs): FleetOptions {
  const hosts = args.count('hosts', 1_000, 4_000);
  return {
    hosts,
    groups: args.count('groups', Math.min(50, hosts), 100),
    reloads: args.has('reloads') ? args.count('reloads', 1, servicesPerGroup) : 0,
    processes: args.count('processes', 2, 64),
    rampSeconds: args.has('ramp') ? args.count('ramp', 1, 1_200) : 0,
    steadySeconds: args.count('seconds', 60, 3_600),
    ttlSeconds: args.has('ttl') ? args.count('ttl', 1, 3_600) : undefined,
    isPinned: args.has('pin') || args.has('busy-loops'),
    busyLoops: args.has('busy-loops') ? args.count('busy-loops', 1, 32) : 0,
    lastPhase: args.oneOf('until', ['taint', 'cold_start', 'steady', 'changed_secret', 'killed_leader']),
    skippedPhase: args.has('skip') ? args.oneOf('skip', ['steady', 'changed_secret', 'killed_leader']) : undefined,
  };
}

/** Agents that run out of file descriptors would retry until the benchmark's deadline. */
function requireOpenFiles({ hosts, processes }: FleetOptions): void {
  // Node.js has raised its soft limit to the hard one. A host with ten services was seen to use 27 descriptors.
  const limit = Number(execSync('ulimit -n', { encoding: 'utf8' }));
  const processesMin = Math.ceil((hosts * 32) / limit);
  if (processes < processesMin)
    throw new Error(`a process may open only ${limit} files; raise ulimit -n, or use --processes ${processesMin}`);
}

async function benchFleet(options: FleetOptions, report: WriteLine, print: WriteLine): Promise<object> {
  requireOpenFiles(options);
  await using resources = new AsyncDisposableStack();
  // Without rotation, the size of the file is the number of bytes written.
  const settings = { audit: [{ type: 'file', path: 'audit.log', rotate: { enabled: false } }] };
  const cluster = resources.use(await TestCluster.start({ nodes: 3, hasTls: true, settings }));
  // Processes that start later inherit the core of their parent.
  if (options.isPinned) {
    for (const node of cluster.nodes) pinProcess(node.process.pid, nodeCore);
    pinProcess(process.pid, agentCore);
  }
  const root = resources.adopt(openFailoverClient(cluster, cluster.nodes, 'http'), (one) => one.close());
  const fleet = resources.adopt(new FleetProcesses(options.processes, report), (one) => one.stop());
  report(`enrolling ${options.hosts} hosts`);
  await configureDatabase(root, resources);
  const logins = await enrollHosts(cluster, root, options);
  const phases = new FleetPhases({ cluster, root, fleet, options });
  await phases.prepare();
  for (let loop = 0; loop < options.busyLoops; loop++) resources.use(startBusyLoop());
  const runs = {
    cold_start: () => phases.start(logins),
    steady: () => phases.renew(),
    changed_secret: () => phases.changeSecret(),
    ...(options.reloads > 0 && { bad_secret: () => phases.haltRollouts(options), halted: () => phases.renew() }),
    killed_leader: () => phases.killLeader(),
    taint: () => phases.taint(),
  };
  const results = new Map<string, PhaseFigures>();
  for (const [name, run] of Object.entries(runs)) {
    if (name !== options.skippedPhase) {
      const figures = await measurePhase(cluster, fleet, options.hosts, run);
      // A large fleet takes many minutes, and a later phase may fail.
      report(`\n${formatPhases(new Map([[name, figures]]))}`);
      results.set(name, figures);
    }
    if (name === options.lastPhase) break;
  }
  print(`\n${formatPhases(results)}`);
  return { bench: 'fleet', ...options, ...Object.fromEntries(results), machine: describeMachine() };
}

const nodeCore = '0';
const agentCore = '1';

function pinProcess(pid: number | undefined, core: string): void {
  execFileSync('taskset', ['--all-tasks', '--cpu-list', '--pid', core, String(pid)]);
}

/** The loop also ends if this process is killed. */
function startBusyLoop(): Disposable {
  return spawn('taskset', ['--cpu-list', nodeCore, 'sh', '-c', 'while kill -0 $PPID; do :; done'], { stdio: 'ignore' });
}

interface FleetParts {
  readonly cluster: TestCluster;
  readonly root: Client;
  readonly fleet: FleetProcesses;
  readonly options: FleetOptions;
}

class FleetPhases {
  readonly #parts: FleetParts;
  readonly #goals;

  constructor(parts: FleetParts) {
    this.#parts = parts;
    const { hosts } = parts.options;
    this.#goals = {
      certificates: ['all_certificates_seconds', 'certified', hosts * servicesPerGroup],
      secrets: ['all_secrets_seconds', 'informed', hosts * servicesPerGroup],
      leases: ['all_leases_seconds', 'leased', hosts],
      subscriptions: ['all_subscribed_seconds', 'subscribed', hosts],
    } as const;
  }

  async prepare(): Promise<void> {
    await this.#writeSecret(1);
    await this.#expectCurrentBundle();
  }

  async start(logins: readonly AgentLogin[]): Promise<PhaseTimes> {
    const { cluster, fleet, options } = this.#parts;
    const connection = { addresses: cluster.nodes.map(({ http }) => http), caFile: cluster.caFile };
    const startedMs = performance.now();
    await fleet.start(connection, logins, options.rampSeconds * 1_000);
    return await fleet.timeGoals(Object.values(this.#goals), startedMs);
  }

  async changeSecret(): Promise<PhaseTimes> {
    const startedMs = performance.now();
    await this.#writeSecret(2);
    return await this.#parts.fleet.timeGoals([this.#goals.secrets], startedMs);
  }

  async haltRollouts({ groups, reloads }: FleetOptions): Promise<PhaseTimes> {
    await this.#writeSecret(0);
    // The polls count as requests, so they start when the hosts have probably finished.
    await pause(10_000);
    for (let group = 0; group < groups; group++) {
      const path = `sys/services/group-${group}-service-${reloads - 1}/rollout`;
      await waitUntil(async () => (await requestOrThrow(this.#parts.root, ['read', path])).data['state'] === 'halted');
    }
    return {};
  }

  async renew(): Promise<PhaseTimes> {
    await pause(this.#parts.options.steadySeconds * 1_000);
    return {};
  }

  /** The secret changes while the leader's subscribers are disconnected, so they must resume from their positions. */
  async killLeader(): Promise<PhaseTimes> {
    const { cluster, fleet } = this.#parts;
    const leader = await cluster.waitForLeader();
    const startedMs = performance.now();
    await leader.process.kill();
    await this.#writeSecret(3);
    const writeSeconds = roundToHundredths((performance.now() - startedMs) / 1_000);
    const times = await fleet.timeGoals([this.#goals.secrets, this.#goals.subscriptions], startedMs);
    await pause((this.#parts.options.ttlSeconds ?? 0) * 1_000);
    return { first_write_seconds: writeSeconds, ...times };
  }

  /** The remaining two nodes replace every SVID. */
  async taint(): Promise<PhaseTimes> {
    const startedMs = performance.now();
    await requestOrThrow(this.#parts.root, ['write', 'spiffe/rotation/taint']);
    await this.#expectCurrentBundle();
    const times = await this.#parts.fleet.timeGoals([this.#goals.certificates], startedMs);
    const { data } = await requestOrThrow(this.#parts.root, ['read', 'spiffe/rotation']);
    return { ...times, reporters: Number(data['reporter_count']) };
  }

  async #writeSecret(version: number): Promise<void> {
    const { root, fleet } = this.#parts;
    await requestOrThrow(root, ['write', 'secret/data/fleet', { data: { version } }]);
    fleet.expected = { ...fleet.expected, secretVersion: version };
  }

  async #expectCurrentBundle(): Promise<void> {
    const { root, fleet } = this.#parts;
    const { raw = [] } = await requestOrThrow(root, ['read', 'spiffe/trust_bundle/pem']);
    fleet.expected = { ...fleet.expected, bundle: Buffer.from(raw).toString() };
  }
}

const setupConcurrency = 32;

/** Declares the services of each group, and enrolls the hosts in the groups in turn. */
async function enrollHosts(
  cluster: TestCluster,
  root: Client,
  { hosts, groups, reloads, ttlSeconds }: FleetOptions,
): Promise<readonly AgentLogin[]> {
  await prepareTeam(await cluster.waitForLeader());
  if (ttlSeconds !== undefined)
    await requestOrThrow(root, ['write', 'sys/mounts/spiffe/tune', { max_lease_ttl: ttlSeconds }]);
  for (let index = 0; index < groups; index++) await declareServices(root, `group-${index}`);
  const logins: AgentLogin[] = [];
  const indexes = Array.from({ length: hosts }).keys();
  const createSome = async (): Promise<void> => {
    for (const index of indexes)
      logins.push({ ...(await enrollHost(root, `group-${index % groups}`, `host-${index}`)), reloads });
  };
  await Promise.all(Array.from({ length: setupConcurrency }, createSome));
  return logins;
}
