import type { ErrorCode } from '@lockstep/contract/errors';
import type { Operation } from '@lockstep/contract/engine';
import { traceStepsMax } from './limits.ts';
import type { TraceParent } from './trace-parent.ts';

/** The fields of a request that tracing reads. */
export interface TraceableRequest extends Pick<TracedRequest, 'requestId' | 'operation' | 'transport'> {
  readonly headerValues?: (name: string) => readonly string[];
}

/** The steps of the request pipeline in `request.ts`. */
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
