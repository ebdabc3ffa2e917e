import { estimateMedian, type MedianInterval } from './median-interval.ts';

/** A cluster whose cost is measured. */
export interface CostSubject {
  /** Sends load for a short time, and waits for the last response. */
  readonly runBurst: () => Promise<{ readonly requests: number; readonly elapsedMs: number }>;
  readonly readCpuSeconds: () => number;
}

/** Each ratio is the first subject's figure divided by the second's. */
export interface CostComparison {
  readonly cpu_ratio: MedianInterval;
  readonly rate_ratio: MedianInterval;
  /** Mean CPU time per request. Unlike a median, it includes rare work, such as compactions. */
  readonly cpu_microseconds: readonly number[];
  /** Whether the whole interval of `cpu_ratio` shows a loss of more than 5%. */
  readonly is_loss: boolean;
}

const cpuRatioMax = 1.05;
/** Pairs of bursts in one sample. A median of single bursts would ignore periodic work, such as major collections. */
export const pairsPerSample = 4;

/**
 * Alternates bursts between two subjects in the order ABBA, which cancels a drift in the machine's speed. A subject's
 * CPU time is read before and after the whole sample, so work that it defers until after its burst still counts.
 */
export async function compareCost(one: CostSubject, other: CostSubject, pairs: number): Promise<CostComparison> {
  const sides = [new Side(one), new Side(other)] as const;
  const cpuRatios: number[] = [];
  const rateRatios: number[] = [];
  for (let pair = 0; pair < pairs; pair++) {
    for (const side of pair % 2 === 0 ? sides : sides.toReversed()) await side.runBurst();
    if ((pair + 1) % pairsPerSample !== 0) continue;
    const a = sides[0].endSample();
    const b = sides[1].endSample();
    cpuRatios.push(a.cost / b.cost);
    rateRatios.push(a.rate / b.rate);
  }
  const cpuRatio = estimateMedian(cpuRatios);
  return {
    cpu_ratio: round(cpuRatio),
    rate_ratio: round(estimateMedian(rateRatios)),
    cpu_microseconds: sides.map(({ total }) => Math.round((1e6 * total.cpuSeconds) / total.requests)),
    is_loss: cpuRatio.from > cpuRatioMax,
  };
}

class Side {
  readonly total = { cpuSeconds: 0, requests: 0 };
  readonly #subject: CostSubject;
  readonly #initialCpuSeconds: number;
  #sample = { requests: 0, elapsedMs: 0 };

  constructor(subject: CostSubject) {
    this.#subject = subject;
    this.#initialCpuSeconds = subject.readCpuSeconds();
  }

  async runBurst(): Promise<void> {
    const { requests, elapsedMs } = await this.#subject.runBurst();
    this.#sample.requests += requests;
    this.#sample.elapsedMs += elapsedMs;
  }

  endSample(): { readonly cost: number; readonly rate: number } {
    const { requests, elapsedMs } = this.#sample;
    this.#sample = { requests: 0, elapsedMs: 0 };
    const cpuSeconds = this.#subject.readCpuSeconds() - this.#initialCpuSeconds - this.total.cpuSeconds;
    this.total.cpuSeconds += cpuSeconds;
    this.total.requests += requests;
    return { cost: cpuSeconds / requests, rate: requests / elapsedMs };
  }
}

function round({ median, from, to }: MedianInterval): MedianInterval {
  return { median: Number(median.toFixed(3)), from: Number(from.toFixed(3)), to: Number(to.toFixed(3)) };
}
