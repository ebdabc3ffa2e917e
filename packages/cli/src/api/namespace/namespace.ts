import { shell } from '@lockstep/contract/command-line';
import type { Command } from 'commander';
import type { JsonObject } from '@lockstep/client/client';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { listNamespaces, locateNamespace, parseDescendantPath } from './namespaces.ts';
import { collectRepeatedOption, parseKeyValueOptions } from '../../program/option-values.ts';
import { formatColumn, formatJson, formatValue, printResponse } from '../../program/output.ts';
import { formatUnwrappedTable } from '../../program/terminal-width.ts';
import { buildNamespaceDeleteCommand } from './namespace-delete.ts';
import { buildNamespaceAccessCommand, buildNamespaceQuotaCommand } from './namespace-limits.ts';

interface MetadataOptions {
  readonly customMetadata?: readonly string[];
  readonly removeCustomMetadata?: readonly string[];
  readonly field?: string;
}

const pathHelp = 'relative to the current namespace, such as shop or shop/staging';

/** Builds the `lockstep namespace` command, which follows `bao namespace`. */
export function buildNamespaceCommand(connect: SessionFactory): Command {
  return command('namespace', 'manage namespaces: isolated mounts, logins, policies and tokens for each team', [
    'lockstep namespace create shop',
    'lockstep secrets enable --namespace=shop kv-v2',
    'lockstep namespace quota shop max_leases=10000',
  ])
    .setProperties({ usesLastOptionValue: true })
    .addCommand(createCommand(connect))
    .addCommand(listCommand(connect, 'list', 'list the child namespaces'))
    .addCommand(listCommand(connect, 'scan', 'list all namespaces below the current one'))
    .addCommand(lookupCommand(connect))
    .addCommand(patchCommand(connect))
    .addCommand(lockCommand(connect))
    .addCommand(unlockCommand(connect))
    .addCommand(buildNamespaceDeleteCommand(connect))
    .addCommand(buildNamespaceQuotaCommand(connect))
    .addCommand(buildNamespaceAccessCommand(connect));
}

function createCommand(connect: SessionFactory): Command {
  return command('create', 'create a namespace', ['lockstep namespace create --custom-metadata=owner=ann shop'])
    .setProperties({ isSingleRequest: true })
    .argument('<path>', pathHelp)
    .option('--custom-metadata <key=value>', 'describe the namespace; may be repeated', collectRepeatedOption)
    .option('--field <name>', 'print only this field')
    .action(async (path: string, options: MetadataOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { parent, entry } = locateNamespace(api, path);
      const response = await parent.call('write', entry, { custom_metadata: parseMetadata(options) });
      printResponse(terminal, response, { format, field: options.field, done: '' });
    });
}

function patchCommand(connect: SessionFactory): Command {
  return command('patch', "change a namespace's custom metadata", [
    'lockstep namespace patch --custom-metadata=owner=bob --remove-custom-metadata=trial shop',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<path>', pathHelp)
    .option('--custom-metadata <key=value>', 'set a key; may be repeated', collectRepeatedOption)
    .option('--remove-custom-metadata <key>', 'remove a key; may be repeated', collectRepeatedOption)
    .option('--field <name>', 'print only this field')
    .action(async (path: string, options: MetadataOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { parent, entry } = locateNamespace(api, path);
      const response = await parent.call('patch', entry, { custom_metadata: parseMetadata(options) });
      printResponse(terminal, response, { format, field: options.field, done: '' });
    });
}

/** Returns the metadata as a JSON merge patch (RFC 7396), in which null removes a key. */
function parseMetadata({ customMetadata = [], removeCustomMetadata = [] }: MetadataOptions): JsonObject {
  return {
    ...parseKeyValueOptions(customMetadata),
    ...Object.fromEntries(removeCustomMetadata.map((key) => [key, null])),
  };
}

function lookupCommand(connect: SessionFactory): Command {
  return command('lookup', 'show a namespace', ['lockstep namespace lookup shop'])
    .setProperties({ isSingleRequest: true })
    .argument('<path>', pathHelp)
    .option('--field <name>', 'print only this field')
    .action(async (path: string, { field }: MetadataOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { parent, entry } = locateNamespace(api, path);
      printResponse(terminal, await parent.call('read', entry), { format, field, done: '' });
    });
}

function listCommand(connect: SessionFactory, operation: 'list' | 'scan', summary: string): Command {
  return command(operation, summary, [shell`lockstep namespace ${operation} --detailed`])
    .setProperties({ isSingleRequest: true })
    .option('--detailed', 'also show ids, states and metadata')
    .action(async ({ detailed }: { readonly detailed?: boolean }, self: Command) => {
      const session = connect(self);
      const { format, terminal } = session;
      const namespaces = await listNamespaces(session.api, operation);
      if (detailed === true) return printDetails(session, namespaces);
      const names = [...namespaces.keys()];
      terminal.print(format === 'json' ? formatJson(names) : formatColumn('Keys', names));
    });
}

function printDetails({ format, terminal }: CommandSession, namespaces: ReadonlyMap<string, JsonObject>): void {
  if (format === 'json') return terminal.print(formatJson(Object.fromEntries(namespaces)));
  const rows = [...namespaces].map(([name, { id, locked, tainted, custom_metadata: metadata }]) => [
    name,
    formatValue(id),
    tainted === true ? 'deleting' : locked === true ? 'locked' : 'active',
    formatValue(metadata ?? {}),
  ]);
  terminal.print(formatUnwrappedTable(['Keys', 'ID', 'State', 'Custom Metadata'], rows));
}

function lockCommand(connect: SessionFactory): Command {
  return command('lock', 'refuse all requests in a namespace and its descendants; leases still expire', [
    'lockstep namespace lock shop',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('[path]', `${pathHelp}; defaults to the current namespace`)
    .option('--field <name>', 'print only this field')
    .action(async (path: string | undefined, { field }: MetadataOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('write', buildLockPath('lock', path));
      printResponse(terminal, response, { format, field, done: '' });
      if (format === 'table' && field === undefined)
        terminal.print('\nThe namespace is locked. Store the key: without it, unlocking needs sudo.\n');
    });
}

function unlockCommand(connect: SessionFactory): Command {
  return command('unlock', 'unlock a namespace', ['lockstep namespace unlock --unlock-key=- shop < key.txt'])
    .setProperties({ isSingleRequest: true })
    .argument('[path]', `${pathHelp}; defaults to the current namespace`)
    .option('--unlock-key <key>', 'the key that lock printed; - reads stdin')
    .action(async (path: string | undefined, { unlockKey }: { readonly unlockKey?: string }, self: Command) => {
      const { api, format, terminal } = connect(self);
      const key = unlockKey === '-' ? (await terminal.readStdin()).trim() : unlockKey;
      const response = await api.call('write', buildLockPath('unlock', path), { unlock_key: key });
      printResponse(terminal, response, { format, done: 'Success! Namespace unlocked.' });
    });
}

function buildLockPath(action: 'lock' | 'unlock', path: string | undefined): string {
  const base = `sys/namespaces/api-lock/${action}`;
  return path === undefined ? base : `${base}/${parseDescendantPath(path)}`;
}
