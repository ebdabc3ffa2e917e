import type { Client, Outcome } from '@lockstep/client/client';
import {
  type AuthenticatedClient,
  createAuthenticatedClient,
  type LoginConfig,
} from '@lockstep/client/authenticated-client';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import { pause, pickRandom } from '../../support/wait.ts';
import { openFailoverClient, transports } from '../../support/pki-cluster.ts';
import type { ExternalDatabase } from './external-database.ts';

/** A database account issued to a service, with the last known state of its lease. */
export interface LeasedDatabaseAccount {
  /** Name of the database that holds the account. */
  readonly database: string;
  readonly username: string;
  readonly password: string;
  readonly leaseId: string;
  /** Lease state. `unrenewed`: never renewed. `unknown`: a renewal or revocation was not acknowledged. */
  state: 'unrenewed' | 'renewed' | 'revoked' | 'unknown';
}

export interface DatabaseAccountWorkloadOptions {
  readonly login: LoginConfig;
  readonly databases: readonly ExternalDatabase[];
  readonly random: () => number;
  /** Pause between a service's account requests. */
  readonly thinkTimeMs: number;
  /** TTL of an account that is not renewed. */
  readonly shortTtlSeconds: number;
}

/** Request deadline, long enough to outlast an election. */
const deadlineMs = 20_000;
/**
 * Maximum number of renewed database accounts to keep. Beyond this limit, the workload revokes one account per renewal.
 */
const retainedMax = 100;
const renewedShare = 0.5;

/**
 * Simulates services that log in with AppRole, request and use database accounts, then renew, revoke or abandon the
 * leases.
 */
export class DatabaseAccountWorkload {
  readonly accounts: LeasedDatabaseAccount[] = [];
  readonly violations: string[] = [];
  readonly counts = { issued: 0, renewed: 0, revoked: 0, inconclusive: 0 };
  readonly #options: DatabaseAccountWorkloadOptions;
  readonly #clients: readonly Client[];
  readonly #workers: readonly Promise<void>[];
  readonly #retained: LeasedDatabaseAccount[] = [];
  #isStopped = false;

  constructor(cluster: TestCluster, options: DatabaseAccountWorkloadOptions) {
    this.#options = options;
    // Each client starts at a different node and fails over to the others.
    this.#clients = cluster.nodes.flatMap((_, first) => {
      const nodes = [...cluster.nodes.slice(first), ...cluster.nodes.slice(0, first)];
      return transports.map((transport) => openFailoverClient(cluster, nodes, transport, { deadlineMs, token: '' }));
    });
    this.#workers = this.#clients.map((client) => this.#work(createAuthenticatedClient(client, options.login)));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#workers);
    for (const client of this.#clients) client.close();
  }

  async #work(service: AuthenticatedClient): Promise<void> {
    while (!this.#isStopped) {
      await this.#runOnce(service);
      await pause(this.#options.thinkTimeMs);
    }
    service.close();
  }

  async #runOnce(service: AuthenticatedClient): Promise<void> {
    const { random, databases, shortTtlSeconds } = this.#options;
    const database = pickRandom(databases, random);
    const requestedMs = performance.now();
    const outcome = await service.request('read', database.path);
    const account = parseAccount(outcome, database.name);
    if (account === undefined) {
      this.counts.inconclusive++;
      return;
    }
    this.counts.issued++;
    this.accounts.push(account);
    const loginError = await database.getLoginError(account);
    // Report a failed database login only if the account was requested less than one TTL ago. An older account's lease
    // may have expired.
    if (loginError !== undefined && performance.now() - requestedMs < shortTtlSeconds * 1_000)
      this.violations.push(`${account.username} was issued but cannot log in: ${loginError}`);
    if (random() >= renewedShare) return;
    await this.#renew(service, account);
    if (this.#retained.length > retainedMax || random() < renewedShare) await this.#revokeRandom(service);
  }

  async #renew(service: AuthenticatedClient, account: LeasedDatabaseAccount): Promise<void> {
    const outcome = await service.request('write', 'sys/leases/renew', { lease_id: account.leaseId, increment: 3_600 });
    account.state = outcome.kind === 'applied' ? 'renewed' : 'unknown';
    if (outcome.kind !== 'applied') return;
    this.counts.renewed++;
    this.#retained.push(account);
  }

  async #revokeRandom(service: AuthenticatedClient): Promise<void> {
    if (this.#retained.length === 0) return;
    const account = pickRandom(this.#retained, this.#options.random);
    this.#retained.splice(this.#retained.indexOf(account), 1);
    account.state = 'unknown';
    const sync = this.#options.random() < 0.5;
    const outcome = await service.request('write', 'sys/leases/revoke', { lease_id: account.leaseId, sync });
    if (outcome.kind !== 'applied') return;
    account.state = 'revoked';
    this.counts.revoked++;
  }
}

function parseAccount(outcome: Outcome, database: string): LeasedDatabaseAccount | undefined {
  if (outcome.kind !== 'applied' || outcome.lease === undefined) return undefined;
  const { username, password } = outcome.data;
  return {
    database,
    username: username as string,
    password: password as string,
    leaseId: outcome.lease.id,
    state: 'unrenewed',
  };
}
