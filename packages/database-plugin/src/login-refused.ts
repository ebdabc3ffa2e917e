import { LockstepError } from '@lockstep/contract/errors';

/**
 * Thrown if the database rejects the administrator's credentials. Its code is `failed-precondition`. During a root
 * rotation, this error makes Lockstep retry with the pending password.
 *
 * @example
 * ```ts
 * if (response.status === 401) throw new LoginRefused(`login failed for "${connection.username}"`);
 * ```
 */
export class LoginRefused extends LockstepError {
  /** Identifies this error even if a plugin has bundled its own copy of the class. */
  readonly isLoginRefused = true;

  constructor(message: string, options: { readonly cause?: unknown } = {}) {
    super('failed-precondition', message, options);
  }
}
