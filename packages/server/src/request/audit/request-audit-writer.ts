import type { AuditedCaller } from '@lockstep/audit/audited-auth';
import type { AuditedLogin } from '@lockstep/audit/entry';
import type { Reply } from '@lockstep/contract/engine';
import type { RejectedRequest } from '../api-request.ts';
import type { AuditedMount } from './audited-request.ts';
import type { LoginFailure } from './login-failures.ts';

/**
 * Writes a request's two audit lines: the request line before it has an effect, and the response line before the client
 * receives its reply or its error. Each call resolves once a device has the line.
 *
 * The lines of a client without a valid token go to the unauthenticated log, unless it proves another credential.
 */
export interface RequestAuditWriter {
  /**
   * Writes the request line of an admitted request.
   *
   * @throws {LockstepError} `unavailable` if no device takes the line. See `createAuditError` in the audit package.
   */
  readonly writeRequest: (context?: RequestLineContext) => Promise<void>;
  /**
   * Set if `writeRequest` defers the line. Call it before the request changes anything.
   *
   * @throws {LockstepError} Like `writeRequest`.
   */
  readonly flushRequest?: () => Promise<void>;
  /**
   * Writes the response line of a reply.
   *
   * @param provesCredential - True if the reply shows that the client has a credential other than a token.
   * @throws {LockstepError} `internal` if no device takes the line. That code says that a write may have taken effect.
   */
  readonly writeResponse: (reply: Reply, login?: AuditedLogin, provesCredential?: boolean) => Promise<void>;
  /**
   * Writes the response line of any error. If the request was not admitted, an authenticated caller also gets its
   * request line here. Any other caller gets only the response line, and a rate limit may replace that with a count.
   *
   * @throws {LockstepError} If no device takes the line: `unavailable` for a refusal, and otherwise `internal`.
   */
  readonly writeError: (error: RejectedRequest['refusal'], login?: LoginFailure) => Promise<void>;
}

export interface RequestLineContext {
  /** Describes a client without a token of this cluster, such as autopilot. */
  readonly caller?: AuditedCaller;
  readonly mount?: AuditedMount;
  /** Whether the node trusts the client without a token. The default is true if `caller` is set. */
  readonly isAuthenticated?: boolean;
}
