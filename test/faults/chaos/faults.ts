import type { ChaosHarness } from './chaos-harness.ts';
import type { Fault, InjectedFault } from './fault.ts';
import {
  faultDurationMs,
  combinedFaultProbability,
  clusterRecoveryTimeoutMs,
  faultIntervalMs,
  faultInjectionAttemptsMax,
} from './limits.ts';
import { measureRecoveryMs } from './recovery.ts';
import { pause, pickRandom, shuffle } from '../../support/wait.ts';

export interface FaultTally {
  readonly name: string;
  injected: number;
  /** Number of injections with an observed effect. */
  shown: number;
  /** Reason the fault cannot be injected in this environment. */
  readonly unavailable: string | undefined;
}

/** Injects every fault once per round, in random order, and waits for the cluster to recover after each. */
export class FaultScheduler {
  readonly violations: string[] = [];
  readonly tallies: readonly FaultTally[];
  slowestRecoveryMs = 0;
  readonly #arena: ChaosHarness;
  readonly #faults: readonly Fault[];
  readonly #report: (line: string) => void;

  constructor(
    harness: ChaosHarness,
    options: { readonly faults: readonly Fault[]; readonly report: (line: string) => void },
  ) {
    this.#arena = harness;
    this.#report = options.report;
    this.tallies = options.faults.map(({ name, unavailable }) => {
      return { name, injected: 0, shown: 0, unavailable: unavailable?.(harness) };
    });
    this.#faults = options.faults.filter(({ unavailable }) => unavailable?.(harness) === undefined);
  }

  /** Completes one round, and then injects faults while `shouldContinue` returns true. */
  async run(shouldContinue: () => boolean): Promise<void> {
    if (this.#faults.length === 0) throw new Error('no available fault matches the filter');
    for (let round = 0; ; round++) {
      for (const fault of shuffle(this.#faults, this.#arena.random)) {
        if (round > 0 && !shouldContinue()) return;
        await this.#injectUntilObserved(fault);
        // Stop at the first violation. The cluster may not have recovered, so further faults would give no useful
        // results.
        if (this.violations.length > 0) return;
      }
    }
  }

  /** Repeats a fault until its effect is observed, since a fault without an effect tests nothing. */
  async #injectUntilObserved(fault: Fault): Promise<void> {
    for (let tries = 0; tries < faultInjectionAttemptsMax && this.violations.length === 0; tries++)
      if (await this.#injectAll(fault)) return;
    if (this.violations.length === 0)
      this.violations.push(`"${fault.name}" was injected ${faultInjectionAttemptsMax} times with no observed effect`);
  }

  /**
   * Injects a fault, sometimes together with a second one that does not affect availability. Returns whether the first
   * fault had an observable effect.
   */
  async #injectAll(fault: Fault): Promise<boolean> {
    const { random } = this.#arena;
    const mildFaults = this.#faults.filter(({ isMild }) => isMild === true);
    const hasMild = fault.isMild !== true && mildFaults.length > 0 && random() < combinedFaultProbability;
    const faults = hasMild ? [pickRandom(mildFaults, random), fault] : [fault];
    const injected: InjectedFault[] = [];
    for (const one of faults) injected.push(await one.inject(this.#arena));
    const holdMs = injected.at(-1)?.holdMs ?? faultDurationMs.least + random() * faultDurationMs.span;
    await pause(holdMs);
    const observations: (string | undefined)[] = [];
    for (const one of injected.toReversed()) observations.unshift(await one.heal());
    const recovered = await measureRecoveryMs(this.#arena.cluster);
    faults.forEach((one, at) => this.#tally(one, observations[at] !== undefined));
    this.#report(
      `${faults.map(({ name }, at) => `${name} (${injected[at]?.target}): ${observations[at] ?? 'no observed effect'}`).join('; ')}; ` +
        `after ${Math.round(holdMs)} ms ${recovered === undefined ? 'not recovered' : `recovered in ${Math.round(recovered)} ms`}`,
    );
    if (recovered === undefined)
      this.violations.push(
        `after "${fault.name}" not every node accepted a write within ${clusterRecoveryTimeoutMs} ms`,
      );
    else this.slowestRecoveryMs = Math.max(this.slowestRecoveryMs, recovered);
    await pause(faultIntervalMs.least + random() * faultIntervalMs.span);
    return observations.at(-1) !== undefined;
  }

  #tally(fault: Fault, isObserved: boolean): void {
    const tally = this.tallies.find(({ name }) => name === fault.name);
    if (tally === undefined) return;
    tally.injected++;
    if (isObserved) tally.shown++;
  }
}
