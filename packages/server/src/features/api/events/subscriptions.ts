import { getTokenLineage, getTokenNamespace, type Token } from '@lockstep/auth/token/lookup';
import { LockstepError } from '@lockstep/contract/errors';
import { matchesGlob } from '@lockstep/contract/glob';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { clusterMounts } from '@lockstep/storage/mounts';
import { type NamespaceId, decodeNamespaceId, rootNamespace } from '@lockstep/contract/ids';
import type { EventRecord } from '../../../apply/facts.generated.ts';
import type { Authorizer, LogWriter, StateReader } from '../../../request/runtime-interfaces.ts';
import type { EventNotifier } from '../../../apply/event-notifier.ts';
import {
  findEventBlockAfter,
  type EventPosition,
  formatEventPosition,
  isEventPositionBefore,
  iterateEventBlocksAfter,
} from '../../../apply/event-history.ts';
import type { EventInterest } from './subscriber-index.ts';
import { SubscriberScheduler, type TimeSlice } from './subscriber-scheduler.ts';
import { type SubscriberPermissions, SubscriptionAuthorizer } from './subscription-authorizer.ts';
import { subscriberAuthCheckIntervalMs, eventSubscriptionsPerNodeMax } from './limits.ts';
import { getEventDataPath, toPublishedEvent } from './published-event.ts';
import type { PublishedEvent, Subscription } from '../../../request/subscription.ts';
import { type MaybeScopedRequest, type Scope, findScope, findTenantId, isWithin } from '../../../request/scope.ts';
import type { UseObserver } from '../../../request/inventory/use-recorder.ts';

/** Maximum subscriptions per token on one node. Clients that share a token and need more can connect to other nodes. */
export const subscriptionsPerTokenMax = 32;
/**
 * Maximum subscriptions per client. Tokens count as one client if they share an entity or, without an entity, an
 * ancestor token. Creating more tokens therefore does not bypass the limit.
 * The agents of a fleet often share one entity.
 */
export const subscriptionsPerClientMax = 1_024;
/** Maximum subscriptions of a top-level namespace and its descendants on one node, counted by the token's namespace. */
export const subscriptionsPerTenantMax = 512;
/** Subscriptions per node that only tokens of the root namespace may use. */
const subscriptionsReservedForRoot = 256;
/** Time that an authorization check waits for a quorum before the subscriber is disconnected. */
const subscriberAuthCheckTimeoutMs = 10_000;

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
  readonly runtime: Authorizer & LogWriter & UseObserver;
  readonly notifier: EventNotifier;
  readonly source: string;
  /** Throws if this node cannot currently read its state. */
  readonly requireState: () => void;
}

/** The subscriptions of one node. */
export class Subscriptions {
  readonly #dependencies: SubscriptionDependencies;
  readonly #open = new Set<Subscriber>();
  readonly #scheduler: SubscriberScheduler<SubscriptionState>;
  #clock = { logTimeMs: 0, confirmedAtMs: Number.NEGATIVE_INFINITY };

