import type { JsonObject } from '@lockstep/client/client';
import { classifyFieldChange, listChangedFields } from '@lockstep/service/field-changes';
import type { Command } from 'commander';
import type { CommandSession, SessionFactory } from '../../program/command.ts';
import { CliError, createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import { parseWholeNumber } from '../../program/option-values.ts';
import { formatJson, formatPrintable } from '../../program/output.ts';
import type { GlobalOptions } from '../../connection/settings.ts';
import { formatSuggestedCommand } from '../../program/suggested-command.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';
import { createKvSubcommand, type KvLocation, type KvMountOption, requireKvV2, resolveKvLocation } from './kv-path.ts';
import { readSecretVersion } from './kv-versions.ts';

interface DiffOptions extends KvMountOption, GlobalOptions {
  readonly from?: number;
  readonly to?: number;
  readonly showValues?: boolean;
}

/** One of the two compared values. */
interface Side {
  readonly path: string;
  readonly version: number;
  readonly fields: JsonObject;
}

/** Builds the `lockstep kv diff` command. */
export function buildKvDiffCommand(connect: SessionFactory): Command {
  return createKvSubcommand('diff', 'compare two versions of a secret, or two secrets', [
    'lockstep kv diff secret/app',
    'lockstep kv diff --from=2 --to=5 --show-values secret/app',
    'lockstep kv diff secret/shop/staging secret/shop/production',
  ])
    .argument('[other-path]', 'a second secret; without it, the newest version is compared with the one before')
    .option('--from <version>', 'the version of the first secret', parseWholeNumber)
    .option('--to <version>', 'the version to compare it with (default: the newest)', parseWholeNumber)
    .option('--show-values', 'also print the values that differ')
    .action(async (path: string, otherPath: string | undefined, _options: object, self: Command) => {
      const options: DiffOptions = self.optsWithGlobals();
      const session = connect(self);
      const first = await resolveKvLocation(session, path, options);
      const second = otherPath === undefined ? first : await resolveKvLocation(session, otherPath, options);
      if (otherPath === undefined) requireKvV2(first);
      const after = await readSide(session, second, options.to, options);
      const version = options.from ?? (otherPath === undefined ? getPrecedingVersion(after) : undefined);
      const before = await readSide(session, first, version, options);
      const format = session.format === 'json' ? formatDiffAsJson : formatDiffAsTable;
      session.terminal.print(format(before, after, options));
    });
}

function getPrecedingVersion({ path, version }: Side): number {
  if (version > 1) return version - 1;
  throw createLocalError(`${path} has no version before 1`, 'To compare it with another secret, add that path.');
}

async function readSide(
  { api }: CommandSession,
  location: KvLocation,
  version: number | undefined,
  options: GlobalOptions,
): Promise<Side> {
  if (version !== undefined) requireKvV2(location);
  const path = location.path('');
  const found = await readSecretVersion(api, location, version);
  if (found?.fields !== undefined) return { path, version: found.version, fields: found.fields };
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

function formatDiffAsJson(before: Side, after: Side, { showValues }: DiffOptions): string {
  const differences = listDifferences(before, after).map((field) => ({
    field,
    change: classifyFieldChange(before.fields, after.fields, field),
    ...(showValues === true && { from: getValue(before, field), to: getValue(after, field) }),
  }));
  const identify = ({ path, version }: Side): JsonObject => ({ path, version: version || null });
  return formatJson({ from: identify(before), to: identify(after), differences });
}

function formatDiffAsTable(before: Side, after: Side, { showValues }: DiffOptions): string {
  const isOneSecret = before.path === after.path;
  const getLabel = ({ path, version }: Side): string => (isOneSecret ? `version ${version}` : path);
  const fields = listDifferences(before, after);
  if (fields.length === 0) return `No field differs between ${getLabel(before)} and ${getLabel(after)}.\n`;

  const wording = isOneSecret
    ? { added: 'added', removed: 'removed', changed: 'changed', same: '' }
    : { added: `only in ${after.path}`, removed: `only in ${before.path}`, changed: 'differs', same: '' };
  const shown = showValues === true ? [before, after] : [];
  const rows = fields.map((field) => [
    formatPrintable(field),
    wording[classifyFieldChange(before.fields, after.fields, field)],
    // JSON's quotes and escapes reveal a difference in spaces, line ends or type.
    ...shown.map((side) => formatPrintable(JSON.stringify(getValue(side, field)) ?? '')),
  ]);
  const table = formatFittedTable(['Field', 'Change', ...shown.map(getLabel)], rows);
  const equalCount = Object.keys({ ...before.fields, ...after.fields }).length - fields.length;
  const advice = showValues === true ? '' : ' To see the values, add --show-values.';
  return `From ${getLabel(before)} to ${getLabel(after)}:\n\n${table}\nEqual fields: ${equalCount}.${advice}\n`;
}

function listDifferences(before: Side, after: Side): readonly string[] {
  return listChangedFields(before.fields, after.fields).toSorted();
}

function getValue({ fields }: Side, field: string): JsonObject[string] {
  return Object.hasOwn(fields, field) ? fields[field] : undefined;
}
