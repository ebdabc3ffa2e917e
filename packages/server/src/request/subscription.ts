/** An event as delivered to subscribers. */
export interface PublishedEvent {
  /** Position in the event history. A subscriber can resume after this ID. */
  readonly id: string;
  /** Identifier of the originating cluster, in Vault's format. */
  readonly source: string;
  readonly timeMs: number;
  /** Event type, such as `kv-v2/data-write`. */
  readonly type: string;
  /** Path of the event's namespace, to which the other paths are relative. Empty for root. */
  readonly namespace: string;
  readonly mountPath: string;
  readonly mountAccessor: string;
  /** Full API path, including the mount path. */
  readonly path: string;
  /** API path from which the affected object can be read. */
  readonly dataPath: string;
  readonly metadata: { readonly [name: string]: string };
}

/** A client's stream of events. It has no queue, because it reads directly from the stored event history. */
export interface Subscription {
  /**
   * The event stream, which ends when `close` is called. Throws if the client loses access or falls behind the retained
   * event history.
   */
  readonly events: AsyncIterable<PublishedEvent>;
  /** Returns the subscriber's current position in the event history, as an event id. */
  readonly position: () => string;
  readonly close: () => Promise<void>;
}
