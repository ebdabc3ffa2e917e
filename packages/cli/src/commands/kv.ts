import type { JsonObject } from '@lockstep/client/client';
import { Command } from 'commander';
import { type Answer, objectIn } from '../api.ts';
import { command, type Connect, type Session } from '../command.ts';
import { Failure } from '../failure.ts';
import { parseKeyValues } from '../key-values.ts';
import { json, printAnswer, printField, printKeys, rowsOf, table } from '../output.ts';
import { versionList, wholeNumber } from '../option-values.ts';
import { kvMetadataCommand } from './kv-metadata.ts';
import { kvPath, kvPlace, kvSubcommand, type MountOption, requireVersions } from './kv-path.ts';

/** Builds `kv`, which reads and writes secrets in KV version 1 and 2 mounts. */
export function kvCommand(connect: Connect): Command {
  return command('kv', 'read and write key/value secrets', [
    'lockstep kv put secret/app/db user=app password=@password.txt',
    'lockstep kv get -field=password secret/app/db',
    'lockstep kv get -mount=secret app/db',
  ])
    .addCommand(put(connect))
    .addCommand(patch(connect))
    .addCommand(get(connect))
    .addCommand(list(connect))
    .addCommand(remove(connect))
    .addCommand(onVersions(connect, 'undelete', 'restore deleted versions'))
    .addCommand(onVersions(connect, 'destroy', 'permanently remove the data of versions'))
    .addCommand(kvMetadataCommand(connect))
    .addCommand(enableVersioning(connect));
}

function put(connect: Connect): Command {
  return kvSubcommand('put', 'write a new version', [
    'lockstep kv put secret/app/db user=app password=-',
    'lockstep kv put -cas=0 secret/new @value.json',
  ])
    .argument('<key=value...>', 'the secret; key=@file, key=- (stdin), @file.json')
    .option('--cas <version>', 'write only if this is the current version (0: only if there is none)', wholeNumber)
    .option('--field <name>', 'print only this field of the result')
    .action(
      async (
        path: string,
        args: string[],
        options: MountOption & { readonly cas?: number; readonly field?: string },
        self: Command,
      ) => {
        const session = connect(self);
        const data = await parseKeyValues(args, session.terminal.readStdin);
        const place = await kvPlace(session, path, options);
        if (options.cas !== undefined) requireVersions(place);
        const condition = options.cas === undefined ? {} : { options: { cas: options.cas } };
        const body = place.hasVersions ? { data, ...condition } : data;
        const answer = await session.api.call('write', place.path('data'), body);
        const done = place.hasVersions ? '' : `Success! Data written to: ${path}`;
        printAnswer(session.terminal, answer, { format: session.format, field: options.field, done });
      },
    );
}

function patch(connect: Connect): Command {
  return kvSubcommand('patch', 'merge into the newest version', ['lockstep kv patch secret/app/db password=new'])
    .argument('<key=value...>', 'fields to set')
    .option('--cas <version>', 'only if this is the newest version', wholeNumber)
    .action(async (path: string, args: string[], options: MountOption & { readonly cas?: number }, self: Command) => {
      const session = connect(self);
      const data = await parseKeyValues(args, session.terminal.readStdin);
      const body = options.cas === undefined ? { data } : { data, options: { cas: options.cas } };
      const answer = await session.api.call('patch', await kvPath(session, 'data', path, options), body);
      printAnswer(session.terminal, answer, { format: session.format, done: '' });
    });
}

function get(connect: Connect): Command {
  return kvSubcommand('get', 'read a version', [
    'lockstep kv get secret/app/db',
    'lockstep kv get -version=2 -field=password secret/app/db',
  ])
    .option('--version <number>', 'the version to read (default: the latest)', wholeNumber)
    .option('--field <name>', 'print only this field of the secret')
    .action(
      async (
        path: string,
        options: MountOption & { readonly version?: number; readonly field?: string },
        self: Command,
      ) => {
        const session = connect(self);
        const place = await kvPlace(session, path, options);
        if (options.version !== undefined) requireVersions(place);
        const query = options.version === undefined ? {} : { version: options.version };
        const answer = await session.api.call('read', place.path('data'), query);
        if (place.hasVersions) printSecret(session, answer, options.field);
        else printAnswer(session.terminal, answer, { format: session.format, field: options.field, done: '' });
      },
    );
}

/** Prints the metadata and the data in separate sections, as Vault does. */
function printSecret({ terminal, format }: Session, answer: Answer, field: string | undefined): void {
  const secret = answer.data === undefined ? undefined : objectIn(answer.data, 'data');
  const metadata = answer.data === undefined ? undefined : objectIn(answer.data, 'metadata');
  if (field !== undefined) printField(terminal, secret, field);
  else if (format === 'json') terminal.print(json(answer.body));
  else if (secret === undefined)
    throw new Failure(2, 'this version was deleted', 'Restore it with lockstep kv undelete.');
  else terminal.print(`${section('Metadata', metadata ?? {})}\n${section('Data', secret)}`);
}

function section(title: string, data: JsonObject): string {
  return `====== ${title} ======\n${table(rowsOf(data))}`;
}

function list(connect: Connect): Command {
  return kvSubcommand('list', 'list names below a path', ['lockstep kv list secret/app', 'lockstep kv list -r secret'])
    .option('-r, --recursive', 'list recursively (requires the scan capability)')
    .action(async (path: string, options: MountOption & { readonly recursive?: boolean }, self: Command) => {
      const session = connect(self);
      const place = await kvPlace(session, path, options);
      const operation = options.recursive === true ? 'scan' : 'list';
      printKeys(session.terminal, await session.api.call(operation, place.path('metadata')), session.format);
    });
}

function remove(connect: Connect): Command {
  return kvSubcommand('delete', 'mark versions as deleted (default: the latest)', [
    'lockstep kv delete secret/app/db',
    'lockstep kv delete -versions=1,2 secret/app/db',
  ])
    .option('--versions <numbers>', 'separated by commas', versionList)
    .action(async (path: string, options: MountOption & { readonly versions?: readonly number[] }, self: Command) => {
      const session = connect(self);
      const done = `Success! Data deleted (if it existed) at: ${path}`;
      const answer =
        options.versions === undefined
          ? await session.api.call('delete', (await kvPlace(session, path, options)).path('data'))
          : await session.api.call('write', await kvPath(session, 'delete', path, options), {
              versions: options.versions,
            });
      printAnswer(session.terminal, answer, { format: session.format, done });
    });
}

function onVersions(connect: Connect, name: 'undelete' | 'destroy', summary: string): Command {
  return kvSubcommand(name, summary, [`lockstep kv ${name} -versions=1,2 secret/app/db`])
    .requiredOption('--versions <numbers>', 'separated by commas', versionList)
    .action(async (path: string, options: MountOption & { readonly versions: readonly number[] }, self: Command) => {
      const session = connect(self);
      const answer = await session.api.call('write', await kvPath(session, name, path, options), {
        versions: options.versions,
      });
      printAnswer(session.terminal, answer, { format: session.format, done: `Success! Data written to: ${path}` });
    });
}

function enableVersioning(connect: Connect): Command {
  return command('enable-versioning', 'enable versioning (kv version 2); existing values become version 1', [
    'lockstep kv enable-versioning team/kv',
  ])
    .argument('<mount>')
    .action(async (mount: string, _options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const at = mount.replace(/^\/+|\/+$/g, '');
      const answer = await api.call('write', `sys/mounts/${at}/tune`, { options: { version: '2' } });
      printAnswer(terminal, answer, { format, done: `Success! Tuned the secrets engine at: ${at}/` });
    });
}
