import type { AuditProgress } from '@lockstep/audit/audit-broker';
import { deviceWriteDeadlineMs } from '@lockstep/audit/limits';
import { healthProbeIntervalMs } from '../../limits.ts';

/** Consecutive probes that must fail before a node reports a problem, or pass before it reports its recovery. */
const consecutiveHealthProbesMin = 3;

type PipelineProblem = 'audit-failing' | 'requests-failing';

/**
 * Finds out whether the node's pipeline fails all requests.
 *
 * A client's failed request only starts the node's own probes, because the client may have caused the failure. The
 * probes continue while the problem lasts, so the node needs no traffic to recover.
 * A healthy node sends none, because they are audited.
 */
export class PipelineMonitor {
  /** A probe for each thread that runs requests. It returns false after an internal error, and never rejects. */
  readonly probes: Set<() => Promise<boolean>> = new Set();
  readonly #audit: AuditProgress;
  #problem: PipelineProblem | undefined;
  #isProbeRequested = false;
  #isProbing = false;
  #failures = 0;
  #passes = 0;
  #acceptedCount = 0;
  /** Ticks are counted instead of time, so that a paused process does not blame its audit devices. */
  #ticksWithoutAudit = 0;

  constructor(audit: AuditProgress) {
    this.#audit = audit;
  }

  get problem(): PipelineProblem | undefined {
    return this.#problem;
  }

  /** Makes the next tick start a probe. Call it after an internal error. */
  requestProbe(): void {
    this.#isProbeRequested = true;
  }

  /**
   * Call every `healthProbeIntervalMs` while the node can read its state.
   * Resolves when a probe that it starts has ended.
   */
  async tick(): Promise<void> {
    const { acceptedCount, hasUnacceptedLine } = this.#audit;
    const isAuditStalled = hasUnacceptedLine && acceptedCount === this.#acceptedCount;
    this.#acceptedCount = acceptedCount;
    this.#ticksWithoutAudit = isAuditStalled ? this.#ticksWithoutAudit + 1 : 0;
    if (this.#ticksWithoutAudit * healthProbeIntervalMs >= deviceWriteDeadlineMs) {
      this.#problem = 'audit-failing';
      this.#passes = 0;
    }
    // One tick can fall between a line and its write.
    const isDue = this.#isProbeRequested || this.#ticksWithoutAudit > 1 || this.#problem !== undefined;
    if (isDue && !this.#isProbing) await this.#probe();
  }

  async #probe(): Promise<void> {
    const { acceptedCount } = this.#audit;
    this.#isProbeRequested = false;
    this.#isProbing = true;
    const hasFailed = (await Promise.all([...this.probes].map((probe) => probe()))).includes(false);
    this.#isProbing = false;
    this.#isProbeRequested ||= hasFailed;
    this.#failures = hasFailed ? this.#failures + 1 : 0;
    this.#passes = hasFailed || this.#audit.acceptedCount === acceptedCount ? 0 : this.#passes + 1;
    if (this.#failures >= consecutiveHealthProbesMin) this.#problem ??= 'requests-failing';
    if (this.#passes >= consecutiveHealthProbesMin) this.#problem = undefined;
  }
}
