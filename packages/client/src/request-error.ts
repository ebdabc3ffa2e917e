import type { ErrorCode, ErrorSubcode, Outcome, RefusedOutcome, UnknownOutcome } from './client.ts';

/**
 * Returns the data of an applied outcome. Use it where an exception is the natural way to handle a failure.
 *
 * @throws {RequestError} If the request was refused or its outcome is unknown.
 * @example
 * const { ciphertext } = requireApplied(await client.transit.encrypt({ name: 'orders', plaintext }));
 */
export function requireApplied<Data>(outcome: Outcome<Data>): Data {
  if (outcome.kind !== 'applied') throw new RequestError(outcome);
  return outcome.data;
}

/** A failed request, thrown by `requireApplied` and by event subscriptions. */
export class RequestError extends Error {
  /** `outcome-unknown` if a write may have been applied. */
  readonly code: ErrorCode;
  readonly subcode: ErrorSubcode | undefined;
  /** The request field that failed validation, if any. */
  readonly field: string | undefined;
  readonly outcome: RefusedOutcome | UnknownOutcome;

  constructor(outcome: RefusedOutcome | UnknownOutcome) {
    super(outcome.message);
    this.name = 'RequestError';
    this.code = outcome.kind === 'refused' ? outcome.code : 'outcome-unknown';
    this.subcode = outcome.kind === 'refused' ? outcome.subcode : undefined;
    this.field = outcome.kind === 'refused' ? outcome.field : undefined;
    this.outcome = outcome;
  }
}
