import { RequestError } from '@lockstep/client/request-error';
import type { Command } from 'commander';
import { CliError, localErrorExitCode, remoteErrorExitCode } from '../../program/failure.ts';
import type { GlobalOptions } from '../../connection/settings.ts';

export interface AgentOptions extends GlobalOptions {
  readonly config: string;
  readonly wait?: string;
}

export interface EnrollOptions extends GlobalOptions {
  readonly config: string;
  readonly service?: readonly string[];
  readonly group?: string;
  readonly login?: string;
}

/** Passes an action its options and arguments, and converts its failure to an exit code. */
export function withOptions(
  action: (options: AgentOptions, args: readonly string[]) => Promise<void>,
): (this: Command) => Promise<void> {
  return async function () {
    await action(this.optsWithGlobals(), this.args).catch((error: unknown) => {
      if (error instanceof CliError || !(error instanceof Error)) throw error;
      if (!(error instanceof RequestError)) throw new CliError(localErrorExitCode, error.message);
      throw new CliError(
        remoteErrorExitCode,
        error.message,
        'Some credentials are still valid. Run the command again.',
      );
    });
  };
}
