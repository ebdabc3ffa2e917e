/** Vault's exit codes: 1 for local errors (arguments, files), 2 for server or network errors. */
export const localErrorExitCode = 1;
export const remoteErrorExitCode = 2;

/** An error that ends a command with an exit code, a message and an optional hint. */
export class CliError extends Error {
  readonly exitCode: number;
  readonly hint: string | undefined;
  /** The HTTP status, if a node rejected the request. */
  readonly status: number | undefined;
  /** The request field that the node rejected, if it named one. */
  readonly field: string | undefined;
  /** The node's error code, such as `sealed`, or an empty string. */
  readonly code: string;
  /** The error's subcode, or an empty string. */
  readonly subcode: string;

  constructor(
    exitCode: number,
    message: string,
    hint?: string,
    response?: {
      readonly status: number;
      readonly field: string | undefined;
      readonly code?: string;
      readonly subcode?: string;
    },
  ) {
    super(message);
    this.name = 'CliError';
    this.exitCode = exitCode;
    this.hint = hint;
    this.status = response?.status;
    this.field = response?.field;
    this.code = response?.code ?? '';
    this.subcode = response?.subcode ?? '';
  }
}

/** A 404 response without a reason, which is how a node reports an empty list. */
export class CliEmptyResultError extends CliError {}

/** A response from another server than the node, such as a proxy's login page. */
export class CliForeignResponseError extends CliError {}

/** A failure to connect to the node. The request was not sent. */
export class CliConnectionError extends CliError {}

/** A failed TLS handshake: the node is reachable, but its certificate or protocol was rejected. */
export class CliTlsError extends CliConnectionError {}

/** Thrown in the CLI package by an import of server code. `scripts/package/bundle-cli.ts` inserts it. */
export class CliServerMissingError extends CliError {
  constructor(message: string, hint: string) {
    super(localErrorExitCode, message, hint);
  }
}

export function createLocalError(message: string, hint?: string): CliError {
  return new CliError(localErrorExitCode, message, hint);
}

/** Ends a command successfully in place of a request. The message is the request's description, for stdout. */
export class RequestPreviewedError extends Error {}

const checkExitCodes = { none: 0, found: 2, unknown: 3 } as const;
export type CheckResult = keyof typeof checkExitCodes;

/**
 * Runs a command whose exit code is its answer, such as `drift`: 0 if it found nothing, 2 if it found something, and 3
 * if it found nothing in incomplete evidence. Every error therefore exits with 1.
 */
export async function runCheck(exitWith: (code: number) => void, check: () => Promise<CheckResult>): Promise<void> {
  try {
    exitWith(checkExitCodes[await check()]);
  } catch (error) {
    throw error instanceof CliError ? createLocalError(error.message, error.hint) : error;
  }
}
