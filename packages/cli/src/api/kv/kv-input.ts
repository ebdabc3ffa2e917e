// Reads the fields that a `kv` command writes, and tells the user where they may not be what she meant.
import type { JsonObject } from '@lockstep/client/client';
import { shell, words } from '@lockstep/contract/command-line';
import type { References, ReferringSecret } from '@lockstep/contract/field-references';
import { getOperatingSystem } from '@lockstep/platform/operating-system';
import { describeReserved } from '@lockstep/service/delivery/reserved-variables';
import { toVariableName } from '@lockstep/service/delivery/variables';
import { listReservedNames } from '@lockstep/service/env-file/format';
import { DopplerExportError } from '@lockstep/service/env-file/doppler-export';
import {
  describeExpansion,
  type EnvFile,
  ExpansionError,
  hasValues,
  parseEnvFile,
} from '@lockstep/service/env-file/parse';
import { envFileLengthMax } from '@lockstep/service/limits';
import { Option } from 'commander';
import type { CommandSession } from '../../program/command.ts';
import { createConsentCheck, formatConsentCommand } from '../../workloads/consent/consents.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import { parseKeyValues, trimSingleLine } from '../../program/key-values.ts';
import { requireSizeWithin } from '../../program/limits.ts';
import { formatPrintable } from '../../program/output.ts';
import type { GlobalOptions } from '../../connection/settings.ts';
import { formatSuggestedCommand } from '../../program/suggested-command.ts';
import type { Terminal } from '../../program/terminal.ts';
import { extractSecret, parseJsonSecret } from './kv-document.ts';
import type { KvLocation } from './kv-path.ts';

export interface LiteralOption {
  readonly literal?: readonly string[];
}

export function createLiteralOption(): Option {
  return new Option(
    '--literal <fields>',
    'in .env text, expand no references in these fields; separated by commas',
  ).argParser<readonly string[] | undefined>((list, before) => [...(before ?? []), ...list.split(',')]);
}

export interface SecretInput extends ReferringSecret {
  /** The `.env` files that it was read from. */
  readonly files: readonly EnvFile[];
}

