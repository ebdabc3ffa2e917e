import { decodeNamespaceId, type NamespaceId } from '@lockstep/contract/ids';
import type { EventRecord } from '../../../apply/facts.generated.ts';
import { getEventDataPath } from './published-event.ts';

/**
 * Maximum paths under which a subscriber is indexed, which bounds memory.
 * With more, every event of its namespace wakes it.
 */
export const indexedPathsPerSubscriberMax = 512;
/** Leading segments of a path that the index of subscribers compares, which bounds the lookups for an event. */
export const indexedPathSegmentsMax = 8;

/**
 * The events that a subscriber might receive: those at or below `paths` in one namespace, or all.
 * The empty path is the root.
 */
export type EventInterest = { readonly namespace: NamespaceId; readonly paths: readonly string[] } | 'all';

const allEventsKey = '';

/**
 * Finds the subscribers that an event concerns. It may find others too, so it replaces neither a filter nor a policy
 * check.
 */
export class SubscriberIndex<Subscriber> {
  readonly #subscribersByKey = new Map<string, Set<Subscriber>>();
  readonly #keysBySubscriber = new Map<Subscriber, readonly string[]>();

  /** Adds a subscriber, or replaces its interest. */
  set(subscriber: Subscriber, interest: EventInterest): void {
    this.delete(subscriber);
    const keys = listInterestKeys(interest);
    this.#keysBySubscriber.set(subscriber, keys);
    for (const key of keys)
      this.#subscribersByKey.set(key, (this.#subscribersByKey.get(key) ?? new Set<Subscriber>()).add(subscriber));
  }

  delete(subscriber: Subscriber): void {
    for (const key of this.#keysBySubscriber.get(subscriber) ?? []) {
      const subscribers = this.#subscribersByKey.get(key);
      subscribers?.delete(subscriber);
      if (subscribers?.size === 0) this.#subscribersByKey.delete(key);
    }
    this.#keysBySubscriber.delete(subscriber);
  }

  /** Returns the subscribers that at least one of the events concerns. A subscriber can occur several times. */
  find(events: readonly EventRecord[]): readonly Subscriber[] {
    const keys = new Set([allEventsKey, ...events.flatMap(listEventKeys)]);
    return [...keys].flatMap((key) => [...(this.#subscribersByKey.get(key) ?? [])]);
  }
}

function listInterestKeys(interest: EventInterest): readonly string[] {
  if (interest === 'all') return [allEventsKey];
  const paths = interest.paths.length > indexedPathsPerSubscriberMax ? [''] : interest.paths;
  return paths.map((path) => splitPath(interest.namespace, path).join('/'));
}

/** Returns the keys of an event's two paths, and of every folder above them. */
function listEventKeys(event: EventRecord): readonly string[] {
  return [`${event.mountPath}${event.path}`, getEventDataPath(event)].flatMap((path) =>
    splitPath(decodeNamespaceId(event.namespace), path).map((_, at, parts) => parts.slice(0, at + 1).join('/')),
  );
}

function splitPath(namespace: NamespaceId, path: string): readonly string[] {
  return path === '' ? [namespace] : [namespace, ...path.split('/', indexedPathSegmentsMax)];
}
