// A host's side of docs/design/rollouts.md.
import { getErrorMessage } from '@lockstep/contract/errors';
import type { RolloutAssignment, RolloutRequest } from '@lockstep/reports/rollout-reports';
import { getRolloutPath } from '@lockstep/service/names';
import type { AgentContext } from '../workload/context.ts';
import { createLoggedHealth, type ItemHealth } from '../workload/item-health.ts';
import type { HostSession } from '../workload/options.ts';
import { checkDelivery, type DeliveryCheck } from './check-delivery.ts';
import { buildRevision, type HeldSecret, type Revision } from './held-secrets.ts';

/** Length of the error that a failed trial reports. The server keeps no more. */
const trialErrorLengthMax = 400;
/** Interval between the tests whether a host can still run an earlier definition. They send no request. */
const lostSourceCheckIntervalMs = 1_000;

export interface HostRolloutOptions extends DeliveryCheck {
  readonly service: string;
  readonly host: HostSession;
  readonly saved: Revision | undefined;
  /** Makes the service call `undoFailure`, `startExchange` and `follow` again. */
  readonly wake: () => void;
  /** Called before `wake` if the check of a trial has failed. */
  readonly onFailure: () => void;
}

/** The use of a slot. A check runs in the background, so that the service meanwhile follows deletions. */
interface Trial {
  readonly revision: Revision;
  /** After `failed`, the host is `returning` to its settled revision, and then it has `returned`. */
  readonly phase: 'running' | 'passed' | 'failed' | 'returning' | 'returned';
  readonly error: string;
}

/** Delivers a revision, or the latest values if it is undefined. */
type Deliver = (revision: Revision | undefined) => Promise<void>;

/** Selects the revision that one service delivers. Only the settled revision is saved, so a restart ends a trial. */
export class HostRollout {
  readonly health: ItemHealth;
  /** The revision to which the host returns if a trial fails. */
  settled: Revision | undefined;
  readonly #context: AgentContext;
  readonly #options: HostRolloutOptions;
  #assignment: RolloutAssignment | undefined;
  #trial: Trial | undefined;
  /** False once the host is known to run the newest revision. */
  #isWaiting = true;
  #checking = new AbortController();
  #stops: readonly (() => void)[] = [];

  constructor(context: AgentContext, options: HostRolloutOptions) {
    this.#context = context;
    this.#options = options;
    this.settled = options.saved;
    this.health = createLoggedHealth(context.log, { workload: options.name, item: 'rollout' });
  }

  /** Whether the last assignment kept the host from a change, or the change is still on trial. */
  get hasPendingChange(): boolean {
    return this.#assignment?.is_waiting === true;
  }

  /**
   * Returns to the settled revision if a trial has failed. That needs no request, so it also works during an outage.
   */
  async undoFailure(deliver: Deliver): Promise<void> {
    const trial = this.#trial;
    if (trial?.phase !== 'failed') return;
    this.#log('warn', `revision ${trial.revision.id} failed, so the previous values return: ${trial.error}`);
    await deliver(this.settled);
    this.#trial = { ...trial, phase: 'returning' };
    this.#startCheck(() => ({ ...trial, phase: 'returned' }));
  }

  /** Returns the host's state for a request, and the function that takes the assignment in its response. */
  startExchange(): { readonly request: RolloutRequest; readonly finish: (assignment: RolloutAssignment) => void } {
    const trial = this.#trial;
    const { phase = 'running', error = '' } = trial ?? {};
    const held = phase === 'passed' ? trial?.revision : this.settled;
    const request: RolloutRequest = {
      revision: this.#hasLostSource() ? '' : (held?.id ?? ''),
      trial: trial?.revision.id ?? '',
      result: phase === 'running' || phase === 'passed' ? phase : 'failed',
      error: error.slice(0, trialErrorLengthMax).replaceAll(/\p{C}/gu, ' '),
    };
    this.#isWaiting = true;
    const finish = (assignment: RolloutAssignment): void => {
      this.#assignment = assignment;
      this.#isWaiting = assignment.is_waiting;
      this.health.succeed();
      this.#watch(assignment);
      if (phase === 'passed') this.settled = held;
      if (phase === 'passed' || phase === 'returned') this.#trial = undefined;
      // The next request returns the slot.
      if (phase === 'returned') this.#options.wake();
    };
    return { request, finish };
  }

