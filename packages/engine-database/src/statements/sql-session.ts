/** A SQL connection reserved for the duration of one operation. */
export interface SqlSession {
  /** Runs a query and returns its rows. A query with multiple statements returns none. */
  readonly query: (
    text: string,
    values?: readonly (string | number)[],
  ) => Promise<readonly { readonly [column: string]: unknown }[]>;
}
