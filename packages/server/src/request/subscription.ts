/** One event, as subscribers are told of it. */
export interface ToldEvent {
  /** Its place: whoever has seen it goes on after it. */
  readonly id: string;
  /** The cluster, as Vault spells its own. */
  readonly source: string;
  readonly timeMs: number;
  /** As in `kv-v2/data-write`. */
  readonly type: string;
  readonly mountPath: string;
  readonly mountAccessor: string;
  /** With the mounts' in front, as all paths of the API. */
  readonly path: string;
  /** Where that can be read which it is about. */
  readonly dataPath: string;
  readonly metadata: { readonly [name: string]: string };
}

/** A subscription holds only a position. It has no queue: a slow client reads from the stored events. */
export interface Subscription {
  /** Ends when `close` is called. Throws when the client loses access, or its position is no longer stored. */
  readonly events: AsyncIterable<ToldEvent>;
  /** The position reached, in the form of an event's id. */
  readonly position: () => string;
  readonly close: () => Promise<void>;
}
