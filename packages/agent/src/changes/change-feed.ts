// Learns of changed secrets and trust bundles from the cluster's events.
// An event only causes a read, with the token of whoever needs the value. Polling covers every event that is missed.
import { randomInt } from 'node:crypto';
import type { AuthenticatedClient } from '@lockstep/client/authenticated-client';
import type { EndpointPool } from '@lockstep/client/endpoints/endpoint-pool';
import {
  buildRequestTarget,
  type HttpClientOptions,
  loadTlsSettings,
  openEndpoint,
} from '@lockstep/client/http-client';
import { classifySubscription, type SubscriptionResult, subscribeToEvents } from '@lockstep/client/http-events';
import { resolveUndefinedOnAbort } from '@lockstep/client/waits';
import { pickRenewalDelayMs, RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import type { WatchChanges } from '../sources/source.ts';
import type { Log } from '../workload/item-health.ts';

/**
 * A change is announced after a random delay of up to this, so that a fleet does not read the secret at the same
 * moment.
 */
const notificationDelayMsMax = 2_000;
/**
 * A subscription that has ended resumes after a random delay of up to this, so that a node's subscribers return apart.
 * Detecting a sick node takes about 7 s, and a change must still arrive within 15 s.
 */
const resubscribeDelayMsMax = 2_500;
/**
 * Average delay after a policy or a limit has refused a subscription.
 * Each attempt costs a TLS handshake and an audit line.
 */
const refusedSubscriptionDelayMs = 15 * 60_000;
/**
 * Lifetime of a subscription in another region. The agent then resumes on the node that has its requests, without
 * missing an event.
 */
const fallbackSubscriptionMsMax = 300_000;

type Connection = HttpClientOptions & { readonly endpoints: EndpointPool };
type Subscriber = Pick<AuthenticatedClient, 'getToken' | 'getTokenSignal'>;

/**
 * An agent's subscriptions. Each session has one while something watches, so all workloads of a host share the host's.
 */
export class ChangeFeeds {
  readonly #connection: Connection;
  readonly #log: Log;
  readonly #feeds = new Map<Subscriber, ChangeFeed>();

  constructor(connection: Connection, log: Log) {
    this.#connection = connection;
    this.#log = log;
  }

  /** The number of subscriptions that a node has accepted. */
  get connectedCount(): number {
    return [...this.#feeds.values()].filter(({ isConnected }) => isConnected).length;
  }

  /**
   * Returns a function that watches paths with the token of `session`.
   *
   * @param position - Postpones a new subscription until the watchers have read their values, because a waiting host's
   *   subscription only adds to a node's load. It resolves with an event position that precedes those reads.
   */
  getWatcher(session: Subscriber, position?: Promise<string>): WatchChanges {
    return (apiPath, notify) => {
      const feed = this.#feeds.get(session) ?? new ChangeFeed(this.#connection, session, this.#log);
      this.#feeds.set(session, feed);
      const watch = { apiPath, notify };
      feed.watches.add(watch);
      if (position === undefined) feed.start('');
      else void position.then((after) => feed.start(after));
      return () => {
        if (!feed.watches.delete(watch) || feed.watches.size > 0) return;
        this.#feeds.delete(session);
        feed.close();
      };
    };
  }
}

class ChangeFeed {
  readonly watches = new Set<{ readonly apiPath: string; readonly notify: () => void }>();
  isConnected = false;
  readonly #connection: Connection;
  readonly #session: Subscriber;
  readonly #log: Log;
  readonly #loop: RefreshLoop;
  readonly #changedPaths = new Set<string>();
  readonly #wake = (): void => this.#loop.wake(randomInt(resubscribeDelayMsMax));
  /**
   * Reports the end of the last subscription to the pool. It waits for the next one, so that a node's subscribers move
   * apart.
   */
  #recordEnd: (() => void) | undefined;
  #isStarted = false;
  /**
   * The ID of the event after which the subscription resumes, on any node. An empty one means the time of the
   * subscription. It is undefined if events may have been missed, so that all watchers must read again.
   */
  #position: string | undefined;
  #loggedMessage = '';

  constructor(connection: Connection, session: Subscriber, log: Log) {
    this.#connection = connection;
    this.#session = session;
    this.#log = log;
    // Requests report an outage, so a subscription that fails for the same reason is retried silently.
    this.#loop = new RefreshLoop(
      { action: 'subscribe', onError: () => undefined, run: (signal) => this.#run(signal) },
      Infinity,
    );
  }

  /** Subscribes from a position. Later calls have no effect. */
  start(position: string): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    this.#position = position;
    this.#loop.wake();
  }

  close(): void {
    this.#session.getTokenSignal().removeEventListener('abort', this.#wake);
    void this.#loop.stop();
  }

  async #run(signal: AbortSignal): Promise<number> {
    this.#recordEnd?.();
    this.#recordEnd = undefined;
    const token = await resolveUndefinedOnAbort(this.#session.getToken(), signal);
    if (token === undefined) return Infinity;
    const replaced = this.#session.getTokenSignal();
    const result = await this.#subscribe(token, signal);
    if (signal.aborted) return Infinity;
    if (result.kind === 'ended') {
      this.#position = result.position || this.#position;
      return randomInt(resubscribeDelayMsMax);
    }
    if (result.kind === 'not-sent' || result.kind === 'lost') throw new Error(result.message);
    if (result.status >= 500) throw new Error(`status ${result.status}`);
    if (result.headers['x-lockstep-error'] === 'failed-precondition' && this.#position) {
      // The cluster no longer has the events that were missed.
      this.#position = undefined;
      return randomInt(resubscribeDelayMsMax);
    }
    // The token may have been refused because it is revoked. The session's next request then replaces it.
    if (replaced.aborted) return randomInt(resubscribeDelayMsMax);
    replaced.addEventListener('abort', this.#wake, { once: true });
    const isPolicy = result.headers['x-lockstep-subcode'] === 'policy';
    const denial = isPolicy ? 'no policy allows read on sys/events/subscribe/*' : 'the cluster refuses the token';
    const reason = result.status === 403 ? denial : `status ${result.status}`;
    this.#logChange(`polling for changes instead of subscribing: ${reason}`);
    return pickRenewalDelayMs(2 * refusedSubscriptionDelayMs);
  }

  async #subscribe(token: string, signal: AbortSignal): Promise<SubscriptionResult> {
    const { namespace = '', endpoints } = this.#connection;
    const { epochs, members } = endpoints;
    const endpoint = await endpoints.select(Infinity, signal);
    const node = openEndpoint(endpoint, loadTlsSettings(this.#connection));
    const request = {
      target: buildRequestTarget('sys/events/subscribe/*', { json: true, after: this.#position || undefined }),
      headers: { 'X-Vault-Token': token, ...(namespace === '' ? {} : { 'X-Vault-Namespace': namespace }) },
    };
    let removeSubscription: (() => void) | undefined;
    const onMembersChange = (): void => members.noteChange();
    const moved = new AbortController();
    const onPong = (): void => {
      endpoints.recordHeartbeat(endpoint, true);
      if (endpoints.needsHeartbeatElsewhere(endpoint)) moved.abort();
    };
    const onOpen = (): void => {
      this.isConnected = true;
      endpoints.record(endpoint, { kind: 'applied' });
      onPong();
      if (this.#position === undefined) for (const { apiPath } of this.watches) this.#noteChange(apiPath);
      removeSubscription = members.addSubscription();
      this.#logChange('subscribed to changes');
    };
    const onEvent = (text: string): void => {
      const { event_type: type, event } = JSON.parse(text).data ?? {};
      // The data path of a rollout's event is the definition, which has not changed.
      this.#noteEvent(type === 'service/rollout' ? event?.metadata?.path : event?.metadata?.data_path);
    };
    const expiry = endpoint.isFallback ? [AbortSignal.timeout(fallbackSubscriptionMsMax)] : [];
    try {
      const stop = AbortSignal.any([signal, moved.signal, ...expiry]);
      const result = await subscribeToEvents(node, request, {
        onOpen,
        onEvent,
        onMembersChange,
        onPong,
        signal: stop,
        epochs,
      });
      if (!stop.aborted) this.#recordEnd = () => endpoints.record(endpoint, classifySubscription(result, node));
      return result;
    } finally {
      removeSubscription?.();
      endpoints.recordHeartbeat(endpoint, false);
      this.isConnected = false;
      node.agent.destroy();
    }
  }

  #logChange(message: string): void {
    if (message !== this.#loggedMessage) this.#log('info', message);
    this.#loggedMessage = message;
  }

  /** Notes the change of a secret for its own watchers, and for those of the folders above it. */
  #noteEvent(path: string | undefined): void {
    for (const { apiPath } of this.watches)
      if (apiPath.endsWith('/') ? path?.startsWith(apiPath) : path === apiPath) this.#noteChange(apiPath);
  }

  /** Notifies the watchers of a path soon. Changes that arrive meanwhile cause no further read. */
  #noteChange(path: string): void {
    const listWatches = (): readonly { readonly notify: () => void }[] =>
      [...this.watches].filter(({ apiPath }) => apiPath === path);
    if (this.#changedPaths.has(path)) return;
    this.#changedPaths.add(path);
    setTimeout(() => {
      this.#changedPaths.delete(path);
      for (const { notify } of listWatches()) notify();
    }, randomInt(notificationDelayMsMax)).unref();
  }
}
