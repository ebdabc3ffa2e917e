import { Secret } from '@lockstep/contract/secret';
import {
  bytes,
  type Codec,
  embed,
  facts,
  type Field,
  type MessageCodec,
  message,
  repeatedText,
  text,
  uint,
} from '@lockstep/contract/wire';

export interface Webhook {
  readonly name: string;
  readonly url: string;
  /** The HMAC key. */
  readonly key: Secret;
  /** PEM. Empty for the system's authorities. */
  readonly ca: string;
  readonly types: string;
  readonly below: string;
  readonly timeoutSeconds: number;
  readonly attemptsMax: number;
  /** The token policies and the entity of the client that wrote it last. They decide which events it receives. */
  readonly policies: readonly string[];
  readonly entityId: string;
}

export interface Progress {
  /** The position up to which all events are done. */
  readonly index: number;
  readonly count: number;
  /** The time of the restore that the position follows, or 0. A position means nothing after another restore. */
  readonly restoredMs: number;
  readonly delivered: number;
  /** Events that used up their attempts. */
  readonly dropped: number;
  /** How often the position skipped events that were no longer stored. */
  readonly gaps: number;
  /** Failed attempts for the next event. */
  readonly attempts: number;
  /** 0 unless the last attempt failed. */
  readonly retryAtMs: number;
  readonly deliveredMs: number;
  readonly failedMs: number;
  readonly error: string;
}

export type WebhookFact =
  | { readonly type: 'webhookWritten'; readonly webhook: Webhook | undefined; readonly restoredMs: number }
  | { readonly type: 'webhookDeleted'; readonly name: string }
  | { readonly type: 'webhookAdvanced'; readonly name: string; readonly progress: Progress | undefined };

export const webhook: MessageCodec<Webhook> = message({
  name: text(1),
  url: text(2),
  key: secretBytes(3),
  ca: text(4),
  types: text(5),
  below: text(6),
  timeoutSeconds: uint(7),
  attemptsMax: uint(8),
  policies: repeatedText(9),
  entityId: text(10),
});

export const progress: MessageCodec<Progress> = message({
  index: uint(1),
  count: uint(2),
  restoredMs: uint(3),
  delivered: uint(4),
  dropped: uint(5),
  gaps: uint(6),
  attempts: uint(7),
  retryAtMs: uint(8),
  deliveredMs: uint(9),
  failedMs: uint(10),
  error: text(11),
});

export const webhookNames: MessageCodec<{ readonly names: readonly string[] }> = message({ names: repeatedText(1) });

/** On the wire as in protos/lockstep/facts/webhook/v1/facts.proto. */
export const webhookFacts: Codec<WebhookFact> = facts({
  webhookWritten: [1, message({ webhook: embed(1, webhook), restoredMs: uint(2) })],
  webhookDeleted: [2, message({ name: text(1) })],
  webhookAdvanced: [3, message({ name: text(1), progress: embed(2, progress) })],
});

function secretBytes(number: number): Field<Secret> {
  const plain = bytes(number);
  return {
    ...plain,
    initial: () => new Secret(Buffer.alloc(0)),
    write: (out, value) => plain.write(out, value.reveal()),
    read: (from, wireType, before) => new Secret(Buffer.from(plain.read(from, wireType, before.reveal()))),
  };
}
