import type { Client, JsonObject, Outcome } from '@lockstep/client/client';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import { pause, pickRandom } from '../../support/wait.ts';
import { openFailoverClient, transports } from '../../support/pki-cluster.ts';
import {
  workloadRoleCount,
  type ServiceAccountJwtSigner,
  type ShortOrLongTtl,
  workloadTtlSeconds,
} from './enable-logins.ts';
import { ExpectedLifetime, type RequestTimeSpan } from './lifetime.ts';
import { type TrackedLease, type TrackedToken, LoginLedger } from './login-ledger.ts';
import { requireStringField } from '../../support/require-string-field.ts';

export interface LoginWorkloadOptions {
  /** Total number of simulated services. */
  readonly services: number;
  readonly beginPerSecond: number;
  readonly signJwt: ServiceAccountJwtSigner;
  readonly random: () => number;
}

/** Request deadline, long enough to outlast an election. */
const deadlineMs = 20_000;
/** Interval between prefix revocations. */
const prefixRevocationIntervalMs = 2_000;
const renewalsMax = 4;
const childrenMax = 3;
const leasesMax = 2;

type TimedOutcome = readonly [Outcome, RequestTimeSpan];

/**
 * Simulates services that log in and create child tokens and leases, which are then renewed, revoked or left to expire.
 */
export class LoginWorkload {
  readonly ledger: LoginLedger = new LoginLedger();
  readonly #options: LoginWorkloadOptions;
  readonly #clients: readonly Client[];
  #isDone = false;

