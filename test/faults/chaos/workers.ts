import type { Client } from '@lockstep/client/client';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import { openNodeClient, transports } from '../../support/pki-cluster.ts';
import { CertificateWorkload } from './certificate-load.ts';
import { AccessRevocationWorkload } from './grant-load.ts';
import { certificateWorkerCount, kvWorkerCount, singleAttemptClientDeadlineMs } from './limits.ts';
import { KvRegisterWorkload } from './register-load.ts';
import { openRetryingClients } from './retrying-clients.ts';
import { pause, pickRandom } from '../../support/wait.ts';

export interface Workloads {
  readonly registers: KvRegisterWorkload;
  readonly certificates: CertificateWorkload;
  readonly grants: AccessRevocationWorkload;
}

export function createWorkloads(random: () => number): Workloads {
  const registers = new KvRegisterWorkload(random);
  const certificates = new CertificateWorkload();
  return { registers, certificates, grants: new AccessRevocationWorkload(random) };
}

/** Runs the workloads continuously until stopped. */
export class WorkloadRunner {
  /** Time of the most recent acknowledgement. */
  lastAcknowledgedMs: number = performance.now();
  /** The longest time between two acknowledged operations. */
  longestGapMs: number = 0;
  /** Clients without retries, one per node and transport. */
  readonly #singleAttemptClients: readonly Client[];
  /** Clients that fail over between nodes and use an idempotency key for each write. */
  readonly #retryingClients: readonly Client[];
  readonly #workers: readonly Promise<void>[];
  readonly #thinkTimeMs: number;
  #isStopped = false;

  constructor(
    cluster: TestCluster,
    loads: Workloads,
    options: { readonly random: () => number; readonly thinkTimeMs: number },
  ) {
    const { random } = options;
    this.#thinkTimeMs = options.thinkTimeMs;
    this.#singleAttemptClients = cluster.nodes.flatMap((node) =>
      transports.map((transport) =>
        openNodeClient(cluster, node, transport, {
          deadlineMs: singleAttemptClientDeadlineMs,
          attemptsMax: 1,
          idempotencyKeys: 'none',
        }),
      ),
    );
    this.#retryingClients = openRetryingClients(cluster);
    const { registers, certificates, grants } = loads;
    const single = (): Client => pickRandom(this.#singleAttemptClients, random);
    const retrying = (): Client => pickRandom(this.#retryingClients, random);
    this.#workers = [
      ...repeat(kvWorkerCount, () =>
        this.#work(() => {
          const roll = random();
          if (roll < 0.1) return registers.writeRepeatedly([retrying(), retrying()]);
          return registers.runOnce(roll < 0.6 ? single() : retrying());
        }),
      ),
      ...repeat(certificateWorkerCount, () => this.#work(() => certificates.issueOnce(single()))),
      ...repeat(certificateWorkerCount, () =>
        this.#work(() => {
          const clients = random() < 0.3 ? [retrying(), retrying()] : [retrying()];
          return certificates.issueWithIdempotencyKey(clients, { isConcurrent: random() < 0.5 });
        }),
      ),
      this.#work(() => grants.runOnce(retrying(), this.#singleAttemptClients)),
    ];
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#workers);
    for (const client of [...this.#singleAttemptClients, ...this.#retryingClients]) client.close();
  }

  /** Repeats `operation`, which returns whether it was acknowledged, until stopped. */
  async #work(operation: () => Promise<boolean>): Promise<void> {
    while (!this.#isStopped) {
      if (await operation()) this.#recordAcknowledgement();
      await pause(this.#thinkTimeMs);
    }
  }

  #recordAcknowledgement(): void {
    const now = performance.now();
    this.longestGapMs = Math.max(this.longestGapMs, now - this.lastAcknowledgedMs);
    this.lastAcknowledgedMs = now;
  }
}

function repeat<T>(count: number, make: () => T): readonly T[] {
  return Array.from({ length: count }, make);
}
