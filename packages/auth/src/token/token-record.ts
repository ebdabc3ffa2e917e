import { type IssuedToken, issuedTokenCodec, tokenRecordCodec } from './facts.generated.ts';
import { shiftTimeBack } from '@lockstep/contract/cluster-time';

/** The stored state of a token. */
export interface TokenRecord extends IssuedToken {
  /** Time of the last renewal, or 0 if never renewed. */
  readonly renewedMs: number;
  /** True if the token was revoked with `revoke-orphan`. Its record is kept only so that its children stay valid. */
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

/** Returns the placeholder record that replaces a token after `revoke-orphan`, so that its children stay valid. */
export function buildTokenTombstone(token: TokenRecord): TokenRecord {
  return { ...issuedTokenCodec.initial, id: token.id, accessor: token.accessor, renewedMs: 0, isReleased: true };
}

/** Moves a token's times back. Stored times include the rewinds of the cluster time; see `readTotalRewoundMs`. */
export function shiftTokenBack(token: TokenRecord, byMs: number): TokenRecord {
  if (byMs === 0) return token;
  return {
    ...token,
    createdMs: token.createdMs - byMs,
    expiresMs: shiftTimeBack(token.expiresMs, byMs),
    renewedMs: shiftTimeBack(token.renewedMs, byMs),
  };
}