  /** Delivers an assignment with the secrets of the same response. */
  async follow(assignment: RolloutAssignment, secrets: readonly HeldSecret[], deliver: Deliver): Promise<void> {
    if (assignment.is_trial && this.#trial !== undefined)
      return await deliver(this.#trial.error === '' ? this.#trial.revision : this.settled);
    const revision = buildRevision(assignment, secrets, this.settled);
    if (assignment.is_trial) return await this.#startTrial(revision, deliver);
    const isCanceled = this.#trial?.error === '';
    if (isCanceled) this.#endTrial();
    const before = this.settled;
    this.settled = revision;
    await deliver(revision).catch((error: unknown) => {
      this.settled = before;
      throw error;
    });
    // The host may need a slot next, or have one to return.
    if (isCanceled || (revision.id !== before?.id && this.#isWaiting)) this.#options.wake();
  }

  /** Ends the background work. The program still runs the settled revision, so the host's last report names it. */
  stop(): void {
    this.#endTrial();
    this.#replaceWatches([]);
  }

  /** Forgets the revision of a service that is removed, or that takes no part in rollouts. */
  reset(): void {
    this.stop();
    this.settled = undefined;
    this.#assignment = undefined;
  }

  /** Follows the events of the rollout, and the credentials of a revision that the service can no longer obtain. */
  #watch({ is_readable: isReadable }: RolloutAssignment): void {
    const { host, service, wake } = this.#options;
    const watch = this.#context.changes.getWatcher(host);
    const stops = [watch(getRolloutPath(service), () => (this.#isWaiting ? wake() : undefined))];
    if (!isReadable) {
      const timer = setInterval(() => {
        if (!this.#hasLostSource()) return;
        clearInterval(timer);
        wake();
      }, lostSourceCheckIntervalMs).unref();
      stops.push(() => clearInterval(timer));
    }
    this.#replaceWatches(stops);
  }

  async #startTrial(revision: Revision, deliver: Deliver): Promise<void> {
    const toResult = (error: string): Trial => ({ revision, phase: error === '' ? 'passed' : 'failed', error });
    this.#log('info', `trying revision ${revision.id}`);
    const failing = this.settled?.secrets.filter(({ error }) => error !== undefined).map(({ path }) => path);
    const refusal = revision.secrets.find(({ path, error }) => error !== undefined && !failing?.includes(path))?.error;
    const error = refusal ?? (await deliver(revision).then(() => undefined, getErrorMessage));
    this.#trial = error === undefined ? { revision, phase: 'running', error: '' } : toResult(error);
    if (error === undefined) this.#startCheck(toResult);
    else this.#options.wake();
  }

  /** @param finish - Receives the check's error, or the empty string. */
  #startCheck(finish: (error: string) => Trial): void {
    const { signal } = this.#checking;
    const run = async (): Promise<void> => {
      const error = await checkDelivery(this.#options, signal).then(() => '', getErrorMessage);
      if (signal.aborted) return;
      this.#trial = finish(error);
      if (this.#trial.phase === 'failed') this.#options.onFailure();
      this.#options.wake();
    };
    void run();
  }

  #endTrial(): void {
    this.#checking.abort();
    this.#checking = new AbortController();
    this.#trial = undefined;
  }

  /**
   * Reports whether a credential of an earlier definition has ended, and cannot be replaced under the current policy.
   */
  #hasLostSource(): boolean {
    if (this.#assignment?.is_readable !== false || this.#trial !== undefined) return false;
    const { isDelivered, files = [], items = [] } = this.#options.getWorkload()?.status() ?? {};
    if (isDelivered === true) return false;
    const failing = new Set(items.filter(({ error }) => error !== undefined).map(({ name }) => name));
    return files.some(({ name, state }) => state !== 'current' && failing.has(name));
  }

  #replaceWatches(stops: readonly (() => void)[]): void {
    for (const stop of this.#stops) stop();
    this.#stops = stops;
  }

  #log(level: 'info' | 'warn', message: string): void {
    this.#context.log(level, message, { workload: this.#options.name });
  }
}
