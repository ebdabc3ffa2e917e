import type { Client } from '@lockstep/client/client';
import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import type { Histogram } from '@lockstep/test/support/histogram';
import { openFailoverClient, transports, pkiRoleName } from '@lockstep/test/support/pki-cluster';
import type { CertificateLedger } from '@lockstep/test/faults/chaos/ledger';

/** Concurrent requests per node and transport. */
const workersPerClient = 8;
/** Request deadline, long enough that an election causes only a delay. */
const deadlineMs = 30_000;
/** Backoff after a failed request. */
const pauseAfterRefusalMs = 20;

/**
 * Requests certificates over HTTP and gRPC until stopped. Like real services, the clients fail over between nodes and
 * wait for leader elections.
 */
export class CertificateLoadGenerator {
  readonly #ledger: CertificateLedger;
  readonly #latencies: Histogram;
  readonly #clients: readonly Client[];
  readonly #workers: readonly Promise<void>[];
  #isStopped = false;
  #sent = 0;

  constructor(cluster: DevCluster, record: { readonly ledger: CertificateLedger; readonly latencies: Histogram }) {
    this.#ledger = record.ledger;
    this.#latencies = record.latencies;
    this.#ledger.resetGapTimer();
    this.#clients = cluster.nodes.flatMap((_, first) => {
      const nodes = [...cluster.nodes.slice(first), ...cluster.nodes.slice(0, first)];
      return transports.map((transport) => openFailoverClient(cluster, nodes, transport, { deadlineMs }));
    });
    this.#workers = this.#clients.flatMap((client) =>
      Array.from({ length: workersPerClient }, () => this.#work(client)),
    );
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
        role: pkiRoleName,
        common_name: `service-${this.#sent}.demo.example.com`,
        ttl: '1h',
      });
      if (outcome.kind === 'applied') {
        this.#latencies.add(performance.now() - sentMs);
        this.#ledger.recordAcknowledged(outcome.data.serial_number, outcome.data.certificate, sentMs);
        continue;
      }
      this.#ledger[outcome.kind] += 1;
      await new Promise((resolve) => setTimeout(resolve, pauseAfterRefusalMs));
    }
  }
}
