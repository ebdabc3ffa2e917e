// Tells each mount which trust bundle the workloads hold, so that its rotation waits for them.
import { randomInt } from 'node:crypto';
import { pickRenewalDelayMs, RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { isTransientFailure } from '@lockstep/client/rotation/responses';
import { RequestError } from '@lockstep/client/request-error';
import type { Log } from '../workload/item-health.ts';
import type { Requester } from '../workload/options.ts';

/**
 * A changed report is sent after a random delay of up to this, so that one report covers all workloads of a machine.
 */
const reportDelayMsMax = 2_000;
/** Time that a new workload has to load its bundle, before it is reported as holding none. */
const firstConfirmationWaitMsMax = 30_000;
/** Average interval at which a report is repeated. The cluster forgets a reporter after a day. */
const reportIntervalMs = 3_600_000;
/** Time that stopping a workload waits for the withdrawal of its report, which otherwise expires. */
const withdrawalDeadlineMs = 2_000;
/** The cluster's maximum length of a reporter's name. */
const reporterNameLengthMax = 253;

/** Sequence numbers of trust bundles, by the path at which they are reported, such as `pki/trust-bundle/report`. */
export type BundleSequences = ReadonlyMap<string, number>;

/** One workload's part in the reports. */
export interface BundleHolder {
  /** Notes that the workload uses bundles. Until it has confirmed one, it counts as holding the oldest possible. */
  readonly register: (paths: Iterable<string>) => void;
  /** Notes that the workload has loaded the bundles. */
  readonly confirm: (sequences: BundleSequences) => void;
  /** With `withdraw`, the last holder of a report deletes it. Never rejects. */
  readonly close: (options: { readonly withdraw: boolean }) => Promise<void>;
}

/** An agent's reports. Workloads that share a session share a report, which has the oldest of their bundles. */
export class BundleReports {
  readonly #log: Log;
  readonly #reports = new Set<BundleReport>();
  #isPaused = false;

  constructor(log: Log) {
    this.#log = log;
  }

  /** Holds back changed reports, or sends them at once. */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    for (const report of this.#reports) report.checkForChange();
  }

  /** @param name - Names the reporter in a rotation's status. Characters that the cluster refuses are replaced. */
  openHolder(client: Requester, name: string): BundleHolder {
    const held = new Set<BundleReport>();
    const getReport = (path: string): BundleReport => {
      const report =
        [...this.#reports].find((one) => one.target.client === client && one.target.path === path) ??
        new BundleReport(
          { client, path, name: name.replaceAll(/[^\w.-]/g, '_').slice(0, reporterNameLengthMax) },
          this.#log,
          () => this.#isPaused,
        );
      this.#reports.add(report);
      held.add(report);
      return report;
    };
    const holder: BundleHolder = {
      register: (paths) => {
        for (const report of [...paths].map(getReport)) report.set(holder, report.sequences.get(holder) ?? 0);
      },
      confirm: (sequences) => {
        for (const [path, sequence] of sequences) getReport(path).set(holder, sequence);
      },
      close: async ({ withdraw }) => {
        for (const report of held) report.set(holder, undefined);
        const unused = [...held].filter((report) => report.sequences.size === 0 && this.#reports.delete(report));
        await Promise.all(unused.map((report) => report.close(withdraw)));
      },
    };
    return holder;
  }
}

interface ReportTarget {
  readonly client: Requester;
  readonly path: string;
  readonly name: string;
}

class BundleReport {
  readonly target: ReportTarget;
  readonly sequences = new Map<BundleHolder, number>();
  readonly #log: Log;
  readonly #isPaused: () => boolean;
  readonly #loop: RefreshLoop;
  /** Wakes `#loop` if the oldest bundle still differs from the reported one after a delay. */
  readonly #changeCheck: RefreshLoop;
  #sent: number | undefined;
  /** Set while a holder has confirmed no bundle. It is on the `performance.now` clock. */
  #confirmationDeadlineMs: number | undefined;
  #refusalCode: string | undefined;

  constructor(target: ReportTarget, log: Log, isPaused: () => boolean) {
    this.#isPaused = isPaused;
    this.target = target;
    this.#log = log;
    // Other requests report an outage, so a report that fails for the same reason is retried silently.
    this.#loop = new RefreshLoop(
      { action: 'report', onError: () => undefined, run: (signal) => this.#send(signal) },
      Infinity,
    );
    this.#changeCheck = new RefreshLoop({ action: 'report', run: async () => this.checkForChange() }, Infinity);
  }

  set(holder: BundleHolder, sequence: number | undefined): void {
    if (sequence === undefined) this.sequences.delete(holder);
    else this.sequences.set(holder, sequence);
    if (this.#getOldest() > 0) this.#confirmationDeadlineMs = undefined;
    else this.#confirmationDeadlineMs ??= performance.now() + firstConfirmationWaitMsMax;
    if (this.#getOldest() !== this.#sent) this.#changeCheck.wake(randomInt(reportDelayMsMax));
  }

  async close(withdraw: boolean): Promise<void> {
    await Promise.all([this.#changeCheck.stop(), this.#loop.stop()]);
    const { client, path, name } = this.target;
    // A denied token cannot have a report.
    if (withdraw && this.#refusalCode !== 'denied')
      await client.request('delete', path, { name }, { signal: AbortSignal.timeout(withdrawalDeadlineMs) });
  }

  #getOldest(): number {
    return Math.min(...this.sequences.values());
  }

  /** Sends the report if it has changed, and returns the delay before the next check. */
  checkForChange(): number {
    const waitMs = (this.#confirmationDeadlineMs ?? 0) - performance.now();
    if (waitMs > 0) return waitMs;
    if (this.#getOldest() !== this.#sent && !this.#isPaused()) this.#loop.wake();
    return Infinity;
  }

  async #send(signal: AbortSignal): Promise<number> {
    const { client, path, name } = this.target;
    const sequence = this.#getOldest();
    this.#sent = sequence;
    const outcome = await client.request('write', path, { name, sequence }, { signal, idempotencyKeys: 'none' });
    if (outcome.kind === 'unknown' || (outcome.kind === 'refused' && isTransientFailure(outcome)))
      throw new RequestError(outcome);
    if (outcome.kind === 'refused' && outcome.code !== this.#refusalCode && !signal.aborted)
      this.#log('info', `rotation will not wait for this agent: cannot write ${path}: ${outcome.message}`);
    this.#refusalCode = outcome.kind === 'refused' ? outcome.code : undefined;
    return pickRenewalDelayMs(2 * reportIntervalMs);
  }
}
