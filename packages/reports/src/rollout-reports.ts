// The JSON that a host exchanges with `sys/services/NAME/rollout`. docs/design/rollouts.md explains the protocol.
import type { ServiceDelivery } from './service-reports.ts';

/** The body of a host's POST. It describes the host's state, so it can be repeated. */
export type RolloutRequest = {
  /** The ID of the revision that the host runs, apart from a trial. Empty if it has none. */
  readonly revision: string;
  /** The ID of the revision for which the host is using its slot, or empty. */
  readonly trial: string;
  /** A host sends `failed` until it has returned to `revision`. */
  readonly result: 'running' | 'passed' | 'failed';
  readonly error: string;
};

/** The response to a host's POST. */
export type RolloutAssignment = {
  /** True if the host has a slot, and must test the revision. Otherwise it delivers the revision at once. */
  readonly is_trial: boolean;
  /** False if this is the newest revision, and it has passed a trial. Otherwise the host still needs a slot. */
  readonly is_waiting: boolean;
  readonly id: string;
  readonly version: number;
  /** May be null if the host runs this revision. */
  readonly delivery: ServiceDelivery | null;
  readonly secrets: readonly AssignedSecret[];
  /** False if the service can no longer obtain all that the revision needs. */
  readonly is_readable: boolean;
  /** The API paths whose events can change the assignment. */
  readonly watched: readonly string[];
  /** Revalidates the assignment, as a read of the same path. */
  readonly etag: string;
};

export type AssignedSecret = {
  /** As the definition writes it. */
  readonly path: string;
  readonly api_path: string;
  /** 0 if the secret is missing or deleted. */
  readonly version: number;
  /**
   * The version's creation time, in milliseconds since the Unix epoch. A restore or a deletion can reuse its number.
   */
  readonly written_ms: number;
  readonly is_latest: boolean;
};
