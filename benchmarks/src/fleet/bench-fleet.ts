// Measures a cluster under a fleet of agents: a cold start, a changed secret, steady renewal, a killed leader and a taint.
import { execSync } from 'node:child_process';
import { statSync } from 'node:fs';
import type { Client, JsonObject } from '@lockstep/client/client';
import type { BenchmarkArgs } from '@lockstep/test/support/benchmark-args';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { requestOrThrow } from '@lockstep/test/faults/grants/request-or-throw';
import { readCpuSeconds } from '@lockstep/test/support/cpu-time';
import { roundToHundredths } from '@lockstep/test/support/histogram';
import { describeMachine } from '@lockstep/test/support/machine';
import { fetchNodeMetrics } from '@lockstep/test/support/node-metrics';
import { openFailoverClient } from '@lockstep/test/support/pki-cluster';
import { requireStringField } from '@lockstep/test/support/require-string-field';
import { pause, waitUntil } from '@lockstep/test/support/wait';
import type { Benchmark } from '../benchmark.ts';
import { configureDatabase } from './configure-database.ts';
import { declareServices, enrollHost, prepareTeam, servicesPerGroup } from './enroll-hosts.ts';
import { FleetProcesses } from './fleet-processes.ts';
import type { AgentLogin } from './simulated-agent.ts';

/** `workloads`, `readers` and `leases` are counts for each agent. */
type FleetOptions = {
  readonly agents: number;
  readonly workloads: number;
  readonly readers: number;
  readonly leases: number;
  readonly processes: number;
  readonly steadySeconds: number;
} & (
  | { readonly kind: 'services'; readonly groups: number; readonly reloads: number }
  | { readonly kind: 'workloads'; readonly ttlSeconds: number }
);

const serviceOptions = ['hosts', 'groups', 'reloads'];
const workloadOptions = ['agents', 'workloads', 'readers', 'leases', 'ttl'];

export const fleetBenchmark: Benchmark = {
  usage: `  fleet       enrolled hosts with ten services each: the time and the work for a cold start, a changed secret, a steady
              minute, a killed leader and a tainted CA
    --hosts 1000      number of hosts
    --groups 50       number of host groups
    --reloads N       how many services of a host have a reload command, and so rollouts; adds a halted period (default: none)
    --processes 2     processes that run the agents
    --seconds 60      duration of the steady period
              Any of the following options selects agents without enrollment, services or files instead:
    --agents 1000     number of agents
    --workloads 10    workloads of each agent, each with an SVID
    --readers 1       how many of them also log in and read a secret
    --leases N        how many of the readers also hold a PostgreSQL account, whose lease they look up each minute (default: none)
    --ttl 120         lifetime of an SVID in seconds. By default, the steady period is half of it, in which each is renewed once
`,
  options: [...serviceOptions, ...workloadOptions, 'processes', 'seconds'],
  run: (args, report) => benchFleet(parseOptions(args), report),
};

function parseOptions(args: BenchmarkArgs): FleetOptions {
  const processes = args.count('processes', 2, 64);
  const workloadOption = workloadOptions.find((name) => args.has(name));
  if (workloadOption === undefined) {
    const agents = args.count('hosts', 1_000, 4_000);
    return {
      kind: 'services',
      agents,
      groups: args.count('groups', Math.min(50, agents), 100),
      reloads: args.has('reloads') ? args.count('reloads', 1, servicesPerGroup) : 0,
      workloads: servicesPerGroup,
      readers: servicesPerGroup,
      leases: 1,
      processes,
      steadySeconds: args.count('seconds', 60, 3_600),
    };
  }
  for (const name of serviceOptions) args.requireAtMostOne([name, workloadOption]);
  const workloads = args.count('workloads', 10, 100);
  const readers = args.count('readers', 1, workloads);
  const ttlSeconds = args.count('ttl', 120, 3_600);
  return {
    kind: 'workloads',
    agents: args.count('agents', 1_000, 4_000),
    workloads,
    readers,
    leases: args.has('leases') ? args.count('leases', 1, readers) : 0,
    processes,
    ttlSeconds,
    steadySeconds: args.count('seconds', Math.ceil(ttlSeconds / 2), 3_600),
  };
}

