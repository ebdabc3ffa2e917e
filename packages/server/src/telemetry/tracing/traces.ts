import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import type { Random } from '@lockstep/seal/random';
import { faultFields, type Log } from '../log.ts';
import { version } from '../../version.ts';
import { outsideFetch } from '../../outside-fetch.ts';
import {
  traceAnswerBytesMax,
  traceDelayMs,
  traceFailureLogMs,
  tracesAtOnceMax,
  traceSendMs,
  tracesWaitingMax,
} from './limits.ts';
import { type Attributes, otlpMessage } from './otlp.ts';
import { RequestTrace, type TracedRequest, type TraceableRequest } from './request-trace.ts';
import { readTraceParent } from './trace-parent.ts';

export interface TracesConfig {
  /** The collector's full URL, including `/v1/traces`. */
  readonly url: string;
  readonly headers: { readonly [name: string]: Secret };
  readonly ca: string | undefined;
  /** Resource attributes: the service name and any that the operator adds. */
  readonly resource: Attributes;
  /** Fraction of traces to sample, from 0 to 1. */
  readonly ratio: number;
  /** Whether the sampled flag in a client's `traceparent` overrides `ratio`. */
  readonly followsCaller: boolean;
}

export interface TraceCounts {
  readonly sent: number;
  readonly dropped: number;
}

/**
 * Exports request traces to a collector in batches. Requests never wait for it: if the queue is full, traces are
 * dropped and counted.
 */
export class Traces {
  readonly #config: TracesConfig;
  readonly #of: { readonly node: string; readonly random: Random; readonly log: Log; readonly wallMs: () => number };
  readonly #stopping = new AbortController();
  #waiting: TracedRequest[] = [];
  #timer: NodeJS.Timeout | undefined;
  #isSending = false;
  #sent = 0;
  #dropped = 0;
  #failureLoggedMs = Number.NEGATIVE_INFINITY;

  constructor(
    config: TracesConfig,
    of: { readonly node: string; readonly random: Random; readonly log: Log; readonly wallMs: () => number },
  ) {
    this.#config = config;
    this.#of = of;
  }

  get counts(): TraceCounts {
    return { sent: this.#sent, dropped: this.#dropped };
  }

  /** Starts tracing a request. Returns undefined if it is not sampled. */
  begin(request: TraceableRequest): RequestTrace | undefined {
    const parent = readTraceParent(request.headerValues?.('traceparent') ?? []);
    const traceId = parent?.traceId ?? this.#of.random(16).toString('hex');
    const isTold = parent !== undefined && this.#config.followsCaller ? parent.isSampled : this.#isChosen(traceId);
    return isTold ? new RequestTrace(request, { traceId, parent, nowMs: () => performance.now() }) : undefined;
  }

  end(trace: RequestTrace, code: TracedRequest['code']): void {
    if (this.#waiting.length >= tracesWaitingMax) {
      this.#dropped += 1;
      return;
    }
    this.#waiting.push(trace.ended(code));
    if (!this.#isSending) this.#schedule();
  }

  /** Flushes queued traces for up to `traceBatchDelayMs`, then stops. */
  async close(): Promise<void> {
    clearTimeout(this.#timer);
    const late = setTimeout(() => this.#stopping.abort(), traceDelayMs);
    while (!this.#isSending && this.#waiting.length > 0 && !this.#stopping.signal.aborted) await this.#send();
    clearTimeout(late);
    this.#stopping.abort();
  }

  /** Samples by trace id, like OpenTelemetry's TraceIdRatioBased, so that all nodes make the same decision. */
  #isChosen(traceId: string): boolean {
    return Number.parseInt(traceId.slice(-13), 16) / 2 ** 52 < this.#config.ratio;
  }

  /** Schedules the next export: immediately for a full batch, otherwise after a delay. */
  #schedule(): void {
    const isFull = this.#waiting.length >= tracesAtOnceMax;
    if (this.#timer !== undefined && !isFull) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#send(), isFull ? 0 : traceDelayMs).unref();
  }

  async #send(): Promise<void> {
    this.#timer = undefined;
    this.#isSending = true;
    const batch = this.#waiting.splice(0, tracesAtOnceMax);
    try {
      await this.#post(batch);
      this.#sent += batch.length;
    } catch (fault) {
      this.#dropped += batch.length;
      this.#tellFailure(fault);
    }
    this.#isSending = false;
    if (this.#waiting.length > 0 && !this.#stopping.signal.aborted) this.#schedule();
  }

  async #post(batch: readonly TracedRequest[]): Promise<void> {
    const { url, headers, ca, resource } = this.#config;
    const { node, random, wallMs } = this.#of;
    const about = { 'service.version': version, 'service.instance.id': node, ...resource };
    const body = otlpMessage(batch, { resource: about, version, random, wallOffsetMs: wallMs() - performance.now() });
    const own = Object.entries(headers).map(([name, value]) => [name, value.revealText()]);
    const answer = await outsideFetch(
      url,
      {
        method: 'POST',
        headers: { ...Object.fromEntries(own), 'content-type': 'application/json' },
        body,
        timeoutMs: traceSendMs,
        answerBytesMax: traceAnswerBytesMax,
        ...(ca === undefined ? {} : { ca }),
      },
      this.#stopping.signal,
    );
    if (!answer.ok) throw new LockstepError('unavailable', `the collector returned status ${answer.status}`);
  }

  #tellFailure(fault: unknown): void {
    const nowMs = performance.now();
    if (nowMs - this.#failureLoggedMs < traceFailureLogMs || this.#stopping.signal.aborted) return;
    this.#failureLoggedMs = nowMs;
    this.#of.log.error('traces-not-sent', { dropped: this.#dropped, ...faultFields(fault) });
  }
}
