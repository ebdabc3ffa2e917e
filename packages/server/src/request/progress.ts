import { errorTable, type ErrorCode, isClientError, LockstepError } from '@lockstep/contract/errors';
import { isReadOperation } from '@lockstep/contract/operation';
import type { TransactionExpectation } from '../apply/transaction.ts';
import type { ApiRequest } from './api-request.ts';

/**
 * How far a write has got.
 * - `nothing`: the request has changed nothing.
 * - `partial`: the request has changed something, or may have. If the request then fails, the node tries to revoke
 *   the change, or a repeated request continues it. Examples are a lease whose credential is not yet delivered, and the
 *   first step of an effect.
 * - `applied`: the request has had its whole effect, or may have. The effect stays even if the client receives an
 *   error.
 */
export type WriteStage = 'nothing' | 'partial' | 'applied';

/**
 * Records how far a write has got, and decides from that whether a failure is a refusal or an unknown outcome.
 *
 * Most error codes, such as `sealed` and `no-leader`, are *refusals*: they tell the client that it may send the write
 * again. The code that throws one does not know what the request has already done. So the steps report each change to
 * `advance`, and the error of any step passes through `classifyError`.
 *
 * The stage never decreases, even between the attempts of one request.
 */
export class WriteProgress {
  #stage: WriteStage = 'nothing';
  #preconditions: readonly TransactionExpectation[] | undefined;
  #hasMetPreconditions = false;

  /** The expectations of a conditional write, until its first change is applied. Each transaction must have them. */
  get preconditions(): readonly TransactionExpectation[] | undefined {
    return this.#preconditions;
  }

  /** True once a conditional write has made a change. Another check would find that change, and fail. */
  get hasMetPreconditions(): boolean {
    return this.#hasMetPreconditions;
  }

  notePreconditions(expects: readonly TransactionExpectation[]): void {
    this.#preconditions = expects;
  }

  notePreconditionsMet(): void {
    this.#preconditions = undefined;
    this.#hasMetPreconditions = true;
  }

  /** True if the request cannot run again as if it had changed nothing. */
  get hasWritten(): boolean {
    return this.#stage !== 'nothing';
  }

  /** Raises the stage. Does nothing if the write has got further already. */
  advance(stage: 'partial' | 'applied'): void {
    if (this.#stage !== 'applied') this.#stage = stage;
  }

  /** Raises the stage to `applied` if the code admits that the write may have taken effect. */
  noteErrorCode(code: ErrorCode): void {
    if (!errorTable[code].refused) this.advance('applied');
  }

  /**
   * Returns the error that the client must receive: `outcome-unknown` if `error` is a refusal although the write has a
   * lasting effect, and otherwise `error` itself.
   */
  classifyError(error: unknown, request: FailedWrite): unknown {
    if (!(error instanceof LockstepError) || !this.#isFalseRefusal(error, request)) return error;
    return new LockstepError(
      'outcome-unknown',
      `this write may have taken effect, but the node could not complete its response (${error.code}); ` +
        'read before writing again, or repeat it with the same idempotency key',
      { cause: error, hint: error.message },
    );
  }

  #isFalseRefusal(error: LockstepError, { operation, isPublic }: FailedWrite): boolean {
    // `outcome-unknown` and `internal` are not refusals. They already say that the write may have taken effect.
    if (!errorTable[error.code].refused) return false;
    // No client repeats a request after an error that blames the request, such as `denied`.
    if (isClientError(error)) return false;
    // A read is safe to repeat, even if it has issued a credential.
    if (isReadOperation(operation)) return false;
    // After its commit, a public request is rate-limited only if it is a login that awaits its second factor and gets
    // no wrapping token. Such a login has issued nothing.
    if (error.code === 'rate-limited' && isPublic) return false;

    switch (this.#stage) {
      case 'nothing':
        return false;
      case 'partial':
        // A sealed node can neither revoke a new lease nor run the remaining steps, so the partial change stays.
        return error.code === 'sealed';
      case 'applied':
        return true;
      default:
        return this.#stage satisfies never;
    }
  }
}

/** The properties of a failed request on which the choice of its error depends. */
export interface FailedWrite extends Pick<ApiRequest, 'operation'> {
  /** True if the request was admitted to a route that needs no token. */
  readonly isPublic: boolean;
}