/** Agents that run out of file descriptors would retry until the benchmark's deadline. */
function requireOpenFiles({ kind, agents, processes }: FleetOptions): void {
  // Node.js has raised its soft limit to the hard one. A host with ten services was seen to use 27 descriptors.
  const limit = Number(execSync('ulimit -n', { encoding: 'utf8' }));
  const processesMin = Math.ceil((agents * (kind === 'services' ? 32 : 16)) / limit);
  if (processes < processesMin)
    throw new Error(`a process may open only ${limit} files; raise ulimit -n, or use --processes ${processesMin}`);
}

async function benchFleet(options: FleetOptions, report: (line: string) => void): Promise<object> {
  requireOpenFiles(options);
  await using resources = new AsyncDisposableStack();
  // Without rotation, the size of the file is the number of bytes written.
  const settings = { audit: [{ type: 'file', path: 'audit.log', rotate: { enabled: false } }] };
  const hasKv = options.kind === 'workloads';
  const cluster = resources.use(await TestCluster.start({ nodes: 3, hasTls: true, hasKv, settings }));
  const root = resources.adopt(openFailoverClient(cluster, cluster.nodes, 'http'), (one) => one.close());
  const fleet = resources.adopt(new FleetProcesses(options.processes, report), (one) => one.stop());
  if (options.leases > 0) await configureDatabase(root, resources);
  const logins =
    options.kind === 'services' ? await enrollHosts(cluster, root, options) : await configureCluster(root, options);
  const phases = new FleetPhases({ cluster, root, fleet, options });
  const measure = async (name: string, run: () => Promise<object>): Promise<object> => {
    const before = await readCosts(cluster, fleet);
    const times = await run();
    const costs = subtractCosts(await readCosts(cluster, fleet), before);
    const { connectionsOpen, expired } = await fleet.count({ countsExpired: true });
    const perHost = (cost: string): number => roundToHundredths((costs[cost] ?? 0) / options.agents);
    const result = {
      ...times,
      ...costs,
      http_requests_per_host: perHost('http_requests'),
      items_per_host: perHost('items'),
      connections_open: connectionsOpen,
      expired_credentials: expired,
    };
    report(`${name}: ${JSON.stringify(result)}`);
    return { [name]: result };
  };
  await phases.prepare();
  report(`the cluster is prepared after ${Math.round(performance.now() / 1_000)} s`);
  return {
    bench: 'fleet',
    ...options,
    ...(await measure('cold_start', () => phases.start(logins))),
    ...(await measure('changed_secret', () => phases.changeSecret())),
    ...(await measure('steady', () => phases.renew())),
    ...(options.kind === 'services' &&
      options.reloads > 0 && {
        ...(await measure('bad_secret', () => phases.haltRollouts(options))),
        ...(await measure('halted', () => phases.renew())),
      }),
    ...(await measure('killed_leader', () => phases.killLeader())),
    ...(await measure('taint', () => phases.taint())),
    machine: describeMachine(),
  };
}

/**
 * Hundreds of agents share one event loop, and all share their cores with the nodes. On two cores, a request of the cold start
 * waits for up to a minute. An attempt gets half of this deadline, which is the most that a node allows.
 */
