import { emptyValue, type ReadableState } from '@lockstep/contract/state';
import { type MessageCodec, message, repeatedText, text, uint } from '@lockstep/contract/wire';
import { expiryScanKey } from '../keys.ts';

/** The settings and the position of the scan for expiring certificates. */
export interface ExpiryScan {
  /** How long before expiry events are sent. 0 turns them off. */
  readonly certificateNoticeSeconds: number;
  readonly issuerNoticeSeconds: number;
  /** Empty for all roles. */
  readonly roles: readonly string[];
  /** The current pass covers certificates that expire in [from, until). */
  readonly fromSeconds: number;
  readonly untilSeconds: number;
  /** The inventory key at which the pass continues. Empty between passes. */
  readonly cursor: string;
  readonly issuersDueMs: number;
  /** The time of the next step. 0 when both kinds of event are off. */
  readonly dueMs: number;
}

export const expiryScan: MessageCodec<ExpiryScan> = message({
  certificateNoticeSeconds: uint(1),
  issuerNoticeSeconds: uint(2),
  roles: repeatedText(3),
  fromSeconds: uint(4),
  untilSeconds: uint(5),
  cursor: text(6),
  issuersDueMs: uint(7),
  dueMs: uint(8),
});

export function readExpiryScan(state: Pick<ReadableState, 'get'>): ExpiryScan {
  return expiryScan.decode(state.get(expiryScanKey) ?? emptyValue);
}
