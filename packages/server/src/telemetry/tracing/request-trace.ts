import type { ErrorCode } from '@lockstep/contract/errors';
import type { Operation } from '@lockstep/contract/engine';
import { traceStepsMax } from './limits.ts';
import type { TraceParent } from './trace-parent.ts';

/** The fields of a request that tracing reads. */
export interface TraceableRequest extends Pick<TracedRequest, 'requestId' | 'operation' | 'door'> {
  readonly headerValues?: (name: string) => readonly string[];
}

/** The steps of `request.ts`. */
export type StepName = 'confirm-read' | 'admit' | 'audit' | 'handle' | 'record' | 'tell';

export interface Step {
  readonly name: StepName;
  readonly fromMs: number;
  readonly toMs: number;
}

/** All that is told of a request: ids, its mount, its outcome and times. No path below the mount, no token, no name, no value. */
export interface TracedRequest {
  readonly traceId: string;
  readonly parent: TraceParent | undefined;
  readonly requestId: string;
  readonly operation: Operation;
  readonly door: 'http' | 'grpc';
  /** Undefined where it got to none. */
  readonly mount: { readonly path: string; readonly kind: string } | undefined;
  readonly code: ErrorCode | 'ok';
  /** By the process's own clock, in milliseconds. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly steps: readonly Step[];
}

/** One request while it is under way. */
export class RequestTrace {
  readonly #known: Pick<TracedRequest, 'traceId' | 'parent' | 'requestId' | 'operation' | 'door'>;
  readonly #nowMs: () => number;
  readonly #fromMs: number;
  readonly #steps: Step[] = [];
  #lastMs: number;
  #mount: TracedRequest['mount'];

  constructor(
    { requestId, operation, door }: TraceableRequest,
    of: { readonly traceId: string; readonly parent: TraceParent | undefined; readonly nowMs: () => number },
  ) {
    this.#known = { traceId: of.traceId, parent: of.parent, requestId, operation, door };
    this.#nowMs = of.nowMs;
    this.#fromMs = this.#lastMs = of.nowMs();
  }

  /** All since the step before was this one. */
  did(name: StepName): void {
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
    this.did('admit');
  }

  ended(code: TracedRequest['code']): TracedRequest {
    return { ...this.#known, mount: this.#mount, code, fromMs: this.#fromMs, toMs: this.#nowMs(), steps: this.#steps };
  }
}
