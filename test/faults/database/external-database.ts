/** Direct access to a database, bypassing the cluster. */
export interface ExternalDatabase {
  readonly name: string;
  /** API path that issues credentials: `database/creds/…`. */
  readonly path: string;
  /** Lists the usernames that the cluster generated. */
  readonly accounts: () => Promise<readonly string[]>;
  /**
   * Tries to log in with an account and returns the error. Returns undefined on success or if the database is
   * unreachable.
   */
  readonly getLoginError: (account: {
    readonly username: string;
    readonly password: string;
  }) => Promise<string | undefined>;
}
