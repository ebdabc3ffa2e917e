import type { NodeContext } from '@lockstep/server/node/node-context';
import type { SeededRandom } from '../simulator/random.ts';
import type { World } from './world.ts';

/** The operations and invariants of one feature. Each file of `workloads` and `faults` exports one as `workload`. */
export interface Workload {
  /** True if every seed runs it. Otherwise the seed chooses a few workloads. */
  readonly isAlways?: boolean;
  /** How often seeds draw it in addition to its turn in each cycle, relative to the others. The default is 1. */
  readonly weight?: number;
  /** Starts the cluster at an earlier fact version. `upgrade` runs before every `setUp`, and must end at the newest. */
  readonly origin?: {
    readonly factVersion: number;
    readonly upgrade: (world: World, random: SeededRandom) => Promise<void>;
  };
  /** Creates the workload's mounts and roles. No fault occurs meanwhile, and no rollback undoes them. */
  readonly setUp: (world: World, random: SeededRandom) => Promise<WorkloadRun>;
}

/**
 * Draws arguments and sends requests, beside other steps. A `RequestFailure` ends the step, and is no violation.
 *
 * @param id - The step's number, for names that must be unique. Prefer a few fixed names, so that steps collide.
 */
export type Operation = (random: SeededRandom, id: number) => unknown;

export type Operations = { readonly [name: string]: Operation };

export interface WorkloadRun {
  readonly operations?: Operations;
  /** Rare operations, which many seeds omit. Each must end its fault before it returns. */
  readonly faults?: Operations;
  /** Each of these runs once in each round, beside the other steps. */
  readonly eachRound?: Operations;
  /** At most one of these runs after a round, alone and on a healthy cluster. */
  readonly betweenRounds?: Operations;
  /** Reads the leader's state after each step. Use it for violations that a later write would repair. */
  readonly watch?: (leader: NodeContext) => void;
  /** Checks invariants after each round, on a healthy cluster. The checks of all workloads run in sequence. */
  readonly check?: () => unknown;
  /** Runs the final checks. Workloads with `isAlways` finish last, and `retention` then deletes all objects. */
  readonly finish?: () => unknown;
}
