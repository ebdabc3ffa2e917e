import { setImmediate } from 'node:timers/promises';
import { getTokenLineage, getTokenNamespace, type Token } from '@lockstep/auth/token/lookup';
import { LockstepError } from '@lockstep/contract/errors';
import { matchesGlob } from '@lockstep/contract/glob';
import { yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { clusterMounts } from '@lockstep/storage/mounts';
import { type NamespaceId, decodeNamespaceId, rootNamespace } from '@lockstep/contract/ids';
import type { EventRecord } from '../../apply/facts.generated.ts';
import type { Authorizer, LogWriter, StateReader } from '../../request/host-interfaces.ts';
import type { EventNotifier } from '../../apply/event-notifier.ts';
import { findEventBlockAfter, type EventPosition } from '../../apply/event-history.ts';
import { SubscriptionAuthorizer } from './subscription-authorizer.ts';
import {
  subscriberAuthCheckIntervalMs,
  subscriberAuthCheckTimeoutMs,
  eventSubscriptionsPerNodeMax,
  subscriptionsPerClientMax,
  subscriptionsPerTenantMax,
  subscriptionsPerTokenMax,
  subscriptionsReservedForRoot,
} from './limits.ts';
import { getEventDataPath, formatEventPosition, toPublishedEvent } from './published-event.ts';
import type { PublishedEvent, Subscription } from '../../request/subscription.ts';
import { type MaybeScopedRequest, type Scope, findScope, findTenantId, isWithin } from '../../request/scope.ts';

/** Selects the events that a subscriber receives. */
export interface EventFilter {
  /** Event type pattern, in which `*` matches any text. */
  readonly types: string;
  /** Matches events at or below this path. An empty string matches all. */
  readonly pathPrefix: string;
}

interface SubscriptionFilter extends EventFilter {
  /** Patterns of the descendant namespaces to include, relative to the subscription's and without a trailing slash. */
  readonly namespaces: readonly string[];
}

export interface SubscriptionDependencies {
  readonly host: Authorizer & LogWriter;
  readonly notifier: EventNotifier;
  readonly source: string;
  /** Throws if this node cannot currently read its state. */
  readonly requireState: () => void;
}

/** The subscriptions of one node. */
export class Subscriptions {
  readonly #dependencies: SubscriptionDependencies;
  readonly #open = new Set<Subscriber>();

  constructor(dependencies: SubscriptionDependencies) {
    this.#dependencies = dependencies;
  }

  get count(): number {
    return this.#open.size;
  }

  /**
   * Opens a subscription for an authorized request. Throws `rate-limited` if there are too many subscriptions, and
   * `failed-precondition` if the events to replay are no longer stored.
   */
  open(
    request: MaybeScopedRequest,
    filter: SubscriptionFilter,
    { after, nowMs }: { after: EventPosition; nowMs: number },
  ): Subscription {
    const { host } = this.#dependencies;
    const authorizer = new SubscriptionAuthorizer(host, request);
    const subscriber = identifySubscriber(host, authorizer.authorize(nowMs).token);
    findEventBlockAfter(host.state(clusterMounts.event), after, host);
    this.#register(subscriber);
    const closing = new AbortController();
    const cursor = { position: after };
    return {
      events: this.#events({ authorizer, filter, nowMs, cursor, signal: closing.signal }),
      position: () => formatEventPosition(cursor.position),
      close: async () => {
        closing.abort();
        this.#open.delete(subscriber);
      },
    };
  }

  #register(subscriber: Subscriber): void {
    const countSharing = (key: keyof Subscriber): number =>
      [...this.#open].filter((one) => one[key] === subscriber[key]).length;
    if (this.count >= eventSubscriptionsPerNodeMax)
      throw new LockstepError(
        'rate-limited',
        `this node has reached its limit of ${eventSubscriptionsPerNodeMax} subscriptions`,
      );
    if (countSharing('tokenId') >= subscriptionsPerTokenMax)
      throw new LockstepError('rate-limited', `a token may have at most ${subscriptionsPerTokenMax} subscriptions`);
    if (countSharing('clientId') >= subscriptionsPerClientMax)
      throw new LockstepError(
        'rate-limited',
        `one entity or token tree may have at most ${subscriptionsPerClientMax} subscriptions`,
      );
    if (subscriber.tenantId !== rootNamespace) this.#requireTenantShare(countSharing('tenantId'));
    this.#open.add(subscriber);
  }

  #requireTenantShare(ownCount: number): void {
    if (ownCount >= subscriptionsPerTenantMax)
      throw new LockstepError(
        'rate-limited',
        `a top-level namespace and its descendants may have at most ${subscriptionsPerTenantMax} subscriptions`,
      );
    const limit = eventSubscriptionsPerNodeMax - subscriptionsReservedForRoot;
    if ([...this.#open].filter(({ tenantId }) => tenantId !== rootNamespace).length >= limit)
      throw new LockstepError(
        'rate-limited',
        `this node has reached its limit of ${limit} subscriptions of namespaces`,
      );
  }

  async *#events(options: SubscriptionState): AsyncGenerator<PublishedEvent> {
    const { host, notifier, source } = this.#dependencies;
    const { authorizer, filter, cursor, signal } = options;
    const clock = this.#clock(options.nowMs);
    while (!signal.aborted) {
      // Check authorization even if there are no events, so that an idle client that lost access is disconnected.
      authorizer.authorize(await clock.now());
      const block = findEventBlockAfter(host.state(clusterMounts.event), cursor.position, host);
      if (block === undefined) {
        await notifier.next(signal, subscriberAuthCheckIntervalMs);
        continue;
      }
      const { index, events } = block;
      const from = index === cursor.position.index ? cursor.position.count : 0;
      const pacer = { yieldedAtMs: performance.now() };
      for (const [at, event] of events.entries()) {
        if (at < from || !matchesEventFilter(filter, event)) continue;
        await yieldIfTimeSliceElapsed(pacer);
        const origin = findSelectedOrigin(host, authorizer.scope, filter, event);
        if (origin === undefined) continue;
        // Sending takes time, so each event is checked against the current policies.
        if (!authorizer.allowsEvent(event, origin, Math.max(await clock.now(), block.timeMs))) continue;
        yield toPublishedEvent(event, block, at + 1, { source, namespace: origin.path });
        cursor.position = { index, count: at + 1 };
        if (signal.aborted) return;
      }
      cursor.position = { index, count: events.length };
      // Yield to the event loop, so that a long replay of past events does not block other requests.
      await setImmediate();
    }
  }

  /**
   * Returns a clock that caches the cluster time and periodically refreshes it with a linearizable read. That read also
   * ensures that this node sees recent token revocations.
   */
  #clock(nowMs: number): { readonly now: () => Promise<number> } {
    const { host, requireState } = this.#dependencies;
    let clusterTimeMs = nowMs;
    let confirmedAtMs = performance.now();
    return {
      now: async () => {
        requireState();
        if (performance.now() - confirmedAtMs < subscriberAuthCheckIntervalMs) return clusterTimeMs;
        clusterTimeMs = await host.confirmRead(performance.now() + subscriberAuthCheckTimeoutMs);
        confirmedAtMs = performance.now();
        return clusterTimeMs;
      },
    };
  }
}

