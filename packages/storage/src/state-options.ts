import type { KeyObject } from 'node:crypto';
import type { RecordSealer } from '@lockstep/seal/record-sealer';
import type { DiskBudget } from './disk-budget.ts';

export interface StateDbOptions {
  /** Dedicated directory for the state. Created if missing. */
  readonly directory: string;
  readonly clusterId: string;
  /** The node's disk budget. If omitted, space is unlimited. */
  readonly diskBudget?: DiskBudget;
  /** Returns the cipher for state values, or undefined while the node is sealed. */
  readonly values: () => RecordSealer | undefined;
  /** Returns the secret key used to compute the state digest, or undefined while the node is sealed. */
  readonly hashKey: () => KeyObject | undefined;
  /**
   * Whether to move a corrupt database aside on open instead of throwing. The state then stays unusable until a peer's
   * snapshot replaces it.
   */
  readonly resetIfCorrupt?: boolean;
  /** Called once when corruption is detected in an open state. Reads and writes fail until the state is replaced. */
  readonly onCorruption?: (reason: string) => void;
  /** Returns the next step, for the errors of a corrupt state. */
  readonly describeRemedy?: () => string;
  /** Called on the first unrecoverable failure. The process must exit with code 74 and acknowledge no more writes. */
  readonly onFatal: (error: unknown) => void;
  /** Called when the write queue has drained enough for more log entries to be applied. */
  readonly onCaughtUp?: () => void;
  /**
   * Called with the error when a snapshot cannot be taken, received or installed. The Raft driver does not receive this
   * error.
   */
  readonly onSnapshotFailure?: (error: unknown) => void;
}
