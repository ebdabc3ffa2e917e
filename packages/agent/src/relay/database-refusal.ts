/** A database has answered a login with an error. */
export class DatabaseRefusal extends Error {
  /** The error in the protocol's encoding, for the client. */
  readonly encoded: Buffer;
  /** True if the database rejects the account or its password, so that another credential may succeed. */
  readonly concernsCredential: boolean;

  constructor(message: string, encoded: Buffer, concernsCredential: boolean) {
    super(message);
    this.encoded = encoded;
    this.concernsCredential = concernsCredential;
  }
}
