// A host's side of docs/design/rollouts.md.
import { RequestError } from '@lockstep/client/request-error';
import type { RolloutAssignment, RolloutRequest } from '@lockstep/contract/rollout-reports';
import { getRolloutPath } from '@lockstep/service/names';
import type { HeldItem } from '../changes/revalidator.ts';
import type { AgentContext } from '../workload/context.ts';
import { createLoggedHealth, describeError, type ItemHealth } from '../workload/item-health.ts';
import type { HostSession, Requester } from '../workload/options.ts';
import { isRefusedAs, sendRequest } from '../workload/send-request.ts';
import { checkDelivery, type DeliveryCheck } from './check-delivery.ts';
import { lostSourceCheckIntervalMs, trialErrorLengthMax } from './limits.ts';
import { readRevision, type Revision } from './read-revision.ts';

export interface HostRolloutOptions extends DeliveryCheck {
  readonly service: string;
  readonly host: HostSession;
  readonly saved: Revision | undefined;
  /** Makes the service call `exchange`, `follow` and `watch` again. */
  readonly wake: () => void;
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
  readonly #path: string;
  #assignment: RolloutAssignment | undefined;
  #trial: Trial | undefined;
  /** False once the host is known to run the newest revision. */
  #isWaiting = true;
  #checking = new AbortController();
  #confirmed = new Set<string | undefined>();
  #stops: readonly (() => void)[] = [];

  constructor(context: AgentContext, options: HostRolloutOptions) {
    this.#context = context;
    this.#options = options;
    this.#path = getRolloutPath(options.service);
    this.settled = options.saved;
    this.health = createLoggedHealth(context.log, { workload: options.name, item: 'rollout' });
  }

  /** Whether the last assignment kept the host from a change, or the change is still on trial. */
  get hasPendingChange(): boolean {
    return this.#assignment?.is_waiting === true;
  }

  /** Returns to the settled revision if a trial has failed. That needs no request, so it also works during an outage. */
  async undoFailure(deliver: Deliver): Promise<void> {
    const trial = this.#trial;
    if (trial?.phase !== 'failed') return;
    this.#log('warn', `revision ${trial.revision.id} failed, so the previous values return: ${trial.error}`);
    await deliver(this.settled);
    this.#trial = { ...trial, phase: 'returning' };
    this.#startCheck(() => ({ ...trial, phase: 'returned' }));
  }

  /** Sends the host's state, and obtains its assignment. */
  async exchange(signal: AbortSignal): Promise<void> {
    const trial = this.#trial;
    const { phase = 'running', error = '' } = trial ?? {};
    const held = phase === 'passed' ? trial?.revision : this.settled;
    const data: RolloutRequest = {
      revision: this.#hasLostSource() ? '' : (held?.id ?? ''),
      trial: trial?.revision.id ?? '',
      result: phase === 'running' || phase === 'passed' ? phase : 'failed',
      error: error.slice(0, trialErrorLengthMax).replaceAll(/\p{C}/gu, ' '),
    };
    this.#isWaiting = true;
    this.#assignment = await this.#send(data, signal);
    this.#isWaiting = this.#assignment?.is_waiting === true;
    if (phase === 'passed') this.settled = held;
    if (phase === 'passed' || phase === 'returned') this.#trial = undefined;
    // The next request returns the slot.
    if (phase === 'returned') this.#options.wake();
  }

