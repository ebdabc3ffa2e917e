import { constants } from 'node:os';
import { computeBackoffMs } from '@lockstep/contract/backoff';
import type { CommandResult } from './command-process.ts';

const crashDelayMsInitial = 500;
const crashDelayMsMax = 30_000;
/** A command that has run for this long has started successfully. Its next crash gets the shortest delay again. */
const stableRunMs = 10_000;
/** Crashes after which a command that has never started successfully is given up. It probably has a mistake. */
const startAttemptsMax = 5;
/** These signals ask a program to end. systemd's `Restart=on-failure` has the same list. */
const cleanSignals: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGINT', 'SIGTERM', 'SIGPIPE'];

export type CrashDecision =
  | { readonly kind: 'end' }
  | { readonly kind: 'give-up'; readonly message: string }
  | { readonly kind: 'restart'; readonly message: string; readonly delayMs: number };

/** Decides whether `run --restart` starts a command again that has ended by itself. */
export class CrashPolicy {
  #crashes = 0;
  #hasBeenStable = false;

  /** Call it after each execution, including one that was stopped for a restart. */
  recordRun(durationMs: number): void {
    if (durationMs < stableRunMs) return;
    this.#hasBeenStable = true;
    this.#crashes = 0;
  }

  decide(result: CommandResult): CrashDecision {
    const crash = describeCrash(result);
    if (crash === undefined) return { kind: 'end' };
    const delayMs = computeBackoffMs(this.#crashes, crashDelayMsInitial, crashDelayMsMax);
    this.#crashes += 1;
    if (this.#hasBeenStable || this.#crashes < startAttemptsMax)
      return { kind: 'restart', message: `the command ${crash}; restarting it in ${delayMs / 1_000}s`, delayMs };
    const reason = `it has failed ${startAttemptsMax} times within ${stableRunMs / 1_000}s of its start`;
    return { kind: 'give-up', message: `the command ${crash}, and is not restarted, because ${reason}` };
  }
}

function describeCrash(result: CommandResult): string | undefined {
  switch (result.kind) {
    case 'not-started':
      return undefined;
    case 'signaled':
      return cleanSignals.includes(result.signal) ? undefined : `was ended by ${result.signal}`;
    case 'exited': {
      // A shell or a JVM reports a signal as 128 plus its number.
      const isClean = result.code === 0 || cleanSignals.some((name) => result.code === 128 + constants.signals[name]);
      return isClean ? undefined : `exited with ${result.code}`;
    }
    default:
      return result satisfies never;
  }
}
