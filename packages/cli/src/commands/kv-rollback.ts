import type { Command } from 'commander';
import { getObjectField } from '@lockstep/contract/json';
import type { SessionFactory } from '../command.ts';
import { CliError, createLocalError, remoteErrorExitCode } from '../failure.ts';
import { parseWholeNumber } from '../option-values.ts';
import { printResponse } from '../output.ts';
import { createKvSubcommand, type KvMountOption, resolveKvV2Path } from './kv-path.ts';

/** Builds the `lockstep kv rollback` command. Like Vault's, it needs no access to the secret's metadata path. */
export function buildKvRollbackCommand(connect: SessionFactory): Command {
  return createKvSubcommand('rollback', 'write an earlier version again, as the newest', [
    'lockstep kv rollback -version=2 secret/app/db',
  ])
    .requiredOption('--version <number>', 'the version to restore', parseWholeNumber)
    .action(async (path: string, options: KvMountOption & { readonly version: number }, self: Command) => {
      const { version } = options;
      if (version === 0) throw createLocalError('--version must be at least 1');
      const session = connect(self);
      const dataPath = await resolveKvV2Path(session, 'data', path, options);
      const lookup = session.api.forLookup();
      const newest = getObjectField((await lookup.call('read', dataPath)).data ?? {}, 'metadata')?.['version'];
      const hint = 'lockstep kv metadata get shows the versions, and lockstep kv undelete restores a deleted one.';
      const earlier = await lookup.call('read', dataPath, { version }).catch((error: unknown) => {
        if (!(error instanceof CliError) || error.status !== 404) throw error;
      });
      const data = getObjectField(earlier?.data ?? {}, 'data');
      if (data === undefined || newest === undefined)
        throw new CliError(remoteErrorExitCode, `version ${version} of ${path} is deleted or does not exist`, hint);
      // The check-and-set fails if someone else has written a version since the first read.
      const response = await session.api.call('write', dataPath, { data, options: { cas: newest } });
      printResponse(session.terminal, response, { format: session.format, done: '' });
    });
}
