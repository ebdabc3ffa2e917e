import { RequestError } from '@lockstep/client/request-error';
import type { Account } from './account.ts';

/** Keeps an account of one database role ready for new connections. */
export interface AccountSource {
  /** The newest account. It may have ended. */
  readonly latest: Account;
  /** When the relay next obtains an account, in milliseconds since the Unix epoch. Undefined if none is planned. */
  readonly nextChangeMs: number | undefined;
  /** The number of accounts since the start. */
  readonly obtainedCount: number;
  /** Why the last attempt to obtain an account failed, if it did. */
  readonly error: string | undefined;
  /** Lists the accounts that are current or in use, oldest first. */
  list(): readonly HeldAccount[];
  /**
   * Returns the account for a new connection. If the newest has ended, it waits for one attempt to replace it.
   *
   * @throws {RequestError} If that attempt fails.
   */
  getCurrent(): Promise<Account>;
  /** Asks the cluster whether an account that the database has refused is still current. It never rejects. */
  check(account: Account): Promise<void>;
  /** Closes all connections, and revokes what the source has obtained. Failures go to `onError`. */
  close(): Promise<void>;
}

export interface HeldAccount {
  readonly account: Account;
  /** When its connections close at the latest, in milliseconds since the Unix epoch. Undefined for a static role. */
  readonly endsAtMs: number | undefined;
}

/** Reports whether the cluster has refused a token or its access, as opposed to being unable to answer. */
export function isDenial(error: unknown): error is RequestError {
  return error instanceof RequestError && error.code === 'denied';
}
