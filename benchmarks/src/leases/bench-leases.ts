import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from '@lockstep/client/client';
import { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { must } from '@lockstep/test/faults/grants/root';
import { Histogram, rounded } from '@lockstep/test/support/histogram';
import { machineReport } from '@lockstep/test/support/machine';
import { clientOf } from '@lockstep/test/support/pki-cluster';
import { temporaryFolder } from '@lockstep/test/support/temporary-folder';
import { textIn } from '@lockstep/test/support/text-in';

export interface LeaseBenchOptions {
  readonly leases: number;
  readonly concurrency: number;
}

const lookEveryMs = 250;
const policy = 'path "ssh/creds/otp" { capabilities = ["update"] }';

/**
 * Measures the time to revoke many leases after their token is revoked, and the latency of other requests meanwhile.
 */
export async function benchLeases(options: LeaseBenchOptions, report: (line: string) => void): Promise<object> {
  const folder = temporaryFolder('lockstep-bench-');
  try {
    const choice = { directory: folder.path, nodes: 3, basePort: 18_600, plainHttp: false };
    const cluster = await DevCluster.start(choice, { report });
    const clients = cluster.nodes.map((node) => clientOf(cluster, node, 'grpc'));
    try {
      const [root] = clients;
      if (root === undefined) throw new Error('expected at least one node');
      const holder = await enableLeases(root);
      report(`issuing ${options.leases} leases to one token`);
      await giveLeases(clients, holder, options);
      const given = await leaseCount(root);
      report(`${given} leases; revoking the token`);
      const startedMs = performance.now();
      const others = new OtherRequests(clients);
      await must(root, ['write', 'auth/token/revoke', { token: holder }]);
      const revokedMs = performance.now() - startedMs;
      while ((await leaseCount(root)) > 0) await pause(lookEveryMs);
      const goneMs = performance.now() - startedMs;
      await others.stop();
      return {
        bench: 'leases',
        ...options,
        machine: machineReport(),
        leases_given: given,
        revoked_after_ms: Math.round(revokedMs),
        gone_after_seconds: rounded(goneMs / 1_000),
        gone_per_second: Math.round((given * 1_000) / goneMs),
        meanwhile: {
          requests: others.latencies.count,
          failed: others.failed,
          p50_ms: rounded(others.latencies.quantile(0.5)),
          p99_ms: rounded(others.latencies.quantile(0.99)),
        },
      };
    } finally {
      for (const client of clients) client.close();
      await cluster.stop();
    }
  } finally {
    folder.remove();
  }
}

/** Sets up the SSH engine and returns the token that will own the leases. */
async function enableLeases(root: Client): Promise<string> {
  await must(root, ['write', 'sys/mounts/ssh', { type: 'ssh' }]);
  await must(root, ['write', 'ssh/roles/otp', { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' }]);
  await must(root, ['write', 'sys/policies/acl/leases', { policy }]);
  await must(root, ['write', 'secret/data/probe', { data: { held: 'back' } }]);
  const { auth = {} } = await must(root, ['write', 'auth/token/create', { policies: ['leases'] }]);
  return textIn(auth, 'client_token');
}

async function giveLeases(
  clients: readonly Client[],
  token: string,
  { leases, concurrency }: LeaseBenchOptions,
): Promise<void> {
  let left = leases;
  const work = async (client: Client): Promise<void> => {
    while (left-- > 0) await must(client, ['write', 'ssh/creds/otp', { ip: '127.0.0.1' }], token);
  };
  await Promise.all(clients.flatMap((client) => Array.from({ length: concurrency }, () => work(client))));
}

async function leaseCount(root: Client): Promise<number> {
  const { data } = await must(root, ['read', 'sys/leases/count']);
  return Number(data['lease_count']);
}

/** Continuously reads and writes a secret through each node. */
class OtherRequests {
  readonly latencies: Histogram = new Histogram();
  failed = 0;
  readonly #working: readonly Promise<void>[];
  #isOver = false;

  constructor(clients: readonly Client[]) {
    this.#working = clients.map((client, at) => this.#ask(client, at));
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#working);
  }

  async #ask(client: Client, at: number): Promise<void> {
    for (let count = 0; !this.#isOver; count++) {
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
