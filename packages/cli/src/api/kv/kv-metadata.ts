import type { Json, JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { isJsonObject } from '@lockstep/contract/json';
import { addImpactOptions, approveChange, type ImpactOptions } from '../../access/reports/approve-change.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import { formatJson, printResponse, toSortedRows, formatTable, formatPrintable } from '../../program/output.ts';
import { parseKeyValueOptions, collectRepeatedOption, parseWholeNumber } from '../../program/option-values.ts';
import { confirmLoss, type YesOption } from '../losses/confirm-loss.ts';
import { resolveKvV2Path, createKvSubcommand, type KvMountOption } from './kv-path.ts';
import { getAuthorName } from './kv-author.ts';

interface PutOptions extends KvMountOption, YesOption {
  readonly maxVersions?: number;
  readonly casRequired?: string;
  readonly deleteVersionAfter?: string;
  readonly customMetadata?: readonly string[];
  readonly removeCustomMetadata?: readonly string[];
  readonly rotationPeriod?: string;
  readonly rotateBy?: string;
}

/** Builds the `lockstep kv metadata` command, which manages a secret's versions and settings. */
export function buildKvMetadataCommand(connect: SessionFactory): Command {
  return command('metadata', "manage a secret's versions and settings", [])
    .setProperties({ isSingleRequest: true })
    .addCommand(get(connect))
    .addCommand(put(connect))
    .addCommand(patch(connect))
    .addCommand(addImpactOptions(remove(connect)));
}

function get(connect: SessionFactory): Command {
  return createKvSubcommand('get', 'show versions and settings', ['lockstep kv metadata get secret/app/db'])
    .setProperties({ isSingleRequest: true })
    .action(async (path: string, options: KvMountOption, self: Command) => {
      const session = connect(self);
      const response = await session.api.call('read', await resolveKvV2Path(session, 'metadata', path, options));
      if (session.format === 'json' || response.data === undefined) {
        session.terminal.print(formatJson(response.body));
        return;
      }
      const { versions, ...settings } = response.data;
      session.terminal.print(`====== Metadata ======\n${formatTable(toSortedRows(settings))}`);
      for (const [version, metadata] of Object.entries(isJsonObject(versions) ? versions : {}))
        if (isJsonObject(metadata))
          session.terminal.print(
            `\n====== Version ${version} ======\n${formatTable(toSortedRows(flattenAuthor(metadata)))}`,
          );
    });
}

function flattenAuthor({ created_by: author, ...version }: JsonObject): JsonObject {
  if (!isJsonObject(author)) return version;
  const entity = author['entity_id'] === undefined ? '' : ` (entity ${formatPrintable(author['entity_id'])})`;
  return { ...version, created_by: formatPrintable(getAuthorName(author)) + entity };
}

function put(connect: SessionFactory): Command {
  const base = createKvSubcommand('put', 'change settings', [
    'lockstep kv metadata put --max-versions=5 --custom-metadata=owner=ops secret/app/db',
  ]).setProperties({ isSingleRequest: true });
  return withSettings(base, connect, 'write');
}

function patch(connect: SessionFactory): Command {
  const base = createKvSubcommand('patch', 'change the settings of an existing secret, and merge its custom metadata', [
    'lockstep kv metadata patch --rotation-period=90d secret/app/db',
  ])
    .setProperties({ isSingleRequest: true })
    .option('--remove-custom-metadata <key>', 'can be repeated', collectRepeatedOption);
  return withSettings(base, connect, 'patch');
}

function withSettings(base: Command, connect: SessionFactory, operation: 'write' | 'patch'): Command {
  return base
    .option('--max-versions <number>', 'versions to keep', parseWholeNumber)
    .option('--cas-required <true|false>', 'require check-and-set on every write')
    .option('--delete-version-after <duration>', 'delete each version after this duration')
    .option('--custom-metadata <key=value>', 'can be repeated', collectRepeatedOption)
    .option('--rotation-period <duration>', 'report each value as overdue at this age; 0 removes the period')
    .option(
      '--rotate-by <date>',
      'report the current value as overdue from this date (YYYY-MM-DD); "" removes the date',
    )
    .option('-y, --yes', 'do not ask before a lower --max-versions lets the next write destroy versions')
    .action(async (path: string, options: PutOptions, self: Command) => {
      const session = connect(self);
      const target = await resolveKvV2Path(session, 'metadata', path, options);
      const fields = buildFields(options);
      await confirmLoss(session, { operation: 'write', path: target, fields }, options);
      const response = await session.api.call(operation, target, fields);
      printResponse(session.terminal, response, { format: session.format, done: `Success! Data written to: ${path}` });
    });
}

function buildFields(options: PutOptions): { [name: string]: Json } {
  const custom = {
    ...parseKeyValueOptions(options.customMetadata ?? []),
    ...Object.fromEntries((options.removeCustomMetadata ?? []).map((key) => [key, null])),
  };
  return {
    ...(options.maxVersions === undefined ? {} : { max_versions: options.maxVersions }),
    ...(options.casRequired === undefined ? {} : { cas_required: options.casRequired }),
    ...(options.deleteVersionAfter === undefined ? {} : { delete_version_after: options.deleteVersionAfter }),
    ...(Object.keys(custom).length === 0 ? {} : { custom_metadata: custom }),
    ...(options.rotationPeriod === undefined ? {} : { rotation_period: options.rotationPeriod }),
    ...(options.rotateBy === undefined ? {} : { rotate_by: options.rotateBy }),
  };
}

function remove(connect: SessionFactory): Command {
  return createKvSubcommand('delete', 'permanently delete a secret and all its versions', [
    'lockstep kv metadata delete secret/app/db',
  ])
    .setProperties({ isSingleRequest: true })
    .action(async (path: string, options: KvMountOption & ImpactOptions, self: Command) => {
      const session = connect(self);
      const target = await resolveKvV2Path(session, 'metadata', path, options);
      if (!(await approveChange(session, { operation: 'delete', path: target }, options))) return;
      const response = await session.api.call('delete', target);
      printResponse(session.terminal, response, {
        format: session.format,
        done: `Success! Data deleted (if it existed) at: ${path}`,
      });
    });
}
