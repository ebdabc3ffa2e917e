import { truncateText } from './base/truncate-text.ts';

/** A message can quote another system's response, and is then searched, logged and stored. */
const messageLengthMax = 16_384;

/** All error codes. `errorTable` maps each to a gRPC status, an HTTP status and an exit code. */
export type ErrorCode = keyof typeof errorTable;

/**
 * Maps each error code to its gRPC status, HTTP status and CLI exit code. `refused` is true if the request is
 * guaranteed to have had no effect. There are two exceptions. A request whose credential is withheld may have created
 * or renewed its lease. An operation with several steps, such as a rotation in an external system, keeps its
 * completed steps, and continues when it is repeated.
 */
export const errorTable = {
  'invalid-input': { grpc: 'INVALID_ARGUMENT', http: 400, exit: 2, refused: true },
  'failed-precondition': { grpc: 'FAILED_PRECONDITION', http: 400, exit: 2, refused: true },
  denied: { grpc: 'PERMISSION_DENIED', http: 403, exit: 2, refused: true },
  'not-found': { grpc: 'NOT_FOUND', http: 404, exit: 2, refused: true },
  'unsupported-operation': { grpc: 'UNIMPLEMENTED', http: 405, exit: 2, refused: true },
  'outcome-unknown': { grpc: 'UNKNOWN', http: 409, exit: 2, refused: false },
  /** The cluster's state is older than a state that the client has already seen. */
  'state-behind': { grpc: 'FAILED_PRECONDITION', http: 412, exit: 2, refused: true },
  /** The state is not the one that a conditional write has named. */
  'precondition-unmet': { grpc: 'FAILED_PRECONDITION', http: 412, exit: 2, refused: true },
  'too-large': { grpc: 'RESOURCE_EXHAUSTED', http: 413, exit: 2, refused: true },
  'unsupported-media-type': { grpc: 'INVALID_ARGUMENT', http: 415, exit: 2, refused: true },
  'rate-limited': { grpc: 'RESOURCE_EXHAUSTED', http: 429, exit: 2, refused: true },
  internal: { grpc: 'INTERNAL', http: 500, exit: 2, refused: false },
  /** Data on disk is corrupt. */
  corrupt: { grpc: 'DATA_LOSS', http: 500, exit: 2, refused: true },
  'not-initialized': { grpc: 'FAILED_PRECONDITION', http: 503, exit: 2, refused: true },
  /** An administrator has locked the request's namespace. Another node would respond alike. */
  'namespace-locked': { grpc: 'FAILED_PRECONDITION', http: 503, exit: 2, refused: true },
  sealed: { grpc: 'UNAVAILABLE', http: 503, exit: 2, refused: true },
  'no-leader': { grpc: 'UNAVAILABLE', http: 503, exit: 2, refused: true },
  contended: { grpc: 'ABORTED', http: 503, exit: 2, refused: true },
  unavailable: { grpc: 'UNAVAILABLE', http: 503, exit: 2, refused: true },
  'disk-full': { grpc: 'RESOURCE_EXHAUSTED', http: 507, exit: 2, refused: true },
  'deadline-exceeded': { grpc: 'DEADLINE_EXCEEDED', http: 504, exit: 2, refused: true },
} as const;

/**
 * Distinguishes errors that Vault reports with the same status. HTTP responses carry it in `X-Lockstep-Subcode`, and
 * gRPC responses in the metadata of `ErrorInfo`. The client's `ErrorSubcode` lists them too.
 *
 * - `missing-token`: the route needs a token, and the request has none.
 * - `key-not-allowed`: the PKI role does not allow the key's type or size.
 * - `policy`: the token is valid, but its policies do not allow the request.
 * - `unknown-namespace`: the request's namespace does not exist or is being deleted.
 * - `unknown-pki-reference`: a PKI issuer or key does not exist. The HTTP status is 500, which Vault's clients expect.
 * - `missing-cluster-path`: ACME needs the `path` of `config/cluster`. The HTTP status is 500, which Terraform retries.
 * - `rate-limit-quota`: a rate limit quota refused the request before it started.
 * - `overloaded`: the node shed the request before starting it.
 * - `required-field`: a KV write that is not forced removes a field that a service requires, or adds a reserved one.
 * - `deleted-version`: the KV version of a rollback is deleted, and can be undeleted.
 * - `needs-invited-by`: the lead of another team has invited the person, so `invited_by` must name that team.
 * - `needs-auth-mount`: a person's name is ambiguous, or is a login at another mount, so `auth_mount` must select it.
 * - `clock-step`: a credential's validity depends on a clock step that the cluster has not accepted.
 * - `paused`: the request would change another system, which waits for `lockstep lease resume`.
 * - `stale`: the result of a read that the write names has changed.
 * - `exists`: the write only creates, and its object exists.
 */
