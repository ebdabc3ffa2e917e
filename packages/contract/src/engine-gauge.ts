import type { ReadableState } from './state.ts';

/** A metric computed at scrape time and summed over all mounts of an engine. */
export interface EngineGauge {
  /** Metric name. Must start with `lockstep_`. */
  readonly name: string;
  readonly help: string;
  /** Label name. Its values must come from a fixed set, never from paths, names or other client input. */
  readonly label: string;
  /** Returns a number for each label value. Must read only a bounded part of the state. */
  readonly read: (state: ReadableState, nowMs: number) => Promise<{ readonly [value: string]: number }>;
}
