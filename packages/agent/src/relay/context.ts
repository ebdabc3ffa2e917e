import type { Client, ClientOptions } from '@lockstep/client/client';
import type { BackgroundError } from '@lockstep/client/rotation/refresh-loop';
import type { LoginMethod } from '../login/login-methods.ts';

/** What the relays of one process share. */
export interface RelayContext {
  readonly client: Client;
  /** The options that `client` was opened with. */
  readonly connection: ClientOptions;
  /** A relay logs in once for each account. Without a login, it uses the token of `connection` for all of them. */
  readonly login: LoginMethod | undefined;
  /** Interval between checks of whether an account was revoked or rotated. Defaults to one minute. */
  readonly checkIntervalMs?: number | undefined;
  /** Returns the time in milliseconds since the Unix epoch. */
  readonly now: () => number;
  /** Receives notices, which contain no secrets. */
  readonly log: (message: string) => void;
  /** Receives failures that are retried, or that affect only one connection. */
  readonly onError: (error: BackgroundError) => void;
  /** Called if a relay has no account, the cluster denies a new one, and there is no login that could change that. */
  readonly onEnd: (reason: string) => void;
}
