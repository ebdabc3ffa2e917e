import type { Client } from '@lockstep/client/client';
import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import type { Histogram } from '@lockstep/test/support/histogram';
import { clientAt, doors, role } from '@lockstep/test/support/pki-cluster';
import type { Ledger } from '@lockstep/test/faults/chaos/ledger';

/** Concurrent requests per node and transport. */
const workersPerDoor = 8;
/** Request deadline, long enough that an election causes only a delay. */
const deadlineMs = 30_000;
/** Backoff after a failed request. */
const pauseAfterRefusalMs = 20;

/**
 * Requests certificates over HTTP and gRPC until stopped. Each client starts at a different node, fails over and waits
 * for elections, so the recorded failures are those that a real service would see.
 */
export class Demand {
  readonly #ledger: Ledger;
  readonly #latencies: Histogram;
  readonly #clients: readonly Client[];
  readonly #workers: readonly Promise<void>[];
  #isStopped = false;
  #sent = 0;

  constructor(cluster: DevCluster, record: { readonly ledger: Ledger; readonly latencies: Histogram }) {
    this.#ledger = record.ledger;
    this.#latencies = record.latencies;
    this.#ledger.resumed();
    this.#clients = cluster.nodes.flatMap((_, first) => {
      const nodes = [...cluster.nodes.slice(first), ...cluster.nodes.slice(0, first)];
      return doors.map((door) => clientAt(cluster, nodes, door, { deadlineMs }));
    });
    this.#workers = this.#clients.flatMap((client) => Array.from({ length: workersPerDoor }, () => this.#work(client)));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#workers);
    for (const client of this.#clients) client.close();
  }

  async #work(client: Client): Promise<void> {
    while (!this.#isStopped) {
      this.#sent += 1;
      const sentMs = performance.now();
      const outcome = await client.issueCertificate({
        role,
        common_name: `service-${this.#sent}.demo.example.com`,
        ttl: '1h',
      });
      if (outcome.kind === 'applied') {
        this.#latencies.add(performance.now() - sentMs);
        this.#ledger.acknowledged(outcome.data.serial_number, outcome.data.certificate);
        continue;
      }
      this.#ledger[outcome.kind] += 1;
      await new Promise((resolve) => setTimeout(resolve, pauseAfterRefusalMs));
    }
  }
}
