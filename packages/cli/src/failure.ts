/** Vault's exit codes: 1 for local errors (arguments, files), 2 for server or network errors. */
export const localErrorExitCode = 1;
export const remoteErrorExitCode = 2;

/** An error that ends a command with an exit code, a message and an optional hint. */
export class CliError extends Error {
  readonly exitCode: number;
  readonly hint: string | undefined;
  /** The HTTP status, if a node rejected the request. */
  readonly status: number | undefined;

  constructor(exitCode: number, message: string, hint?: string, status?: number) {
    super(message);
    this.name = 'CliError';
    this.exitCode = exitCode;
    this.hint = hint;
    this.status = status;
  }
}

/** A failed TLS handshake: the node is reachable, but its certificate or protocol was rejected. */
export class CliTlsError extends CliError {}

export function createLocalError(message: string, hint?: string): CliError {
  return new CliError(localErrorExitCode, message, hint);
}
