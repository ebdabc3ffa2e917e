import { setImmediate } from 'node:timers/promises';
import { lineageOf, type Token } from '@lockstep/auth/token/lookup';
import { LockstepError } from '@lockstep/contract/errors';
import { matchesGlob } from '@lockstep/contract/glob';
import { yieldIfDue } from '@lockstep/contract/work-budget';
import type { EventRecord } from '../../apply/facts.generated.ts';
import type { DoorRequest } from '../../request/door.ts';
import type { Host } from '../../request/host.ts';
import type { EventNews } from '../../apply/event-news.ts';
import { blockAfter, type EventPosition } from '../../apply/kept-events.ts';
import { LastingRights } from './lasting-rights.ts';
import {
  subscriberCheckMs,
  subscriberConfirmMs,
  subscriptionsMax,
  subscriptionsPerClientMax,
  subscriptionsPerTokenMax,
} from './limits.ts';
import { dataPathOf, spelledPosition, toldEvent } from './told-event.ts';
import type { ToldEvent, Subscription } from '../../request/subscription.ts';

/** Selects the events that a subscriber receives. */
export interface Wanted {
  /** Event type pattern, in which `*` matches any text. */
  readonly types: string;
  /** Matches events at or below this path. An empty string matches all. */
  readonly pathPrefix: string;
}

export interface SubscriptionParts {
  readonly host: Host;
  readonly news: EventNews;
  readonly source: string;
  /** Throws if this node cannot currently read its state. */
  readonly requireState: () => void;
}

/** The subscriptions of one node. */
export class Subscriptions {
  readonly #parts: SubscriptionParts;
  readonly #open = new Set<Subscriber>();

  constructor(parts: SubscriptionParts) {
    this.#parts = parts;
  }

  get count(): number {
    return this.#open.size;
  }

  /**
   * Opens a subscription for an authorized request. Throws `rate-limited` at a subscription limit, and
   * `failed-precondition` if the position is no longer stored.
   */
  open(request: DoorRequest, wanted: Wanted, { after, nowMs }: { after: EventPosition; nowMs: number }): Subscription {
    const { host } = this.#parts;
    const rights = new LastingRights(host, request);
    const subscriber = subscriberOf(host, rights.at(nowMs).token);
    blockAfter(host.state(host.mounts.event), after, host);
    this.#enter(subscriber);
    const closing = new AbortController();
    const place = { position: after };
    return {
      events: this.#events({ rights, wanted, nowMs, place, signal: closing.signal }),
      position: () => spelledPosition(place.position),
      close: async () => {
        closing.abort();
        this.#open.delete(subscriber);
      },
    };
  }

  #enter(subscriber: Subscriber): void {
    const sharing = (key: keyof Subscriber): number =>
      [...this.#open].filter((one) => one[key] === subscriber[key]).length;
    if (this.count >= subscriptionsMax)
      throw new LockstepError('rate-limited', `this node has reached its limit of ${subscriptionsMax} subscriptions`);
    if (sharing('tokenId') >= subscriptionsPerTokenMax)
      throw new LockstepError('rate-limited', `a token may have at most ${subscriptionsPerTokenMax} subscriptions`);
    if (sharing('clientId') >= subscriptionsPerClientMax)
      throw new LockstepError(
        'rate-limited',
        `one entity or token tree may have at most ${subscriptionsPerClientMax} subscriptions`,
      );
    this.#open.add(subscriber);
  }

  async *#events(of: Listening): AsyncGenerator<ToldEvent> {
    const { host, news, source } = this.#parts;
    const { rights, wanted, place, signal } = of;
    const clock = this.#clock(of.nowMs);
    while (!signal.aborted) {
      // Checked without events too, so that an idle client that lost access is disconnected.
      rights.at(await clock.now());
      const block = blockAfter(host.state(host.mounts.event), place.position, host);
      if (block === undefined) {
        await news.next(signal, subscriberCheckMs);
        continue;
      }
      const { index, events } = block;
      const from = index === place.position.index ? place.position.count : 0;
      const pacer = { yieldedAtMs: performance.now() };
      for (const [at, happened] of events.entries()) {
        if (at < from || !isWanted(wanted, happened)) continue;
        await yieldIfDue(pacer);
        // Sending takes time, so each event is checked against the current policies.
        const { acl } = rights.at(Math.max(await clock.now(), block.timeMs));
        if (!acl.allowsEvent(dataPathOf(happened), happened.type)) continue;
        yield toldEvent(happened, block, at + 1, source);
        place.position = { index, count: at + 1 };
        if (signal.aborted) return;
      }
      place.position = { index, count: events.length };
      // Lets requests run during a long replay.
      await setImmediate();
    }
  }

  /**
   * Returns a cached cluster clock. Each refresh is a linearizable read, so the node also sees all revocations
   * acknowledged by then.
   */
  #clock(nowMs: number): { readonly now: () => Promise<number> } {
    const { host, requireState } = this.#parts;
    let known = nowMs;
    let askedAt = performance.now();
    return {
      now: async () => {
        requireState();
        if (performance.now() - askedAt < subscriberCheckMs) return known;
        known = await host.confirmRead(performance.now() + subscriberConfirmMs);
        askedAt = performance.now();
        return known;
      },
    };
  }
}

interface Subscriber {
  readonly tokenId: string;
  /** Id shared by a token's descendants and by all logins of one entity. */
  readonly clientId: string;
}

function subscriberOf(host: Host, token: Token): Subscriber {
  const top = lineageOf(host.state(host.mounts.token), token).at(-1) ?? token;
  return { tokenId: token.id, clientId: top.entityId === '' ? top.id : top.entityId };
}

interface Listening {
  readonly rights: LastingRights;
  readonly wanted: Wanted;
  readonly nowMs: number;
  readonly place: { position: EventPosition };
  readonly signal: AbortSignal;
}

export function isWanted({ types, pathPrefix: below }: Wanted, happened: EventRecord): boolean {
  if (!matchesGlob(types, happened.type)) return false;
  if (below === '') return true;
  return [`${happened.mountPath}${happened.path}`, dataPathOf(happened)].some(
    (path) => path === below || path.startsWith(`${below}/`),
  );
}
