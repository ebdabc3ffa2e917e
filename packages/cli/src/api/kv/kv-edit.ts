import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import { describeFollowers, type References, type ReferringSecret } from '@lockstep/contract/field-references';
import { describeStaleCopies, findStaleCopies } from '@lockstep/contract/stale-copies';
import {
  isReference,
  listEditFollowers,
  resolveEditableSecret,
  toEditableSecret,
} from '@lockstep/service/editable-secret';
import { formatAssignment } from '@lockstep/service/delivery/shell-syntax';
import { ExpansionError, formatEnvTemplate, parseEditedEnvFile } from '@lockstep/service/env-file/parse';
import { listChangedFields, mergeEdit } from '@lockstep/service/field-changes';
import type { Command } from 'commander';
import type { ApiClient } from '../../connection/api.ts';
import type { NodeResponse } from '../../connection/node-response.ts';
import type { CommandSession, SessionFactory } from '../../program/command.ts';
import { editText } from './editor.ts';
import { CliError, createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import { parseJsonObject } from '../../program/key-values.ts';
import { formatJson, formatPrintable, replaceControlCharacters } from '../../program/output.ts';
import type { GlobalOptions } from '../../connection/settings.ts';
import { formatSuggestedCommand } from '../../program/suggested-command.ts';
import type { Terminal } from '../../program/terminal.ts';
import { warnOfReservedFields } from './kv-input.ts';
import {
  createKvSubcommand,
  forceHelp,
  formatWriteOptions,
  type KvLocation,
  type KvMountOption,
  requireKvV2,
  resolveKvLocation,
} from './kv-path.ts';
import { type CopiesOption, createCopiesOption, resolveStaleCopies } from './kv-stale-copies.ts';
import { compareFields, describeFieldChanges, formatSecretBody, readVersionWithReferences } from './kv-versions.ts';

interface EditOptions extends KvMountOption, GlobalOptions, CopiesOption {
  readonly json?: boolean;
  readonly force?: boolean;
}

/** The text in the editor, and the version that it changes. */
interface Draft {
  readonly syntax: 'env' | 'json';
  readonly text: string;
  /** Version 0 has no fields, and stands for a secret that does not exist. `fields` has the editable form. */
  readonly base: {
    /** The client that has read this version. Its write fails if the secret has changed in any way. */
    readonly api: ApiClient;
    readonly state: 'absent' | 'deleted' | 'live';
    readonly version: number;
    readonly fields: JsonObject;
    readonly values: JsonObject;
    readonly references: References;
  };
}

const literalAdvice = 'To store a value as it is written, put it in single quotes.';

/** Builds the `lockstep kv edit` command. */
export function buildKvEditCommand(connect: SessionFactory): Command {
  return createKvSubcommand('edit', 'change or create a secret in your editor, which VISUAL or EDITOR names', [
    'lockstep kv edit secret/app',
    'EDITOR="code --wait" lockstep kv edit secret/app',
  ])
    .setProperties({ fixedFormat: 'table' })
    .option('--json', 'edit JSON (default: .env text, if that can express the secret)')
    .option('--force', forceHelp)
    .addOption(createCopiesOption())
    .action(async (path: string, _options: object, self: Command) => {
      const options: EditOptions = self.optsWithGlobals();
      const session = connect(self);
      const location = await resolveKvLocation(session, path, options);
      requireKvV2(location);
      const base = await readBase(session, location);
      if (base.state === 'deleted')
        throw new CliError(
          remoteErrorExitCode,
          `the newest version of ${location.path('')} is deleted`,
          'lockstep kv history shows the versions. Restore one with lockstep kv undelete or lockstep kv rollback.',
        );
      await editUntilSaved(session, location, createDraft(base, base.fields, options), options);
    });
}

/** After an error, offers to reopen the editor, so that the user does not lose her changes. */
async function editUntilSaved(
  session: CommandSession,
  location: KvLocation,
  first: Draft,
  options: EditOptions,
): Promise<void> {
  const { terminal } = session;
  let draft = first;
  while (true) {
    draft = { ...draft, text: await editText(terminal, `secret.${draft.syntax}`, draft.text) };
    try {
      return await save(session, location, draft, options);
    } catch (error) {
      if (!(error instanceof CliError) || terminal.prompt === undefined) throw error;
      const problem = error instanceof ConflictError ? error.summary : `${error.message}\n${error.hint ?? ''}`;
      terminal.printError(replaceControlCharacters(`Error: ${problem.trimEnd()}\n`));
      if (!/^y(es)?$/i.test(await terminal.prompt('Return to the editor with your changes? (yes/no) ')))
        throw new CliError(error.exitCode, 'your changes were discarded');
      if (error instanceof ConflictError) draft = error.merged;
    }
  }
}

async function save(session: CommandSession, location: KvLocation, draft: Draft, options: EditOptions): Promise<void> {
  const { terminal } = session;
  const path = location.path('');
  const fields = parseDraft(terminal, draft);
  const changes = describeFieldChanges(compareFields(draft.base.fields, fields));
  if (changes === '')
    return terminal.print(
      'Nothing changed. If your editor has a window of its own, give it an option such as --wait.\n',
    );
  if (Object.keys(fields).length === 0)
    throw createLocalError(
      'the file has no fields, so nothing was saved',
      `To delete the secret: ${formatSuggestedCommand('kv delete', options, [path])}`,
    );

  const secret = await decideOnCopies(terminal, draft, resolveFields(fields, draft), options);
  const { data, warnings } = await write(session, location, { draft, fields, secret, options });
  for (const warning of warnings) terminal.printError(`WARNING! ${replaceControlCharacters(warning)}\n`);
  terminal.print(`Success! Saved version ${formatPrintable(data?.['version'])} of ${path}: ${changes}\n`);
  for (const note of describeFollowers(listEditFollowers(draft.base.fields, fields)))
    terminal.printError(`Note: ${formatPrintable(note)}\n`);
  const written = listChangedFields(draft.base.fields, fields).filter((name) => Object.hasOwn(fields, name));
  warnOfReservedFields(session, {
    location,
    options,
    fields: Object.fromEntries(written.map((name) => [name, secret.fields[name]])),
  });
}

/** Asks on a terminal, because repeating the command with an option would lose the edit. */
async function decideOnCopies(
  { prompt }: Terminal,
  { base }: Draft,
  secret: ReferringSecret,
  options: CopiesOption,
): Promise<ReferringSecret> {
  const found = findStaleCopies(base.values, secret);
  if (found.length === 0 || options.copies !== undefined || prompt === undefined)
    return resolveStaleCopies(base.values, secret, options);
  const question = `${formatPrintable(describeStaleCopies(found))}. Follow this and later changes, or keep the old value? (follow/keep) `;
  const copies = (await prompt(question)).trim().toLowerCase();
  if (copies !== 'follow' && copies !== 'keep') throw createLocalError('nothing was saved');
  return resolveStaleCopies(base.values, secret, { copies });
}

interface Edit {
  readonly draft: Draft;
  /** In the editable form. */
  readonly fields: JsonObject;
  readonly secret: ReferringSecret;
  readonly options: EditOptions;
}

/** @throws {ConflictError} If the secret has changed since the draft's version was read. */
async function write(session: CommandSession, location: KvLocation, edit: Edit): Promise<NodeResponse> {
  const { draft, secret, options } = edit;
  const body = {
    ...formatSecretBody(secret, draft.base.references),
    ...formatWriteOptions({ ...options, cas: draft.base.version }),
  };
  try {
    return await draft.base.api.call('write', location.path('data'), body);
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    if (error.subcode === 'stale') throw new ConflictError(await readBase(session, location), edit);
    if (error.status !== 400) throw error;
    // Vault checks only the version number.
    const latest = await readBase(session, location);
    throw latest.version === draft.base.version ? error : new ConflictError(latest, edit);
  }
}

/** Someone else has changed the secret while the editor was open. */
class ConflictError extends CliError {
  /** The newest version, with the user's changes. */
  readonly merged: Draft;
  /** The message for a user who can continue with `merged`. */
  readonly summary: string;

  constructor(latest: Draft['base'], { draft, fields, options }: Edit) {
    const merge = mergeEdit(draft.base.fields, fields, latest.fields);
    const message = `nothing was saved, because someone has ${describeConflict(draft.base, latest)}`;
    super(
      remoteErrorExitCode,
      message,
      latest.state === 'live' ? 'Run the command again to edit that version.' : undefined,
    );
    this.merged = createDraft(latest, merge.fields, options);
    const replaced =
      merge.conflicts.length === 0 ? '' : `, except that yours replace theirs in ${merge.conflicts.join(', ')}`;
    const shown = latest.state === 'live' ? `both sets of changes${replaced}` : 'only the fields that you have changed';
    this.summary = `${message}\nThe editor will show ${shown}.`;
  }
}

function describeConflict(before: Draft['base'], latest: Draft['base']): string {
  if (latest.state !== 'live') return 'deleted the secret meanwhile';
  const changes = describeFieldChanges(compareFields(before.fields, latest.fields));
  if (latest.version > before.version)
    return `written version ${latest.version} meanwhile (${changes || 'no field changed'})`;
  return changes === '' ? 'changed its metadata meanwhile' : `replaced the secret meanwhile (${changes})`;
}

async function readBase(session: CommandSession, location: KvLocation): Promise<Draft['base']> {
  const api = session.api.forLookup().withPreconditions();
  const found = await readVersionWithReferences(api, location);
  const { version = 0, fields: values = {}, references = {} } = found ?? {};
  const stored = found?.fields === undefined ? 'deleted' : 'live';
  const state = found === undefined ? 'absent' : stored;
  return { api, state, version, fields: toEditableSecret({ fields: values, references }), values, references };
}

function createDraft(base: Draft['base'], fields: JsonObject, { json }: EditOptions): Draft {
  const lines = Object.entries(fields).map(([name, field]) => formatLine(name, field));
  if (json === true || lines.includes(undefined)) return { syntax: 'json', text: formatJson(fields), base };
  const header = `# Write NAME=value on each line. Remove a line to remove its field. Comments are not stored.
# Outside single quotes, \${NAME} refers to another field, and follows its changes.
`;
  return { syntax: 'env', text: header + lines.join(''), base };
}

/** Returns undefined for a field that `.env` text cannot express. */
function formatLine(name: string, field: unknown): string | undefined {
  const text = isReference(field) ? field.$reference : field;
  // Editors change carriage returns, and show other control characters badly.
  if (!/^[\w.-]+$/.test(name) || typeof text !== 'string' || /(?![\n\t])[\p{Cc}\p{Cs}]/u.test(text)) return undefined;
  // No program loads the draft, so it may have reserved names, and needs no form for other loaders.
  if (!isReference(field)) return formatAssignment(name, text);
  const quoted = formatEnvTemplate(text);
  return quoted === undefined ? undefined : `${name}=${quoted}\n`;
}

function resolveFields(fields: JsonObject, { base, syntax }: Draft): ReferringSecret {
  try {
    return resolveEditableSecret(fields, base.fields);
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    throw createLocalError(`nothing was saved: ${error.message}`, syntax === 'env' ? literalAdvice : undefined);
  }
}

function parseDraft({ printError }: Terminal, { syntax, text }: Draft): JsonObject {
  if (syntax === 'json') return parseJsonObject(text, 'the edited text');
  try {
    const { secret, notes } = parseEditedEnvFile(text);
    for (const note of notes) printError(`${note}\n`);
    return secret;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    const advice = error instanceof ExpansionError ? literalAdvice : 'Correct that line.';
    throw createLocalError(`nothing was saved: ${error.message}`, advice);
  }
}
