// The parts of a `Runtime`. A function takes the smallest one that it needs.
import type { TokenEngineRuntime } from '@lockstep/auth/token/token-runtime';
import type { Call, Engine, MountView } from '@lockstep/contract/engine';
import type { RequestNetworkOrigin } from '@lockstep/contract/network-origin';
import type { MountId, TimeMs } from '@lockstep/contract/ids';
import type { ReadSet } from '@lockstep/contract/read-set';
import type { StateRollback } from '@lockstep/contract/rollback';
import type { ReadableState } from '@lockstep/contract/state';
import type { WriteOutcome } from '../apply/pending-writes.ts';
import type { Transaction, TransactionExpectation, FactApplyResult } from '../apply/transaction.ts';
import type { RequestAuditor } from './audit/request-auditor.ts';
import type { AclCache } from './caller-acl.ts';
import type { ClientHeldValueEncryptor } from './client-held-value-encryptor.ts';
import type { RequestProgress } from './in-flight-request.ts';
import type { RecordOptions } from './replication/replicated-log.ts';
import type { RuntimeFeatures } from './runtime-features.ts';
import type { TimeRewinds } from '@lockstep/contract/log.generated';
import type { DeferredResponses } from './audit/deferred-responses.ts';
import type { ConflictQueues } from './conflicts/conflict-queues.ts';
import type { RequestTime } from '@lockstep/contract/clock-step';
import type { SourceCache } from './source-cache.ts';

/** Reads this node's copy of the replicated state. */
export interface StateReader {
  /** Returns a mount's state. Inside `trackReads`, the view records its reads. */
  readonly state: (mount: MountId) => ReadableState;
  /** Runs synchronous `work`, and adds every key that it reads through this runtime, in any mount, to `reads`. */
  readonly trackReads: <T>(reads: ReadSet, work: () => T) => T;
  /**
   * Like `trackReads`, until `work` settles. A timer or connection that outlives `work` then reads without tracking.
   *
   * @param request - The request that runs `work`. Its progress advances to `partial` if `work` proposes a transaction.
   */
  readonly trackReadsAsync: <T>(reads: ReadSet, work: () => T | Promise<T>, request?: RequestProgress) => Promise<T>;
  /** Returns true if all of the preconditions hold in the current local state. */
  readonly areExpectationsMet: (expects: readonly TransactionExpectation[], now: TimeMs) => boolean;
  /** Returns true if engines may change external systems. See `apply/external-calls.ts`. */
  readonly areExternalCallsAllowed: () => boolean;
  readonly clusterId: string;
  /** The cluster's active fact version, which all members support. */
  readonly factVersion: number;
  /** The most recent event that may have discarded writes: a snapshot restore or a forced recovery. */
  readonly rollback: StateRollback;
  /** The corrections of the cluster time. See `ClusterTime`. */
  readonly time: TimeRewinds;
  /** Adds the delayed clock step, if any, to a time from `confirmRead` or an estimate of a later one. */
  readonly getRequestTime: (now: number) => RequestTime;
  /** Log index of the last snapshot restore, or 0 if there was none. */
  readonly restoredIndex: number;
  /** Timestamp of the log entry that recorded the last snapshot restore, or 0 if there was none. */
  readonly restoredMs: number;
}

/** Confirms reads and records transactions through the Raft log. */
export interface LogWriter extends StateReader {
  readonly conflicts: ConflictQueues;
  readonly deferredResponses: DeferredResponses;
  /**
   * Waits until the local state includes every write acknowledged before this call (Raft ReadIndex).
   *
   * @param deadline - Milliseconds on the `performance.now()` clock.
   * @returns The current cluster time, as reported by the leader.
   */
  readonly confirmRead: (deadline: number) => Promise<TimeMs>;
  /**
   * Waits for the `Prerequisites` of the request whose handler is running, if any. Code that a state-only handler
   * can reach must call this before it calls another system or records a transaction. It also rejects if the client
   * has disconnected, unless the request has priority or has changed something.
   */
  readonly waitForPrerequisites: () => Promise<void>;
  /**
   * Binds every write of `work` and of its callees to the current restore index, until `work` settles. After another
   * restore, these writes fail with `unavailable`.
   */
  readonly bindWrites: <T>(work: () => T | Promise<T>) => Promise<T>;
  /** Proposes an encoded transaction to the leader and waits until this node has applied it. */
  readonly record: (transaction: Uint8Array, deadline: number, options: RecordOptions) => Promise<WriteOutcome>;
  /**
   * Records facts in their own transaction, for background work or an intermediate step of a request. Only `expects` is
   * checked. If the facts depend on the state, build them in `trackReads` and pass the result of `ReadSet.take`.
   *
   * @param deadline - By default, `requestDeadlineMs` from now.
   * @throws {LockstepError} `contended` on a conflict, `internal` if apply fails, or `outcome-unknown` if the result is
   *   uncertain.
   */
  readonly recordFacts: (
    changes: Pick<Transaction, 'facts' | 'expects' | 'decidedMs'>,
    deadline?: number,
    options?: RecordOptions,
  ) => Promise<readonly FactApplyResult[]>;
  /**
   * Waits until a majority of each standby region has, on disk, every entry that this node knows to be committed.
   * Returns at once if the cluster has no standby, or if a standby is known to be unreachable.
   *
   * @returns The regions that did not confirm within `timeoutMs`.
   */
  readonly waitForStandby: (timeoutMs: number) => Promise<readonly string[]>;
}

/** Validates tokens and compiles their policies. */
export interface TokenVerifier extends StateReader {
  readonly tokens: TokenEngineRuntime;
  readonly sessionEncryptor: ClientHeldValueEncryptor;
  readonly acls: AclCache;
  readonly sources: SourceCache;
}

/** Finds the mounts and routes of a namespace. */
export interface MountRouter extends StateReader {
  readonly features: RuntimeFeatures;
  readonly tokenEngine: Engine;
}

/** Authenticates and authorizes requests, and names their callers and denials for the audit log. */
export interface Authorizer extends TokenVerifier, MountRouter {
  readonly audit: RequestAuditor;
}

/** Calls engines outside the pipeline, and records their decisions. */
export interface EngineRunner extends LogWriter, MountRouter {
  /** Creates the context for an engine call within a client's request, with its caller, origin, signal and deadline. */
  readonly createNestedCall: (client: Call, view: MountView) => Call;
  /** Creates the context for an engine call that the server makes on its own behalf, such as a lease revocation. */
  readonly createInternalCall: (view: MountView, now: TimeMs, signal: AbortSignal, from?: RequestNetworkOrigin) => Call;
}
