import { type IssuedToken, issuedTokenCodec, tokenRecordCodec } from './facts.generated.ts';

/** What is stored for a token. */
export interface TokenRecord extends IssuedToken {
  /** 0 is never renewed. */
  readonly renewedMs: number;
  /** Revoked, but its children live on: all that is left is the answer to their question about their parent. */
  readonly isReleased: boolean;
}

export function encodeTokenRecord(record: TokenRecord): Buffer {
  const { renewedMs, isReleased, ...issued } = record;
  return tokenRecordCodec.encode({ issued, renewedMs, isReleased });
}

export function decodeTokenRecord(bytes: Uint8Array): TokenRecord {
  const { issued, renewedMs, isReleased } = tokenRecordCodec.decode(bytes);
  return { ...(issued ?? issuedTokenCodec.initial), renewedMs, isReleased };
}

/** What `revoke-orphan` leaves of a token. */
export function releasedRecord(token: TokenRecord): TokenRecord {
  return { ...issuedTokenCodec.initial, id: token.id, accessor: token.accessor, renewedMs: 0, isReleased: true };
}
