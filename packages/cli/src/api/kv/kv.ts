import { toVariables, type Variable } from '@lockstep/agent/format/variables';
import type { JsonObject } from '@lockstep/client/client';
import { shell, words } from '@lockstep/contract/command-line';
import { formatEnvFile, ReservedNamesError } from '@lockstep/service/env-file/format';
import { NoCommonFormError } from '@lockstep/service/env-file/format-assignment';
import { type EnvFileReader, envFileReaders } from '@lockstep/service/env-file/readers';
import { FormatError } from '@lockstep/service/env-file/format-error';
import { type Command, Option } from 'commander';
import { LockstepError } from '@lockstep/contract/errors';
import { describeFollowers, patchReferringSecret, type ReferringSecret } from '@lockstep/contract/field-references';
import { getObjectField } from '@lockstep/contract/json';
import { getOperatingSystem } from '@lockstep/platform/operating-system';
import type { Change } from '../../access/reports/impact.ts';
import type { NodeResponse } from '../../connection/node-response.ts';
import { addImpactOptions, approveChange, type ImpactOptions } from '../../access/reports/approve-change.ts';
import { command, type SessionFactory, type CommandSession } from '../../program/command.ts';
import { createConsentCheck, formatConsentCommand } from '../../workloads/consent/consents.ts';
import { CliEmptyResultError, CliError, createLocalError } from '../../program/failure.ts';
import type { YesOption } from '../losses/confirm-loss.ts';
import { formatJson, printResponse, printField, printKeys, toSortedRows, formatTable } from '../../program/output.ts';
import { collectRepeatedOption, parseVersionList, parseWholeNumber } from '../../program/option-values.ts';
import type { GlobalOptions } from '../../connection/settings.ts';
import { formatSuggestedCommand } from '../../program/suggested-command.ts';
import { buildKvMetadataCommand } from './kv-metadata.ts';
import { buildKvRollbackCommand } from './kv-rollback.ts';
import { type CopiesOption, createCopiesOption, resolveCopiesOfPatch } from './kv-stale-copies.ts';
import { putSecret, warnOfPut } from './kv-put.ts';
import { scanSecrets } from './kv-scan.ts';
import {
  resolveKvV2Path,
  resolveKvLocation,
  createKvSubcommand,
  type KvLocation,
  type KvMountOption,
  requireKvV2,
  forceHelp,
  formatWriteOptions,
  type KvWriteOptions,
} from './kv-path.ts';
import { buildKvCopyCommand, buildKvMoveCommand } from './kv-copy.ts';
import { buildKvDiffCommand } from './kv-diff.ts';
import { buildKvEditCommand } from './kv-edit.ts';
import { buildKvHistoryCommand } from './kv-history.ts';
import {
  createLiteralOption,
  type LiteralOption,
  printExpansionNotes,
  readSecretFields,
  warnOfReservedFields,
} from './kv-input.ts';
import { formatSecretBody, getReferences, readWithReferences } from './kv-versions.ts';
import { warnOfUnrestoredVersions } from './kv-write-warnings.ts';

/** Builds the `lockstep kv` command, which reads and writes secrets in KV version 1 and 2 mounts. */
export function buildKvCommand(connectToCluster: SessionFactory): Command {
  // A secret's path is no API path, so `v1/` at its start is a mount.
  const connect: SessionFactory = (self, overrides) => {
    const session = connectToCluster(self, overrides);
    return { ...session, api: session.api.withExactPaths() };
  };
  return command('kv', 'read and write key/value secrets', [
    'lockstep kv put secret/app/db user=app password=@password.txt',
    'lockstep kv get --field=password secret/app/db',
    'lockstep kv get --mount=secret app/db',
  ])
    .setProperties({ usesLastOptionValue: true })
    .addCommand(put(connect))
    .addCommand(patch(connect))
    .addCommand(buildKvEditCommand(connect))
    .addCommand(get(connect))
    .addCommand(list(connect))
    .addCommand(buildKvHistoryCommand(connect))
    .addCommand(buildKvDiffCommand(connect))
    .addCommand(addImpactOptions(remove(connect)))
    .addCommand(versionsCommand(connect, 'undelete', 'restore deleted versions'))
    .addCommand(addImpactOptions(versionsCommand(connect, 'destroy', 'permanently remove the data of versions')))
    .addCommand(buildKvRollbackCommand(connect))
    .addCommand(addImpactOptions(buildKvMoveCommand(connect)))
    .addCommand(buildKvCopyCommand(connect))
    .addCommand(buildKvMetadataCommand(connect))
    .addCommand(enableVersioning(connect));
}

interface PutOptions extends KvWriteOptions, LiteralOption, CopiesOption {
  readonly field?: string;
}

