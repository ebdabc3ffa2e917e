import { words } from '@lockstep/contract/command-line';
import type { Command } from 'commander';
import type { CommandSession, SessionFactory } from '../../program/command.ts';
import { CliError, createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import { parseWholeNumber } from '../../program/option-values.ts';
import { printResponse } from '../../program/output.ts';
import type { GlobalOptions } from '../../connection/settings.ts';
import { formatSuggestedCommand } from '../../program/suggested-command.ts';
import {
  createKvSubcommand,
  forceHelp,
  formatWriteOptions,
  type KvLocation,
  type KvWriteOptions,
  requireKvV2,
  resolveKvLocation,
} from './kv-path.ts';
import { formatSecretBody, readVersionWithReferences } from './kv-versions.ts';

interface RollbackOptions extends KvWriteOptions, GlobalOptions {
  readonly version?: number;
}

type VersionOptions = RollbackOptions & { readonly version: number };

/** Builds the `lockstep kv rollback` command. Unlike Vault's, it needs no read access. */
export function buildKvRollbackCommand(connect: SessionFactory): Command {
  return createKvSubcommand('rollback', 'write an earlier version again, as the newest', [
    'lockstep kv rollback secret/app/db',
    'lockstep kv rollback --version=2 secret/app/db',
  ])
    .option('--version <number>', 'the version to restore (default: the one before the newest)', parseWholeNumber)
    .option('--cas <version>', 'only if this is the newest version', parseWholeNumber)
    .option('--force', forceHelp)
    .action(async (path: string, _options: object, self: Command) => {
      const options: RollbackOptions = self.optsWithGlobals();
      const { version } = options;
      if (version === 0) throw createLocalError('--version must be at least 1');
      const session = connect(self);
      const location = await resolveKvLocation(session, path, options);
      requireKvV2(location);
      const response = await session.api
        .call('write', location.path('rollback'), { version, ...formatWriteOptions(options) })
        .catch((error: unknown) => {
          if (!(error instanceof CliError)) throw error;
          if (version === undefined) throw explainMissingVersion(error, location, options);
          // Vault lacks the route, and a policy that was written for Vault does not grant its path.
          if (![403, 404, 405].includes(error.status ?? 0)) throw error;
          if (error.code === 'not-found')
            throw createUnavailableError(
              error.message,
              location,
              { ...options, version },
              error.subcode === 'deleted-version',
            );
          return rewriteVersion(session, location, { ...options, version }, error);
        });
      // The server has checked that no other write came between.
      const written = Number(response.data?.['version']);
      if (version === undefined && written > 2)
        session.terminal.printError(`Restored version ${written - 2} as version ${written}.\n`);
      printResponse(session.terminal, response, { format: session.format, done: '' });
    });
}

/** Adds the next step to the refusal of a rollback without `--version`. */
function explainMissingVersion(error: CliError, location: KvLocation, options: RollbackOptions): CliError {
  if (![400, 404, 405].includes(error.status ?? 0)) return error;
  const history = formatSuggestedCommand('kv history', options, [location.path('')]);
  return new CliError(error.exitCode, error.message, `To choose a version for --version, run: ${history}`);
}

/** Reads a version and writes it again, as Vault's CLI does. Throws `refusal` if the client may not read it. */
async function rewriteVersion(
  { api }: CommandSession,
  location: KvLocation,
  options: VersionOptions,
  refusal: CliError,
): ReturnType<CommandSession['api']['call']> {
  const read = (version?: number) =>
    readVersionWithReferences(api, location, version).catch((error: unknown) => {
      throw error instanceof CliError && error.status === 403 ? refusal : error;
    });
  // The check-and-set fails if someone else has written a version since this read.
  const cas = options.cas ?? (await read())?.version;
  const restored = await read(options.version);
  const subject = `version ${options.version} of ${location.path('')}`;
  if (restored === undefined || cas === undefined)
    throw createUnavailableError(`${subject} does not exist, or is no longer kept`, location, options, false);
  if (restored.fields === undefined)
    throw createUnavailableError(`${subject} is deleted or destroyed`, location, options, true);
  const body = {
    ...formatSecretBody({ ...restored, fields: restored.fields }),
    ...formatWriteOptions({ ...options, cas }),
  };
  return await api.call('write', location.path('data'), body);
}

function createUnavailableError(
  message: string,
  location: KvLocation,
  options: VersionOptions,
  isDeleted: boolean,
): CliError {
  const path = location.path('');
  const undelete = formatSuggestedCommand('kv undelete', options, [words`--versions=${options.version}`, path]);
  const history = `To see the versions, run: ${formatSuggestedCommand('kv history', options, [path])}`;
  return new CliError(
    remoteErrorExitCode,
    message,
    isDeleted ? `To undelete it, run: ${undelete}\n${history}` : history,
  );
}
