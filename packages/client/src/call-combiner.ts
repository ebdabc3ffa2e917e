import { combinedCallsMax, requestDeadlineMsDefault } from './limits.ts';

/** The server's limits for a batch. Some bytes are left for the envelope. */
const batchItemsMax = 128;
const batchBytesMax = 63 * 1024;
/**
 * Time without a result after which a batch no longer delays the next, if its remaining requests wait for an external
 * system.
 */
const batchStallMs = 250;
/**
 * The least such time for other requests, which otherwise get half of their timeout.
 * It is longer, so that a busy node gets no more connections.
 */
const batchSilenceMs = 2_000;
/**
 * Time for which a client sends single requests to an address that refused a batch.
 * The server may then have been replaced.
 */
const batchRetryDelayMs = 10 * 60_000;

/** One attempt of a call. */
export interface CombinedRequest {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** The number of calls in a combined certificate request. */
  readonly callCount?: number | undefined;
}

/** How a protocol sends requests to one node. */
export interface BatchProtocol<Request, Result> {
  readonly address: string;
  /** Returns an upper bound of the request's bytes in a batch, or undefined if it must be sent by itself. */
  readonly measure: (request: Request) => number | undefined;
  readonly sendAlone: (request: Request) => Promise<Result>;
  /** Returns true if the request is sent in a batch even if there is no other. */
  readonly needsBatch?: (request: Request) => boolean;
  /** Returns true if the request may wait for an external system. Its silence then does not suggest a busy node. */
  readonly isExternal?: (request: Request) => boolean;
  /**
   * Sends a batch. Returns the result of the requests that got none of their own, or `unsupported` if the server has
   * refused the batch without starting any.
   */
  readonly sendBatch: (batch: OutgoingBatch<Request, Result>) => Promise<Result | 'unsupported'>;
  /** Returns the result of a request that ended without a response. */
  readonly fail: (message: string, isSent: boolean) => Result;
}

export interface OutgoingBatch<Request, Result> extends CombinedRequest {
  /**
   * Returns the requests that are still wanted, with their remaining time. Call it once, when the connection is ready.
   */
  readonly takeRequests: () => readonly Request[];
  /** Delivers the result for an index of `takeRequests`. */
  readonly onResult: (index: number, result: Result) => void;
}

interface Call<Request, Result> {
  readonly request: Request;
  readonly bytes: number;
  /** On the clock of `performance.now()`. */
  readonly deadlineMs: number;
  /** Ends the call. Later results are ignored. */
  readonly settle: (result: Result | Promise<Result>) => void;
  state: 'waiting' | 'sent' | 'settled';
  /** Tells the call's batch that the call has timed out or was cancelled. */
  onGiveUp?: () => void;
}

/**
 * Combines concurrent requests to one node into batches. It works below the retries: each request has its own timeout,
 * signal and result, and is sent again only if the server has refused the whole batch.
 * A request counts as not sent only if it never will be.
 */
export class CallCombiner<Request extends CombinedRequest, Result> {
  readonly #protocol: BatchProtocol<Request, Result>;
  readonly #delayMs: number | undefined;
  readonly #queue = new Set<Call<Request, Result>>();
  /** The calls that have left the queue, and have no result yet. */
  readonly #inFlight = new Set<Call<Request, Result>>();
  /** The sum of their `callCount`. */
  #inFlightCount = 0;
  /** Whether a flush is scheduled, or waits for the batch in flight. */
  #isBusy = false;
  #unsupportedUntilMs = 0;

  /** @param delayMs - See `ClientOptions.batch`. */
  constructor(protocol: BatchProtocol<Request, Result>, delayMs: number | undefined) {
    this.#protocol = protocol;
    this.#delayMs = delayMs;
  }

  send(request: Request): Promise<Result> {
    const { signal, timeoutMs } = request;
    const bytes = this.#isSupported() && signal?.aborted !== true ? this.#protocol.measure(request) : undefined;
    if (bytes === undefined) return this.#protocol.sendAlone(request);
    return new Promise((resolve) => {
      const giveUp = (reason: string): void => {
        const { address, fail } = this.#protocol;
        const isSent = call.state === 'sent';
        call.settle(fail(`${isSent ? 'no response from' : 'cannot connect to'} ${address}: ${reason}`, isSent));
        call.onGiveUp?.();
      };
      const onAbort = (): void => giveUp('the request was cancelled');
      const timer = setTimeout(() => giveUp(`no response within ${Math.round(timeoutMs)} ms`), timeoutMs);
      signal?.addEventListener('abort', onAbort);
      const release = (): void => {
        if (!this.#inFlight.delete(call)) return;
        this.#inFlightCount -= request.callCount ?? 1;
        this.#schedule();
      };
      const settle = (result: Result | Promise<Result>): void => {
        call.state = 'settled';
        this.#queue.delete(call);
        clearTimeout(timer);
        signal?.removeEventListener('abort', onAbort);
        resolve(result);
        if (result instanceof Promise) result.then(release, release);
        else release();
      };
      const deadlineMs = performance.now() + timeoutMs;
      const call: Call<Request, Result> = { request, bytes, deadlineMs, settle, state: 'waiting' };
      this.#queue.add(call);
      this.#schedule();
    });
  }

  #isSupported(): boolean {
    return performance.now() >= this.#unsupportedUntilMs;
  }

