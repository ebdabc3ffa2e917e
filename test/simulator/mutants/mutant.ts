/** A replacement of source text. `from` must occur exactly once in the file. */
export interface SourceEdit {
  /** Relative to the repository root. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
}

/** A deliberate bug, injected at load time, that the simulator must detect. */
export interface Mutant {
  readonly name: string;
  /**
   * Position of this mutant in the list of 30 that count toward the mutation test score. Absent if the mutant is not in
   * that list.
   */
  readonly listed?: number;
  readonly description: string;
  readonly edits: readonly SourceEdit[];
  /** Name of a scenario in scenarios/leases.ts to run instead of random seeds. */
  readonly scenario?: string;
}
