import type { Client, JsonObject, Outcome } from '@lockstep/client/client';
import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { pause, pick } from '../../support/wait.ts';
import { clientAt, doors } from '../../support/pki-cluster.ts';
import { leaseRoles, type Prove, type Term, terms } from './enable-logins.ts';
import { Lifetime, type Span } from './lifetime.ts';
import { type HeldLease, type HeldToken, LoginLedger } from './login-ledger.ts';
import { textIn } from '../../support/text-in.ts';

export interface LoginLoadOptions {
  /** Total number of simulated services. */
  readonly services: number;
  readonly beginPerSecond: number;
  readonly prove: Prove;
  readonly random: () => number;
}

/** Request deadline, long enough to outlast an election. */
const deadlineMs = 20_000;
/** Interval between prefix revocations. */
const takePathEveryMs = 2_000;
const renewalsMax = 4;
const childrenMax = 3;
const leasesMax = 2;

type Asked = readonly [Outcome, Span];

/**
 * Simulates services that log in and create child tokens and leases, which are then renewed, revoked or left to expire.
 */
export class LoginLoad {
  readonly ledger: LoginLedger = new LoginLedger();
  readonly #options: LoginLoadOptions;
  readonly #clients: readonly Client[];
  #isOver = false;

  constructor(cluster: DevCluster, options: LoginLoadOptions) {
    this.#options = options;
    // Each client starts at a different node and fails over to the others.
    this.#clients = cluster.nodes.flatMap((_, first) => {
      const nodes = [...cluster.nodes.slice(first), ...cluster.nodes.slice(0, first)];
      return doors.map((door) => clientAt(cluster, nodes, door, { deadlineMs }));
    });
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Runs all services and resolves when they have finished. */
  async run(): Promise<void> {
    const { services, beginPerSecond } = this.#options;
    const working: Promise<void>[] = [];
    const beganMs = performance.now();
    const taking = this.#takePaths();
    for (let service = 0; service < services; service++) {
      await pause(Math.max(0, beganMs + (service * 1_000) / beginPerSecond - performance.now()));
      working.push(this.#serve(`service-${service}`));
    }
    await Promise.all(working);
    this.#isOver = true;
    await taking;
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  async #serve(service: string): Promise<void> {
    const term: Term = this.#draws(0.5) ? 'brief' : 'long';
    const held = await this.#logIn(service, term);
    if (held === undefined) return;
    const children: HeldToken[] = [];
    const leases: HeldLease[] = [];
    if (this.#draws(0.3)) await this.#times(childrenMax, async () => children.push(...(await this.#makeChild(held))));
    if (this.#draws(0.4)) await this.#times(leasesMax, async () => leases.push(...(await this.#getLease(held))));
    if (this.#draws(0.6)) await this.#times(renewalsMax, async () => this.#renew(held, terms[term]));
    for (const lease of leases) if (this.#draws(0.3)) await this.#revoke('sys/leases/revoke', lease);
    for (const child of children) if (this.#draws(0.2)) await this.#revoke('auth/token/revoke', child);
    if (this.#draws(0.4)) return;
    // Only orphan the children of long-lived tokens: a short-lived one may already have expired with its children.
    if (term === 'long' && this.#draws(0.2)) await this.#release(held, children);
    else await this.#revoke(pick(['auth/token/revoke', 'auth/token/revoke-accessor', 'self'], this.#random), held);
  }

  async #logIn(service: string, term: Term): Promise<HeldToken | undefined> {
    if (this.#draws(0.5)) {
      const path = 'auth/jwt/login';
      return this.#token({ service, path, term, body: { role: term, jwt: this.#options.prove(service) } });
    }
    const metadata = JSON.stringify({ service });
    const [drawn] = await this.#ask(`auth/approle/role/${term}/secret-id`, { metadata, num_uses: 1 });
    if (drawn.kind !== 'applied') return undefined;
    const secret_id = textIn(drawn.data, 'secret_id');
    return this.#token({ service, path: 'auth/approle/login', term, body: { role_id: term, secret_id } });
  }

  async #makeChild(parent: HeldToken): Promise<readonly HeldToken[]> {
    const { service } = parent;
    const term: Term = this.#draws(0.3) ? 'brief' : 'long';
    const body = { ttl: `${terms[term]}s`, policies: ['service'], meta: { service } };
    const made = await this.#token({ service, path: 'auth/token/create', term, body, parent });
    return made === undefined ? [] : [made];
  }

  async #token(of: {
    readonly service: string;
    readonly path: string;
    readonly term: Term;
    readonly body: JsonObject;
    readonly parent?: HeldToken;
  }): Promise<HeldToken | undefined> {
    const { service, path, parent } = of;
    const [outcome, span] = await this.#ask(path, of.body, parent?.token ?? '');
    if (outcome.kind === 'unknown') this.ledger.lostTokens.push({ path, span });
    if (parent !== undefined) this.#judgeUse(parent, [outcome, span]);
    if (outcome.kind !== 'applied') return undefined;
    const { auth = {} } = outcome;
    const life = new Lifetime(span, Number(auth['lease_duration']), parent?.life);
    const held = { service, token: textIn(auth, 'client_token'), accessor: textIn(auth, 'accessor'), life };
    this.ledger.tokens.push(held);
    if (parent === undefined) this.ledger.counts.logins++;
    return held;
  }

  async #getLease(holder: HeldToken): Promise<readonly HeldLease[]> {
    const term: Term = this.#draws(0.3) ? 'brief' : 'long';
    const path = `${term}/creds/${Math.floor(this.#random() * leaseRoles)}`;
    const [outcome, given] = await this.#ask(path, { ip: '127.0.0.1' }, holder.token);
    if (outcome.kind === 'unknown') this.ledger.lostLeases.push({ path, span: given });
    this.#judgeUse(holder, [outcome, given]);
    if (outcome.kind !== 'applied' || outcome.lease === undefined) return [];
    const { id, durationSeconds } = outcome.lease;
    const lease = { id, path, given, life: new Lifetime(given, durationSeconds, holder.life) };
    this.ledger.leases.push(lease);
    return [lease];
  }

  async #renew(held: HeldToken, seconds: number): Promise<void> {
    await pause(this.#random() * terms.brief * 750);
    const asked = await this.#ask('auth/token/renew-self', {}, held.token);
    const [outcome, span] = asked;
    this.#judgeUse(held, asked);
    if (outcome.kind === 'unknown') held.life.maybeRenewed(span, seconds);
    if (outcome.kind !== 'applied') return;
    this.ledger.counts.renewals++;
    held.life.renewed(span, Number(outcome.auth?.['lease_duration']));
  }

  /** Revokes a token or lease as an operator, or with the token itself if `path` is `self`. */
  async #revoke(path: string, held: HeldToken | HeldLease): Promise<void> {
    const [outcome, span] =
      'id' in held
        ? await this.#ask(path, { lease_id: held.id })
        : path === 'self'
          ? await this.#ask('auth/token/revoke-self', {}, held.token)
          : await this.#ask(path, path.endsWith('accessor') ? { accessor: held.accessor } : { token: held.token });
    if (outcome.kind === 'unknown') held.life.maybeRevoked(span);
    if (outcome.kind !== 'applied') return;
    held.life.revoked(span);
    this.ledger.counts.revocations++;
  }

  async #release(held: HeldToken, children: readonly HeldToken[]): Promise<void> {
    const [outcome, span] = await this.#ask('auth/token/revoke-orphan', { token: held.token });
    if (outcome.kind === 'refused') return;
    if (outcome.kind === 'applied') {
      for (const { life } of children) life.released();
      held.life.revoked(span);
    } else {
      for (const { life } of children) life.maybeReleased();
      held.life.maybeRevoked(span);
    }
  }

  /** Periodically revokes all leases under a random path. */
  async #takePaths(): Promise<void> {
    while (!this.#isOver) {
      const path = `long/creds/${Math.floor(this.#random() * leaseRoles)}`;
      const [outcome, span] = await this.#ask(`sys/leases/revoke-prefix/${path}`, {});
      if (outcome.kind !== 'refused') this.ledger.takenPaths.push({ path, span, isSure: outcome.kind === 'applied' });
      await pause(takePathEveryMs);
    }
  }

  /** Checks a token's lifetime against a response: success means valid, and `denied` means invalid. */
  #judgeUse(held: HeldToken, [outcome, span]: Asked): void {
    if (outcome.kind === 'applied') this.ledger.judge(held, span, true);
    else if (outcome.kind === 'refused' && outcome.code === 'denied') this.ledger.judge(held, span, false);
  }

  /** Sends a timed write. `token` defaults to the root token, and `''` sends none. */
  async #ask(path: string, data: JsonObject, token?: string): Promise<Asked> {
    const askedMs = Date.now();
    const client = pick(this.#clients, this.#random);
    const outcome = await client.request('write', path, data, token === undefined ? {} : { token });
    if (outcome.kind === 'unknown') this.ledger.counts.lost++;
    if (outcome.kind === 'refused' && outcome.code !== 'denied') this.ledger.counts.unserved++;
    return [outcome, { askedMs, answeredMs: Date.now() }];
  }

  async #times(most: number, work: () => Promise<unknown>): Promise<void> {
    for (let left = Math.ceil(this.#random() * most); left > 0; left--) await work();
  }

  readonly #random = (): number => this.#options.random();

  #draws(share: number): boolean {
    return this.#random() < share;
  }
}