function put(connect: SessionFactory): Command {
  return createKvSubcommand('put', 'write a new version, which replaces all fields', [
    'lockstep kv put secret/app/db user=app password=-',
    'lockstep kv put --cas=0 secret/new @value.json',
    'lockstep kv put secret/app @.env',
  ])
    .setProperties({ isSingleRequest: true })
    .argument(
      '<key=value...>',
      'the secret; key=@file, key=- (a prompt, or stdin), or @file or - with JSON or .env text, or @file.yaml',
    )
    .option('--cas <version>', 'write only if this is the current version (0: only if there is none)', parseWholeNumber)
    .option('--force', forceHelp)
    .addOption(createLiteralOption())
    .addOption(createCopiesOption())
    .option('--field <name>', 'print only this field of the result')
    .option('-y, --yes', 'in a version 1 mount: do not ask before deleting the other fields')
    .action(async (path: string, args: string[], options: PutOptions & YesOption, self: Command) => {
      const session = connect(self);
      const input = await readSecretFields(session.terminal, args, options);
      const location = await resolveKvLocation(session, path, options);
      if (options.cas !== undefined) requireKvV2(location);
      printExpansionNotes(session.terminal, input, location);
      const response = await putSecret(session, location, input, options);
      const done = location.hasVersions ? '' : `Success! Data written to: ${path}`;
      printResponse(session.terminal, response, { format: session.format, field: options.field, done });
      const written = { location, fields: input.fields, options: self.optsWithGlobals<GlobalOptions>() };
      await warnOfPut(session, written, response);
    });
}

interface PatchOptions extends PutOptions {
  readonly removeData?: readonly string[];
  readonly method?: 'patch' | 'rw';
}

