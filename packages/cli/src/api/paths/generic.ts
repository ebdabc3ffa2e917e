import { getObjectField, type JsonObject } from '@lockstep/contract/json';
import type { Command } from 'commander';
import {
  addImpactOptions,
  approveChange,
  approveWrite,
  type ImpactOptions,
} from '../../access/reports/approve-change.ts';
import type { ApiClient } from '../../connection/api.ts';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { CliError } from '../../program/failure.ts';
import { isCredentialFile, parseKeyValues } from '../../program/key-values.ts';
import { formatJson, formatValue, printResponse, printKeys, replaceControlCharacters } from '../../program/output.ts';

interface FieldOption {
  readonly field?: string;
}

interface WriteOptions extends FieldOption, ImpactOptions {
  readonly force?: boolean;
}

/** Builds `read`, `write`, `patch`, `list`, `scan`, `delete` and `path-help`, which work on any API path. */
export function buildReadWriteCommands(connect: SessionFactory): readonly Command[] {
  const read = command('read', 'read any path', [
    'lockstep read pki/roles/web',
    'lockstep read --field=ttl auth/token/lookup-self',
  ])
    .setProperties({ isSingleRequest: true, usesLastOptionValue: true })
    .argument('<path>')
    .argument('[key=value...]', 'parameters')
    .option('--field <name>', 'print only this field')
    .action(async (path: string, args: string[], options: FieldOption, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('read', path, await parseKeyValues(args, terminal));
      printResponse(terminal, response, { format, field: options.field, done: '' });
    });
  const write = command('write', 'write any path', [
    'lockstep write pki/issue/web common_name=a.example ttl=1h',
    'lockstep write sys/policies/acl/ops policy=@ops.hcl',
    'lockstep write -f sys/seal',
  ])
    .setProperties({ isSingleRequest: true, usesLastOptionValue: true })
    .argument('<path>')
    .argument('[key=value...]', 'fields; key=@file, key=- (stdin), @file.json')
    .option('-f, --force', 'write without any fields')
    .option('--field <name>', 'print only this field')
    .action(async (path: string, args: string[], options: WriteOptions, self: Command) => {
      const session = connect(self);
      const { api, format, terminal } = session;
      if (args.length === 0 && options.force !== true) self.error('error: give key=value fields, or --force for none');
      const fields = await parseWrittenFields(session, path, args);
      if (!(await approveWrite(session, { operation: 'replace', path, fields }, options))) return;
      const response = await api.call('write', path, fields);
      printResponse(terminal, response, { format, field: options.field, done: `Success! Data written to: ${path}` });
    });
  return [
    read,
    addImpactOptions(write),
    addImpactOptions(patch(connect)),
    ...listCommands(connect),
    remove(connect),
    pathHelp(connect),
  ];
}

/** A credential from a file loses its line end, unless the path stores the user's own data, as `kv put` does. */
async function parseWrittenFields(
  { api, terminal }: CommandSession,
  path: string,
  args: readonly string[],
): Promise<JsonObject> {
  // A userpass login accepts both forms of a password, and the stored one may have a line end.
  const isLogin = /(?:^|\/)auth\/.+\/login\//.test(path);
  const keepsLineEnds = isLogin || (args.some(isCredentialFile) && (await storesUserData(api, path)));
  return await parseKeyValues(args, terminal, { keepsLineEnds });
}

async function storesUserData(api: ApiClient, path: string): Promise<boolean> {
  try {
    const { data } = await api.forLookup().call('read', `sys/internal/ui/mounts/${path}`);
    return ['kv', 'generic', 'cubbyhole'].includes(formatValue(data?.['type'] ?? ''));
  } catch (error) {
    // A token that may write to a mount may also look it up, so the write reports this error itself.
    if (error instanceof CliError) return false;
    throw error;
  }
}

function remove(connect: SessionFactory): Command {
  return addImpactOptions(
    command('delete', 'delete any path', ['lockstep delete pki/roles/web']).setProperties({
      isSingleRequest: true,
      usesLastOptionValue: true,
    }),
  )
    .argument('<path>')
    .argument('[key=value...]', 'parameters')
    .action(async (path: string, args: string[], options: ImpactOptions, self: Command) => {
      const session = connect(self);
      const { api, format, terminal } = session;
      const parameters = await parseKeyValues(args, terminal);
      if (!(await approveChange(session, { operation: 'delete', path }, options))) return;
      const response = await api.call('delete', path, parameters);
      printResponse(terminal, response, { format, done: `Success! Data deleted (if it existed) at: ${path}` });
    });
}

function listCommands(connect: SessionFactory): readonly Command[] {
  const listing = (operation: 'list' | 'scan', summary: string, examples: readonly string[]): Command =>
    command(operation, summary, examples)
      .setProperties({ isSingleRequest: true, usesLastOptionValue: operation === 'list' })
      .argument('<path>')
      .argument('[key=value...]', 'parameters')
      .option('--detailed', 'also print what the response says about each key')
      .action(
        async (path: string, args: string[], { detailed = false }: { readonly detailed?: boolean }, self: Command) => {
          const { api, format, terminal } = connect(self);
          const response = await api.call(operation, path, await parseKeyValues(args, terminal));
          const data = getObjectField(response.data ?? {}, 'key_info');
          if (detailed && (data !== undefined || format === 'json'))
            printResponse(terminal, { ...response, data }, { format, done: '' });
          else printKeys(terminal, response, format);
        },
      );
  return [
    listing('list', 'list the keys under a path', [
      'lockstep list pki/roles',
      'lockstep list secret/metadata/app',
      'lockstep list pki/certs/detailed name=.example.com expires_before=72h',
    ]),
    listing('scan', 'list the keys under a path recursively', [
      'lockstep scan secret/metadata/app',
      'lockstep scan secret/metadata limit=1000 after=app/db',
    ]),
  ];
}

function patch(connect: SessionFactory): Command {
  return command('patch', 'change some fields of any path', ['lockstep patch pki/roles/web ttl=1h'])
    .setProperties({ isSingleRequest: true, usesLastOptionValue: true })
    .argument('<path>')
    .argument('<key=value...>', 'fields; key=@file, key=- (stdin), @file.json')
    .option('--field <name>', 'print only this field')
    .action(async (path: string, args: string[], options: WriteOptions, self: Command) => {
      const session = connect(self);
      const { api, format, terminal } = session;
      const fields = await parseWrittenFields(session, path, args);
      if (!(await approveWrite(session, { operation: 'write', path, fields }, options))) return;
      const response = await api.call('patch', path, fields);
      printResponse(terminal, response, { format, field: options.field, done: `Success! Data written to: ${path}` });
    });
}

function pathHelp(connect: SessionFactory): Command {
  return command('path-help', "show a path's operations and fields, or a mount's paths", [
    'lockstep path-help pki',
    'lockstep path-help pki/roles/web',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<path>')
    .action(async (path: string, _options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { body } = await api.call('read', path, { help: 1 });
      // A plugin writes its own help.
      const text = replaceControlCharacters(formatValue(body?.['help']));
      terminal.print(format === 'json' ? formatJson(body) : `${text.trimEnd()}\n`);
    });
}
