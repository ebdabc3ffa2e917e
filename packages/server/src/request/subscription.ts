/** An event as delivered to subscribers. */
export interface PublishedEvent {
  /** Position in the event history. A subscriber can resume after this ID. */
  readonly id: string;
  /** Identifier of the originating cluster, in Vault's format. */
  readonly source: string;
  readonly timeMs: number;
  /** Event type, such as `kv-v2/data-write`. */
  readonly type: string;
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
  /** Ends when `close` is called. Throws when the client loses access, or its position is no longer stored. */
  readonly events: AsyncIterable<PublishedEvent>;
  /** The position reached, in the form of an event's id. */
  readonly position: () => string;
  readonly close: () => Promise<void>;
}
