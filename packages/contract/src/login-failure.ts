import { type ErrorCode, LockstepError } from './errors.ts';

/**
 * The role and user of a login attempt, as passed to `Call.noteLogin`. Set a name only after finding it in the state, a
 * directory or a verified credential, because an unknown name may be a password typed into the wrong field.
 */
export interface LoginSubject {
  readonly role?: string | undefined;
  readonly user?: string | undefined;
}

/** A failed login whose true reason the client must not learn. Only operators see `reason`. */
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