  #canDispatch(): boolean {
    return this.#queue.size > 0 && this.#inFlightCount < combinedCallsMax;
  }

  #schedule(): void {
    if (this.#isBusy || !this.#canDispatch()) return;
    this.#isBusy = true;
    if (this.#delayMs === undefined) setImmediate(() => this.#flushAll());
    else setTimeout(() => this.#flushOne(), this.#delayMs);
  }

  #flushAll(): void {
    this.#isBusy = false;
    while (this.#canDispatch()) void this.#dispatch(this.#takeCalls(), () => undefined);
  }

  /** Sends one batch, and schedules the next when this one has ended or stalled. */
  #flushOne(): void {
    if (this.#queue.size === 0 || !this.#isSupported()) return this.#flushAll();
    let isReleased = false;
    const release = (): void => {
      clearTimeout(timer);
      if (isReleased) return;
      isReleased = true;
      this.#isBusy = false;
      this.#schedule();
    };
    const calls = this.#takeCalls();
    // The calls that wait for this batch usually have the default timeout.
    const timeoutMs = Math.min(requestDeadlineMsDefault, ...calls.map(({ request }) => request.timeoutMs));
    const silenceMs = Math.max(batchSilenceMs, timeoutMs / 2);
    const startTimer = (): NodeJS.Timeout => {
      const isExternal = calls
        .filter(isUnsettled)
        .every(({ request }) => this.#protocol.isExternal?.(request) === true);
      return setTimeout(release, isExternal ? batchStallMs : silenceMs);
    };
    let timer = startTimer();
    const onProgress = (): void => {
      clearTimeout(timer);
      timer = startTimer();
    };
    void this.#dispatch(calls, onProgress).then(release);
  }

  #takeCalls(): readonly Call<Request, Result>[] {
    const calls: Call<Request, Result>[] = [];
    let bytes = 0;
    for (const call of this.#queue) {
      bytes += call.bytes;
      if (calls.length === batchItemsMax || (calls.length > 0 && bytes > batchBytesMax)) break;
      calls.push(call);
      this.#queue.delete(call);
      this.#inFlight.add(call);
      this.#inFlightCount += call.request.callCount ?? 1;
      if (this.#inFlightCount >= combinedCallsMax) break;
    }
    return calls;
  }

  /** Settles every call. Never rejects. */
  async #dispatch(calls: readonly Call<Request, Result>[], onProgress: () => void): Promise<void> {
    const isBatch = calls.length > 1 || calls.some(({ request }) => this.#protocol.needsBatch?.(request) === true);
    if (isBatch && this.#isSupported()) {
      try {
        const result = await this.#sendBatch(calls, onProgress);
        if (result !== 'unsupported') return calls.forEach((call) => call.settle(result));
      } catch (error) {
        return calls.filter(isUnsettled).forEach((call) => call.settle(Promise.reject(error)));
      }
      this.#unsupportedUntilMs = performance.now() + batchRetryDelayMs;
    }
    const alone = calls.filter(isUnsettled).map((call) => {
      const sending = this.#protocol.sendAlone(withRemainingTime(call));
      call.settle(sending);
      return sending;
    });
    await Promise.allSettled(alone);
  }

  async #sendBatch(calls: readonly Call<Request, Result>[], onProgress: () => void): Promise<Result | 'unsupported'> {
    const abandoned = new AbortController();
    let sent: readonly Call<Request, Result>[] | undefined;
    let resultCount = 0;
    let last: (() => void) | undefined;
    // A disconnect tells the server that nobody waits. An attempt to connect runs to its timeout, which starts the
    // backoff.
    const abandonIfUnwanted = (): void => {
      const isCancellable = sent !== undefined || calls.every(({ request }) => request.signal?.aborted === true);
      // Node.js raises an uncaught error if a request is aborted while it processes the end of the response.
      if (isCancellable && !calls.some(isUnsettled)) setImmediate(() => abandoned.abort());
    };
    for (const call of calls) call.onGiveUp = abandonIfUnwanted;
    const result = await this.#protocol.sendBatch({
      signal: abandoned.signal,
      timeoutMs: Math.max(1, ...calls.map(({ deadlineMs }) => deadlineMs - performance.now())),
      takeRequests: () => {
        sent = calls.filter(isUnsettled);
        for (const call of sent) call.state = 'sent';
        return sent.map(withRemainingTime);
      },
      onResult: (index, own) => {
        if (++resultCount === sent?.length) {
          // Let the response end first, so that the caller finds the connection free.
          last = () => sent?.[index]?.settle(own);
          setImmediate(last);
          return;
        }
        sent?.[index]?.settle(own);
        onProgress();
        abandonIfUnwanted();
      },
    });
    last?.();
    return result;
  }
}

function isUnsettled({ state }: Pick<Call<unknown, unknown>, 'state'>): boolean {
  return state !== 'settled';
}

function withRemainingTime<Request>({
  request,
  deadlineMs,
}: Pick<Call<Request, never>, 'request' | 'deadlineMs'>): Request {
  return { ...request, timeoutMs: Math.max(1, deadlineMs - performance.now()) };
}
