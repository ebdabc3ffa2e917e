import { randomBytes } from 'node:crypto';
import type { ConsensusNode } from '@lockstep/core/node-options';
import { Histogram } from '@lockstep/test/support/histogram';
import { type RaftLoadOptions, type RaftLoadStats, monotonicNowMs } from '../protocol.ts';
import type { BenchStateMachine } from './bench-machine.ts';

/** Intervals without a completed operation are reported if they last at least this long. */
const gapMsMin = 50;
/** Delay before retrying a failed operation. */
const retryDelayMs = 5;

/** Minimum timer interval when sending at a fixed rate, equal to the timer resolution. */
const offerMs = 1;

/**
 * Generates Raft reads or writes from inside the node's process. An operation completes when the local state machine
 * has applied the write or reached the read index.
 */
export class RaftLoadGenerator {
  readonly #parts: { readonly node: ConsensusNode; readonly machine: BenchStateMachine };
  readonly #options: RaftLoadOptions;
  readonly #payload: Uint8Array;
  readonly #warmFromMs: number;
  readonly #histogram = new Histogram();
  readonly #gaps: [number, number][] = [];
  #lastMs: number;
  #counts = { done: 0, refused: 0, unknown: 0 };
  #isStopped = false;

  constructor(parts: { readonly node: ConsensusNode; readonly machine: BenchStateMachine }, options: RaftLoadOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#payload = randomBytes(options.bytes);
    this.#warmFromMs = monotonicNowMs() + options.warmUpMs;
    this.#lastMs = monotonicNowMs();
    const { pace } = options;
    if ('perSecond' in pace) this.#offer(pace.perSecond, performance.now(), 0);
    else for (let caller = 0; caller < pace.inFlight; caller++) this.#next();
  }

  end(): RaftLoadStats {
    this.#isStopped = true;
    this.#noteGap(monotonicNowMs());
    const warmMs = monotonicNowMs() - this.#warmFromMs;
    return { ...this.#counts, measuredMs: warmMs, histogram: this.#histogram.counts, gaps: this.#gaps };
  }

  /**
   * Starts operations at a fixed rate.
   *
   * @param fromMs - Start time of the load.
   * @param begun - Number of operations started so far.
   */
  #offer(perSecond: number, fromMs: number, begun: number): void {
    if (this.#isStopped) return;
    const due = Math.floor(((performance.now() - fromMs) * perSecond) / 1000);
    for (let at = begun; at < due; at++) this.#begin();
    setTimeout(() => this.#offer(perSecond, fromMs, due), Math.max(offerMs, 1000 / perSecond));
  }

  /** Starts the next operation if the load has fixed concurrency. A fixed-rate load is driven by a timer instead. */
  #next(): void {
    if ('inFlight' in this.#options.pace) this.#begin();
  }

  #begin(): void {
    if (this.#isStopped) return;
    if (this.#options.what === 'writes') this.#write(performance.now());
    else this.#read(performance.now());
  }

  #write(sentMs: number): void {
    const { node, machine } = this.#parts;
    node.propose(this.#payload, (outcome) => {
      if (outcome.kind !== 'appended') return this.#failed(outcome.kind);
      machine.pendingWrites.wait(outcome, ({ kind }) => {
        if (kind === 'applied') this.#done(sentMs);
        else this.#failed(kind === 'not-appended' ? 'refused' : 'unknown');
      });
    });
  }

  #read(sentMs: number): void {
    const { node, machine } = this.#parts;
    node.readIndex((outcome) => {
      if (outcome.kind !== 'confirmed') return this.#failed('refused');
      machine.pendingWrites.whenApplied(outcome.index, () => this.#done(sentMs));
    });
  }

  #done(sentMs: number): void {
    if (this.#isStopped) return;
    const nowMs = monotonicNowMs();
    if (nowMs >= this.#warmFromMs) {
      this.#counts.done++;
      this.#histogram.add(performance.now() - sentMs);
    }
    this.#noteGap(nowMs);
    this.#lastMs = nowMs;
    this.#next();
  }

  #failed(outcome: 'refused' | 'unknown'): void {
    if (this.#isStopped) return;
    if (monotonicNowMs() >= this.#warmFromMs) this.#counts[outcome]++;
    setTimeout(() => this.#next(), retryDelayMs);
  }

  #noteGap(nowMs: number): void {
    if (nowMs - this.#lastMs >= gapMsMin) this.#gaps.push([this.#lastMs, nowMs]);
  }
}
