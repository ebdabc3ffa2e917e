import {
  type Codec,
  facts,
  type MessageCodec,
  message,
  repeatedEmbed,
  repeatedText,
  text,
  uint,
} from '@lockstep/contract/wire';

/** Work that was due and could not be done. */
export interface Deferred {
  readonly mount: string;
  readonly key: string;
  /** When it is due again. */
  readonly atMs: number;
  readonly attempts: number;
  /** For an operator to read; free of secrets. */
  readonly cause: string;
  readonly firstMs: number;
}

export interface NamedText {
  readonly name: string;
  readonly text: string;
}

/** Something that subscribers are told of, as it is decided. */
export interface Happened {
  readonly type: string;
  /** The mount's, with a trailing slash. The two paths begin after it. */
  readonly mountPath: string;
  readonly accessor: string;
  readonly path: string;
  /** Empty where it is `path`. */
  readonly dataPath: string;
  readonly metadata: readonly NamedText[];
  /** Members of what the fact before this one comes to, by the names that they are told under. */
  readonly fromResult: readonly NamedText[];
}

/** What the host records on its own behalf, besides what comes with requests. */
export type HostFact =
  /** Remembered outcomes whose time is over, by their keys in the index by time. */
  | { readonly type: 'outcomesForgotten'; readonly dueKeys: readonly string[] }
  /** Some of what a mount held that was disabled before. */
  | { readonly type: 'keysDropped'; readonly mount: string; readonly keys: readonly string[] }
  /** Nothing of that mount is left. */
  | { readonly type: 'mountForgotten'; readonly mount: string }
  /** A key's work is done that was due then. */
  | { readonly type: 'dueDone'; readonly mount: string; readonly key: string; readonly atMs: number }
  /** It could not be done, for the `attempts`th time, and is due again. */
  | ({ readonly type: 'dueDeferred' } & Deferred)
  /** An operator allows changes to external systems after the restore or recovery at `restoredIndex`. */
  | { readonly type: 'outsideCallsAllowed'; readonly restoredIndex: number; readonly clusterId: string }
  /** It comes right after the facts that it tells of. */
  | { readonly type: 'happened'; readonly events: readonly Happened[] };

export const dueDeferred: MessageCodec<Deferred> = message({
  mount: text(1),
  key: text(2),
  atMs: uint(3),
  attempts: uint(4),
  cause: text(5),
  firstMs: uint(6),
});

export const namedText: MessageCodec<NamedText> = message({ name: text(1), text: text(2) });

export const event: MessageCodec<Happened> = message({
  type: text(1),
  mountPath: text(2),
  accessor: text(3),
  path: text(4),
  dataPath: text(5),
  metadata: repeatedEmbed(6, namedText),
  fromResult: repeatedEmbed(7, namedText),
});

/** On the wire as in protos/lockstep/facts/host/v1/facts.proto. */
export const hostFacts: Codec<HostFact> = facts({
  outcomesForgotten: [1, message({ dueKeys: repeatedText(1) })],
  keysDropped: [2, message({ mount: text(1), keys: repeatedText(2) })],
  mountForgotten: [3, message({ mount: text(1) })],
  dueDone: [4, message({ mount: text(1), key: text(2), atMs: uint(3) })],
  dueDeferred: [5, dueDeferred],
  outsideCallsAllowed: [6, message({ restoredIndex: uint(1), clusterId: text(2) })],
  happened: [7, message({ events: repeatedEmbed(1, event) })],
});
