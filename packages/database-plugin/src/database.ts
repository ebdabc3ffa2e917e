import type { JsonObject } from '@lockstep/contract/json';
import type { OutboundNetwork } from '@lockstep/contract/outbound-network';
import type { Secret } from '@lockstep/contract/secret';

/**
 * The credential that an account logs in with. Private keys are never included: `publicKey` is a PEM public key, and
 * `subject` is a distinguished name such as `CN=v-app`.
 */
export type Credential =
  | { readonly type: 'password'; readonly password: Secret }
  | { readonly type: 'rsa_private_key'; readonly publicKey: string }
  | { readonly type: 'client_certificate'; readonly subject: string };

/** Value of a role's `credential_type` field. */
export type CredentialType = Credential['type'];

/** Parameters of {@link Database.createUser}. */
export interface CreateUserParams {
  readonly username: string;
  readonly credential: Credential;
  /**
   * Account expiry, in milliseconds since the Unix epoch. A database that supports expiry enforces it even if Lockstep
   * is down.
   */
  readonly expiresMs: number;
  /** The role's `creation_statements`, with `{{name}}`, `{{password}}` and `{{expiration}}` placeholders. */
  readonly statements: readonly string[];
  /** Statements that undo a failed creation, for databases that cannot roll it back. */
  readonly rollbackStatements: readonly string[];
}

/** Parameters of {@link Database.changeUser}. */
export interface ChangeUserParams {
  readonly username: string;
  readonly credential: Credential;
  /** Custom rotation statements. If empty, the implementation uses its default. */
  readonly statements: readonly string[];
}

/**
 * Parameters of {@link Database.extendUser}. `expiresMs` is the new expiry in milliseconds since the Unix epoch, and
 * `statements` are the role's `renew_statements`.
 */
export interface ExtendUserExpiryParams {
  readonly username: string;
  readonly expiresMs: number;
  readonly statements: readonly string[];
}

/**
 * Parameters of {@link Database.dropUser}. `statements` are the role's `revocation_statements`; if empty, the default
 * behavior applies.
 */
export interface DropUserParams {
  readonly username: string;
  /**
   * The host parts of a `user@host` account, as {@link DatabaseKind.findAccountHosts} returned them at its creation.
   */
  readonly hosts?: readonly string[];
  readonly statements: readonly string[];
}

/**
 * An administrative connection that manages the accounts of one database.
 *
 * Every method must settle when `signal` aborts. Failures are `LockstepError`s that contain no secrets:
 * - `unavailable` if the database is unreachable or the call is aborted.
 * - `LoginRefused` if the database rejects the administrator's credentials.
 * - `failed-precondition` if the database rejects the operation.
 *
 * @example
 * ```ts
 * const signal = AbortSignal.timeout(30_000);
 * const database = kind.open(details);
 * try {
 *   await database.verify(signal);
 *   await database.dropUser({ username: 'v-app-1', statements: [] }, signal);
 * } finally {
 *   await database.close();
 * }
 * ```
 */
export interface Database {
  /** Checks that the administrator can log in. */
  readonly verify: (signal: AbortSignal) => Promise<void>;
  /**
   * Creates an account, atomically if the database allows it.
   *
   * @returns The actual username, if the plugin chose a different one.
   */
  readonly createUser: (user: CreateUserParams, signal: AbortSignal) => Promise<string | void>;
  /** Sets an account's password or public key. Must be idempotent. */
  readonly changeUser: (user: ChangeUserParams, signal: AbortSignal) => Promise<void>;
  readonly extendUser: (user: ExtendUserExpiryParams, signal: AbortSignal) => Promise<void>;
  /**
   * Drops an account. Succeeds if it does not exist. Should disable the account and end its sessions first, so that a
   * failure leaves no access.
   */
  readonly dropUser: (user: DropUserParams, signal: AbortSignal) => Promise<void>;
  /**
   * Lists usernames, so that Lockstep can drop accounts that it created but that have no lease. Without this method,
   * that cleanup is skipped.
   *
   * The cleanup considers only names that contain 20 consecutive letters or digits. Other names may be omitted.
   */
  readonly listUsers?: (signal: AbortSignal) => Promise<readonly string[]>;
  /** Returns whether the username and password can log in. Rejects if this cannot be determined. */
  readonly canLogIn: (
    account: { readonly username: string; readonly password: Secret },
    signal: AbortSignal,
  ) => Promise<boolean>;
  /**
   * Checks that an account would not own the tables that it creates, which would block its revocation. Only built-in
   * types have this method, and only `lockstep database try` calls it.
   *
   * @returns A warning, if the account could own objects but is not evidently meant to create any.
   */
  readonly checkOwnership?: (username: string, signal: AbortSignal) => Promise<string | undefined>;
  /** Closes the connections. Calls in flight may finish. */
  readonly close: () => Promise<void>;
}

/**
 * Connection configuration. `fields` uses Vault's names, such as `connection_url`, `username` and
 * `max_open_connections`, and excludes the administrator's password.
 */
export interface ConnectionDetails {
  readonly fields: JsonObject;
  readonly password: Secret | undefined;
  /**
   * The network of the mount, through which built-in types connect. It has no restrictions by default. A plugin's
   * process opens its own sockets, which is why a namespace needs a grant for each plugin.
   */
  readonly network?: OutboundNetwork;
}

/** Receives each statement sent to the database, with secrets masked. Used by `lockstep database try`. */
export type StatementLogger = (statement: string) => void;

/** A database type, such as PostgreSQL or Redis: its capabilities and a factory for connections. */
export interface DatabaseKind {
  /** Values of `plugin_name` that select this type. The first is used in error messages. */
  readonly names: readonly string[];
  readonly credentialTypes: readonly CredentialType[];
  /** Default `username_template`, in Go template syntax as in Vault. */
  readonly usernameTemplate: string;
  /** Maximum length of a username, in bytes. */
  readonly usernameLengthMax: number;
  /** Whether the database truncates longer usernames. If so, Lockstep does too; otherwise it rejects them. */
  readonly truncatesUsernames?: boolean;
  /** Whether `createUser` may be called without statements, because it has default ones. */
  readonly acceptsEmptyCreationStatements?: boolean;
  /**
   * Returns the host parts of the accounts in creation statements, for databases with `user@host` accounts. The lease
   * stores them, because the administrator may be unable to list accounts.
   */
  readonly findAccountHosts?: (statements: readonly string[]) => readonly string[];
  /**
   * Validates the details and returns a `Database` that connects on first use. The caller must close it. The optional
   * logger receives each statement sent to the database.
   *
   * @throws {LockstepError} `invalid-input`, naming the field, if the details are invalid.
   */
  readonly open: (details: ConnectionDetails, logStatement?: StatementLogger) => Database;
}
