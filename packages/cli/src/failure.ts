/** Vault's exit codes: 1 for what is wrong here (arguments, files), 2 for what the server or the way to it says. */
export const exitLocal = 1;
export const exitRemote = 2;

/** Ends a command with a message, and with what to do next where that is known. */
export class Failure extends Error {
  readonly exitCode: number;
  readonly hint: string | undefined;
  /** Of the answer, where a node refused. */
  readonly status: number | undefined;

  constructor(exitCode: number, message: string, hint?: string, status?: number) {
    super(message);
    this.name = 'Failure';
    this.exitCode = exitCode;
    this.hint = hint;
    this.status = status;
  }
}

export function localFailure(message: string, hint?: string): Failure {
  return new Failure(exitLocal, message, hint);
}

/** For a node configuration that can't be read or parsed. */
export function configFailure(file: string, cause: unknown): Failure {
  const hint = `A node configuration is JSON. To get one from a cluster file: lockstep server -f ${file} --print-config`;
  const reason = cause instanceof Error ? cause.message : String(cause);
  return localFailure(`cannot read ${file}: ${reason}`, /\.ya?ml$/.test(file) ? hint : undefined);
}
