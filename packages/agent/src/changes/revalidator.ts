// Replaces the polls of a host's workloads with one request to `sys/revalidate`.
// `server/features/workloads/revalidation/feature.ts` has the server's guarantees.
//
// An item that is not confirmed repeats its own request, which delivers the new value or reports the error. So does
// every item if the request fails, but an overloaded cluster first gets retries for one interval. If the server refuses
// the route, as Vault does, the items poll for 15 minutes. Each is also read once a day.
//
// Folders, static credentials and the secrets of plugins have no tag, so the agent polls them. It polls each trust
// bundle once for the host, in the same batch as the revalidation. On a host with services, a delivery carries both.
import type { JsonObject, Outcome } from '@lockstep/client/client';
import { RequestError } from '@lockstep/client/request-error';
import { RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { isTransientFailure } from '@lockstep/client/rotation/responses';
import { type Revalidation, revalidatedItemsMax } from '@lockstep/reports/revalidation';
import { refreshIntervalsPerTokenCheck } from '../workload/limits.ts';
import type { Requester, Holder } from '../workload/options.ts';
import type { CarriedChecks } from './carried-checks.ts';
import type { PollSchedule } from './poll-schedule.ts';

/** Time for which workloads poll by themselves after the cluster has refused `sys/revalidate`. */
const refusedRevalidationDelayMs = 15 * 60_000;

export type HeldItem =
  /** A session that holds only tokens revalidates less often, unless one of them is a service's. */
  | { readonly kind: 'token'; readonly isOfService?: boolean | undefined }
  | { readonly kind: 'read'; readonly path: string; readonly etag: string }
  /** `expiresAtMs` is in milliseconds since the Unix epoch, by the local clock. */
  | { readonly kind: 'lease'; readonly id: string; readonly expiresAtMs: number };

interface Entry {
  readonly holder: Holder;
  readonly item: HeldItem;
  readonly wake: () => void;
}

interface RevalidatorOptions {
  readonly schedule: PollSchedule;
  readonly checks?: CarriedChecks;
  readonly now: () => number;
}

/** One item's place in the revalidations of a session. */
export interface Hold {
  /**
   * Revalidates `item` in every interval, until the cluster does not confirm it.
   * The hold then ends, and wakes its owner.
   *
   * @returns False if the owner must poll instead.
   */
  readonly set: (holder: Holder, item: HeldItem) => boolean;
  readonly clear: () => void;
}

export type OpenHold = (wake: () => void) => Hold;

/** An agent's revalidations. All workloads of a host share those of the host's session. */
export class Revalidators {
  readonly #options: RevalidatorOptions;
  readonly #bySession = new WeakMap<Requester, Revalidator>();

  constructor(options: RevalidatorOptions) {
    this.#options = options;
  }

  /** Revalidates the items of a session now. */
  wake(session: Requester): void {
    this.#bySession.get(session)?.wake();
  }

  /** @param session - Sends the requests, with the tokens of all holders. */
  openHold(session: Requester, wake: () => void): Hold {
    const revalidator = this.#bySession.get(session) ?? new Revalidator(session, this.#options);
    this.#bySession.set(session, revalidator);
    let entry: Entry | undefined;
    const clear = (): void => entry && revalidator.delete(entry);
    const set: Hold['set'] = (holder, item) => {
      const before = entry;
      entry = { holder, item, wake };
      const isHeld = revalidator.add(entry);
      if (before !== undefined) revalidator.delete(before);
      return isHeld;
    };
    return { set, clear };
  }
}

class Revalidator {
  readonly #session: Requester;
  readonly #options: RevalidatorOptions;
  readonly #entries = new Set<Entry>();
  /** Undefined while there is no entry. */
  #loop: RefreshLoop | undefined;
  /** These times are on the `performance.now()` clock. */
  #refusedUntilMs = 0;
  #overloadedSinceMs: number | undefined;

  constructor(session: Requester, options: RevalidatorOptions) {
    this.#session = session;
    this.#options = options;
  }

  add(entry: Entry): boolean {
    if (entry.holder.getUnlimitedToken?.() === undefined || performance.now() < this.#refusedUntilMs) return false;
    this.#entries.add(entry);
    const task = { action: 'revalidate', onError: () => undefined, run: (signal: AbortSignal) => this.#run(signal) };
    this.#loop ??= new RefreshLoop(task, this.#pickDelayMs([entry]));
    if (needsEachPoll(entry)) this.#loop.wake(this.#pickDelayMs([entry]));
    return true;
  }

  wake(): void {
    this.#loop?.wakeNow();
  }

  delete(entry: Entry): void {
    if (!this.#entries.delete(entry) || this.#entries.size > 0) return;
    void this.#loop?.stop();
    this.#loop = undefined;
  }

  #pickDelayMs(entries: Iterable<Entry>): number {
    const polls = [...entries].some(needsEachPoll) ? 1 : refreshIntervalsPerTokenCheck;
    return this.#options.schedule.getDelayMs(polls);
  }

  async #run(signal: AbortSignal): Promise<number> {
    const requests = splitEntries(this.#entries);
    const results = await Promise.allSettled(requests.map((entries) => this.#revalidate(entries, signal)));
    const failure = results.find((result) => result.status === 'rejected');
    if (failure !== undefined) throw failure.reason;
    this.#overloadedSinceMs = undefined;
    return this.#pickDelayMs(this.#entries);
  }

  /**
   * Wakes the entries that the cluster does not confirm, for any reason. Their own requests then report that reason.
   */
  async #revalidate(entries: readonly Entry[], signal: AbortSignal): Promise<void> {
    const groups = [...Map.groupBy(entries, ({ holder }) => holder.getUnlimitedToken?.())];
    const asked = groups.flatMap(([token, own]) => (token === undefined ? [] : [{ token, own }]));
    const holders = asked.map(({ token, own }) => formatHolder(token, own));
    const carried = await this.#options.checks?.revalidate(this.#session, { holders }, signal);
    const answered = carried ?? (await this.#send({ holders }, signal));
    const answers = Array.isArray(answered) ? answered : [];
    const nowMs = this.#options.now();
    const confirmed = new Set(asked.flatMap(({ own }, at) => listConfirmed(own, answers[at], nowMs)));
    for (const entry of entries) {
      if (confirmed.has(entry) || !this.#entries.has(entry)) continue;
      this.delete(entry);
      entry.wake();
    }
  }

  /** Returns the unchecked `holders` of the response, or undefined if the request has failed. */
  async #send(body: JsonObject, signal: AbortSignal): Promise<unknown> {
    const outcome = await this.#session.request('write', 'sys/revalidate', body, { signal, idempotencyKeys: 'none' });
    if (this.#shouldRetry(outcome) && outcome.kind === 'refused') throw new RequestError(outcome);
    if (isRefusal(outcome)) this.#refusedUntilMs = performance.now() + refusedRevalidationDelayMs;
    return outcome.kind === 'applied' ? outcome.data['holders'] : undefined;
  }

  /** The workloads' own requests would add to an overload, so they are the last resort. */
  #shouldRetry(outcome: Outcome): boolean {
    if (outcome.kind !== 'refused' || (outcome.subcode !== 'overloaded' && outcome.code !== 'rate-limited'))
      return false;
    this.#overloadedSinceMs ??= performance.now();
    return performance.now() - this.#overloadedSinceMs < this.#options.schedule.intervalMs;
  }
}

const needsEachPoll = ({ item }: Entry): boolean => item.kind !== 'token' || item.isOfService === true;

/** Reports whether the server lacks the route, as Vault does, or a policy denies it. */
function isRefusal(outcome: Outcome): boolean {
  return (
    outcome.kind === 'refused' &&
    !isTransientFailure(outcome) &&
    (outcome.code !== 'denied' || outcome.subcode === 'policy')
  );
}

/** Divides entries into requests. A token counts as an item in each request that has one of its entries. */
function splitEntries(entries: Iterable<Entry>): readonly (readonly Entry[])[] {
  const requests: Entry[][] = [];
  let room = 0;
  for (const own of Map.groupBy(entries, ({ holder }) => holder).values())
    for (const entry of own) {
      if (room < 2) {
        requests.push([]);
        room = revalidatedItemsMax;
      }
      const request = requests.at(-1) ?? [];
      room -= request.at(-1)?.holder === entry.holder ? 1 : 2;
      request.push(entry);
    }
  return requests;
}

function formatHolder(token: string, entries: readonly Entry[]): { token: string; reads: Reads; leases: string[] } {
  const items = entries.map(({ item }) => item);
  return {
    token,
    reads: Object.fromEntries(items.flatMap((item) => (item.kind === 'read' ? [[item.path, item.etag]] : []))),
    leases: items.flatMap((item) => (item.kind === 'lease' ? [item.id] : [])),
  };
}

type Reads = { readonly [path: string]: string };

function listConfirmed(
  entries: readonly Entry[],
  answer: Partial<Revalidation> | null | undefined,
  nowMs: number,
): readonly Entry[] {
  const { valid, changed, lease_ttls: ttls } = answer ?? {};
  if (valid !== true || !Array.isArray(changed) || !Array.isArray(ttls)) return [];
  const { reads, leases } = formatHolder('', entries);
  return entries.filter(({ item }) => {
    // Workloads that share a token can hold different versions of a secret, and only one of them was sent.
    if (item.kind === 'read') return reads[item.path] === item.etag && !changed.includes(item.path);
    if (item.kind === 'token') return true;
    const ttlSeconds = ttls[leases.indexOf(item.id)];
    // The cluster rounds the TTL down.
    return ttlSeconds > 0 && nowMs + (ttlSeconds + 1) * 1_000 >= item.expiresAtMs;
  });
}
