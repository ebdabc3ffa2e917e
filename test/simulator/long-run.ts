import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { LockstepError } from '@lockstep/contract/errors';
import { emptySimulationTotals, type SimulationTotals, addToTotals } from './totals.ts';
import type { SimulationResult } from './simulate.ts';

/** Parameters of a multi-seed run. They must not change when the run is resumed. */
export interface SimulationRunPlan {
  readonly seed: number;
  readonly seeds: number;
  readonly seconds: number;
  readonly nodes: number | undefined;
}

/** Saved progress: all seeds below `next` are complete, as are those in `doneBeyond`. */
export interface SimulationRunCheckpoint extends SimulationRunPlan {
  readonly next: number;
  readonly doneBeyond: readonly number[];
  readonly elapsedS: number;
  readonly totals: SimulationTotals;
}

/** A multi-seed run that saves checkpoints to a file, so that it can be stopped and resumed. */
export class ResumableSimulationRun {
  readonly #path: string;
  #record: SimulationRunCheckpoint;
  readonly #doneBeyond: Set<number>;
  readonly #elapsedMs: () => number;

  /** Resumes from `path` if it exists. Throws `invalid-input` if the file is invalid or belongs to another run. */
  constructor(path: string, plan: SimulationRunPlan, elapsedMs: () => number) {
    this.#path = path;
    const existing = readCheckpoint(path);
    if (existing !== undefined) assertSamePlan(path, existing, plan);
    this.#record = existing ?? { ...plan, next: plan.seed, doneBeyond: [], elapsedS: 0, totals: emptySimulationTotals };
    this.#doneBeyond = new Set(this.#record.doneBeyond);
    this.#elapsedMs = elapsedMs;
  }

  get record(): SimulationRunCheckpoint {
    const doneBeyond = [...this.#doneBeyond].toSorted((a, b) => a - b);
    return { ...this.#record, doneBeyond, elapsedS: this.#record.elapsedS + this.#elapsedMs() / 1000 };
  }

  /** Yields the remaining seeds in order. */
  *remainingSeeds(): Generator<number> {
    const { seed, seeds, next } = this.#record;
    for (let at = next; at < seed + seeds; at++) if (!this.#doneBeyond.has(at)) yield at;
  }

  addResult(result: SimulationResult): void {
    this.#doneBeyond.add(result.seed);
    let { next } = this.#record;
    while (this.#doneBeyond.delete(next)) next++;
    this.#record = { ...this.#record, next, totals: addToTotals(this.#record.totals, result) };
  }

  /** Replaces the checkpoint file atomically. */
  save(): void {
    writeFileSync(`${this.#path}.new`, `${JSON.stringify(this.record, undefined, 2)}\n`);
    renameSync(`${this.#path}.new`, this.#path);
  }
}

/** Reads a checkpoint, or returns undefined if the file does not exist. */
export function readCheckpoint(path: string): SimulationRunCheckpoint | undefined {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (cause) {
    if (cause instanceof Error && 'code' in cause && cause.code === 'ENOENT') return undefined;
    throw new LockstepError('invalid-input', `--resume: "${path}" can't be read`, { cause });
  }
  const record = parseCheckpoint(text);
  if (record === undefined)
    throw new LockstepError('invalid-input', `--resume: "${path}" is not a simulation checkpoint`);
  return record;
}

function parseCheckpoint(text: string): SimulationRunCheckpoint | undefined {
  try {
    const record: unknown = JSON.parse(text);
    return isCheckpoint(record) ? record : undefined;
  } catch {
    return undefined;
  }
}

function isCheckpoint(value: unknown): value is SimulationRunCheckpoint {
  if (typeof value !== 'object' || value === null) return false;
  const fields: Readonly<Record<string, unknown>> = { ...value };
  const numbers = ['seed', 'seeds', 'seconds', 'next', 'elapsedS'];
  return numbers.every((name) => typeof fields[name] === 'number') && Array.isArray(fields['doneBeyond']);
}

function assertSamePlan(path: string, existing: SimulationRunPlan, plan: SimulationRunPlan): void {
  for (const name of ['seed', 'seeds', 'seconds', 'nodes'] as const) {
    if (existing[name] === plan[name]) continue;
    const message = `--resume: "${path}" is a run with --${name} ${existing[name] ?? 'random'}, not ${plan[name] ?? 'random'}`;
    throw new LockstepError('invalid-input', message);
  }
}
