import type { Client, Outcome } from '@lockstep/client/client';
import { type LoggedInClient, loggedIn, type Login } from '@lockstep/client/logged-in';
import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { pause, pick } from '../../support/wait.ts';
import { clientAt, doors } from '../../support/pki-cluster.ts';
import type { OutsideDatabase } from './outside-database.ts';

/** A database account issued to a service, with the last known state of its lease. */
export interface Account {
  /** Name of the database that holds the account. */
  readonly database: string;
  readonly username: string;
  readonly password: string;
  readonly leaseId: string;
  /** Lease state. `brief`: never renewed. `unsure`: a renewal or revocation was not acknowledged. */
  state: 'brief' | 'renewed' | 'revoked' | 'unsure';
}

export interface AccountLoadOptions {
  readonly login: Login;
  readonly databases: readonly OutsideDatabase[];
  readonly random: () => number;
  /** Pause between a service's account requests. */
  readonly restMs: number;
  /** TTL of an account that is not renewed. */
  readonly briefSeconds: number;
}

/** Request deadline, long enough to outlast an election. */
const deadlineMs = 20_000;
/** Maximum number of renewed accounts. Above it, each renewal is followed by a revocation. */
const keptMax = 100;
const renewedShare = 0.5;

/**
 * Simulates services that log in with AppRole, request and use database accounts, then renew, revoke or abandon the
 * leases.
 */
export class AccountLoad {
  readonly accounts: Account[] = [];
  readonly violations: string[] = [];
  readonly counts = { issued: 0, renewed: 0, revoked: 0, unserved: 0 };
  readonly #options: AccountLoadOptions;
  readonly #clients: readonly Client[];
  readonly #working: readonly Promise<void>[];
  readonly #kept: Account[] = [];
  #isStopped = false;

  constructor(cluster: DevCluster, options: AccountLoadOptions) {
    this.#options = options;
    // Each client starts at a different node and fails over to the others.
    this.#clients = cluster.nodes.flatMap((_, first) => {
      const nodes = [...cluster.nodes.slice(first), ...cluster.nodes.slice(0, first)];
      return doors.map((door) => clientAt(cluster, nodes, door, { deadlineMs, token: '' }));
    });
    this.#working = this.#clients.map((client) => this.#work(loggedIn(client, options.login)));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#working);
    for (const client of this.#clients) client.close();
  }

  async #work(service: LoggedInClient): Promise<void> {
    while (!this.#isStopped) {
      await this.#once(service);
      await pause(this.#options.restMs);
    }
    service.close();
  }

  async #once(service: LoggedInClient): Promise<void> {
    const { random, databases, briefSeconds } = this.#options;
    const database = pick(databases, random);
    const askedMs = performance.now();
    const outcome = await service.request('read', database.path);
    const account = accountOf(outcome, database.name);
    if (account === undefined) {
      this.counts.unserved++;
      return;
    }
    this.counts.issued++;
    this.accounts.push(account);
    const refusal = await database.refusalOf(account);
    // The TTL starts after the request was sent, so the lease cannot expire within this window.
    if (refusal !== undefined && performance.now() - askedMs < briefSeconds * 1_000)
      this.violations.push(`${account.username} was issued but cannot log in: ${refusal}`);
    if (random() >= renewedShare) return;
    await this.#renew(service, account);
    if (this.#kept.length > keptMax || random() < renewedShare) await this.#giveBack(service);
  }

  async #renew(service: LoggedInClient, account: Account): Promise<void> {
    const outcome = await service.request('write', 'sys/leases/renew', { lease_id: account.leaseId, increment: 3_600 });
    account.state = outcome.kind === 'applied' ? 'renewed' : 'unsure';
    if (outcome.kind !== 'applied') return;
    this.counts.renewed++;
    this.#kept.push(account);
  }

  async #giveBack(service: LoggedInClient): Promise<void> {
    if (this.#kept.length === 0) return;
    const account = pick(this.#kept, this.#options.random);
    this.#kept.splice(this.#kept.indexOf(account), 1);
    account.state = 'unsure';
    const sync = this.#options.random() < 0.5;
    const outcome = await service.request('write', 'sys/leases/revoke', { lease_id: account.leaseId, sync });
    if (outcome.kind !== 'applied') return;
    account.state = 'revoked';
    this.counts.revoked++;
  }
}

function accountOf(outcome: Outcome, database: string): Account | undefined {
  if (outcome.kind !== 'applied' || outcome.lease === undefined) return undefined;
  const { username, password } = outcome.data;
  return {
    database,
    username: username as string,
    password: password as string,
    leaseId: outcome.lease.id,
    state: 'brief',
  };
}
