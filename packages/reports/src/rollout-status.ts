// The status that `sys/services/NAME/rollout` reports. docs/design/rollouts.md explains the protocol.

/** The response to a GET, and to a POST with `now`. */
export type RolloutStatus = {
  /** `none` means that no agent with a reload command has delivered the service. */
  readonly state: 'none' | 'complete' | 'in-progress' | 'halted';
  readonly newest: RevisionSummary;
  /** What a starting host receives. */
  readonly starting: RevisionSummary;
  /** The last good revision, if a starting host cannot receive it only because the definition has dropped a path. */
  readonly last_good?: RevisionSummary;
  readonly halt: { readonly host: string; readonly reason: string } | null;
  /** Set if the waiting hosts get no slot until `lockstep lease resume`. */
  readonly paused?: true;
  /** The hosts that have a slot. */
  readonly updating: readonly string[];
  /** The other hosts, by their last reports. */
  readonly updated: readonly string[];
  readonly waiting: readonly string[];
  /** The silent hosts that lack the change, and have enrolled themselves. They do not keep the rollout in progress. */
  readonly skipped?: readonly string[];
  /** False if there were too many hosts to read. */
  readonly has_all_hosts: boolean;
};

export type RevisionSummary = {
  readonly id: string;
  /** The version of the definition. */
  readonly version: number;
  /** The version of each KV secret by its path, or 0 if it is missing or deleted. */
  readonly secrets: { readonly [path: string]: number };
};
