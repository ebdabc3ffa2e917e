/** A replacement of source text. `from` must occur exactly once in the file. */
export interface Edit {
  /** Relative to the repository root. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
}

/** A deliberate bug, injected at load time, that the simulator must detect. */
export interface Mutant {
  readonly name: string;
  /** Position in the list of 30 scored mutants. Absent for additional mutants. */
  readonly listed?: number;
  readonly what: string;
  readonly edits: readonly Edit[];
  /** Name of a scenario in scenarios/leases.ts to run instead of random seeds. */
  readonly scenario?: string;
}