const deadlineMs = 180_000;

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
    const { agents, workloads, readers, leases } = parts.options;
    this.#goals = {
      certificates: ['all_certificates_seconds', 'certified', agents * workloads],
      secrets: ['all_secrets_seconds', 'informed', agents * readers],
      leases: ['all_leases_seconds', 'leased', agents * leases],
      subscriptions: ['all_subscribed_seconds', 'subscribed', agents],
    } as const;
  }

  async prepare(): Promise<void> {
    await this.#writeSecret(1);
    await this.#expectCurrentBundle();
  }

  async start(logins: readonly AgentLogin[]): Promise<object> {
    const { cluster, fleet, options } = this.#parts;
    const connection = { addresses: cluster.nodes.map(({ http }) => http), caFile: cluster.caFile, deadlineMs };
    const startedMs = performance.now();
    const { workloads, readers, leases } = options;
    await fleet.start({ connection, workloads, readers, leases }, logins);
    return await fleet.timeGoals(Object.values(this.#goals), startedMs);
  }

  async changeSecret(): Promise<object> {
    const startedMs = performance.now();
    await this.#writeSecret(2);
    return await this.#parts.fleet.timeGoals([this.#goals.secrets], startedMs);
  }

  async haltRollouts({ groups, reloads }: FleetOptions & { readonly kind: 'services' }): Promise<object> {
    await this.#writeSecret(0);
    // The polls count as requests, so they start when the hosts have probably finished.
    await pause(10_000);
    for (let group = 0; group < groups; group++) {
      const path = `sys/services/group-${group}-service-${reloads - 1}/rollout`;
      await waitUntil(async () => (await requestOrThrow(this.#parts.root, ['read', path])).data['state'] === 'halted');
    }
    return {};
  }

  async renew(): Promise<object> {
    const { fleet, options } = this.#parts;
    const before = await fleet.count();
    await pause(options.steadySeconds * 1_000);
    const svids = (await fleet.count()).svids - before.svids;
    return { svids_per_second: Math.round(svids / options.steadySeconds) };
  }

  /** The secret changes while the leader's subscribers are disconnected, so they must resume from their positions. */
  async killLeader(): Promise<object> {
    const { cluster, fleet } = this.#parts;
    const leader = await cluster.waitForLeader();
    const startedMs = performance.now();
    await leader.process.kill();
    await this.#writeSecret(3);
    const writeSeconds = roundToHundredths((performance.now() - startedMs) / 1_000);
    const times = await fleet.timeGoals([this.#goals.secrets, this.#goals.subscriptions], startedMs);
    return { first_write_seconds: writeSeconds, ...times };
  }

  /** The remaining two nodes replace every SVID. */
  async taint(): Promise<object> {
    const startedMs = performance.now();
    await requestOrThrow(this.#parts.root, ['write', 'spiffe/rotation/taint']);
    await this.#expectCurrentBundle();
    const times = await this.#parts.fleet.timeGoals([this.#goals.certificates], startedMs);
    const { data } = await requestOrThrow(this.#parts.root, ['read', 'spiffe/rotation']);
    return { ...times, reporters: data['reporter_count'] };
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

const hostPolicy = `
path "spiffe/role/hosts/mint*" { capabilities = ["update"] }
path "spiffe/trust_bundle/report" { capabilities = ["update"] }
path "sys/events/subscribe/*" { capabilities = ["read"] }
${['spiffe/trust_bundle/web', 'secret/data/fleet']
  .map((path) => `path "${path}" {\n  capabilities = ["list", "subscribe"]\n  subscribe_event_types = ["*"]\n}`)
  .join('\n')}`;
const workloadPolicy = `
path "secret/data/fleet" { capabilities = ["read"] }
path "database/creds/fleet" { capabilities = ["read"] }`;
const setupConcurrency = 32;

/** Creates the mounts and policies, and an AppRole role for each agent, so that each has an entity of its own. */
async function configureCluster(
  root: Client,
  { agents, ttlSeconds }: FleetOptions & { readonly kind: 'workloads' },
): Promise<readonly AgentLogin[]> {
  const write = async (path: string, data: JsonObject): Promise<JsonObject> =>
    (await requestOrThrow(root, ['write', path, data])).data;
  await write('sys/mounts/spiffe', { type: 'spiffe' });
  await write('spiffe/config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' });
  const template = '/host/{{identity.entity.id}}/{{workload.name}}';
  await write('spiffe/role/hosts', { template, allowed_workloads: '*', ttl: ttlSeconds });
  await write('sys/policies/acl/hosts', { policy: hostPolicy });
  await write('sys/policies/acl/workloads', { policy: workloadPolicy });
  for (const type of ['approle', 'spiffe']) await write(`sys/auth/${type}`, { type });
  await write('auth/spiffe/config', {
    trust_domain: 'example.org',
    profile: 'local',
    mount: 'spiffe',
    audience: 'lockstep',
  });
  await write('auth/spiffe/role/workloads', { workload_id_patterns: 'host/*', token_policies: 'workloads' });
  return await createLogins(agents, async (name) => {
    await write(`auth/approle/role/${name}`, { role_id: name, token_policies: 'hosts' });
    const secretId = requireStringField(await write(`auth/approle/role/${name}/secret-id`, {}), 'secret_id');
    return { name, roleId: name, secretId };
  });
}

/** Declares the services of each group, and enrolls the hosts in the groups in turn. */
async function enrollHosts(
  cluster: TestCluster,
  root: Client,
  { agents, groups, reloads }: FleetOptions & { readonly kind: 'services' },
): Promise<readonly AgentLogin[]> {
  await prepareTeam(await cluster.waitForLeader());
  for (let index = 0; index < groups; index++) await declareServices(root, `group-${index}`);
  return await createLogins(agents, async (name, index) => ({
    ...(await enrollHost(root, `group-${index % groups}`, name)),
    reloads,
  }));
}

async function createLogins(
  count: number,
  create: (name: string, index: number) => Promise<AgentLogin>,
): Promise<readonly AgentLogin[]> {
  const logins: AgentLogin[] = [];
  const indexes = Array.from({ length: count }).keys();
  const createSome = async (): Promise<void> => {
    for (const index of indexes) logins.push(await create(`host-${index}`, index));
  };
  await Promise.all(Array.from({ length: setupConcurrency }, createSome));
  return logins;
}

/** Cumulative costs by name, for each running process. */
type Costs = ReadonlyMap<string, { readonly [name: string]: number }>;

async function readCosts(cluster: TestCluster, fleet: FleetProcesses): Promise<Costs> {
  const { failures, lapses, connectionsOpened, httpRequests } = await fleet.count();
  const agentSeconds = fleet.children.reduce((sum, { pid = 0 }) => sum + (readCpuSeconds(pid) ?? 0), 0);
  const costs = new Map<string, { readonly [name: string]: number }>();
  let commitIndex = 0;
  for (const node of cluster.nodes.filter(({ process }) => process.isRunning)) {
    const metrics = [...(await fetchNodeMetrics(cluster, node))];
    const sum = (prefix: string): number =>
      metrics.reduce((total, [name, value]) => total + (name.startsWith(prefix) ? value : 0), 0);
    commitIndex = Math.max(commitIndex, sum('lockstep_raft_commit_index'));
    costs.set(node.name, {
      items: sum('lockstep_requests_total'),
      audit_bytes: statSync(node.auditFile).size,
      shed_requests: sum('lockstep_requests_shed_total'),
      shed_connections: sum('lockstep_connections_shed_total'),
      elections: sum('lockstep_raft_elections_total'),
      node_cpu_seconds: readCpuSeconds(node.process.pid ?? 0) ?? 0,
    });
  }
  return costs.set('cluster', { log_entries: commitIndex }).set('agents', {
    http_requests: httpRequests,
    connections_opened: connectionsOpened,
    agent_cpu_seconds: agentSeconds,
    agent_errors: failures,
    expired_svids: lapses,
  });
}

/** Sums the increase of each cost over the processes that still run. */
function subtractCosts(after: Costs, before: Costs): { readonly [name: string]: number } {
  const totals = new Map<string, number>();
  for (const [owner, costs] of after)
    for (const [name, value] of Object.entries(costs))
      totals.set(name, roundToHundredths((totals.get(name) ?? 0) + value - (before.get(owner)?.[name] ?? 0)));
  return Object.fromEntries(totals);
}
