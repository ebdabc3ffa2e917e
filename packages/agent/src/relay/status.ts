// The JSON that a relay's `/status` returns. It contains no secret.

export type RelayStatus = {
  readonly path: string;
  /** Such as `127.0.0.1:41873`. */
  readonly address: string;
  /** Oldest first. */
  readonly accounts: readonly AccountStatus[];
  /** When new connections get another account or password, in RFC 3339 format. Null if no change is planned. */
  readonly next_change: string | null;
  /** Why the last attempt to obtain an account failed. */
  readonly error: string | null;
  readonly accounts_total: number;
  readonly connections_total: Readonly<RelayCounters>;
};

export type AccountStatus = {
  readonly username: string;
  /** Whether new connections use this account. */
  readonly current: boolean;
  readonly connections: number;
  /** When its connections close at the latest, in RFC 3339 format. Null for a static role. */
  readonly ends: string | null;
};

/** Numbers of connections since the relay's start. */
export type RelayCounters = {
  /** The client reached the database. */
  opened: number;
  /** The client did not authenticate to the relay. */
  refused: number;
  /** The relay could not connect or log in to the database. */
  failed: number;
  /** The relay closed an open connection, usually because its account was ending. */
  interrupted: number;
};
