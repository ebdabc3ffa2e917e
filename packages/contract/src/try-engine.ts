// Runs one engine on a memory state, through the same steps as a node: route, fields, handler, expects, apply, effect, reply. For
// engines' tests, and where an engine is of use without a cluster.
import { readCounter } from './counter.ts';
import {
  type Call,
  type Caller,
  type Decision,
  type Engine,
  type Expect,
  type Held,
  type LeaseGrant,
  type LoginGrant,
  type MountView,
  type Operation,
  type Reply,
} from './engine.ts';
import { LockstepError } from './errors.ts';
import { newestFactVersion } from './fact-version.ts';
import { noRollback } from './rollback.ts';
import { parseFields } from './fields.ts';
import { nobody } from './identity-template.ts';
import { LogIndex, MountId, rootNamespace, TimeMs } from './ids.ts';
import type { JsonObject } from './json.ts';
import { MemoryState } from './memory-state.ts';
import { RouteTable } from './route-table.ts';
import type { Secret } from './secret.ts';
import { type ReadableState, rememberReads } from './state.ts';
import { grantTtl } from './ttl.ts';

export interface TryEngineOptions {
  readonly mountPath?: string;
  readonly options?: { readonly [key: string]: string };
  readonly caller?: Caller;
  readonly presentedToken?: Secret;
  /** Deterministic randomness for a test that needs it. */
  readonly random: (size: number) => Buffer;
  readonly startMs?: number;
  /** The newest unless given. */
  readonly factVersion?: number;
  /** 768 hours, as a mount's default, unless given. */
  readonly maxLeaseTtlSeconds?: number;
  /** Where the requests come from; 127.0.0.1 without a certificate unless given. */
  readonly from?: Call['from'];
  readonly fetch?: Call['fetch'];
  readonly environment?: Call['environment'];
  /** Without one, every accessor is of `auth/<accessor>/`. */
  readonly cluster?: Call['cluster'];
  readonly databasePlugins?: ReturnType<Call['databasePlugins']>;
  readonly passwordPolicy?: Call['passwordPolicy'];
  /** Of each call; one that aborts after 30 seconds unless given. */
  readonly signal?: () => AbortSignal;
}

/** A lease that the engine has granted. */
export interface TriedLease extends Held {
  readonly id: string;
  readonly isRenewable: boolean;
}

export interface TriedEngine {
  readonly state: MemoryState;
  /** Throws the LockstepError that the caller would get. */
  readonly request: (operation: Operation, path: string, raw?: { readonly [name: string]: unknown }) => Promise<Reply>;
  /** A request that must end in a login: who it was. */
  readonly logIn: (path: string, raw: { readonly [name: string]: unknown }) => Promise<LoginGrant>;
  /** Decides without recording, so that a test can let something happen in between. */
  readonly decide: (
    operation: Operation,
    path: string,
    raw?: { readonly [name: string]: unknown },
  ) => Promise<Decision<Uint8Array>>;
  /** What the engine's handlers get, for those that are called directly. */
  readonly call: (changed?: Partial<Call>) => Call;
  /** Records the facts alone: no effect runs. */
  readonly record: (
    decision: Decision<Uint8Array>,
  ) => { readonly kind: 'applied'; readonly reply: Reply } | { readonly kind: 'conflict' };
  /** What was leased and not revoked yet. */
  readonly leases: () => readonly TriedLease[];
  readonly renew: (lease: TriedLease, incrementSeconds?: number) => Promise<LeaseGrant | undefined>;
  readonly revoke: (lease: TriedLease) => Promise<void>;
  /** Does the work that is due by now, each key once, and tells which. */
  readonly runDue: () => Promise<readonly string[]>;
  readonly advance: (ms: number) => void;
  /** Advances the clock by 1 ms, and behaves as if the current state had just been restored or recovered. */
  readonly markRollback: () => void;
  readonly nowMs: () => number;
  /** Closes what the engine keeps. */
  readonly close: () => Promise<void>;
}

/** Who asks unless somebody else is given. */
export const trialCaller: Caller = {
  tokenId: 'trial',
  accessor: 'trial',
  hasRecord: true,
  displayName: 'trial',
  policies: ['root'],
  isRoot: true,
  hasSudo: true,
  entityId: '',
  identity: nobody,
  mayUseBelow: () => true,
};

