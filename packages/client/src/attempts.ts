import { randomInt, randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type {
  AppliedOutcome,
  ClientOptions,
  ErrorCode,
  Operation,
  Outcome,
  RefusedOutcome,
  RequestOptions,
} from './client.ts';
import type { EndpointPool, JudgedResult } from './endpoints/endpoint-pool.ts';
import type { Endpoint } from './endpoints/endpoint.ts';
import { probeIntervalMsMin, silenceMsMax } from './endpoints/limits.ts';
import type { EpochTracker } from './epoch-tracker.ts';
import { requestDeadlineMsDefault, requestBackoffMsInitial, requestBackoffMsMax } from './limits.ts';
import type { ProgressListener } from './http-exchange.ts';

/**
 * Default deadline of a request with `mayQueue`. It is below the 60 seconds after which many load balancers end a
 * request.
 */
const queuedRequestDeadlineMs = 55_000;
/** Time without a heartbeat after which such a request leaves its node. A node sends one every two seconds. */
const heartbeatTimeoutMs = 6_000;
/** Such requests stay at a node that sheds them, but one in this many consecutive refusals moves the client. */
const queueRefusalsPerFailover = 4;
/** Default attempt limit per request: about five attempts per node in a three-node cluster, to ride out an election. */
const defaultRequestAttemptsMax = 16;
/** Retries that a client may make in a row after `unavailable` responses, before successes must earn more. */
const retryBudgetMax = 100;
/** Retries that each successful request earns. A client then adds at most 10% to the load of an overloaded cluster. */
const retriesPerSuccess = 0.1;
/** Minimum timeout per attempt, if the deadline allows. A write needs time for a quorum to fsync. */
const attemptTimeoutMsMin = 1_000;
/** Retries after which a node's timeout ends a request. The request itself may be too expensive. */
const timeoutRetriesMax = 3;

/** Result of one attempt to send a request to one address. */
export type RequestAttemptResult<Data> =
  | AppliedOutcome<Data>
  | RefusedOutcome
  /**
   * The request may have taken effect. `code` is set if the server reported an error, and absent if the response was
   * lost.
   */
  | { readonly kind: 'unknown'; readonly code?: 'internal' | 'outcome-unknown'; readonly message: string }
  /** The connection failed, so the request was not sent. */
  | { readonly kind: 'not-sent'; readonly message: string };

/** Per-attempt parameters passed to the transport. */
export interface RequestAttemptParams {
  readonly endpoint: Endpoint;
  /** Timeout for this attempt. */
  readonly timeoutMs: number;
  readonly token: string | undefined;
  /** Empty for the root namespace. */
  readonly namespace: string;
  readonly idempotencyKey: string | undefined;
  /** Greater than the number of each earlier attempt with the same key. It is sent only with a key. */
  readonly attemptNumber: number;
  readonly wrapSeconds: number | undefined;
  /** Cancels this attempt. It may stop following the caller's signal once the attempt has a result. */
  readonly signal: AbortSignal | undefined;
  readonly epochs: EpochTracker;
  /** The number of calls in a combined certificate request. */
  readonly callCount?: number | undefined;
  /** If this is set, the transport asks the node for heartbeats. */
  readonly onProgress?: ProgressListener | undefined;
}

export type RequestAttemptSender<Data> = (attemptContext: RequestAttemptParams) => Promise<RequestAttemptResult<Data>>;

/** Error codes for requests that had no effect and may succeed later or on another node. */
export const transientErrorCodes: ReadonlySet<ErrorCode> = new Set([
  'no-leader',
  // A node that is joining returns this code until it has the cluster's state.
  'not-initialized',
  'sealed',
  'unavailable',
  'contended',
]);

const readOperations: ReadonlySet<Operation> = new Set(['read', 'list', 'scan']);

/** Errors that are likely to recur at their node, but that other nodes may not have. */
const nodeFaultCodes: ReadonlySet<ErrorCode> = new Set(['internal', 'corrupt', 'disk-full']);

/**
 * Returns why an attempt may be repeated on another node, or undefined. After a `transient` failure, the request has
 * had no effect, and the same node may serve it later. After a `node-fault`, only another node can.
 *
 * @param isSafeToRepeat - True if a second execution of the request does no harm.
 */
export function findFailoverReason(
  { kind, code }: JudgedResult,
  isSafeToRepeat: boolean,
): 'transient' | 'node-fault' | undefined {
  if (kind === 'not-sent') return 'transient';
  if (code === undefined) return undefined;
  if (kind === 'refused' && transientErrorCodes.has(code)) return 'transient';
  return isSafeToRepeat && nodeFaultCodes.has(code) ? 'node-fault' : undefined;
}

const expiredResult: RequestAttemptResult<never> = {
  kind: 'not-sent',
  message: 'the deadline passed before anything was sent',
};

export const cancelledOutcome: RefusedOutcome = {
  kind: 'refused',
  code: 'cancelled',
  message: 'the request was cancelled',
};

/**
 * Replaces the response of a node in an earlier epoch with a failure that is retried on another node. Such a node
 * refuses a request itself, unless the request was sent before the client saw the new epoch.
 * A write may then have changed an external system.
 */
export function discardStaleResult(
  result: RequestAttemptResult<unknown>,
  address: string,
): RequestAttemptResult<never> {
  const message = `${address} is in an earlier epoch than this client has seen: use a node of the promoted or recovered cluster`;
  return result.kind === 'refused' ? { kind: 'refused', code: 'unavailable', message } : { kind: 'unknown', message };
}

/** Refuses a value that cannot be sent in a header. grpc-js would throw an error that quotes it. */
function findMalformedHeader(values: { readonly [field: string]: string | undefined }): RefusedOutcome | undefined {
  const field = Object.keys(values).find((name) => /[^ -~]/.test(values[name] ?? ''));
  if (field === undefined) return undefined;
  return {
    kind: 'refused',
    code: 'invalid-input',
    message: `${field} must contain only printable ASCII characters`,
    field,
  };
}

/** Retries requests at the endpoints that a pool selects, and reports each attempt to the pool. */
export class RequestRetrier {
  readonly #pool: EndpointPool;
  readonly #options: ClientOptions;
  /** Shared by all requests, like gRPC's retry throttling (gRFC A6). */
  #retryBudget = retryBudgetMax;
  /**
   * The time for which a request with `mayQueue` waits for a heartbeat. It doubles until a request succeeds, because an
   * earlier node or a buffering proxy passes on none.
   */
  #heartbeatTimeoutMs = heartbeatTimeoutMs;
  /** The requests with `mayQueue` that were shed since the last one succeeded. */
  #queueRefusals = 0;

  constructor(options: ClientOptions, pool: EndpointPool) {
    this.#pool = pool;
    this.#options = options;
  }

  /**
   * @param isAboutNode - True if the request concerns only its node.
   *   A write then goes only to the first address, and so does a read if no other is configured.
   */
  async run<Data>(
    operation: Operation,
    requestOptions: RequestOptions,
    send: RequestAttemptSender<Data>,
    isAboutNode = false,
  ): Promise<Outcome<Data>> {
    // A read with an idempotency key may create a lease, so it is retried and reported like a write.
    const isRead = readOperations.has(operation) && requestOptions.idempotencyKey === undefined;
    const common = this.#getCommonParams(requestOptions);
    const { token, namespace, signal } = common;
    const { configured } = this.#pool;
    const isPinned = isAboutNode && (!isRead || configured.length === 1);
    const isCancelled = (): boolean => signal?.aborted === true;
    let idempotencyKey = isRead ? undefined : this.#getIdempotencyKey(requestOptions);
    const malformed = findMalformedHeader({ token: token?.trim(), namespace });
    if (malformed !== undefined) return malformed;
    const attemptsMax = this.#options.attemptsMax ?? defaultRequestAttemptsMax;
    const { mayQueue = false } = requestOptions;
    const deadlineMsDefault = mayQueue
      ? queuedRequestDeadlineMs
      : (this.#options.deadlineMs ?? requestDeadlineMsDefault);
    const deadline = performance.now() + (requestOptions.deadlineMs ?? deadlineMsDefault);
    let last: RequestAttemptResult<Data> = expiredResult;
    let unknownMessage: string | undefined;
    let retryAfterMs = 0;
    let faults: Map<Endpoint, RequestAttemptResult<Data>> | undefined;
    for (let count = 0; count < attemptsMax; count++) {
      if (count > 0 && count % configured.length === 0) {
        if (!(await backOff(count / configured.length, retryAfterMs, deadline, signal))) break;
        retryAfterMs = 0;
      }
      const endpoint = isPinned ? configured[0] : await this.#pool.select((deadline - performance.now()) / 2, signal);
      const remainingMs = deadline - performance.now();
      // The pool returns to a node with a fault only if it has no better one.
      last = faults?.get(endpoint) ?? last;
      if (faults?.has(endpoint) === true || remainingMs <= 0 || isCancelled()) break;
      const isRepeatable = isRead || idempotencyKey !== undefined;
      const mayMove = isRepeatable && !mayQueue && configured.length > 1 && !this.#pool.isKnownHealthy(endpoint);
      const timeoutMs = mayMove ? limitAttemptTimeout(remainingMs) : remainingMs;
      const attempt = { ...common, endpoint, timeoutMs, idempotencyKey, attemptNumber: generateAttemptNumber() };
      if (isPinned) last = await send(attempt);
      else if (mayQueue) last = await this.#sendToQueue(send, attempt);
      else last = await this.#sendAndJudge(send, attempt, isRepeatable && count + 1 < attemptsMax);
      if (last.kind === 'applied') return this.#recordSuccess(last);
      // A node refuses an idempotency key if the request issues a credential that is not stored, such as a batch token.
      // Retry without the key, unless the caller supplied it or an earlier attempt may have been applied.
      const isKeyOptional = requestOptions.idempotencyKey === undefined && unknownMessage === undefined;
      if (last.kind === 'refused' && last.field === 'idempotency-key' && isKeyOptional) {
        idempotencyKey = undefined;
        continue;
      }
      const isSafeToRepeat = isRead || (isRepeatable && last.kind === 'refused');
      const reason = findFailoverReason(last, isSafeToRepeat);
      if (reason === 'node-fault') faults = new Map(faults).set(endpoint, last);
      else if (last.kind === 'unknown') {
        unknownMessage = last.message;
        if (!isRepeatable || last.code === 'internal') break;
      } else if (reason === undefined && !shouldRetryTimeout(last, isRepeatable, count, deadline)) break;
      // Other refusals, such as `no-leader`, do not come from load, and usually end sooner than their `Retry-After`.
      if (last.kind !== 'refused' || last.code !== 'unavailable') continue;
      if (count + 1 === attemptsMax || (mayQueue && isShed(last)) || !this.#chargeRetry(last)) break;
      retryAfterMs = Math.max(retryAfterMs, last.retryAfterMs ?? 0);
    }
    return toOutcome(isCancelled() ? cancelledOutcome : last, isRead ? undefined : unknownMessage);
  }

  /**
   * @param mayAbandon - True if the request can be repeated elsewhere, so that it need not wait for an ejected
   *   endpoint.
   */
  async #sendAndJudge<Data>(
    send: RequestAttemptSender<Data>,
    attempt: RequestAttemptParams,
    mayAbandon: boolean,
  ): Promise<RequestAttemptResult<Data>> {
    const { endpoint, timeoutMs, signal } = attempt;
    const startedMs = performance.now();
    const result = await (timeoutMs > silenceMsMax ? this.#sendAndWatch(send, attempt, mayAbandon) : send(attempt));
    const isLate = performance.now() - startedMs > timeoutMs / 2;
    // The endpoint is only busy, so the client stays there.
    if (isLate && isTimeout(result) && this.#pool.isKnownHealthy(endpoint)) return result;
    const isHurried = timeoutMs < attemptTimeoutMsMin && isLate;
    if (result.kind !== 'applied' && (isHurried || signal?.aborted === true)) this.#pool.recordGiveUp(endpoint);
    else this.#pool.record(endpoint, result);
    return result;
  }

  /**
   * Checks the endpoint while its response is late. If `mayAbandon`, it cancels the attempt once the endpoint has
   * failed.
   */
  #sendAndWatch<Data>(
    send: RequestAttemptSender<Data>,
    attempt: RequestAttemptParams,
    mayAbandon: boolean,
  ): Promise<RequestAttemptResult<Data>> {
    const { endpoint } = attempt;
    const { result, abandon } = mayAbandon
      ? startAttempt(send, attempt)
      : { result: send(attempt), abandon: undefined };
    const check = async (): Promise<void> => {
      // A subscription can end at any time, and checking for that costs no request.
      const delayMs = this.#pool.isKnownHealthy(endpoint) ? probeIntervalMsMin : silenceMsMax;
      timer = setTimeout(() => void check(), delayMs).unref();
      if (await this.#pool.checkSilence(endpoint)) abandon?.('whose health check fails');
    };
    let timer = setTimeout(() => void check(), silenceMsMax).unref();
    return result.finally(() => clearTimeout(timer));
  }

  /** Makes an attempt of a request with `mayQueue`, and judges the endpoint by its result. */
  async #sendToQueue<Data>(
    send: RequestAttemptSender<Data>,
    attempt: RequestAttemptParams,
  ): Promise<RequestAttemptResult<Data>> {
    const { endpoint, signal } = attempt;
    const result = await this.#sendWithHeartbeats(send, attempt);
    if (result.kind === 'applied') {
      this.#heartbeatTimeoutMs = heartbeatTimeoutMs;
      this.#queueRefusals = 0;
    }
    // The node has timed out after sending heartbeats, so it is only busy.
    if (isTimeout(result) && 'code' in result && this.#pool.isKnownHealthy(endpoint)) return result;
    const keepsPlace = isShed(result) && ++this.#queueRefusals % queueRefusalsPerFailover !== 0;
    if (result.kind !== 'applied' && signal?.aborted === true) this.#pool.recordGiveUp(endpoint);
    else this.#pool.record(endpoint, keepsPlace ? { kind: 'applied' } : result);
    return result;
  }

  /** Cancels the attempt once its heartbeats have stopped. While they arrive, the endpoint needs no probe. */
  #sendWithHeartbeats<Data>(
    send: RequestAttemptSender<Data>,
    attempt: RequestAttemptParams,
  ): Promise<RequestAttemptResult<Data>> {
    const { endpoint } = attempt;
    let silentMs = 0;
    let isEnded = false;
    const check = async (): Promise<void> => {
      // The progress may have arrived while this process was blocked.
      if (isEnded || silentMs === 0) return;
      if (silentMs >= this.#heartbeatTimeoutMs) {
        this.#heartbeatTimeoutMs = 2 * silentMs;
        abandon(`which has sent no heartbeat for ${silentMs / 1_000} seconds`);
      } else if (await this.#pool.checkSilence(endpoint)) abandon('whose health check fails');
    };
    const startTimer = (): NodeJS.Timeout =>
      setInterval(() => {
        silentMs += heartbeatTimeoutMs;
        setImmediate(() => void check());
      }, heartbeatTimeoutMs).unref();
    let timer = startTimer();
    const onProgress: ProgressListener = (kind) => {
      if (kind === 'heartbeat') this.#pool.recordHeartbeat(endpoint, true);
      silentMs = 0;
      clearInterval(timer);
      if (!isEnded) timer = startTimer();
    };
    const { result, abandon } = startAttempt(send, { ...attempt, onProgress });
    return result.finally(() => {
      isEnded = true;
      clearInterval(timer);
    });
  }

  /**
   * Returns whether the budget allows a retry. Only overload is charged, so that failover from a broken node always
   * works.
   */
  #chargeRetry({ subcode }: RefusedOutcome): boolean {
    if (subcode !== 'overloaded') return true;
    if (this.#retryBudget < 1) return false;
    this.#retryBudget -= 1;
    return true;
  }

  #recordSuccess<Data>(outcome: AppliedOutcome<Data>): AppliedOutcome<Data> {
    this.#retryBudget = Math.min(retryBudgetMax, this.#retryBudget + retriesPerSuccess);
    return outcome;
  }

  /** Returns the parameters that all attempts of a request share. */
  #getCommonParams(
    requestOptions: RequestOptions,
  ): Pick<RequestAttemptParams, 'token' | 'namespace' | 'wrapSeconds' | 'signal' | 'epochs'> {
    const { token = this.#options.token, namespace = this.#options.namespace ?? '' } = requestOptions;
    const { wrapSeconds, signal } = requestOptions;
    return { token, namespace, wrapSeconds, signal, epochs: this.#pool.epochs };
  }

  #getIdempotencyKey(requestOptions: RequestOptions): string | undefined {
    if (requestOptions.idempotencyKey !== undefined) return requestOptions.idempotencyKey;
    return (requestOptions.idempotencyKeys ?? this.#options.idempotencyKeys) === 'none' ? undefined : randomUUID();
  }
}

/**
 * Starts an attempt. `abandon` makes its result `unknown`, and cancels it. A cancelled attempt leaves the node's queue.
 */
function startAttempt<Data>(
  send: RequestAttemptSender<Data>,
  attempt: RequestAttemptParams,
): { readonly result: Promise<RequestAttemptResult<Data>>; readonly abandon: (reason: string) => void } {
  const { endpoint, signal } = attempt;
  const cancellation = new AbortController();
  const cancel = (): void => cancellation.abort();
  signal?.addEventListener('abort', cancel);
  let abandon: (reason: string) => void = () => undefined;
  const result = new Promise<RequestAttemptResult<Data>>((resolve, reject) => {
    abandon = (reason) => {
      resolve({ kind: 'unknown', message: `no response from ${endpoint.address.text}, ${reason}` });
      cancel();
    };
    send({ ...attempt, signal: cancellation.signal }).then(resolve, reject);
  });
  return { result: result.finally(() => signal?.removeEventListener('abort', cancel)), abandon };
}

/**
 * Returns the microseconds since the Unix epoch, on a clock that never goes back within this process.
 * A count would start again when the caller repeats its idempotency key in another call, client or process.
 */
function generateAttemptNumber(): number {
  return Math.floor((performance.timeOrigin + performance.now()) * 1_000);
}

/**
 * Converts the last failed attempt to an outcome. If the response to any attempt of a write was lost, the outcome is
 * `unknown`: that attempt may have succeeded even if a later one was refused.
 */
function toOutcome<Data>(last: RequestAttemptResult<Data>, unknownMessage: string | undefined): Outcome<Data> {
  if (unknownMessage !== undefined) return { kind: 'unknown', message: unknownMessage };
  if (last.kind === 'not-sent')
    return { kind: 'refused', code: 'unavailable', subcode: 'not-sent', message: last.message };
  if (last.kind === 'unknown') return { kind: 'refused', code: last.code ?? 'unavailable', message: last.message };
  return last;
}

function isTimeout(result: RequestAttemptResult<unknown>): boolean {
  return result.kind === 'unknown'
    ? result.code !== 'internal'
    : result.kind === 'refused' && result.code === 'deadline-exceeded';
}

function isShed(result: RequestAttemptResult<unknown>): boolean {
  return result.kind === 'refused' && result.subcode === 'overloaded';
}

/** A node can time out before the request does, for example while it leaves the cluster. */
function shouldRetryTimeout(
  { code }: JudgedResult,
  isRepeatable: boolean,
  retryCount: number,
  deadline: number,
): boolean {
  if (code !== 'deadline-exceeded') return false;
  // A write to an external system can time out after some of its steps.
  return isRepeatable && retryCount < timeoutRetriesMax && deadline - performance.now() >= attemptTimeoutMsMin;
}

/** Returns half of the remaining time, so that a hung node cannot consume the whole deadline. */
function limitAttemptTimeout(remainingMs: number): number {
  return Math.max(remainingMs / 2, Math.min(remainingMs, attemptTimeoutMsMin));
}

/** Waits before the next round of attempts. Returns false if the delay would pass the deadline, or `signal` aborts. */
async function backOff(
  round: number,
  retryAfterMs: number,
  deadline: number,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  // The delay is between half of `longest` and all of it, so that clients that were refused together return apart.
  const longest = Math.max(2 * retryAfterMs, Math.min(requestBackoffMsInitial * 2 ** (round - 1), requestBackoffMsMax));
  const ms = (longest / 2) * (1 + randomInt(1_001) / 1_000);
  if (performance.now() + ms >= deadline) return false;
  return await pause(ms, true, { signal }).catch(() => false);
}
