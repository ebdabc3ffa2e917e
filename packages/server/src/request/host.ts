import type { TokenHost } from '@lockstep/auth/token/token-host';
import { tokenEngineOf } from '@lockstep/auth/token/engine';
import { type Token, useOf } from '@lockstep/auth/token/lookup';
import type { Call, Caller, CallOrigin, Engine, MountView } from '@lockstep/contract/engine';
import { type ErrorCode, LockstepError } from '@lockstep/contract/errors';
import { type MountId, type NamespaceId, rootNamespace, TimeMs } from '@lockstep/contract/ids';
import type { Secret } from '@lockstep/contract/secret';
import { type ReadableState, rememberReads } from '@lockstep/contract/state';
import type { Rollback } from '@lockstep/contract/rollback';
import { passwordPolicy } from '@lockstep/policy/passwords/routes';
import type { RefusedReason } from '@lockstep/core/peers/peers';
import type { Consensus } from '@lockstep/core/port';
import { readFactVersion } from '@lockstep/engine-system/fact-version';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';
import { holds } from '../apply/expectations.ts';
import type { FactResult } from '../apply/apply-transaction.ts';
import { readRollback } from '../apply/last-rollback.ts';
import { mayCallOutside } from '../apply/outside-calls.ts';
import type { SealKeeper } from '../apply/seal-keeper.ts';
import { tokenHostOf } from './token-host.ts';
import { abandonLease } from './abandon-lease.ts';
import type { AuditedRequests } from './audited-requests.ts';
import { AclCache } from './caller-acl.ts';
import { diskFullError } from '../disk/disk-errors.ts';
import type { DoorReply, DoorRequest } from './door.ts';
import { hostMount, rootMounts, type FixedMounts } from '@lockstep/storage/mounts';
import { dueDeadlineMs } from '../limits.ts';
import type { KeptThings } from './kept.ts';
import { RateLimits } from './rate-limits.ts';
import type { Offload, Work } from './offload.ts';
import { outsideFetch } from '../outside-fetch.ts';
import type { PendingWrites, Recorded } from '../apply/pending-writes.ts';
import { StrangersTurns } from './strangers-turns.ts';
import type { StateDb } from '@lockstep/storage/state-db';
import { encodeTransaction, type FactRecord, type HostExpect } from '../apply/transaction.ts';
import { clusterView } from './cluster-view.ts';
import type { HostFeatures } from './host-features.ts';

export interface HostParts {
  readonly state: StateDb;
  readonly consensus: Consensus;
  readonly pendingWrites: PendingWrites;
  readonly audit: AuditedRequests;
  readonly offload: Offload;
  readonly kept: KeptThings;
  readonly keeper: SealKeeper;
  readonly environment: Call['environment'];
  /** Source of random bytes for handlers. */
  readonly random: Call['random'];
  readonly clusterId: string;
  /** Called once, at the end of the host's construction. */
  readonly features: (host: Host) => HostFeatures;
  readonly logFault: (error: unknown, request: Pick<DoorRequest, 'requestId'>) => void;
}

/** The services that all requests on a node share: state reads, transaction recording and auditing. */
export class Host {
  readonly audit: AuditedRequests;
  readonly acls: AclCache = new AclCache();
  /** Requests in flight that have spent a token use, so that a later failure does not spend another. */
  readonly chargedRequests: WeakSet<DoorRequest> = new WeakSet();
  readonly rateLimits: RateLimits = new RateLimits(() => performance.now());
  /** The namespace that this host serves. */
  readonly namespace: NamespaceId = rootNamespace;
  readonly mounts: FixedMounts = rootMounts;
  readonly strangersTurns: StrangersTurns = new StrangersTurns();
  readonly features: HostFeatures;
  readonly tokens: TokenHost;
  readonly tokenEngine: Engine;
  readonly #parts: HostParts;

  constructor(parts: HostParts) {
    this.audit = parts.audit;
    this.tokens = tokenHostOf(this, parts.keeper);
    this.tokenEngine = tokenEngineOf(this.tokens);
    this.#parts = parts;
    this.features = parts.features(this);
  }

  state(mount: MountId): ReadableState {
    return this.#parts.state.mountState(this.namespace, mount);
  }