interface Subscriber {
  readonly tokenId: string;
  /** Id of the client for subscription limits: the entity id, or else the id of the token's topmost ancestor. */
  readonly clientId: string;
  readonly tenantId: NamespaceId;
}

function identifySubscriber(host: StateReader, token: Token): Subscriber {
  const top = getTokenLineage(host.state(clusterMounts.token), token).at(-1) ?? token;
  const tenantId = findTenantId(host, getTokenNamespace(token));
  // A token that an ancestor gave to a tenant must not use up the ancestor's share.
  const clientId = `${tenantId}/${top.entityId === '' ? top.id : top.entityId}`;
  return { tokenId: token.id, clientId, tenantId };
}

interface SubscriptionState {
  readonly authorizer: SubscriptionAuthorizer;
  readonly filter: SubscriptionFilter;
  readonly nowMs: number;
  readonly cursor: { position: EventPosition };
  readonly signal: AbortSignal;
}

/** Returns the namespace of an event, if it is the subscription's own or a descendant that the filter selects. */
function findSelectedOrigin(
  host: StateReader,
  scope: Scope,
  { namespaces }: SubscriptionFilter,
  event: EventRecord,
): Scope | undefined {
  const id = decodeNamespaceId(event.namespace);
  if (id === scope.id) return scope;
  const origin = namespaces.length === 0 ? undefined : findScope(host, id);
  if (origin === undefined || !isWithin(origin, scope.id)) return undefined;
  const relative = origin.path.slice(scope.path.length, -1);
  return namespaces.some((pattern) => matchesGlob(pattern, relative)) ? origin : undefined;
}

export function matchesEventFilter({ types, pathPrefix: below }: EventFilter, event: EventRecord): boolean {
  if (!matchesGlob(types, event.type)) return false;
  if (below === '') return true;
  return [`${event.mountPath}${event.path}`, getEventDataPath(event)].some(
    (path) => path === below || path.startsWith(`${below}/`),
  );
}
