/** A SQL connection reserved for the duration of one operation. */
export interface SqlSession {
  /** Runs a query and returns its rows. For multiple statements, PostgreSQL returns those of the last one. */
  readonly query: (
    text: string,
    values?: readonly (string | number)[],
  ) => Promise<readonly { readonly [column: string]: unknown }[]>;
}
