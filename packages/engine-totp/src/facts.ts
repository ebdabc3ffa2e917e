import {
  bytes,
  type Codec,
  type Field,
  facts,
  type MessageCodec,
  message,
  repeatedUint,
  text,
  uint,
} from '@lockstep/contract/wire';

export interface TotpKey {
  readonly secret: Uint8Array;
  readonly issuer: string;
  readonly accountName: string;
  /** SHA1, SHA256 or SHA512. */
  readonly algorithm: string;
  readonly digits: number;
  readonly periodSeconds: number;
  /** Periods before and after the present one whose codes are taken too. */
  readonly skew: number;
}

/** Wrong codes since a key's last valid one. */
export interface Failures {
  readonly count: number;
  /** No code is validated before this time, in milliseconds since the Unix epoch. */
  readonly lockedUntilMs: number;
}

/** Everything that can happen to the keys of a mount. */
export type TotpFact =
  | ({ readonly type: 'keyWritten'; readonly name: string } & TotpKey)
  | { readonly type: 'keyDeleted'; readonly name: string }
  /** The code of one period was accepted: it is not again. */
  | { readonly type: 'codeUsed'; readonly name: string; readonly counter: number }
  | ({ readonly type: 'codeRejected'; readonly name: string } & Failures);

const keyShape: { readonly [K in keyof TotpKey]: Field<TotpKey[K]> } = {
  secret: bytes(1),
  issuer: text(2),
  accountName: text(3),
  algorithm: text(4),
  digits: uint(5),
  periodSeconds: uint(6),
  skew: uint(7),
};
export const totpKey: MessageCodec<TotpKey> = message(keyShape);
export const usedCodes: MessageCodec<{ readonly counters: readonly number[] }> = message({ counters: repeatedUint(1) });
const failuresShape = { count: uint(1), lockedUntilMs: uint(2) };
export const failures: MessageCodec<Failures> = message(failuresShape);

/** On the wire as in protos/lockstep/facts/totp/v1/facts.proto. */
export const totpFacts: Codec<TotpFact> = facts({
  keyWritten: [1, message({ ...keyShape, name: text(8) })],
  keyDeleted: [2, message({ name: text(1) })],
  codeUsed: [3, message({ name: text(1), counter: uint(2) })],
  codeRejected: [4, message({ ...failuresShape, name: text(3) })],
});
