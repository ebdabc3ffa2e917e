import type { ReadableState } from './state.ts';
import { rotationOverdueMs } from './scheduled-job.ts';

/** A metric computed at scrape time and combined over all mounts of an engine. */
export interface EngineGauge {
  /** Metric name. Must start with `lockstep_`. */
  readonly name: string;
  readonly help: string;
  /** Label name. Its values must come from a fixed set, never from paths, names or other client input. */
  readonly label: string;
  /** Combines the values of two mounts. Defaults to their sum. */
  readonly combine?: (a: number, b: number) => number;
  /** Returns a number for each label value. Must read only a bounded part of the state. */
  readonly read: (state: ReadableState, nowMs: number) => Promise<{ readonly [value: string]: number }>;
}

/** The progress of a mount's CA rotation. */
export interface RotationSummary {
  readonly stage: string;
  /** Why the last step failed. */
  readonly problem?: string | undefined;
  /** When the rotation's timer is due, in milliseconds since the Unix epoch. */
  readonly dueMs?: number | undefined;
}

/**
 * Returns a gauge that counts an engine's mounts by the stage of their CA rotation.
 *
 * @param stages - The stages to count. A mount in any other stage is not counted.
 */
export function createRotationGauge(
  name: string,
  stages: readonly string[],
  summarize: (state: ReadableState) => RotationSummary,
): EngineGauge {
  return {
    name,
    help: 'Mounts of the root namespace with automatic CA rotation, by stage; a blocked or overdue one is counted only as such',
    label: 'state',
    read: (state, nowMs) => {
      const { stage, problem, dueMs } = summarize(state);
      const isOverdue = dueMs !== undefined && dueMs + rotationOverdueMs < nowMs;
      const own = isOverdue ? 'overdue' : problem === undefined ? stage : 'blocked';
      const counts = [...stages, 'blocked', 'overdue'].map((value) => [value, Number(value === own)]);
      return Promise.resolve(Object.fromEntries(counts));
    },
  };
}
