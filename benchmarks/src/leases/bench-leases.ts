import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from '@lockstep/client/client';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { requestOrThrow } from '@lockstep/test/faults/grants/request-or-throw';
import { Histogram, roundToHundredths } from '@lockstep/test/support/histogram';
import { readCpuSeconds } from '@lockstep/test/support/cpu-time';
import { fetchNodeMetrics } from '@lockstep/test/support/node-metrics';
import { describeMachine } from '@lockstep/test/support/machine';
import { openNodeClient } from '@lockstep/test/support/pki-cluster';
import { requireStringField } from '@lockstep/test/support/require-string-field';

export interface LeaseBenchOptions {
  readonly leases: number;
  readonly concurrency: number;
  /** Sends no other requests during the revocation, so that the costs are those of the revocation alone. */
  readonly isIdle: boolean;
}

const pollIntervalMs = 250;
const policy = 'path "ssh/creds/otp" { capabilities = ["update"] }';

/**
 * Measures the time to revoke many leases after their token is revoked, and the latency of other requests meanwhile.
 */
export async function benchLeases(options: LeaseBenchOptions, report: (line: string) => void): Promise<object> {
  await using cluster = await TestCluster.start({ nodes: 3, hasTls: true, hasKv: true });
  const clients = cluster.nodes.map((node) => openNodeClient(cluster, node, 'grpc'));
  try {
    const [root] = clients;
    if (root === undefined) throw new Error('expected at least one node');
    const holder = await enableLeases(root);
    report(`issuing ${options.leases} leases to one token`);
    await issueLeases(clients, holder, options);
    const issued = await countLeases(root);
    report(`${issued} leases; revoking the token`);
    const revocation = await measureRevocation(cluster, {
      root,
      holder,
      issued,
      probes: options.isIdle ? [] : clients,
    });
    return { bench: 'leases', ...options, machine: describeMachine(), leases_given: issued, ...revocation };
  } finally {
    for (const client of clients) client.close();
  }
}

/** Revokes the token `holder` and waits until its leases are gone, while `probes` send other requests. */
async function measureRevocation(
  cluster: TestCluster,
  options: {
    readonly root: Client;
    readonly holder: string;
    readonly issued: number;
    readonly probes: readonly Client[];
  },
): Promise<object> {
  const { root, holder, issued } = options;
  const before = await readCosts(cluster);
  const startedMs = performance.now();
  const background = new BackgroundLoad(options.probes);
  await requestOrThrow(root, ['write', 'auth/token/revoke', { token: holder }]);
  const revokedMs = performance.now() - startedMs;
  while ((await countLeases(root)) > 0) await pause(pollIntervalMs);
  const goneMs = performance.now() - startedMs;
  await background.stop();
  const after = await readCosts(cluster);
  return {
    revoked_after_ms: Math.round(revokedMs),
    gone_after_seconds: roundToHundredths(goneMs / 1_000),
    gone_per_second: Math.round((issued * 1_000) / goneMs),
    all_nodes: {
      cpu_microseconds_per_lease: Math.round(((after.cpuSeconds - before.cpuSeconds) * 1e6) / issued),
      fsyncs: after.fsyncs - before.fsyncs,
    },
    meanwhile: {
      requests: background.latencies.count,
      failed: background.failed,
      p50_ms: roundToHundredths(background.latencies.quantile(0.5)),
      p99_ms: roundToHundredths(background.latencies.quantile(0.99)),
    },
  };
}

/** Returns the CPU time and the log's fsyncs so far, summed over all nodes. */
async function readCosts(cluster: TestCluster): Promise<{ readonly cpuSeconds: number; readonly fsyncs: number }> {
  let cpuSeconds = 0;
  let fsyncs = 0;
  for (const node of cluster.nodes) {
    fsyncs += (await fetchNodeMetrics(cluster, node)).get('lockstep_log_syncs_total') ?? Number.NaN;
    cpuSeconds += readCpuSeconds(node.process.pid ?? 0) ?? Number.NaN;
  }
  return { cpuSeconds, fsyncs };
}

/** Sets up the SSH engine and returns the token that will own the leases. */
async function enableLeases(root: Client): Promise<string> {
  await requestOrThrow(root, ['write', 'sys/mounts/ssh', { type: 'ssh' }]);
  await requestOrThrow(root, [
    'write',
    'ssh/roles/otp',
    { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' },
  ]);
  await requestOrThrow(root, ['write', 'sys/policies/acl/leases', { policy }]);
  await requestOrThrow(root, ['write', 'secret/data/probe', { data: { held: 'back' } }]);
  const { auth = {} } = await requestOrThrow(root, ['write', 'auth/token/create', { policies: ['leases'] }]);
  return requireStringField(auth, 'client_token');
}

async function issueLeases(
  clients: readonly Client[],
  token: string,
  { leases, concurrency }: LeaseBenchOptions,
): Promise<void> {
  let left = leases;
  const work = async (client: Client): Promise<void> => {
    while (left-- > 0) await requestOrThrow(client, ['write', 'ssh/creds/otp', { ip: '127.0.0.1' }], token);
  };
  await Promise.all(clients.flatMap((client) => Array.from({ length: concurrency }, () => work(client))));
}

async function countLeases(root: Client): Promise<number> {
  const { data } = await requestOrThrow(root, ['read', 'sys/leases/count']);
  return Number(data['lease_count']);
}

/** Continuously reads and writes a secret through each node. */
class BackgroundLoad {
  readonly latencies: Histogram = new Histogram();
  failed = 0;
  readonly #workers: readonly Promise<void>[];
  #isStopped = false;

  constructor(clients: readonly Client[]) {
    this.#workers = clients.map((client, at) => this.#run(client, at));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#workers);
  }

  async #run(client: Client, at: number): Promise<void> {
    for (let count = 0; !this.#isStopped; count++) {
      const startedMs = performance.now();
      const outcome =
        count % 2 === 0
          ? await client.request('read', 'secret/data/probe')
          : await client.request('write', `secret/data/other-${at}`, { data: { count } });
      if (outcome.kind === 'applied') this.latencies.add(performance.now() - startedMs);
      else this.failed++;
    }
  }
}