  /** The last restore or recovery. Guards against lost writes use this, not `restoredMs` or `restoredIndex`. */
  get rollback(): Rollback {
    return readRollback(this.state(hostMount), this.#parts.state.restored);
  }

  /** The log time of the last restore from a snapshot, or 0. */
  get restoredMs(): number {
    return this.#parts.state.restored?.timeMs ?? 0;
  }

  /** Log index of the last snapshot restore, or 0 if there was none. */
  get restoredIndex(): number {
    return this.#parts.state.restored?.index ?? 0;
  }

  /**
   * Waits until the local state includes every write acknowledged before this call (Raft ReadIndex).
   *
   * @param deadline - Milliseconds on the `performance.now()` clock.
   * @returns The leader's log time.
   */
  async confirmRead(deadline: number): Promise<TimeMs> {
    const { consensus, pendingWrites } = this.#parts;
    const timeMs = await pendingWrites.waits.until<number>(
      deadline,
      (resolve, reject) =>
        consensus.readIndex((outcome) => {
          if (outcome.kind === 'refused') reject(refusedError(outcome.reason, consensus));
          else pendingWrites.whenApplied(outcome.index, () => resolve(outcome.timeMs));
        }),
      (_, reject) =>
        reject(
          new LockstepError(
            'deadline-exceeded',
            'no quorum confirmed the read before the deadline; nothing was changed',
          ),
        ),
    );
    return TimeMs(timeMs);
  }

  /** Proposes an encoded transaction to the leader and waits until this node has applied it. */
  record(
    transaction: Uint8Array,
    deadline: number,
    asked: { readonly allowedWhenDiskFull: boolean },
  ): Promise<Recorded> {
    const { consensus, pendingWrites } = this.#parts;
    return pendingWrites.waits.until<Recorded>(
      deadline,
      (resolve, reject) =>
        consensus.propose(
          transaction,
          (outcome) => {
            if (outcome.kind === 'refused') reject(refusedError(outcome.reason, consensus));
            else if (outcome.kind === 'unknown')
              resolve({ kind: 'unknown', reason: 'the leader was lost before it responded' });
            else pendingWrites.wait(outcome, resolve);
          },
          asked,
        ),
      (resolve) => resolve({ kind: 'unknown', reason: 'the deadline passed while it was in flight' }),
    );
  }

  /**
   * Records facts in their own transaction, for background work or an intermediate step of a request.
   *
   * @throws {LockstepError} `contended` on a conflict, or `outcome-unknown` if the result is uncertain.
   */
  async recordFacts(
    of: { readonly facts: readonly FactRecord[]; readonly expects: readonly HostExpect[] },
    deadline: number,
  ): Promise<readonly FactResult[]> {
    if (of.facts.length === 0) return [];
    const { restoredIndex } = this;
    const transaction = encodeTransaction({ ...of, idempotency: undefined, restoredIndex });
    const recorded = await this.record(transaction, deadline, { allowedWhenDiskFull: true });
    if (recorded.kind === 'applied') return recorded.results;
    if (recorded.kind === 'unknown' || recorded.kind === 'failed')
      throw new LockstepError('outcome-unknown', 'the outcome of this request is unknown: it may be sent again');
    throw new LockstepError(
      'contended',
      'a concurrent request conflicted with this one; nothing was changed, try again',
    );
  }

  /** Returns true if all expectations hold in the current local state. */
  holds(expects: readonly HostExpect[], now: TimeMs): boolean {
    const points = {
      get: (mount: MountId, key: string) => this.state(mount).get(key),
      version: (mount: MountId, key: string) => this.state(mount).version(key),
    };
    return expects.every((expect) => holds(points, expect, now));
  }

  /** Asks the leader to revoke a lease immediately, without waiting for the result. */
  endLater(lease: Lease): void {
    abandonLease(this, lease).catch((error: unknown) =>
      this.#parts.logFault(error, { requestId: `lease ${lease.id}` }),
    );
  }

  /** Returns true if engines may change external systems. See `apply/external-calls.ts`. */
  mayCallOutside(): boolean {
    const { clusterId } = this.#parts;
    return mayCallOutside(this.state(hostMount), { rollbackIndex: this.rollback.index, clusterId });
  }

  /** Source of random bytes for handlers. */
  get random(): Call['random'] {
    return this.#parts.random;
  }

  get clusterId(): string {
    return this.#parts.clusterId;
  }

  /** The active fact version, which all members support. */
  get factVersion(): number {
    return readFactVersion(this.state(this.mounts.system));
  }

  callFor(parts: {
    readonly mount: { readonly view: MountView };
    readonly caller: Caller | undefined;
    readonly presentedToken: Secret | undefined;
    readonly now: TimeMs;
    readonly from: CallOrigin | undefined;
    readonly signal: AbortSignal;
    /** Deadline for slow tasks, in milliseconds on the monotonic clock. */
    readonly deadline: number;
    readonly body?: Uint8Array | undefined;
    /** The client's address, if the request is unauthenticated. */
    readonly strangerAt?: string | undefined;
  }): Call {
    const { signal, strangerAt } = parts;
    const stranger = strangerAt === undefined ? undefined : { address: strangerAt, signal };
    return {
      state: rememberReads(this.state(parts.mount.view.id)),
      now: parts.now,
      random: this.#parts.random,
      mount: parts.mount.view,
      cluster: clusterView(this, this.#parts.consensus),
      caller: parts.caller,
      presentedToken: parts.presentedToken,
      factVersion: this.factVersion,
      supersedes: undefined,
      from: parts.from,
      body: parts.body,
      lease: undefined,
      signal,
      fetch: (url, asked = {}) => outsideFetch(url, asked, signal),
      keep: this.#parts.kept.of(parts.mount.view.id),
      passwordPolicy: (name) => passwordPolicy(this.state(this.mounts.policy), name),
      environment: this.#parts.environment,
      databasePlugins: this.features.databasePlugins,
      offload: (work) =>
        work.isSlow === true || work.isIsolated === true
          ? this.#runSlow(work, parts.caller?.tokenId ?? '', signal, parts.deadline)
          : this.#parts.offload.run(work, stranger),
    };
  }

  /**
   * Runs a slow task under the request's deadline. The queue can hold minutes of work, and `signal` aborts only on a
   * disconnect.
   */
  #runSlow<R>(work: Work, client: string, signal: AbortSignal, deadline: number): Promise<R> {
    const { offload, pendingWrites } = this.#parts;
    const late = new AbortController();
    const unwanted = AbortSignal.any([signal, late.signal]);
    return pendingWrites.waits.until<R>(
      deadline,
      (resolve, reject) => void offload.runSlow<R>(work, client, unwanted).then(resolve, reject),
      (_, reject) => {
        late.abort();
        reject(new LockstepError('deadline-exceeded', 'a CPU-intensive task missed the deadline; nothing was changed'));
      },
    );
  }

  /** Creates a call without a caller, for work that the host starts, such as a revocation. */
  ownCall(view: MountView, now: TimeMs, signal: AbortSignal, from?: CallOrigin): Call {
    const deadline = performance.now() + dueDeadlineMs;
    return this.callFor({ mount: { view }, now, signal, deadline, caller: undefined, presentedToken: undefined, from });
  }

  /**
   * Returns the facts and expectations that consume one use of a limited-use token. Both are empty for other tokens.
   */
  tokenUse(token: Token | undefined): {
    readonly facts: readonly FactRecord[];
    readonly expects: readonly HostExpect[];
  } {
    const use = token === undefined ? undefined : useOf(token);
    if (use === undefined) return { facts: [], expects: [] };
    return {
      facts: [{ mount: this.mounts.token, factVersion: this.factVersion, fact: use.fact }],
      expects: [{ ...use.expect, mount: this.mounts.token }],
    };
  }

  /** Converts an error to a response. Unexpected errors are logged, and the client sees only the request id. */
  refusalOf(error: unknown, request: Pick<DoorRequest, 'requestId'>): DoorReply & { readonly kind: 'error' } {
    if (!(error instanceof LockstepError)) {
      this.#parts.logFault(error, request);
      return { kind: 'error', code: 'internal', messages: [`internal error, request ${request.requestId}`] };
    }
    if (error.code === 'internal') this.#parts.logFault(error, request);
    const retry: { readonly retryAfterSeconds?: number } = retriable.has(error.code) ? { retryAfterSeconds: 1 } : {};
    const body = error.replyBody === undefined ? {} : { body: error.replyBody as DoorErrorBody };
    return {
      kind: 'error',
      code: error.code,
      messages: [error.message, error.hint ?? ''].filter((text) => text !== ''),
      ...body,
      ...(error.field === undefined ? {} : { field: error.field }),
      ...retry,
    };
  }
}

type DoorErrorBody = NonNullable<(DoorReply & { readonly kind: 'error' })['body']>;

const retriable: ReadonlySet<ErrorCode> = new Set(['no-leader', 'contended', 'rate-limited', 'unavailable']);

function refusedError(reason: RefusedReason, consensus: Pick<Consensus, 'status'>): LockstepError {
  switch (reason) {
    case 'no-leader':
      return new LockstepError(
        'no-leader',
        'the cluster has no leader at the moment; nothing was changed, try again shortly',
      );
    case 'sealed':
      return new LockstepError(
        'unavailable',
        'the leader is sealed and is transferring leadership; nothing was changed, try again shortly',
      );
    case 'busy':
      return new LockstepError(
        'rate-limited',
        "this node's write queue is full; nothing was changed, try again shortly",
      );
    case 'too-large':
      return new LockstepError('too-large', 'the change exceeds the maximum size of a log entry');
    case 'disk-full':
      return diskFullError(consensus.status());
    default:
      return reason satisfies never;
  }
}
