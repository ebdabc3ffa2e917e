import type { ReadableState } from './state.ts';

/** A metric computed at scrape time and summed over all mounts of an engine. */
export interface EngineGauge {
  /** Begins with `lockstep_`. */
  readonly name: string;
  readonly help: string;
  /** Its values are a closed set: never a path, a name or anything that a caller chose. */
  readonly label: string;
  /** Returns a number for each label value. Must read only a bounded part of the state. */
  readonly read: (state: ReadableState, nowMs: number) => Promise<{ readonly [value: string]: number }>;
}