  /** Delivers the assignment. `client` has the service's token. */
  async follow(client: Requester, deliver: Deliver, signal: AbortSignal): Promise<void> {
    const assignment = this.#assignment;
    if (assignment?.is_trial === true && this.#trial !== undefined)
      return await deliver(this.#trial.error === '' ? this.#trial.revision : this.settled);
    const options = { known: this.settled, confirmed: this.#confirmed, signal };
    const revision = assignment && (await readRevision(client, assignment, options));
    if (revision !== undefined && assignment?.is_trial === true) return await this.#startTrial(revision, deliver);
    const isCanceled = this.#trial?.error === '';
    if (isCanceled) this.#endTrial();
    const before = this.settled;
    this.settled = revision;
    await deliver(revision).catch((error: unknown) => {
      this.settled = before;
      throw error;
    });
    // The host may need a slot next, or have one to return.
    if (isCanceled || (revision?.id !== before?.id && this.#isWaiting)) this.#options.wake();
  }

  /** Follows the changes that can affect the assignment. Returns false if it must be polled. */
  watch(session: HostSession): boolean {
    const { host, wake } = this.#options;
    const { watched = [], etag, is_readable: isReadable = true } = this.#assignment ?? {};
    const watchPath = this.#context.changes.getWatcher(host);
    const stops = watched.map((path) => watchPath(path, wake));
    stops.push(watchPath(this.#path, () => (this.#isWaiting ? wake() : undefined)));
    const hold = (holder: HostSession, item: HeldItem & { readonly kind: 'read' }): boolean => {
      const { set, clear } = this.#context.revalidators.openHold(host, () => {
        this.#confirmed.delete(item.etag);
        wake();
      });
      stops.push(clear);
      return set(holder, item) && this.#confirmed.add(item.etag).size > 0;
    };
    this.#confirmed = new Set();
    const { secrets = [] } = (this.#trial?.error === '' ? this.#trial.revision : this.settled) ?? {};
    const held = secrets.map(({ api_path: path, etag: tag, is_latest: isLatest, error }) =>
      isLatest ? tag !== undefined && hold(session, { kind: 'read', path, etag: tag }) : error === undefined,
    );
    if (!isReadable) {
      const timer = setInterval(() => {
        if (!this.#hasLostSource()) return;
        clearInterval(timer);
        wake();
      }, lostSourceCheckIntervalMs).unref();
      stops.push(() => clearInterval(timer));
    }
    const isHeld = etag !== undefined && hold(host, { kind: 'read', path: this.#path, etag });
    this.#replaceWatches(stops);
    return isHeld && held.every(Boolean);
  }

  /** Ends the background work. The program still runs the settled revision, so the host's last report names it. */
  stop(): void {
    this.#endTrial();
    this.#replaceWatches([]);
  }

  /** Forgets a service that has been removed. */
  reset(): void {
    this.stop();
    [this.settled, this.#assignment] = [undefined, undefined];
  }

  /** Returns undefined if the cluster or the host's policy has no rollouts. The service must then not keep old values. */
  async #send(data: RolloutRequest, signal: AbortSignal): Promise<RolloutAssignment | undefined> {
    try {
      const request = { operation: 'write', path: this.#path, data } as const;
      const response = await sendRequest(this.#options.host, request, { signal, idempotencyKeys: 'none' });
      this.health.succeed();
      return decodeAssignment(response);
    } catch (error) {
      if (!isRefusedAs(error, 'not-found') && !(error instanceof RequestError && error.subcode === 'policy'))
        throw error;
      this.health.fail(`changes are delivered without a slot; apply the definition again: ${describeError(error)}`);
      return undefined;
    }
  }

  async #startTrial(revision: Revision, deliver: Deliver): Promise<void> {
    const toResult = (error: string): Trial => ({ revision, phase: error === '' ? 'passed' : 'failed', error });
    this.#log('info', `trying revision ${revision.id}`);
    const failing = this.settled?.secrets.filter(({ error }) => error !== undefined).map(({ path }) => path);
    const refusal = revision.secrets.find(({ path, error }) => error !== undefined && !failing?.includes(path))?.error;
    const error = refusal ?? (await deliver(revision).then(() => undefined, describeError));
    this.#trial = error === undefined ? { revision, phase: 'running', error: '' } : toResult(error);
    if (error === undefined) this.#startCheck(toResult);
    else this.#options.wake();
  }

  /** @param finish - Receives the check's error, or the empty string. */
  #startCheck(finish: (error: string) => Trial): void {
    const { signal } = this.#checking;
    const run = async (): Promise<void> => {
      const error = await checkDelivery(this.#options, signal).then(() => '', describeError);
      if (signal.aborted) return;
      this.#trial = finish(error);
      this.#options.wake();
    };
    void run();
  }

  #endTrial(): void {
    this.#checking.abort();
    [this.#checking, this.#trial] = [new AbortController(), undefined];
  }

  /** Reports whether a credential of an earlier definition has ended, and cannot be replaced under the current policy. */
  #hasLostSource(): boolean {
    if (this.#assignment?.is_readable !== false || this.#trial !== undefined) return false;
    const { files = [], items = [] } = this.#options.getWorkload()?.status() ?? {};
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

/** The cluster computes all of the response but `delivery`, which `parseDelivery` checks. */
const decodeAssignment = (response: object): RolloutAssignment => response as RolloutAssignment;