const trialCluster: Omit<Call['cluster'], 'rollback'> = {
  address: () => 'https://lockstep.example.com',
  loginMount: (accessor) => ({ path: `auth/${accessor}/`, kind: 'userpass' }),
};

function mountView(options: TryEngineOptions): MountView {
  return {
    id: MountId('trial'),
    namespace: rootNamespace,
    path: options.mountPath ?? 'trial/',
    accessor: 'trial_00000000',
    options: options.options ?? {},
    defaultLeaseTtlSeconds: 768 * 3600,
    maxLeaseTtlSeconds: options.maxLeaseTtlSeconds ?? 768 * 3600,
  };
}

export function holds(expect: Expect, state: ReadableState): boolean {
  if (expect.kind === 'unchanged') return state.version(expect.key) === expect.version;
  if (expect.kind === 'absent') return state.get(expect.key) === undefined;
  return readCounter(state.get(expect.key)) < expect.limit;
}

export function tryEngine(engine: Engine, options: TryEngineOptions): TriedEngine {
  const trial = new Trial(engine, options);
  return {
    state: trial.state,
    decide: (operation, path, raw = {}) => trial.decide(operation, path, raw),
    call: (changed = {}) => ({ ...trial.call(undefined), ...changed }),
    record: (decision) => trial.record(decision),
    request: async (operation, path, raw = {}) => await trial.settle(await trial.decide(operation, path, raw)),
    logIn: async (path, raw) => {
      const decision = await trial.decide('write', path, raw);
      await trial.settle(decision);
      if (decision.login === undefined) throw new Error(`${path} did not end in a login`);
      return decision.login;
    },
    leases: () => [...trial.leases.values()],
    renew: async (lease, incrementSeconds = 0) => await trial.renew(lease, incrementSeconds),
    revoke: async (lease) => await trial.revoke(lease),
    runDue: async () => await trial.runDue(),
    advance: (ms) => trial.advance(ms),
    markRollback: () => trial.markRollback(),
    nowMs: () => trial.nowMs,
    close: async () => await trial.close(),
  };
}

class Trial {
  readonly state = new MemoryState();
  readonly leases = new Map<string, TriedLease>();
  readonly #engine: Engine;
  readonly #options: TryEngineOptions;
  readonly #routes: RouteTable<Uint8Array>;
  readonly #kept = new Map<string, { readonly close?: () => void | Promise<void> }>();
  #index = 0;
  #rollback = noRollback;
  nowMs: number;

  constructor(engine: Engine, options: TryEngineOptions) {
    this.#engine = engine;
    this.#options = options;
    this.#routes = new RouteTable(engine.routes);
    this.nowMs = options.startMs ?? Date.UTC(2026, 0, 1);
  }

  advance(ms: number): void {
    this.nowMs += ms;
  }

  markRollback(): void {
    this.advance(1);
    this.#rollback = { index: this.#index, version: this.#index, timeMs: this.nowMs };
  }

  async decide(
    operation: Operation,
    path: string,
    raw: { readonly [name: string]: unknown },
  ): Promise<Decision<Uint8Array>> {
    const found = this.#routes.find(operation, path);
    if (found.kind === 'none')
      throw new LockstepError('not-found', `no handler for route "${path}". route entry not found.`);
    if (found.kind === 'other-operations') throw new LockstepError('unsupported-operation', 'unsupported operation');
    const { route, parameters } = found.match;
    const { values } = parseFields(route.fields, raw, parameters);
    return await route.handle(this.call(undefined), values as never);
  }

