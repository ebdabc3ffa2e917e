import type { Client } from '@lockstep/client/client';
import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import type { Histogram } from '@lockstep/test/support/histogram';
import { clientAt, doors, role } from '@lockstep/test/support/pki-cluster';
import type { Ledger } from '@lockstep/test/faults/chaos/ledger';

/** Requests under way at once: eight for each node and door. */
const workersPerDoor = 8;
/** An election takes a few seconds: a service that waits this long notices nothing but that. */
const deadlineMs = 30_000;
/** A refused client waits this long, as a polite one would, before it asks again. */
const pauseAfterRefusalMs = 20;

/**
 * Asks for certificates as services do, through both doors, until it is stopped: each client begins with a node of its own, goes on with the
 * others, and waits while there is no leader. What it says of a failure is what a service would have noticed.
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
