import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import type { Command } from 'commander';
import type { ApiClient } from '../../connection/api.ts';
import type { SessionFactory } from '../../program/command.ts';
import { CliError } from '../../program/failure.ts';
import { parseWholeNumber } from '../../program/option-values.ts';
import { formatJson, formatPrintable, formatValue } from '../../program/output.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';
import { createKvSubcommand, type KvLocation, type KvMountOption, requireKvV2, resolveKvLocation } from './kv-path.ts';
import { compareFields, describeFieldChanges, type FieldChanges, readSecretVersion } from './kv-versions.ts';
import { getAuthorName } from './kv-author.ts';

/** Each version needs a request, and a secret can keep 1,000. */
const limitDefault = 20;

type VersionState = 'readable' | 'deleted' | 'destroyed' | 'denied';

type HistoryEntry = {
  readonly version: number;
  readonly created_time: string;
  readonly created_by: string;
  readonly state: VersionState;
  /** The nearest earlier version that could be read, or null. */
  readonly compared_with: number | null;
  /** Null if this version or every earlier one could not be read. */
  readonly changes: FieldChanges | null;
};

/** Builds the `lockstep kv history` command, which prints no values. */
export function buildKvHistoryCommand(connect: SessionFactory): Command {
  return createKvSubcommand('history', 'list the versions, with their authors and the names of the changed fields', [
    'lockstep kv history secret/app',
  ])
    .option(
      '--limit <number>',
      `show only this many of the newest versions (default: ${limitDefault})`,
      parseWholeNumber,
    )
    .action(async (path: string, options: KvMountOption & { readonly limit?: number }, self: Command) => {
      const session = connect(self);
      const { terminal } = session;
      const location = await resolveKvLocation(session, path, options);
      requireKvV2(location);
      const { data = {} } = await session.api.forLookup().call('read', location.path('metadata'));
      const versions = getObjectField(data, 'versions') ?? {};
      const limit = options.limit ?? limitDefault;
      const entries = (await readHistory(session.api, location, versions, limit + 1)).slice(0, limit);
      if (session.format === 'json') return terminal.print(formatJson(entries));

      terminal.print(formatFittedTable(['Version', 'Created', 'Written by', 'Changes'], entries.map(formatRow)));
      const hiddenCount = Object.keys(versions).length - entries.length;
      if (hiddenCount > 0) terminal.printError(`To see the ${hiddenCount} earlier versions, raise --limit.\n`);
      const [oldest] = Object.keys(versions);
      if (Number(oldest) > 1) terminal.printError(`The versions before ${oldest} are no longer kept.\n`);
    });
}

/** Returns the newest `count` versions, newest first. */
async function readHistory(
  api: ApiClient,
  location: KvLocation,
  versions: JsonObject,
  count: number,
): Promise<readonly HistoryEntry[]> {
  const numbers = Object.keys(versions).map(Number);
  const entries: HistoryEntry[] = [];
  let previous: { readonly version: number; readonly fields: JsonObject } | undefined;
  for (const version of numbers.toSorted((a, b) => a - b).slice(-count)) {
    const metadata = getObjectField(versions, String(version)) ?? {};
    const found = metadata['destroyed'] === true ? 'destroyed' : await readFields(api, location, version);
    const base = version === 1 ? {} : previous?.fields;
    const isReadable = typeof found !== 'string';
    entries.push({
      version,
      created_time: formatValue(metadata['created_time']),
      created_by: getAuthorName(getObjectField(metadata, 'created_by')),
      state: isReadable ? 'readable' : found,
      compared_with: isReadable ? (previous?.version ?? null) : null,
      changes: isReadable && base !== undefined ? compareFields(base, found) : null,
    });
    if (isReadable) previous = { version, fields: found };
  }
  return entries.toReversed();
}

async function readFields(
  api: ApiClient,
  location: KvLocation,
  version: number,
): Promise<JsonObject | 'deleted' | 'denied'> {
  try {
    return (await readSecretVersion(api, location, version))?.fields ?? 'deleted';
  } catch (error) {
    if (error instanceof CliError && error.status === 403) return 'denied';
    throw error;
  }
}

function formatRow(entry: HistoryEntry): readonly string[] {
  const time = entry.created_time.replace(/\.\d+Z$/, 'Z');
  return [String(entry.version), formatPrintable(time), formatPrintable(entry.created_by), describeEntry(entry)];
}

function describeEntry({ version, state, changes, compared_with: base }: HistoryEntry): string {
  if (state === 'denied') return '(you may not read the fields)';
  if (state !== 'readable') return `(this version was ${state} later)`;
  if (changes === null) return '(no earlier version to compare with)';
  const since = base === null || base === version - 1 ? '' : ` (since version ${base})`;
  return (describeFieldChanges(changes) || 'none') + since;
}
