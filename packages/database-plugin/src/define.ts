// What the author of a plugin writes: one file that exports `plugin`, made by `defineDatabasePlugin`. docs/engines/database-plugins.md shows how.
import type { JsonObject } from '@lockstep/contract/json';

/** The system, as its administrator is to log in to it. */
export interface PluginConnection {
  /** What `database/config/…` was given beside the password. */
  readonly settings: JsonObject;
  readonly username: string;
  readonly password: string;
  /** Aborts when nobody waits for the answer any longer. */
  readonly signal: AbortSignal;
  /** Shows what the system was sent to whoever runs `lockstep database try`. Passwords in it are masked. */
  readonly tell: (statement: string) => void;
}

export interface PluginAccount {
  readonly username: string;
  readonly password: string;
}

/** The role's statements mean what the plugin says they do. */
export interface PluginStatements {
  readonly statements: readonly string[];
}

/**
 * Passwords are plain text here, and the connection comes with each call. What is thrown reaches the caller as it is: a LoginRefused where the
 * system doesn't take the administrator's password, any other error for the rest.
 */
export interface DatabasePlugin {
  /** Resolves when the administrator can log in. */
  readonly verify: (connection: PluginConnection) => Promise<void>;
  /** Leaves no account where it fails. */
  readonly createUser: (
    connection: PluginConnection,
    user: PluginAccount &
      PluginStatements & { readonly expiresMs: number; readonly rollbackStatements: readonly string[] },
  ) => Promise<void>;
  /** The administrator's own password is changed by it too. Repeating it does no harm. */
  readonly changePassword: (connection: PluginConnection, user: PluginAccount & PluginStatements) => Promise<void>;
  /** For systems whose accounts end by themselves. */
  readonly extendUser?: (
    connection: PluginConnection,
    user: PluginStatements & { readonly username: string; readonly expiresMs: number },
  ) => Promise<void>;
  /** An account that is gone already is a success. */
  readonly dropUser: (
    connection: PluginConnection,
    user: PluginStatements & { readonly username: string },
  ) => Promise<void>;
  /** All accounts: those that nobody leases are found among them. */
  readonly listUsers: (connection: PluginConnection) => Promise<readonly string[]>;
  /** Whether an account can log in so. Throws where that can't be told. */
  readonly canLogIn: (connection: PluginConnection, account: PluginAccount) => Promise<boolean>;
}

/** Gives the plugin's functions their types. */
export function defineDatabasePlugin(plugin: DatabasePlugin): DatabasePlugin {
  return plugin;
}
