import type { TimeMs } from '@lockstep/contract/ids';
import type { LoginRoleAndUser } from '@lockstep/contract/login-failure';
import { getRequestDeadline } from '../apply/wait.ts';
import type { RequestTrace } from '../telemetry/tracing/request-trace.ts';
import type { AdmittedRequest } from './admitted-request.ts';
import type { ApiRequest } from './api-request.ts';
import type { RequestAuditWriter } from './audit/request-audit-writer.ts';
import type { ConflictQueues } from './conflicts/conflict-queues.ts';
import { ConflictRetrier } from './conflicts/conflict-retrier.ts';
import { type LeadershipConfirmer, Prerequisites } from './prerequisites.ts';
import { WriteProgress } from './progress.ts';
import type { Resolution } from './resolution.ts';
import type { ScopedRequest } from './scope.ts';
import { hasPreconditions, wantsStateToken } from './preconditions/precondition-headers.ts';

/**
 * The state of a request that outlasts one attempt. A request makes another attempt if the first one conflicts with
 * another write. After an error, this object tells `respondWithError` how far the request got.
 */
export class InFlightRequest {
  readonly received: ApiRequest;
  /** Milliseconds on the `performance.now()` clock. */
  readonly deadline: number;
  readonly progress: WriteProgress = new WriteProgress();
  readonly prerequisites: Prerequisites;
  readonly retrier: ConflictRetrier;
  readonly trace: RequestTrace | undefined;
  readonly measured: RequestMeasurements;
  /** The version of the idempotency record that the first attempt found. */
  firstIdempotencyVersion: number | undefined;
  /** True once the request has counted toward its rate limit quotas. */
  isCharged = false;
  /** True if the request has preconditions. */
  readonly isConditional: boolean;
  /** True if the request is a read that asks for a state token. */
  readonly wantsStateToken: boolean;
  /** The token for the result of that read, if it can be a precondition. */
  stateToken: string | undefined;
  #resolved: ResolvedRequest | undefined;
  #admitted: AdmittedRequest | undefined;
  #isAttemptAdmitted = false;
  #login: LoginRoleAndUser = {};
  #isFirstAttempt = true;

  constructor(
    received: ApiRequest,
    runtime: LeadershipConfirmer & { readonly conflicts: ConflictQueues },
    trace: RequestTrace | undefined,
    measured: RequestMeasurements,
  ) {
    this.received = received;
    this.isConditional = hasPreconditions(received);
    this.wantsStateToken = wantsStateToken(received);
    this.deadline = getRequestDeadline(received, performance.now());
    this.prerequisites = new Prerequisites(runtime, this.deadline);
    this.retrier = new ConflictRetrier(runtime.conflicts);
    this.trace = trace;
    this.measured = measured;
  }

  /** True until an attempt has conflicted. An attempt on a state that may have been stale does not count. */
  get isFirstAttempt(): boolean {
    return this.#isFirstAttempt;
  }

  /** The latest result of step 1. */
  get resolved(): ResolvedRequest | undefined {
    return this.#resolved;
  }

  /** The latest result of step 3. It is that of an earlier attempt if the current one was not admitted. */
  get admitted(): AdmittedRequest | undefined {
    return this.#admitted;
  }

  /** True if `admitted` is the result of the current attempt. */
  get isAttemptAdmitted(): boolean {
    return this.#isAttemptAdmitted;
  }

  /** The role and the user that a login's handler has passed to `noteLogin`. */
  get login(): LoginRoleAndUser {
    return this.#login;
  }

  noteConflict(): void {
    this.#isFirstAttempt = false;
  }

  /** Forgets what the first attempt has read from a state that may have been stale. */
  noteLeadershipEnded(): void {
    this.firstIdempotencyVersion = undefined;
    this.prerequisites.noteConfirmed();
  }

  noteResolved(resolved: ResolvedRequest): void {
    this.#resolved = resolved;
    this.#isAttemptAdmitted = false;
    this.stateToken = undefined;
  }

  noteAdmitted(admitted: AdmittedRequest): void {
    this.#admitted = admitted;
    this.#isAttemptAdmitted = true;
    this.trace?.admitted(admitted.mount);
  }

  /** Implements `Call.noteLogin`. */
  readonly noteLogin = (noted: LoginRoleAndUser): void => {
    this.#login = { ...this.#login, ...noted };
  };
}

/** The parts of a request that the code which its handler calls must update or wait for. */
export interface RequestProgress {
  readonly progress?: WriteProgress | undefined;
  /** Absent if they are met. */
  readonly waitForPrerequisites?: () => Promise<void>;
}

/** What the pipeline finds out about a request for the metrics. */
export interface RequestMeasurements {
  isLogin?: boolean;
  /** Time to check the token, its policies and the fields. Absent for a public route. */
  tokenCheckMs?: number;
}

/** One attempt at a request, after step 1. Its namespace and route are looked up, but its token is not checked. */
export interface ResolvedRequest {
  readonly inFlight: InFlightRequest;
  readonly request: ScopedRequest;
  readonly resolution: Resolution;
  /** The cluster time of this attempt. */
  readonly now: TimeMs;
  /** Milliseconds on the `performance.now()` clock. */
  readonly deadline: number;
  /** Writes the request's audit lines. All attempts share it. */
  readonly audited: RequestAuditWriter;
  /** Counts a verified login against the rate limit quota of its role, once for all attempts. */
  readonly chargeRoleQuota: (role: string) => Promise<void>;
}

/** One attempt at a request, after step 3. The caller may make the request, and its fields are valid. */
export interface Attempt extends ResolvedRequest {
  readonly admitted: AdmittedRequest;
}