function patch(connect: SessionFactory): Command {
  return createKvSubcommand('patch', 'merge into the newest version', [
    'lockstep kv patch secret/app/db password=new',
    'lockstep kv patch --remove-data=LOG_LEVEL secret/app',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('[key=value...]', 'fields to set')
    .option('--remove-data <key>', 'a field to remove; repeatable', collectRepeatedOption)
    .option('--cas <version>', 'only if this is the newest version', parseWholeNumber)
    .option('--force', forceHelp)
    .addOption(createLiteralOption())
    .addOption(createCopiesOption())
    .addOption(
      new Option('--method <name>', 'rw reads the secret and writes it back (default: patch, or rw if denied)').choices(
        ['patch', 'rw'],
      ),
    )
    .option('--field <name>', 'print only this field of the result')
    .action(async (path: string, args: string[], options: PatchOptions, self: Command) => {
      const { removeData = [] } = options;
      if (args.length + removeData.length === 0) throw createLocalError('give a key=value argument, or --remove-data');
      const session = connect(self);
      // The preview would show the stored values, and omit the read.
      if (options.method === 'rw' && session.settings.preview !== undefined)
        throw createLocalError('--method=rw sends two requests, so it cannot be previewed');
      const input = await readSecretFields(session.terminal, args, options);
      const fields = { ...input.fields, ...Object.fromEntries(removeData.map((key) => [key, null])) };
      const references = Object.fromEntries(Object.entries(input.references).filter(([name]) => fields[name] !== null));
      const location = await resolveKvLocation(session, path, options);
      requireKvV2(location);
      printExpansionNotes(session.terminal, input, location);
      const { patch: change, ...condition } = await resolveCopiesOfPatch(
        session,
        location,
        { fields, references },
        options,
      );
      const response = await patchSecret(session, location, change, { ...condition, ...self.optsWithGlobals() });
      printResponse(session.terminal, response, { format: session.format, field: options.field, done: '' });
      warnOfReservedFields(session, { location, fields, options: self.optsWithGlobals<GlobalOptions>() });
    });
}

/**
 * Most policies grant `read` and `update`, but not `patch`. Like Vault's CLI, this function then merges the fields
 * itself.
 */
async function patchSecret(
  { api }: CommandSession,
  location: KvLocation,
  change: ReferringSecret,
  options: PatchOptions & GlobalOptions,
): Promise<NodeResponse> {
  const path = location.path('data');
  const isDenial = (error: unknown): boolean => error instanceof CliError && error.status === 403;
  let denial: unknown;
  try {
    if (options.method !== 'rw')
      return await api.call('patch', path, { ...formatSecretBody(change), ...formatWriteOptions(options) });
  } catch (error) {
    if (options.method === 'patch' || !isDenial(error)) throw error;
    denial = error;
  }
  const latest = await readWithReferences(api, location).catch((error: unknown) => {
    throw isDenial(error) ? (denial ?? error) : error;
  });
  const before = getObjectField(latest, 'data');
  const cas = getObjectField(latest, 'metadata')?.['version'];
  if (before === undefined || typeof cas !== 'number') throw createDeletedVersionError(location, options, latest);
  if ((options.cas ?? cas) !== cas) throw new CliError(2, `check-and-set failed, because the newest version is ${cas}`);
  const after = patchLocally({ fields: before, references: getReferences(latest) }, change);
  const body = { ...formatSecretBody(after), ...formatWriteOptions({ ...options, cas }) };
  const response = await api.call('write', path, body);
  return { ...response, warnings: [...response.warnings, ...describeFollowers(after.followers)] };
}

/** Refuses what the server would refuse in a patch, with the same exit code. */
function patchLocally(before: ReferringSecret, change: ReferringSecret): ReturnType<typeof patchReferringSecret> {
  try {
    return patchReferringSecret(before, change);
  } catch (error) {
    throw error instanceof LockstepError ? new CliError(2, error.message) : error;
  }
}

interface ReaderOption {
  readonly reader?: EnvFileReader;
}

function get(connect: SessionFactory): Command {
  return createKvSubcommand('get', 'read a version', [
    'lockstep kv get secret/app/db',
    'lockstep kv get --version=2 --field=password secret/app/db',
    'lockstep kv get --format=env secret/app > .env',
  ])
    .setProperties({ isSingleRequest: true })
    .option('--version <number>', 'the version to read (default: the latest)', parseWholeNumber)
    .option('--field <name>', 'print only this field of the secret')
    .addOption(
      new Option(
        '--reader <program>',
        'with --format=env: the program that reads the text (default: all of them)',
      ).choices(envFileReaders),
    )
    .action(
      async (
        path: string,
        options: KvMountOption & { readonly version?: number; readonly field?: string } & ReaderOption,
        self: Command,
      ) => {
        const isEnvFormat = self.optsWithGlobals<GlobalOptions>().format === 'env';
        if (isEnvFormat && options.field !== undefined) throw createLocalError('use either --field or --format=env');
        if (!isEnvFormat && options.reader !== undefined) throw createLocalError('--reader needs --format=env');
        const session = connect(self, isEnvFormat ? { format: 'table' } : {});
        const location = await resolveKvLocation(session, path, options);
        if (options.version !== undefined) requireKvV2(location);
        const query = options.version === undefined ? {} : { version: options.version };
        const response = await session.api.call('read', location.path('data'), query).catch((error: unknown) => {
          if (!(error instanceof CliEmptyResultError) || !options.version) throw error;
          const history = formatSuggestedCommand('kv history', self.optsWithGlobals(), [location.path('')]);
          throw new CliError(error.exitCode, error.message, `To see the versions that are kept, run: ${history}`);
        });
        if (isEnvFormat) session.terminal.print(formatSecretAsEnv(session, response, location, self.optsWithGlobals()));
        else if (location.hasVersions && response.wrapInfo === undefined)
          printSecret(session, response, location, self.optsWithGlobals());
        else printResponse(session.terminal, response, { format: session.format, field: options.field, done: '' });
      },
    );
}

/** A shell or a loader may read the text, so reserved variables need the same consent as in `lockstep run`. */
function formatSecretAsEnv(
  { terminal, settings }: CommandSession,
  { data, wrapInfo }: NodeResponse,
  location: KvLocation,
  options: GlobalOptions & ReaderOption,
): string {
  if (wrapInfo !== undefined) throw createLocalError('use either --wrap-ttl or --format=env');
  const secret = location.hasVersions ? getObjectField(data ?? {}, 'data') : data;
  if (secret === undefined) throw createDeletedVersionError(location, options, data);
  const variables = convertToVariables(secret);
  const path = location.path('');
  const hasConsent = createConsentCheck(terminal.homeDirectory, settings);
  try {
    const isWindows = getOperatingSystem() === 'windows';
    return formatEnvFile(variables, {
      hasConsent: (name) => hasConsent(name, path),
      isWindows,
      reader: options.reader,
    });
  } catch (error) {
    if (error instanceof NoCommonFormError) throw createLocalError(error.describe('--reader'));
    if (!(error instanceof FormatError)) throw error;
    if (!(error instanceof ReservedNamesError)) throw createLocalError(error.message, 'Use --format=json.');
    throw createLocalError(
      `${path} ${error.message}`,
      `If you trust everyone who can write the secret, consent once: ${formatConsentCommand(options, path, error.names)}
To see the values first, run this command without --format=env.`,
    );
  }
}

function convertToVariables(secret: JsonObject): readonly Variable[] {
  try {
    return toVariables(secret);
  } catch (error) {
    throw error instanceof FormatError ? createLocalError(error.message, 'Use --format=json.') : error;
  }
}

/** @param data - The `data` of the response, which has only the version's metadata. */
function createDeletedVersionError(location: KvLocation, options: GlobalOptions, data: JsonObject = {}): CliError {
  const path = location.path('');
  const { destroyed, version } = getObjectField(data, 'metadata') ?? {};
  return destroyed === true
    ? new CliError(
        2,
        'this version was destroyed',
        `To see the other versions: ${formatSuggestedCommand('kv history', options, [path])}`,
      )
    : new CliError(
        2,
        'this version was deleted',
        `To restore it: ${formatSuggestedCommand('kv undelete', options, [words`--versions=${Number(version)}`, path])}`,
      );
}

/** Prints the metadata and the data in separate sections, as Vault does. */
function printSecret(
  { terminal, format }: CommandSession,
  response: NodeResponse,
  location: KvLocation,
  options: GlobalOptions & { readonly field?: string },
): void {
  const { field } = options;
  const secret = response.data === undefined ? undefined : getObjectField(response.data, 'data');
  const metadata = response.data === undefined ? undefined : getObjectField(response.data, 'metadata');
  if (field === undefined && format === 'json') terminal.print(formatJson(response.body));
  else if (secret === undefined) throw createDeletedVersionError(location, options, response.data);
  else if (field !== undefined) printField(terminal, secret, field);
  else terminal.print(`${formatSection('Metadata', metadata ?? {})}\n${formatSection('Data', secret)}`);
}

function formatSection(title: string, data: JsonObject): string {
  return `====== ${title} ======\n${formatTable(toSortedRows(data))}`;
}

function list(connect: SessionFactory): Command {
  return createKvSubcommand(
    'list',
    'list names below a path',
    ['lockstep kv list secret/app', 'lockstep kv list -r secret'],
    '[path]',
  )
    .setProperties({ isSingleRequest: true })
    .option('-r, --recursive', 'list recursively')
    .action(
      async (path: string | undefined, options: KvMountOption & { readonly recursive?: boolean }, self: Command) => {
        if ((path ?? options.mount) === undefined) throw createLocalError('give a path, such as secret/, or --mount');
        const session = connect(self);
        const location = await resolveKvLocation(session, path ?? '', options);
        const folder = location.path('metadata');
        const listing =
          options.recursive === true ? scanSecrets(session.api, folder) : session.api.call('list', folder);
        printKeys(session.terminal, await listing, session.format);
      },
    );
}

interface VersionOptions extends KvMountOption, ImpactOptions {
  readonly versions?: readonly number[];
}

function remove(connect: SessionFactory): Command {
  return createKvSubcommand('delete', 'mark versions as deleted (default: the latest)', [
    'lockstep kv delete secret/app/db',
    'lockstep kv delete --versions=1,2 secret/app/db',
  ])
    .setProperties({ isSingleRequest: true })
    .option('--versions <numbers>', 'separated by commas', parseVersionList)
    .action(async (path: string, options: VersionOptions, self: Command) => {
      const session = connect(self);
      const done = `Success! Data deleted (if it existed) at: ${path}`;
      const { versions } = options;
      const change: Change & { readonly operation: 'write' | 'delete' } =
        versions === undefined
          ? { operation: 'delete', path: (await resolveKvLocation(session, path, options)).path('data') }
          : { operation: 'write', path: await resolveKvV2Path(session, 'delete', path, options), fields: { versions } };
      if (!(await approveChange(session, change, options))) return;
      const response = await session.api.call(change.operation, change.path, change.fields);
      printResponse(session.terminal, response, { format: session.format, done });
    });
}

function versionsCommand(connect: SessionFactory, name: 'undelete' | 'destroy', summary: string): Command {
  return createKvSubcommand(name, summary, [shell`lockstep kv ${name} --versions=1,2 secret/app/db`])
    .setProperties({ isSingleRequest: true })
    .requiredOption('--versions <numbers>', 'separated by commas', parseVersionList)
    .action(async (path: string, options: VersionOptions, self: Command) => {
      const session = connect(self);
      const location = await resolveKvLocation(session, path, options);
      requireKvV2(location);
      const target = location.path(name);
      const change: Change = { operation: 'write', path: target, fields: { versions: options.versions } };
      if (name === 'destroy' && !(await approveChange(session, change, options))) return;
      const response = await session.api.call('write', target, change.fields);
      printResponse(session.terminal, response, { format: session.format, done: `Success! Data written to: ${path}` });
      if (name === 'undelete') await warnOfUnrestoredVersions(session, location, options.versions ?? []);
    });
}

function enableVersioning(connect: SessionFactory): Command {
  return command('enable-versioning', 'enable versioning (kv version 2); existing values become version 1', [
    'lockstep kv enable-versioning team/kv',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<mount>')
    .action(async (mount: string, _options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const at = mount.replace(/^\/+|\/+$/g, '');
      const response = await api.call('write', `sys/mounts/${at}/tune`, { options: { version: '2' } });
      printResponse(terminal, response, { format, done: `Success! Tuned the secrets engine at: ${at}/` });
    });
}
