import type { Command } from 'commander';
import type { SessionFactory } from '../command.ts';
import { createLocalError } from '../failure.ts';
import { parseWholeNumber } from '../option-values.ts';
import { printResponse } from '../output.ts';
import { createKvSubcommand, forceHelp, formatWriteOptions, type KvWriteOptions, resolveKvV2Path } from './kv-path.ts';

/** Builds the `lockstep kv rollback` command. Unlike Vault's, it needs no read access. */
export function buildKvRollbackCommand(connect: SessionFactory): Command {
  return createKvSubcommand('rollback', 'write an earlier version again, as the newest', [
    'lockstep kv rollback -version=2 secret/app/db',
  ])
    .requiredOption('--version <number>', 'the version to restore', parseWholeNumber)
    .option('--cas <version>', 'only if this is the newest version', parseWholeNumber)
    .option('--force', forceHelp)
    .action(async (path: string, options: KvWriteOptions & { readonly version: number }, self: Command) => {
      const { version } = options;
      if (version === 0) throw createLocalError('--version must be at least 1');
      const session = connect(self);
      const target = await resolveKvV2Path(session, 'rollback', path, options);
      const response = await session.api.call('write', target, { version, ...formatWriteOptions(options) });
      printResponse(session.terminal, response, { format: session.format, done: '' });
    });
}
