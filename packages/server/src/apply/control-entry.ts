import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, Term } from '@lockstep/contract/ids';
import { controlEntryCodec, type Recovery, type Restore } from '@lockstep/contract/log.generated';
import {
  decodeSealConfiguration,
  encodeSealConfiguration,
  type SealConfiguration,
} from '@lockstep/seal/seal-configuration';

/**
 * A control entry: readable without any key, in force at commit on every node. `founding` is a sealed entry with the cluster's
 * first transactions (token salt, root token), so that a cluster is never initialized without a way in.
 */
export interface ControlEntry {
  /** Undefined where a restore leaves the one in force as it is. */
  readonly seal: SealConfiguration | undefined;
  readonly bootstrap: Uint8Array;
  readonly restore: Restore | undefined;
  /** The cluster went on by force; says nothing about the seal. */
  readonly recovery?: Recovery | undefined;
}

/** The founding transactions are sealed before their place in the log is known; nothing else is sealed for place 0. */
export const foundingPlace: { readonly index: LogIndex; readonly term: Term } = { index: LogIndex(0), term: Term(0) };

export function encodeControlEntry({ seal, bootstrap: founding, restore, recovery }: ControlEntry): Buffer {
  return controlEntryCodec.encode({
    seal: seal === undefined ? new Uint8Array(0) : encodeSealConfiguration(seal),
    bootstrap: founding,
    restore,
    recovery,
  });
}

/** Refuses with `invalid-input` what is no control entry. */
export function decodeControlEntry(input: Uint8Array): ControlEntry {
  const { seal, bootstrap: founding, restore, recovery } = controlEntryCodec.decode(input);
  if (restore !== undefined && !/^[0-9a-f]{64}$/.test(restore.savedId))
    throw new LockstepError('invalid-input', 'control entry: saved_id must be a hash in hexadecimal');
  const isKept = seal.length === 0 && (restore !== undefined || recovery !== undefined);
  return { seal: isKept ? undefined : decodeSealConfiguration(seal), bootstrap: founding, restore, recovery };
}

/** How the cluster is sealed, by the control record that a state keeps: that one always says. */
export function sealInForce(record: Uint8Array): SealConfiguration {
  const { seal } = decodeControlEntry(record);
  if (seal === undefined) throw new LockstepError('failed-precondition', 'state: its control record names no seal');
  return seal;
}

/** A restore that is committed and not yet in place here. */
export interface PendingRestore {
  readonly index: LogIndex;
  readonly restore: Restore;
  /** In force from its index on; undefined where the one before stays. */
  readonly seal: SealConfiguration | undefined;
}
