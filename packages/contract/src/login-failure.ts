import { type ErrorCode, LockstepError } from './errors.ts';

/**
 * The role and user of a login attempt, as passed to `Call.noteLogin`. Set a name only if it is known to exist: in the
 * mount's state, an LDAP directory or a verified credential. An unknown name could be a password typed into the wrong
 * field.
 */
export interface LoginRoleAndUser {
  readonly role?: string | undefined;
  readonly user?: string | undefined;
}

/**
 * A login failure whose cause is hidden from the client. The client gets a generic message, and only operators see
 * `reason`.
 */
export class LoginFailedError extends LockstepError {
  readonly #reason: string;

  /**
   * @param message - The generic error for the client.
   * @param reason - The cause, in lower case. It must not contain a secret or unverified input.
   */
  constructor(code: ErrorCode, message: string, reason: string) {
    super(code, message);
    this.#reason = reason;
  }

  get reason(): string {
    return this.#reason;
  }
}

/** Tells a polling client that its login has not finished yet. It is not recorded as a failed login. */
export class LoginPendingError extends LockstepError {}
