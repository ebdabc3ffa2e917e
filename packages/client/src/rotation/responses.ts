import type { AppliedOutcome, JsonObject, Outcome } from '../client.ts';
import { transientErrorCodes } from '../attempts.ts';
import { RequestError } from '../request-error.ts';

/** Like `requireApplied`, but returns the whole outcome, with its lease and `auth` block. */
export function requireAppliedOutcome(outcome: Outcome): AppliedOutcome {
  if (outcome.kind !== 'applied') throw new RequestError(outcome);
  return outcome;
}

/** Adds "cannot `action`" to the message of a `RequestError`, because a node's message may not name the path. */
export function rethrowWithMessagePrefix(action: string, error: unknown): never {
  if (!(error instanceof RequestError)) throw error;
  throw new RequestError({ ...error.outcome, message: `cannot ${action}: ${error.message || error.code}` });
}

/** Returns true if the outcome is unknown or a temporary error, so that a retry may succeed. */
export function isTransientFailure(outcome: Outcome): boolean {
  return (
    outcome.kind === 'unknown' ||
    (outcome.kind === 'refused' && (transientErrorCodes.has(outcome.code) || outcome.code === 'rate-limited'))
  );
}

export function requireText(data: JsonObject, field: string): string {
  const value = data[field];
  if (typeof value !== 'string' || value === '') throw new Error(`the response has no ${field}`);
  return value;
}

/** Returns the strings of a list field, which may be absent. */
export function getStringListField(data: JsonObject, field: string): readonly string[] {
  const value = data[field];
  return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : [];
}
