import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, Term } from '@lockstep/contract/ids';
import { controlEntryCodec, type Recovery, type Restore } from '@lockstep/contract/log.generated';
import {
  decodeSealConfiguration,
  encodeSealConfiguration,
  type SealConfiguration,
} from '@lockstep/seal/seal-configuration';

/**
 * An unencrypted log entry that every node processes as soon as it commits.
 *
 * The entry that initializes the cluster also carries encrypted transactions that create the token salt and root token.
 * This makes initialization atomic.
 */
export interface ControlEntry {
  /** New seal configuration, or undefined to keep the current one. */
  readonly seal: SealConfiguration | undefined;
  readonly bootstrap: Uint8Array;
  readonly restore: Restore | undefined;
  /**
   * Present if the entry records a forced recovery from quorum loss. Such an entry leaves the seal configuration
   * unchanged.
   */
  readonly recovery?: Recovery | undefined;
}

/**
 * Placeholder log index and term for encrypting the transactions that initialize the cluster. Their real log position
 * is not known at that point.
 */
export const bootstrapLogPosition: { readonly index: LogIndex; readonly term: Term } = {
  index: LogIndex(0),
  term: Term(0),
};

export function encodeControlEntry({ seal, bootstrap, restore, recovery }: ControlEntry): Buffer {
  return controlEntryCodec.encode({
    seal: seal === undefined ? new Uint8Array(0) : encodeSealConfiguration(seal),
    bootstrap,
    restore,
    recovery,
  });
}

/** Decodes an unencrypted log entry, such as a seal change. Throws `invalid-input` if it is malformed. */
export function decodeControlEntry(input: Uint8Array): ControlEntry {
  const { seal, bootstrap, restore, recovery } = controlEntryCodec.decode(input);
  if (restore !== undefined && !/^[0-9a-f]{64}$/.test(restore.savedId))
    throw new LockstepError('invalid-input', 'control entry: saved_id must be a hash in hexadecimal');
  const keepsSeal = seal.length === 0 && (restore !== undefined || recovery !== undefined);
  return { seal: keepsSeal ? undefined : decodeSealConfiguration(seal), bootstrap, restore, recovery };
}

/** Decodes the active seal configuration from the record in the state database that holds it. */
export function decodeActiveSealConfiguration(record: Uint8Array): SealConfiguration {
  const { seal } = decodeControlEntry(record);
  if (seal === undefined) throw new LockstepError('failed-precondition', 'state: its control record names no seal');
  return seal;
}

/** A restore that is committed but not yet installed on this node. */
export interface PendingRestore {
  readonly index: LogIndex;
  readonly restore: Restore;
  /** Seal configuration that takes effect with the restore, or undefined to keep the current one. */
  readonly seal: SealConfiguration | undefined;
}
