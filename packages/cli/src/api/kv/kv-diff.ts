import type { Command } from 'commander';
import type { CommandSession, SessionFactory } from '../../program/command.ts';
import { CliError, createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import { parseWholeNumber } from '../../program/option-values.ts';
import { formatJson } from '../../program/output.ts';
import type { GlobalOptions } from '../../connection/settings.ts';
import { formatSuggestedCommand } from '../../program/suggested-command.ts';
import { describeComparison, formatComparison, readSide, type Side } from './kv-comparison.ts';
import { compareFolders } from './kv-diff-folders.ts';
import { createKvSubcommand, type KvLocation, type KvMountOption, requireKvV2, resolveKvLocation } from './kv-path.ts';

interface DiffOptions extends KvMountOption, GlobalOptions {
  readonly from?: number;
  readonly to?: number;
  readonly recursive?: boolean;
  readonly showValues?: boolean;
}

/** Builds the `lockstep kv diff` command. */
export function buildKvDiffCommand(connect: SessionFactory): Command {
  return createKvSubcommand('diff', 'compare two versions of a secret, two secrets, or two folders', [
    'lockstep kv diff secret/app',
    'lockstep kv diff --from=2 --to=5 --show-values secret/app',
    'lockstep kv diff secret/shop/staging secret/shop/production',
  ])
    .argument(
      '[other-path]',
      'a second secret or folder; without it, the newest version is compared with the one before',
    )
    .option('--from <version>', 'the version of the first secret', parseWholeNumber)
    .option('--to <version>', 'the version to compare it with (default: the newest)', parseWholeNumber)
    .option('-r, --recursive', 'also compare the secrets below both paths (default: only if neither is a secret)')
    .option('--show-values', 'also print the values that differ')
    .action(async (path: string, otherPath: string | undefined, _options: object, self: Command) => {
      const options: DiffOptions = self.optsWithGlobals();
      const mayBeFolders = otherPath !== undefined && (options.from ?? options.to) === undefined;
      if (options.recursive === true && !mayBeFolders)
        throw createLocalError('--recursive needs two paths, and neither --from nor --to');
      const session = connect(self);
      const first = await resolveKvLocation(session, path, options);
      const second = otherPath === undefined ? first : await resolveKvLocation(session, otherPath, options);
      if (options.recursive === true) return await compareFolders(session, [first, second], options);
      if (otherPath === undefined) requireKvV2(first);

      const read = (location: KvLocation, version?: number) => readSide(session.api, location, { ...options, version });
      const foundAfter = await read(second, options.to);
      if (mayBeFolders && foundAfter === undefined && (await read(first)) === undefined)
        return await compareFolders(session, [first, second], options);
      const after = requireSide(foundAfter, second, options.to, options);
      const version = options.from ?? (otherPath === undefined ? getPrecedingVersion(after) : undefined);
      const before = requireSide(await read(first, version), first, version, options);
      printComparison(session, before, after, options);
    });
}

function getPrecedingVersion({ path, version }: Side): number {
  if (version > 1) return version - 1;
  throw createLocalError(`${path} has no version before 1`, 'To compare it with another secret, add that path.');
}

function requireSide(
  found: Awaited<ReturnType<typeof readSide>>,
  location: KvLocation,
  version: number | undefined,
  options: GlobalOptions,
): Side {
  const path = location.path('');
  if (found?.fields !== undefined) return { ...found, fields: found.fields };
  if (found === undefined && version === undefined)
    throw new CliError(
      remoteErrorExitCode,
      `${path} does not exist`,
      'lockstep kv list shows the secrets of a folder.',
    );
  throw new CliError(
    remoteErrorExitCode,
    `version ${found?.version ?? version} of ${path} ${found === undefined ? 'is not kept' : 'is deleted'}`,
    `Choose --from and --to among the versions in ${formatSuggestedCommand('kv history', options, [path])}`,
  );
}

function printComparison({ terminal, format }: CommandSession, before: Side, after: Side, options: DiffOptions): void {
  terminal.print(
    format === 'json'
      ? formatJson(describeComparison(before, after, options))
      : formatComparison(before, after, options),
  );
}
