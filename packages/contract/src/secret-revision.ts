/** Identifies a version of a secret, even if the secret is deleted and created again. */
export interface SecretRevision {
  readonly version: number;
  /** The version's creation time, in milliseconds since the Unix epoch. */
  readonly writtenMs: number;
  /** The `ReadableState.version` of its data, which orders the revisions. */
  readonly stateVersion: number;
}

/** Identifies the result of a read without disclosing it. */
export interface Validator {
  readonly etag: string;
  readonly revision?: SecretRevision;
}
