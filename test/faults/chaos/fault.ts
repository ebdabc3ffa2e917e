import type { ChaosHarness } from './chaos-harness.ts';

/** A fault that the chaos test can inject. */
export interface Fault {
  readonly name: string;
  /** Whether the cluster stays available during this fault. Such a fault can run together with another fault. */
  readonly isMild?: boolean;
  /** Returns the reason the fault cannot be injected in this environment, or undefined if it can. */
  readonly unavailable?: (harness: ChaosHarness) => string | undefined;
  readonly inject: (harness: ChaosHarness) => Promise<InjectedFault>;
}

/** An active fault. */
export interface InjectedFault {
  /** Description of the affected nodes or links. */
  readonly target: string;
  /** Fault duration. Defaults to a random duration. */
  readonly holdMs?: number;
  /** Ends the fault. Returns a description of its observed effect, or undefined if none was observed. */
  readonly heal: () => Promise<string | undefined>;
}
