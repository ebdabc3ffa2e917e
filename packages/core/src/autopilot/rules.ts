/** Autopilot configuration, set by operators. */
export interface AutopilotRules {
  /** Maximum time since the last contact for a healthy member. */
  readonly lastContactMs: number;
  /** Maximum number of entries by which a healthy member may trail the leader. */
  readonly lagEntriesMax: number;
  /** Time for which a learner must be continuously healthy before promotion. */
  readonly stableMs: number;
  /** Whether to remove members that are unreachable for longer than `deadMs`. */
  readonly removesDead: boolean;
  readonly deadMs: number;
  /** Minimum number of voters that must remain after a removal. */
  readonly votersMin: number;
}
