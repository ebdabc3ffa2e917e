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
  /** Number of this mutant, if it is one of the 28 that count toward the mutation test score. */
  readonly listed?: number;
  readonly description: string;
  readonly edits: readonly SourceEdit[];
}