/** Parses the arguments of `kv put` and `kv patch`. A bare `@FILE` or `-` supplies JSON, YAML or `.env` text. */
export async function readSecretFields(
  terminal: Terminal,
  args: readonly string[],
  { literal = [] }: LiteralOption,
): Promise<SecretInput> {
  const files: EnvFile[] = [];
  const parseFile = async (text: string, source: string): Promise<JsonObject> => {
    const isYaml = /\.ya?ml$/i.test(source) && !/^\s*\{/.test(text);
    if (isYaml) return extractSecret(terminal, (await import('./kv-yaml.ts')).parseYamlSecret(text, source), source);
    const isJson = /\.json$/i.test(source) || /^\s*[[{"]/.test(text);
    if (isJson) return extractSecret(terminal, parseJsonSecret(text, source), source);
    requireSizeWithin(text, envFileLengthMax, source);
    const file = parseEnvText({ text, source, literal });
    files.push(file);
    return Object.fromEntries(file.variables);
  };
  const fields = await parseKeyValues(args, terminal, { parseFile, keepsLineEnds: true });
  const unknown = literal.find((name) => !Object.hasOwn(fields, name));
  if (unknown !== undefined) throw createLocalError(`--literal names ${unknown}, which the input does not have`);
  for (const [, name = '', file = ''] of args.map((arg) => /^([^=]+)=@(.+)$/s.exec(arg) ?? []))
    warnOfLineEnd(terminal, name, file, fields[name]);
  return { fields, references: collectReferences(files, fields), files };
}

/** Prints where the values differ from the text of their files. A version 1 mount stores no references. */
export function printExpansionNotes({ printError }: Terminal, input: SecretInput, { hasVersions }: KvLocation): void {
  const references = hasVersions ? input.references : {};
  for (const note of input.files.flatMap((file) => describeExpansion({ ...file, references }))) printError(`${note}\n`);
}

/** Omits the reference of a field that a later argument has replaced. */
function collectReferences(files: readonly EnvFile[], fields: JsonObject): References {
  const entries = files.flatMap(({ references, variables }) =>
    Object.entries(references).filter(([name]) => fields[name] === variables.get(name)),
  );
  return Object.fromEntries(entries);
}

interface EnvText {
  readonly text: string;
  /** The file's name, or `stdin`. */
  readonly source: string;
  readonly literal: readonly string[];
}

function parseEnvText({ text, source, literal }: EnvText): EnvFile {
  try {
    const file = parseEnvFile(text, literal);
    if (!hasValues(file)) throw new SyntaxError('it has no values');
    return file;
  } catch (error) {
    if (error instanceof ExpansionError)
      throw createLocalError(
        `cannot expand the references in ${source}:\n${error.message.replaceAll(/^/gm, '  ')}`,
        `Nothing was stored. References use only the file, and never your environment.
Write the values in the file, or store them as they are written with this option: ${shell`--literal=${error.names.join(',')}`}`,
      );
    if (error instanceof DopplerExportError) throw createLocalError(`${source}: ${error.message}`);
    if (!(error instanceof SyntaxError)) throw error;
    if (startsLikeYaml(text))
      throw createLocalError(
        `${source} looks like YAML, which is read only from a file whose name ends with .yaml or .yml`,
        'Give the file such a name, or convert the text to JSON, for example with: yq -o=json',
      );
    throw createLocalError(
      `${source} is not valid JSON or .env text: ${error.message}`,
      `To store it as one field, write key=${source === 'stdin' ? '-' : `@${source}`}.`,
    );
  }
}

function startsLikeYaml(text: string): boolean {
  const first = text.split('\n').find((line) => !/^\s*(?:#|$)/.test(line)) ?? '';
  return /^(?:---|[\w.-]+:)(?:\s|$)/.test(first);
}

/** Editors end a line, and an API key with a line end fails in ways that are hard to diagnose. */
function warnOfLineEnd({ printError }: Terminal, name: string, file: string, value: unknown): void {
  if (typeof value !== 'string' || trimSingleLine(value) === value) return;
  printError(
    `Warning: ${formatPrintable(name)} keeps the line end at the end of ${file}. To store the value without it, write KEY=- and pipe the file.\n`,
  );
}

export interface WrittenSecret {
  readonly location: KvLocation;
  readonly fields: JsonObject;
  /** The command's options, which the suggested commands repeat. */
  readonly options: GlobalOptions;
}

/** Warns of the fields that `lockstep run` would refuse. A secret may have them, as it need not become variables. */
export function warnOfReservedFields(session: CommandSession, { location, fields, options }: WrittenSecret): void {
  const { terminal, settings } = session;
  const path = location.path('');
  const checkConsent = createConsentCheck(terminal.homeDirectory, settings);
  const hasConsent = (name: string): boolean => {
    try {
      return checkConsent(name, path);
    } catch (error) {
      // The write has succeeded. The suggested command will report the damaged file.
      if (error instanceof CliError) return false;
      throw error;
    }
  };
  const reserved = Object.entries(fields).flatMap(([field, json]) => {
    const variable = {
      name: toVariableName(field, undefined),
      value: typeof json === 'string' ? json : JSON.stringify(json),
    };
    const isReserved = json !== null && listReservedNames([variable], getOperatingSystem() === 'windows').length > 0;
    return isReserved && !hasConsent(variable.name) ? { field, name: variable.name } : [];
  });
  if (reserved.length === 0) return;
  const names = reserved.map(({ name }) => name);
  const removal = reserved.map(({ field }) => words`--remove-data=${field}`);
  const lines = [
    `Warning: ${path} has ${describeReserved(names)}.`,
    `If you trust everyone who can write the secret, let lockstep run use it: ${formatConsentCommand(options, path, names)}`,
    location.hasVersions
      ? `Otherwise, run: ${formatSuggestedCommand('kv patch', options, [...removal, path])}`
      : 'Otherwise, write the secret again without such fields.',
  ];
  terminal.printError(`${lines.join('\n')}\n`);
}
