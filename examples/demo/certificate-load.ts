import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, requireApplied } from '@lockstep/client';
import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { openServiceClients, pollUntil, toText } from './clients.ts';

const requestsPerClient = 40;
const certificatesPerBulkRequest = 50;
/** Pause after a failed request, and between the requests of a light load. */
const pauseMs = 200;

/** Requests certificates from every node, over HTTP and gRPC, until it is stopped. */
export class CertificateLoad {
  /** Every acknowledged certificate (PEM), by serial number. */
  readonly certificates: Map<string, string> = new Map();
  /** Number of requests that were refused, or whose outcome is unknown. */
  errorCount = 0;
  /** While this is set, each client sends only a few requests a second. */
  isLight = false;
  /** The time of each acknowledgement, from `performance.now()`. */
  readonly #acknowledgedMs: number[] = [];
  readonly #clients: readonly Client[];
  #workers: readonly Promise<void>[] = [];
  #sentCount = 0;
  #isStopped = false;

  constructor(cluster: DevCluster) {
    this.#clients = openServiceClients(cluster);
  }

  /** Issues at least `count` certificates, many in each request. Throws if one is refused. */
  async issueInBulk(count: number): Promise<void> {
    const lastNumber = this.#sentCount + count;
    const issue = async (client: Client): Promise<void> => {
      while (this.#sentCount < lastNumber) {
        const requests = Array.from({ length: certificatesPerBulkRequest }, () => this.#buildRequest());
        const { results } = requireApplied(await client.request('write', 'pki/issue-many/service', { requests }));
        for (const result of [results].flat()) {
          if (!(result instanceof Object && 'certificate' in result))
            throw new Error(`a certificate was refused: ${JSON.stringify(result)}`);
          this.certificates.set(toText(result['serial_number']), toText(result['certificate']));
        }
      }
    };
    await Promise.all(this.#clients.map(issue));
  }

  /** Starts requesting single certificates. */
  start(): void {
    this.#workers = this.#clients.flatMap((client) =>
      Array.from({ length: requestsPerClient }, (_, index) => this.#work(client, index)),
    );
  }

  /**
   * Waits for the next `count` certificates. Throws if the cluster stops issuing.
   *
   * @returns Their rate, and the longest time without a certificate.
   */
  async measure(count: number): Promise<{ readonly perSecond: number; readonly longestGapMs: number }> {
    const first = this.#acknowledgedMs.length;
    const startMs = performance.now();
    for (let seen = first; seen < first + count; seen = this.#acknowledgedMs.length)
      if (!(await pollUntil(() => this.#acknowledgedMs.length > seen))) throw new Error('no write succeeds');
    const times = this.#acknowledgedMs.slice(first);
    return {
      perSecond: (times.length * 1_000) / (performance.now() - startMs),
      longestGapMs: Math.max(...times.map((timeMs, index) => timeMs - (times[index - 1] ?? startMs))),
    };
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#workers);
    for (const client of this.#clients) client.close();
  }

  #buildRequest(): { readonly common_name: string; readonly ttl: string } {
    return { common_name: `service-${++this.#sentCount}.demo.example.com`, ttl: '1h' };
  }

  async #work(client: Client, index: number): Promise<void> {
    while (!this.#isStopped) {
      if (this.isLight) await sleep(pauseMs);
      if (this.isLight && index > 0) continue;
      const outcome = await client.issueCertificate({ role: 'service', ...this.#buildRequest() });
      if (outcome.kind !== 'applied') {
        this.errorCount += 1;
        await sleep(pauseMs);
        continue;
      }
      this.#acknowledgedMs.push(performance.now());
      this.certificates.set(outcome.data.serial_number, outcome.data.certificate);
    }
  }
}

/** Mounts a PKI engine with a root CA and a role for P-256 certificates. Returns the root's certificate (PEM). */
export async function setUpPki(admin: Client): Promise<string> {
  requireApplied(await admin.request('write', 'sys/mounts/pki', { type: 'pki' }));
  requireApplied(await admin.request('write', 'pki/roles/service', { allow_any_name: true, key_type: 'ec' }));
  const root = await admin.request('write', 'pki/root/generate/internal', { common_name: 'Demo root', key_type: 'ec' });
  return toText(requireApplied(root)['certificate']);
}
