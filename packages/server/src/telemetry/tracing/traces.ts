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
  /** The whole address, `/v1/traces` included. */
  readonly url: string;
  readonly headers: { readonly [name: string]: Secret };
  readonly ca: string | undefined;
  /** Of the service: its name, and what operators add. */
  readonly resource: Attributes;
  /** The share of traces begun here that is told. */
  readonly ratio: number;
  /** Whether who asks decides for the traces that he began. */
  readonly followsCaller: boolean;
}

export interface TraceCounts {
  readonly sent: number;
  readonly dropped: number;
}

/** Tells a collector what requests did, some at once. A request never waits for it: what there is no room for is dropped and counted. */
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

  /** Undefined where nothing is to be told of this request. */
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

  /** Tells what it can in the time of one message. */
  async close(): Promise<void> {
    clearTimeout(this.#timer);
    const late = setTimeout(() => this.#stopping.abort(), traceDelayMs);
    while (!this.#isSending && this.#waiting.length > 0 && !this.#stopping.signal.aborted) await this.#send();
    clearTimeout(late);
    this.#stopping.abort();
  }

  /** The same on every node and in every service: by the trace's id, as OpenTelemetry's TraceIdRatioBased. */
  #isChosen(traceId: string): boolean {
    return Number.parseInt(traceId.slice(-13), 16) / 2 ** 52 < this.#config.ratio;
  }

  /** A full message goes at once, another waits for company. */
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
    if (!answer.ok) throw new LockstepError('unavailable', `the collector answers ${answer.status}`);
  }

  #tellFailure(fault: unknown): void {
    const nowMs = performance.now();
    if (nowMs - this.#failureLoggedMs < traceFailureLogMs || this.#stopping.signal.aborted) return;
    this.#failureLoggedMs = nowMs;
    this.#of.log.error('traces-not-sent', { dropped: this.#dropped, ...faultFields(fault) });
  }
}
