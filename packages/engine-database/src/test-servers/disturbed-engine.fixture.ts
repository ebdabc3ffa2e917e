import { randomBytes } from 'node:crypto';
import type { Reply } from '@lockstep/contract/engine';
import { Secret } from '@lockstep/contract/secret';
import { type TriedEngine, type TriedLease, tryEngine } from '@lockstep/contract/try-engine';
import { expect } from 'vitest';
import { database } from '../engine.ts';
import type { Disturbance } from './disturbances.fixture.ts';
import type { RealDatabase } from './real-databases.fixture.ts';
import { Wire } from './wire.fixture.ts';

/** An engine operation that modifies the database. Returns the client's response. */
export type Change = (engine: TriedEngine, lease: TriedLease) => Promise<Reply | undefined>;

/** Generous timeout for any request in these tests. */
const deadlineMs = 60_000;

/**
 * Runs an engine against a real database through a fault-injecting proxy, and tracks the credentials issued to clients.
 */
export class DisturbedEngine {
  readonly #server: RealDatabase;
  readonly #wire: Wire;
  readonly #engine: TriedEngine;
  /** Credentials issued to clients and not yet revoked, by lease ID. */
  readonly #given = new Map<string, Reply>();
  /** Number of protocol steps needed to connect, which all operations share. */
  connectingSteps = 0;
  #signal: AbortSignal | undefined;

  static async start(server: RealDatabase): Promise<DisturbedEngine> {
    const one = new DisturbedEngine(server, await Wire.open(server.port));
    // With a pool of one, a leaked connection blocks every later request.
    const connection = { ...server.connection(one.#wire.port), allowed_roles: '*', max_open_connections: 1 };
    await one.#engine.request('write', 'config/db', connection);
    one.#wire.arm({ at: Number.POSITIVE_INFINITY, when: 'asked', run: async (piece) => piece });
    // Verifying the connection logs in and sends one query.
    await one.#engine.request('write', 'config/db');
    one.connectingSteps = one.#wire.asked - 1;
    one.#wire.disarm();
    await one.#engine.request('write', 'roles/app', { db_name: 'db', creation_statements: [server.creationStatement] });
    await server.makeAccount('fixed');
    const fixed = { db_name: 'db', username: 'fixed', rotation_period: '24h' };
    await one.#engine.request('write', 'static-roles/fixed', fixed);
    return one;
  }

  private constructor(server: RealDatabase, wire: Wire) {
    this.#server = server;
    this.#wire = wire;
    const signal = (): AbortSignal => this.#signal ?? AbortSignal.timeout(deadlineMs);
    this.#engine = tryEngine(database, { random: randomBytes, startMs: Date.now(), signal });
  }

  async stop(): Promise<void> {
    await this.#engine.close();
    await this.#wire.close();
  }

  /** Runs an operation with a fault at step `at`, counting connection steps. Returns whether that step was reached. */
  async disturb(change: Change, disturbance: Disturbance, at: number): Promise<boolean> {
    const lease = await this.#issue();
    await this.#engine.request('write', 'reset/db');
    const giveUp = new AbortController();
    const fault = disturbance({ server: this.#server, giveUp });
    const struck: Promise<unknown>[] = [];
    const run: typeof fault.run = (piece, cut) => {
      const running = fault.run(piece, cut);
      struck.push(running);
      return running;
    };
    this.#wire.arm({ ...fault, at, run });
    this.#signal = AbortSignal.any([giveUp.signal, AbortSignal.timeout(deadlineMs)]);
    const outcome = await change(this.#engine, lease).then(
      (reply) => ({ reply }),
      (error: unknown) => ({ error }),
    );
    this.#signal = undefined;
    const isMet = this.#wire.disarm();
    await Promise.all(struck);
    this.#server.process.resume();
    if ('error' in outcome) expect(isMet, String(outcome.error)).toBe(true);
    else if (outcome.reply?.data?.['username'] !== undefined) this.#give(outcome.reply);
    return isMet;
  }

  /** Simulates a node's background work: revokes the leases that no client holds and runs all scheduled jobs. */
  async settle(): Promise<void> {
    await this.#engine.close();
    // Once its sessions are closed, the server has processed everything that it received.
    await expect.poll(() => this.#server.sessions(), { timeout: deadlineMs }).toBe(0);
    for (const lease of this.#engine.leases()) if (!this.#given.has(lease.id)) await this.#engine.revoke(lease);
    this.#engine.advance(600_000);
    await this.#engine.runDue();
  }

  /** Asserts that exactly the issued accounts exist and that every stored password works. */
  async check(): Promise<void> {
    const fixed = await this.#engine.request('read', 'static-creds/fixed');
    const given = [...this.#given.values()].map(loginOf);
    const { kind, port, connection } = this.#server;
    const { password, ...fields } = connection(port);
    const direct = kind.open({ fields: fields as never, password: Secret.fromText(String(password)) });
    for (const login of [loginOf(fixed), ...given])
      expect(await direct.canLogIn(login, AbortSignal.timeout(deadlineMs)), login.username).toBe(true);
    await direct.close();
    expect((await this.#server.accounts()).toSorted()).toEqual(given.map(({ username }) => username).toSorted());
    // Verify the administrator's login.
    await this.#engine.request('write', 'config/db');
  }

  /** Revokes all leases to reset the state for the next case. */
  async clear(): Promise<void> {
    for (const lease of this.#engine.leases()) await this.#engine.revoke(lease);
    this.#given.clear();
  }

  /** Marks a lease as released by its client, whether or not the revocation succeeds. */
  returned(lease: TriedLease): void {
    this.#given.delete(lease.id);
  }

  async #issue(): Promise<TriedLease> {
    this.#give(await this.#engine.request('read', 'creds/app'));
    return this.#engine.leases().at(-1) ?? expect.unreachable();
  }

  #give(reply: Reply): void {
    const lease = this.#engine.leases().at(-1) ?? expect.unreachable();
    this.#given.set(lease.id, reply);
  }
}

function loginOf({ data }: Reply): { readonly username: string; readonly password: Secret } {
  const { username, password } = data ?? {};
  if (typeof username !== 'string' || typeof password !== 'string') throw new Error('the response contains no credentials');
  return { username, password: Secret.fromText(password) };
}