export type ErrorSubcode =
  | 'missing-token'
  | 'required-field'
  | 'deleted-version'
  | 'needs-invited-by'
  | 'needs-auth-mount'
  | 'key-not-allowed'
  | 'policy'
  | 'unknown-namespace'
  | 'unknown-pki-reference'
  | 'missing-cluster-path'
  | 'rate-limit-quota'
  | 'overloaded'
  | 'clock-step'
  | 'paused'
  | 'stale'
  | 'exists';

/**
 * An error that is safe to return to the caller. The message is in lower case, names the object and the rule, and
 * contains no secret.
 *
 * `replyBody` lets a 404 carry data (a soft-deleted secret's metadata), as Vault's clients expect. `field` names the
 * invalid request field, if any.
 *
 * @example
 * throw new LockstepError('not-found', `role "${name}" does not exist`);
 */
export class LockstepError extends Error {
  readonly code: ErrorCode;
  readonly replyBody: { readonly [key: string]: unknown } | undefined;
  readonly field: string | undefined;
  readonly subcode: ErrorSubcode | undefined;
  /** Extra advice for the caller, kept separate because clients match on the message. */
  readonly hint: string | undefined;

  constructor(
    code: ErrorCode,
    message: string,
    options?: {
      cause?: unknown;
      replyBody?: { readonly [key: string]: unknown };
      field?: string;
      subcode?: ErrorSubcode | undefined;
      hint?: string | undefined;
    },
  ) {
    super(truncateText(message, messageLengthMax), options?.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'LockstepError';
    this.code = code;
    this.replyBody = options?.replyBody;
    this.field = options?.field;
    this.subcode = options?.subcode;
    this.hint = options?.hint;
  }
}

/** Reports whether the error blames the request. Retryable errors and unknown outcomes do not. */
export function isClientError(error: unknown): boolean {
  if (!(error instanceof LockstepError)) return false;
  return error.code === 'precondition-unmet' || [400, 403, 404, 405, 413, 415].includes(errorTable[error.code].http);
}

/**
 * Creates an `invalid-input` error whose message is the field's name followed by `rule`.
 *
 * @example
 * throw fieldError('ttl', 'must be at least 1');
 */
export function fieldError(field: string, rule: string, options: { readonly cause?: unknown } = {}): LockstepError {
  return new LockstepError('invalid-input', `${field} ${rule}`, { ...options, field });
}

/**
 * Runs the synchronous validation of one request field. An `invalid-input` error that names no field is rethrown with
 * `field` and the same message.
 *
 * @example
 * const policy = withFieldNameInErrors('policy', () => compilePolicy(text));
 */
export function withFieldNameInErrors<T>(field: string, validate: () => T): T {
  try {
    return validate();
  } catch (error) {
    if (!(error instanceof LockstepError) || error.code !== 'invalid-input' || error.field !== undefined) throw error;
    const { message, cause, hint, subcode } = error;
    throw new LockstepError(error.code, message, { cause, field, hint, subcode });
  }
}

/** The prefix of a failed `assert` message. The rest may contain states and numbers, but never client input. */
export const assertionPrefix = 'invariant broken: ';

/** Checks for a programming error. On failure the node stops and writes nothing more. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new Error(`${assertionPrefix}${message}`);
}

/** Returns the message of an error, or any other thrown value as text. The message of a library may quote a secret. */
export function getErrorMessage(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.message;
}

/** Returns the `code` of an error, such as `ENOENT`. A numeric one, as that of a `DOMException`, names nothing. */
export function getErrorCode(error: unknown): string | undefined {
  const code: unknown = error instanceof Error ? Reflect.get(error, 'code') : undefined;
  return typeof code === 'string' ? code : undefined;
}

/** Reports whether a file system call failed because its path does not exist. */
export function isMissingFileError(error: unknown): boolean {
  return getErrorCode(error) === 'ENOENT';
}
