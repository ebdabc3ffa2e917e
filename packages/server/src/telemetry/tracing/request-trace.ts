import type { ErrorCode } from '@lockstep/contract/errors';
import type { Operation } from '@lockstep/contract/engine';
import type { Random } from '@lockstep/seal/random';
import { parseTraceParent, type TraceParent } from './trace-parent.ts';

/** Maximum steps recorded per request. A request whose handler is retried several times has about twenty. */
const traceStepsMax = 32;

/** The fields of a request that tracing reads. */
export interface TraceableRequest extends Pick<TracedRequest, 'requestId' | 'operation' | 'transport'> {
  readonly headerValues?: (name: string) => readonly string[];
}

/** The steps of the request pipeline in `handle-request.ts`. */
export type TraceStepName = 'confirm-read' | 'admit' | 'audit' | 'handle' | 'record' | 'respond';

export interface TraceStep {
  readonly name: TraceStepName;
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * The exported trace of a request: ids, mount, outcome and timings. It never includes tokens, names, values or the path
 * within the mount.
 */
export interface TracedRequest {
  readonly traceId: string;
  readonly parent: TraceParent | undefined;
  readonly requestId: string;
  readonly operation: Operation;
  readonly transport: 'http' | 'grpc';
  /** Undefined if the request did not reach a mount. */
  readonly mount: { readonly path: string; readonly kind: string } | undefined;
  readonly code: ErrorCode | 'ok';
  /** Start time on the monotonic clock, in milliseconds. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly steps: readonly TraceStep[];
}

export interface TraceSampling {
  /** Fraction of traces to sample, from 0 to 1. */
  readonly ratio: number;
  /** Whether the sampled flag in a client's `traceparent` overrides `ratio`. */
  readonly followsCaller: boolean;
}

/** Starts tracing a request. Returns undefined if it is not sampled. */
export function beginTrace(
  request: TraceableRequest,
  { ratio, followsCaller }: TraceSampling,
  { random, nowMs }: { readonly random: Random; readonly nowMs: () => number },
): RequestTrace | undefined {
  const parent = parseTraceParent(request.headerValues?.('traceparent') ?? []);
  const traceId = parent?.traceId ?? random(16).toString('hex');
  // Sample by trace id, like OpenTelemetry's TraceIdRatioBased, so that all nodes make the same decision.
  const isSampled =
    parent !== undefined && followsCaller
      ? parent.isSampled
      : Number.parseInt(traceId.slice(-13), 16) / 2 ** 52 < ratio;
  return isSampled ? new RequestTrace(request, { traceId, parent, nowMs }) : undefined;
}

/** Records the steps of a request in flight. */
export class RequestTrace {
  readonly #request: Pick<TracedRequest, 'traceId' | 'parent' | 'requestId' | 'operation' | 'transport'>;
  readonly #nowMs: () => number;
  readonly #fromMs: number;
  readonly #steps: TraceStep[] = [];
  #lastMs: number;
  #mount: TracedRequest['mount'];

  constructor(
    { requestId, operation, transport }: TraceableRequest,
    options: { readonly traceId: string; readonly parent: TraceParent | undefined; readonly nowMs: () => number },
  ) {
    this.#request = { traceId: options.traceId, parent: options.parent, requestId, operation, transport };
    this.#nowMs = options.nowMs;
    this.#fromMs = this.#lastMs = options.nowMs();
  }

  /** Records a step that lasted from the end of the previous step until now. */
  endStep(name: TraceStepName): void {
    const toMs = this.#nowMs();
    if (this.#steps.length < traceStepsMax) this.#steps.push({ name, fromMs: this.#lastMs, toMs });
    this.#lastMs = toMs;
  }

  admitted({
    engine,
    view,
  }: {
    readonly engine: { readonly kind: string };
    readonly view: { readonly path: string };
  }): void {
    this.#mount = { path: view.path, kind: engine.kind };
    this.endStep('admit');
  }

  finish(code: TracedRequest['code']): TracedRequest {
    return {
      ...this.#request,
      mount: this.#mount,
      code,
      fromMs: this.#fromMs,
      toMs: this.#nowMs(),
      steps: this.#steps,
    };
  }
}