  constructor(cluster: TestCluster, options: LoginWorkloadOptions) {
    this.#options = options;
    // Each client starts at a different node and fails over to the others.
    this.#clients = cluster.nodes.flatMap((_, first) => {
      const nodes = [...cluster.nodes.slice(first), ...cluster.nodes.slice(0, first)];
      return transports.map((transport) => openFailoverClient(cluster, nodes, transport, { deadlineMs }));
    });
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  /** Runs all services and resolves when they have finished. */
  async run(): Promise<void> {
    const { services, beginPerSecond } = this.#options;
    const working: Promise<void>[] = [];
    const beganMs = performance.now();
    const revoking = this.#revokePrefixes();
    for (let service = 0; service < services; service++) {
      await pause(Math.max(0, beganMs + (service * 1_000) / beginPerSecond - performance.now()));
      working.push(this.#runService(`service-${service}`));
    }
    await Promise.all(working);
    this.#isDone = true;
    await revoking;
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  async #runService(service: string): Promise<void> {
    const ttlClass: ShortOrLongTtl = this.#chance(0.5) ? 'brief' : 'long';
    const held = await this.#logIn(service, ttlClass);
    if (held === undefined) return;
    const children: TrackedToken[] = [];
    const leases: TrackedLease[] = [];
    if (this.#chance(0.3)) await this.#times(childrenMax, async () => children.push(...(await this.#makeChild(held))));
    if (this.#chance(0.4)) await this.#times(leasesMax, async () => leases.push(...(await this.#getLease(held))));
    if (this.#chance(0.6)) await this.#times(renewalsMax, async () => this.#renew(held, workloadTtlSeconds[ttlClass]));
    for (const lease of leases) if (this.#chance(0.3)) await this.#revoke('sys/leases/revoke', lease);
    for (const child of children) if (this.#chance(0.2)) await this.#revoke('auth/token/revoke', child);
    if (this.#chance(0.4)) return;
    // Use revoke-orphan only on long-lived tokens. A short-lived token and its children may already have expired.
    if (ttlClass === 'long' && this.#chance(0.2)) await this.#revokeOrphan(held, children);
    else
      await this.#revoke(pickRandom(['auth/token/revoke', 'auth/token/revoke-accessor', 'self'], this.#random), held);
  }

  async #logIn(service: string, ttlClass: ShortOrLongTtl): Promise<TrackedToken | undefined> {
    if (this.#chance(0.5)) {
      const path = 'auth/jwt/login';
      return this.#requestToken({
        service,
        path,
        ttlClass,
        body: { role: ttlClass, jwt: this.#options.signJwt(service) },
      });
    }
    const metadata = JSON.stringify({ service });
    const [roll] = await this.#write(`auth/approle/role/${ttlClass}/secret-id`, { metadata, num_uses: 1 });
    if (roll.kind !== 'applied') return undefined;
    const secret_id = requireStringField(roll.data, 'secret_id');
    return this.#requestToken({
      service,
      path: 'auth/approle/login',
      ttlClass,
      body: { role_id: ttlClass, secret_id },
    });
  }

  async #makeChild(parent: TrackedToken): Promise<readonly TrackedToken[]> {
    const { service } = parent;
    const ttlClass: ShortOrLongTtl = this.#chance(0.3) ? 'brief' : 'long';
    const body = { ttl: `${workloadTtlSeconds[ttlClass]}s`, policies: ['service'], meta: { service } };
    const created = await this.#requestToken({ service, path: 'auth/token/create', ttlClass, body, parent });
    return created === undefined ? [] : [created];
  }

  async #requestToken(options: {
    readonly service: string;
    readonly path: string;
    readonly ttlClass: ShortOrLongTtl;
    readonly body: JsonObject;
    readonly parent?: TrackedToken;
  }): Promise<TrackedToken | undefined> {
    const { service, path, parent } = options;
    const [outcome, span] = await this.#write(path, options.body, parent?.token ?? '');
    if (outcome.kind === 'unknown') this.ledger.lostTokens.push({ path, span });
    if (parent !== undefined) this.#judgeUse(parent, [outcome, span]);
    if (outcome.kind !== 'applied') return undefined;
    const { auth = {} } = outcome;
    const life = new ExpectedLifetime(span, Number(auth['lease_duration']), parent?.lifetime);
    const held = {
      service,
      token: requireStringField(auth, 'client_token'),
      accessor: requireStringField(auth, 'accessor'),
      lifetime: life,
    };
    this.ledger.tokens.push(held);
    if (parent === undefined) this.ledger.counts.logins++;
    return held;
  }

  async #getLease(holder: TrackedToken): Promise<readonly TrackedLease[]> {
    const ttlClass: ShortOrLongTtl = this.#chance(0.3) ? 'brief' : 'long';
    const path = `${ttlClass}/creds/${Math.floor(this.#random() * workloadRoleCount)}`;
    const [outcome, issued] = await this.#write(path, { ip: '127.0.0.1' }, holder.token);
    if (outcome.kind === 'unknown') this.ledger.lostLeases.push({ path, span: issued });
    this.#judgeUse(holder, [outcome, issued]);
    if (outcome.kind !== 'applied' || outcome.lease === undefined) return [];
    const { id, durationSeconds } = outcome.lease;
    const lease = { id, path, issued, lifetime: new ExpectedLifetime(issued, durationSeconds, holder.lifetime) };
    this.ledger.leases.push(lease);
    return [lease];
  }

  async #renew(held: TrackedToken, seconds: number): Promise<void> {
    await pause(this.#random() * workloadTtlSeconds.brief * 750);
    const result = await this.#write('auth/token/renew-self', {}, held.token);
    const [outcome, span] = result;
    this.#judgeUse(held, result);
    if (outcome.kind === 'unknown') held.lifetime.maybeRenewed(span, seconds);
    if (outcome.kind !== 'applied') return;
    this.ledger.counts.renewals++;
    held.lifetime.renewed(span, Number(outcome.auth?.['lease_duration']));
  }

  /** Revokes a token or lease as an operator, or with the token itself if `path` is `self`. */
  async #revoke(path: string, held: TrackedToken | TrackedLease): Promise<void> {
    const [outcome, span] =
      'id' in held
        ? await this.#write(path, { lease_id: held.id })
        : path === 'self'
          ? await this.#write('auth/token/revoke-self', {}, held.token)
          : await this.#write(path, path.endsWith('accessor') ? { accessor: held.accessor } : { token: held.token });
    if (outcome.kind === 'unknown') held.lifetime.maybeRevoked(span);
    if (outcome.kind !== 'applied') return;
    held.lifetime.revoked(span);
    this.ledger.counts.revocations++;
  }

  async #revokeOrphan(held: TrackedToken, children: readonly TrackedToken[]): Promise<void> {
    const [outcome, span] = await this.#write('auth/token/revoke-orphan', { token: held.token });
    if (outcome.kind === 'refused') return;
    if (outcome.kind === 'applied') {
      for (const { lifetime: life } of children) life.orphaned();
      held.lifetime.revoked(span);
    } else {
      for (const { lifetime: life } of children) life.maybeOrphaned();
      held.lifetime.maybeRevoked(span);
    }
  }

  /** Periodically revokes all leases under a random path. */
  async #revokePrefixes(): Promise<void> {
    while (!this.#isDone) {
      const path = `long/creds/${Math.floor(this.#random() * workloadRoleCount)}`;
      const [outcome, span] = await this.#write(`sys/leases/revoke-prefix/${path}`, {});
      if (outcome.kind !== 'refused')
        this.ledger.prefixRevocations.push({ path, span, isConfirmed: outcome.kind === 'applied' });
      await pause(prefixRevocationIntervalMs);
    }
  }

  /** Checks a token's lifetime against a response: success means valid, and `denied` means invalid. */
  #judgeUse(held: TrackedToken, [outcome, span]: TimedOutcome): void {
    if (outcome.kind === 'applied') this.ledger.judge(held, span, true);
    else if (outcome.kind === 'refused' && outcome.code === 'denied') this.ledger.judge(held, span, false);
  }

  /** Sends a timed write. `token` defaults to the root token, and `''` sends none. */
  async #write(path: string, data: JsonObject, token?: string): Promise<TimedOutcome> {
    const requestedMs = Date.now();
    const client = pickRandom(this.#clients, this.#random);
    const outcome = await client.request('write', path, data, token === undefined ? {} : { token });
    if (outcome.kind === 'unknown') this.ledger.counts.lost++;
    if (outcome.kind === 'refused' && outcome.code !== 'denied') this.ledger.counts.inconclusive++;
    return [outcome, { requestedMs, respondedMs: Date.now() }];
  }

  async #times(most: number, work: () => Promise<unknown>): Promise<void> {
    for (let left = Math.ceil(this.#random() * most); left > 0; left--) await work();
  }

  readonly #random = (): number => this.#options.random();

  #chance(share: number): boolean {
    return this.#random() < share;
  }
}