  record(decision: Decision<Uint8Array>): ReturnType<TriedEngine['record']> {
    if (!(decision.expects ?? []).every((expect) => holds(expect, this.state.readable))) return { kind: 'conflict' };
    this.#index += 1;
    const at = { index: LogIndex(this.#index), timeMs: TimeMs(this.nowMs), factVersion: newestFactVersion };
    const results = this.state.transact(this.#index, (writable) =>
      (decision.facts ?? []).map((fact): JsonObject | undefined => this.#engine.apply(writable, fact, at)),
    );
    const { reply } = decision;
    return { kind: 'applied', reply: typeof reply === 'function' ? reply(results) : reply };
  }

  /** Records a decision, runs its effect, and so on until there is a reply. */
  async settle(decision: Decision<Uint8Array>): Promise<Reply> {
    const recorded = this.record(decision);
    if (recorded.kind === 'conflict')
      throw new LockstepError('contended', 'the state changed while the request was decided');
    if (decision.refusal !== undefined) throw decision.refusal;
    const lease = decision.lease === undefined ? undefined : this.#lease(decision.lease);
    if (decision.effect === undefined) return recorded.reply;
    const made = lease === undefined ? undefined : { id: lease.id, expiresMs: TimeMs(lease.expiresMs) };
    return await this.settle(await decision.effect(this.call(made)));
  }

  #lease(grant: LeaseGrant): TriedLease {
    const expiresMs = this.nowMs + this.#ttlMs(grant, 0);
    const lease = {
      id: `trial/${this.#options.random(12).toString('hex')}`,
      payload: grant.payload,
      isRenewable: grant.isRenewable,
      issuedMs: TimeMs(this.nowMs),
      expiresMs,
    };
    this.leases.set(lease.id, lease);
    return lease;
  }

  #ttlMs({ ttlSeconds, maxTtlSeconds }: LeaseGrant, ageSeconds: number): number {
    const terms = { ttlSeconds, periodSeconds: 0, explicitMaxTtlSeconds: maxTtlSeconds, ageSeconds };
    return grantTtl(mountView(this.#options), terms).seconds * 1_000;
  }

  async renew(lease: TriedLease, incrementSeconds: number): Promise<LeaseGrant | undefined> {
    if (this.#engine.renew === undefined) throw new Error('the engine renews nothing');
    const decision = await this.#engine.renew(this.call(undefined), { ...lease, incrementSeconds });
    const { lease: grant, ...rest } = decision;
    await this.settle(rest);
    if (grant === undefined) return undefined;
    const expiresMs = this.nowMs + this.#ttlMs(grant, (this.nowMs - lease.issuedMs) / 1_000);
    this.leases.set(lease.id, { ...lease, payload: grant.payload, expiresMs });
    return grant;
  }

  async revoke(lease: TriedLease): Promise<void> {
    if (this.#engine.revoke === undefined) throw new Error('the engine revokes nothing');
    await this.settle(await this.#engine.revoke(this.call(undefined), lease));
    this.leases.delete(lease.id);
  }

  async runDue(): Promise<readonly string[]> {
    const keys = this.state.due(this.nowMs);
    for (const key of keys) {
      if (this.#engine.due === undefined) throw new Error('the engine wakes keys and has no `due`');
      const decision = await this.#engine.due(this.call(undefined), key);
      this.state.transact(this.#index, (writable) => writable.wake(key, undefined));
      await this.settle(decision);
    }
    return keys;
  }

  async close(): Promise<void> {
    for (const kept of this.#kept.values()) await kept.close?.();
    this.#kept.clear();
  }

  call(lease: Call['lease']): Call {
    const { random, caller, presentedToken, from, fetch, passwordPolicy, environment } = this.#options;
    return {
      state: rememberReads(this.state.readable),
      now: TimeMs(this.nowMs),
      random,
      mount: mountView(this.#options),
      cluster: this.#options.cluster ?? { ...trialCluster, rollback: () => this.#rollback },
      caller: caller ?? trialCaller,
      presentedToken,
      factVersion: this.#options.factVersion ?? newestFactVersion,
      supersedes: undefined,
      from: from ?? { address: '127.0.0.1', certificate: undefined },
      body: undefined,
      lease,
      signal: this.#options.signal?.() ?? AbortSignal.timeout(trialDeadlineMs),
      fetch: fetch ?? (() => Promise.reject(new LockstepError('unavailable', 'this trial has no way out'))),
      keep: (name, make) => this.#keep(name, make),
      passwordPolicy: passwordPolicy ?? refuseAnyPolicy,
      environment: environment ?? {},
      databasePlugins: () => this.#options.databasePlugins ?? [],
      offload: async ({ module, exportName, argument }) => {
        const loaded = await import(module.href);
        return await loaded[exportName](argument);
      },
    };
  }

  #keep: Call['keep'] = (name, make) => {
    const known = this.#kept.get(name);
    if (known !== undefined) return known as ReturnType<typeof make>;
    const made = make();
    this.#kept.set(name, made);
    return made;
  };
}

function refuseAnyPolicy(): never {
  throw new LockstepError('not-found', 'policy does not exist');
}

/** As a node's default. */
const trialDeadlineMs = 30_000;
