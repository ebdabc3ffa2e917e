import { randomBytes } from 'node:crypto';
import type { Reply } from '@lockstep/contract/engine';
import { Secret } from '@lockstep/contract/secret';
import { type EngineHarness, type HarnessLease, tryEngine } from '@lockstep/contract/try-engine';
import { expect } from 'vitest';
import { database } from '../engine.ts';
import type { FaultScenario } from './fault-scenarios.fixture.ts';
import type { DatabaseTestServer } from './real-databases.fixture.ts';
import { FaultInjectingProxy } from './fault-proxy.fixture.ts';

/** An engine operation that modifies the database. Returns the client's response. */
export type DatabaseOperation = (engine: EngineHarness, lease: HarnessLease) => Promise<Reply | undefined>;

/** Generous timeout for any request in these tests. */
const deadlineMs = 60_000;

/**
 * Runs an engine against a real database through a fault-injecting proxy, and tracks the credentials issued to clients.
 */
export class EngineFaultHarness {
  readonly #server: DatabaseTestServer;
  readonly #proxy: FaultInjectingProxy;
  readonly #engine: EngineHarness;
  /** Credentials issued to clients and not yet revoked, by lease ID. */
  readonly #issued = new Map<string, Reply>();
  /** Number of writes to the socket (TCP chunks) that the database client needs to connect and log in. */
  connectingSteps = 0;
  #signal: AbortSignal | undefined;

  static async start(server: DatabaseTestServer): Promise<EngineFaultHarness> {
    const harness = new EngineFaultHarness(server, await FaultInjectingProxy.open(server.port));
    // With a pool of one, a leaked connection blocks every later request.
    const connection = { ...server.connection(harness.#proxy.port), allowed_roles: '*', max_open_connections: 1 };
    await harness.#engine.request('write', 'config/db', connection);
    harness.#proxy.arm({ at: Number.POSITIVE_INFINITY, when: 'request', run: async (piece) => piece });
    // Count the socket writes needed to connect. This request logs in and then sends one query, which is subtracted
    // below.
    await harness.#engine.request('write', 'config/db');
    harness.connectingSteps = harness.#proxy.clientChunkCount - 1;
    harness.#proxy.disarm();
    await harness.#engine.request('write', 'roles/app', {
      db_name: 'db',
      creation_statements: [server.creationStatement],
    });
    await server.createAccount('fixed');
    const fixed = { db_name: 'db', username: 'fixed', rotation_period: '24h' };
    await harness.#engine.request('write', 'static-roles/fixed', fixed);
    return harness;
  }

  private constructor(server: DatabaseTestServer, proxy: FaultInjectingProxy) {
    this.#server = server;
    this.#proxy = proxy;
    const signal = (): AbortSignal => this.#signal ?? AbortSignal.timeout(deadlineMs);
    this.#engine = tryEngine(database, { random: randomBytes, startMs: Date.now(), signal });
  }

  async stop(): Promise<void> {
    await this.#engine.close();
    await this.#proxy.close();
  }

  /**
   * Runs an operation on a new database connection and injects a fault at the client's socket write number `at`,
   * counting from 1. Returns whether the fault was triggered.
   */
  async runWithFault(operation: DatabaseOperation, scenario: FaultScenario, at: number): Promise<boolean> {
    const lease = await this.#issue();
    await this.#engine.request('write', 'reset/db');
    const controller = new AbortController();
    const fault = scenario({ server: this.#server, controller });
    const injections: Promise<unknown>[] = [];
    const run: typeof fault.run = (piece, disconnect) => {
      const running = fault.run(piece, disconnect);
      injections.push(running);
      return running;
    };
    this.#proxy.arm({ ...fault, at, run });
    this.#signal = AbortSignal.any([controller.signal, AbortSignal.timeout(deadlineMs)]);
    const outcome = await operation(this.#engine, lease).then(
      (reply) => ({ reply }),
      (error: unknown) => ({ error }),
    );
    this.#signal = undefined;
    const isMet = this.#proxy.disarm();
    await Promise.all(injections);
    this.#server.process.resume();
    if ('error' in outcome) expect(isMet, String(outcome.error)).toBe(true);
    else if (outcome.reply?.data?.['username'] !== undefined) this.#trackIssued(outcome.reply);
    return isMet;
  }

  /** Simulates a node's background work: revokes the leases that no client holds and runs all scheduled jobs. */
  async settle(): Promise<void> {
    await this.#engine.close();
    // Wait for the sessions to close. Only then has the server processed everything that it received.
    await expect.poll(() => this.#server.countSessions()).toBe(0);
    for (const lease of this.#engine.leases()) if (!this.#issued.has(lease.id)) await this.#engine.revoke(lease);
    this.#engine.advance(600_000);
    await this.#engine.runDue();
  }

  /** Asserts that exactly the issued accounts exist and that every stored password works. */
  async check(): Promise<void> {
    const fixed = await this.#engine.request('read', 'static-creds/fixed');
    const issued = [...this.#issued.values()].map(extractLogin);
    const { kind, port, connection } = this.#server;
    const { password, ...fields } = connection(port);
    const direct = kind.open({ fields: fields as never, password: Secret.fromText(String(password)) });
    for (const login of [extractLogin(fixed), ...issued])
      expect(await direct.canLogIn(login, AbortSignal.timeout(deadlineMs)), login.username).toBe(true);
    await direct.close();
    expect((await this.#server.listAccounts()).toSorted()).toEqual(issued.map(({ username }) => username).toSorted());
    // Writing the configuration makes the engine log in, which tests the administrator's stored password.
    await this.#engine.request('write', 'config/db');
  }

  /** Revokes all leases to reset the state for the next case. */
  async clear(): Promise<void> {
    for (const lease of this.#engine.leases()) await this.#engine.revoke(lease);
    this.#issued.clear();
  }

  /**
   * Records that a lease's credentials are no longer expected to work. Call it even if the revocation request fails.
   */
  markRevoked(lease: HarnessLease): void {
    this.#issued.delete(lease.id);
  }

  async #issue(): Promise<HarnessLease> {
    this.#trackIssued(await this.#engine.request('read', 'creds/app'));
    return this.#engine.leases().at(-1) ?? expect.unreachable();
  }

  #trackIssued(reply: Reply): void {
    const lease = this.#engine.leases().at(-1) ?? expect.unreachable();
    this.#issued.set(lease.id, reply);
  }
}

function extractLogin({ data }: Reply): { readonly username: string; readonly password: Secret } {
  const { username, password } = data ?? {};
  if (typeof username !== 'string' || typeof password !== 'string')
    throw new Error('the response contains no credentials');
  return { username, password: Secret.fromText(password) };
}