  constructor(dependencies: SubscriptionDependencies) {
    this.#dependencies = dependencies;
    this.#scheduler = new SubscriberScheduler(dependencies.notifier, () => this.#readClock());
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
    const { runtime } = this.#dependencies;
    const authorizer = new SubscriptionAuthorizer(runtime, request);
    const subscriber = identifySubscriber(runtime, authorizer.authorize(nowMs).token);
    findEventBlockAfter(runtime.state(clusterMounts.event), after, runtime);
    this.#register(subscriber);
    const closing = new AbortController();
    const cursor = { position: after };
    // Read once, because the position is also needed after the node is sealed.
    const { rollback } = runtime;
    const state = { authorizer, filter, logTimeMs: nowMs + runtime.time.offsetMs, cursor, signal: closing.signal };
    return {
      events: this.#events(state),
      position: () => formatEventPosition(cursor.position, rollback),
      close: async () => {
        closing.abort();
        this.#open.delete(subscriber);
        this.#scheduler.interests.delete(state);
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

  async *#events(state: SubscriptionState): AsyncGenerator<PublishedEvent> {
    const { cursor, signal } = state;
    let wait = this.#scheduler.waitForSlice();
    for (;;) {
      const slice = await waitUnlessClosed(wait, signal);
      if (slice === undefined || signal.aborted) return;
      const logTimeMs = Math.max(state.logTimeMs, slice.logTimeMs);
      const endMs = performance.now() + slice.durationMs;
      let next = this.#findNextEvent(state, logTimeMs, endMs, slice.skipTo);
      while (typeof next !== 'string') {
        yield next.event;
        cursor.position = next.position;
        if (signal.aborted) return;
        next = performance.now() > endMs ? 'out-of-time' : this.#findNextEvent(state, logTimeMs, endMs);
      }
      wait = next === 'caught-up' ? this.#scheduler.waitForEvents(state) : this.#scheduler.waitForSlice();
    }
  }

  /**
   * Moves the cursor over the events that the subscriber does not receive, until `endMs` on the `performance.now`
   * clock. It is synchronous, so one authorization check covers all events.
   * That check also disconnects an idle client that has lost access.
   */
  #findNextEvent(
    state: SubscriptionState,
    logTimeMs: number,
    endMs: number,
    skipTo?: EventPosition,
  ): { readonly event: PublishedEvent; readonly position: EventPosition } | 'caught-up' | 'out-of-time' {
    const { runtime, source } = this.#dependencies;
    const { authorizer, filter, cursor } = state;
    const nowMs = logTimeMs - runtime.time.offsetMs;
    const permissions = authorizer.authorize(nowMs);
    authorizer.recordUse(permissions, authorizer.scope, nowMs);
    if (permissions !== state.indexed) {
      // The new permissions may allow events that did not wake the subscriber, so none is skipped.
      this.#scheduler.interests.set(state, computeInterest(authorizer.scope, filter, permissions));
      state.indexed = permissions;
    } else if (skipTo !== undefined && isEventPositionBefore(cursor.position, skipTo)) cursor.position = skipTo;
    for (const block of iterateEventBlocksAfter(runtime.state(clusterMounts.event), cursor.position, runtime)) {
      const { index, events } = block;
      for (let at = index === cursor.position.index ? cursor.position.count : 0; at < events.length; at++) {
        const event = events[at];
        const position = { index, count: at + 1 };
        const origin = event && findSelectedOrigin(runtime, authorizer.scope, filter, event);
        if (
          event &&
          origin &&
          matchesEventFilter(filter, event) &&
          authorizer.allowsEvent(permissions, event, origin)
        ) {
          // The token may have expired between the last reading of the clock and the event.
          const eventMs = block.timeMs - block.rewoundMs;
          if (eventMs > nowMs) authorizer.authorize(eventMs);
          authorizer.recordUse(permissions, origin, nowMs, event);
          const context = { source, namespace: origin.path, rollback: runtime.rollback };
          return { event: toPublishedEvent(event, block, at + 1, context), position };
        }
        cursor.position = position;
        if (performance.now() > endMs) return 'out-of-time';
      }
    }
    return 'caught-up';
  }

  /**
   * Returns the cached log time, and periodically refreshes it with a linearizable read.
   * That read also ensures that this node sees recent token revocations.
   */
  async #readClock(): Promise<number> {
    const { runtime, requireState } = this.#dependencies;
    requireState();
    if (performance.now() - this.#clock.confirmedAtMs >= subscriberAuthCheckIntervalMs) {
      const nowMs = await runtime.confirmRead(performance.now() + subscriberAuthCheckTimeoutMs);
      this.#clock = { logTimeMs: nowMs + runtime.time.offsetMs, confirmedAtMs: performance.now() };
    }
    return this.#clock.logTimeMs;
  }
}

async function waitUnlessClosed(wait: Promise<TimeSlice>, closed: AbortSignal): Promise<TimeSlice | undefined> {
  try {
    return await untilAborted(wait, closed);
  } catch (error) {
    if (closed.aborted) return undefined;
    throw error;
  }
}

interface Subscriber {
  readonly tokenId: string;
  /** Id of the client for subscription limits: the entity id, or else the id of the token's topmost ancestor. */
  readonly clientId: string;
  readonly tenantId: NamespaceId;
}

function identifySubscriber(runtime: StateReader, token: Token): Subscriber {
  const top = getTokenLineage(runtime.state(clusterMounts.token), token).at(-1) ?? token;
  const tenantId = findTenantId(runtime, getTokenNamespace(token));
  // A token that an ancestor gave to a tenant must not use up the ancestor's share.
  const clientId = `${tenantId}/${top.entityId === '' ? top.id : top.entityId}`;
  return { tokenId: token.id, clientId, tenantId };
}

interface SubscriptionState {
  readonly authorizer: SubscriptionAuthorizer;
  readonly filter: SubscriptionFilter;
  readonly logTimeMs: number;
  readonly cursor: { position: EventPosition };
  readonly signal: AbortSignal;
  /** The permissions from which the subscriber's interest was computed. */
  indexed?: SubscriberPermissions;
}

function computeInterest(
  scope: Scope,
  { namespaces, pathPrefix }: SubscriptionFilter,
  { acl }: SubscriberPermissions,
): EventInterest {
  // The policies of descendants are read only for their events.
  if (namespaces.length > 0) return 'all';
  // An event must match both the policy and the filter, so either path selects enough.
  // The longer one usually selects less.
  const paths = acl.listEventPaths().map((path) => (path.length > pathPrefix.length ? path : pathPrefix));
  return { namespace: scope.id, paths };
}

/** Returns the namespace of an event, if it is the subscription's own or a descendant that the filter selects. */
function findSelectedOrigin(
  runtime: StateReader,
  scope: Scope,
  { namespaces }: SubscriptionFilter,
  event: EventRecord,
): Scope | undefined {
  const id = decodeNamespaceId(event.namespace);
  if (id === scope.id) return scope;
  const origin = namespaces.length === 0 ? undefined : findScope(runtime, id);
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
