import type { Argument, Command, Option } from 'commander';
import { createApiClient } from '../../connection/api.ts';
import { findDefaultCommand, getCommandPath } from '../command.ts';
import { listContextNames } from '../../connection/context/contexts.ts';
import { CliError } from '../failure.ts';
import { listGlobalOptions } from '../global-options.ts';
import { type GlobalOptions, resolveClientSettings } from '../../connection/settings.ts';
import type { Terminal } from '../terminal.ts';
import { listApiPaths, listContainedNames, listKeys, listKvPaths, listMounts } from './remote-names.ts';

/** The default timeout of a request. The shell does not accept input while it waits for candidates. */
const timeoutDefault = '2s';
/** Tells the script to complete file names. */
const files = ':files';

/** The complete words of a command line. */
interface ParsedLine {
  readonly cmd: Command;
  readonly argumentCount: number;
  /** The option values, by attribute name. */
  readonly options: GlobalOptions & { readonly mount?: string };
  /** An option whose value is the next word. */
  readonly pending: Option | undefined;
}

/**
 * Returns the output of `lockstep __complete`, which `scripts.ts` describes. It only reads, and reports no errors.
 *
 * @param words - The complete words after the program's name, with long options in the double-dash form.
 * @param current - The word at the cursor, as it was typed.
 */
export async function formatCandidates(
  program: Command,
  { words, current }: { readonly words: readonly string[]; readonly current: string },
  terminal: Terminal,
): Promise<string> {
  const found = await findCandidates(parseLine(program, words), current, terminal).catch((error: unknown) => {
    if (error instanceof CliError) return [];
    throw error;
  });
  if (found === files || words.includes('--')) return `${files}\n`;
  return [...new Set(found)]
    .filter((line) => line.startsWith(current) && line !== files)
    .map((line) => `${line}\n`)
    .join('');
}

type Candidates = readonly string[] | typeof files;

function parseLine(program: Command, words: readonly string[]): ParsedLine {
  let line: ParsedLine = { cmd: program, argumentCount: 0, options: {}, pending: undefined };
  const withValue = (option: Option, value: string | boolean): ParsedLine => ({
    ...line,
    options: { ...line.options, [option.attributeName()]: value },
    pending: undefined,
  });
  for (const word of words) {
    const [name = '', ...value] = word.split('=');
    const option = listOptions(line.cmd).find(({ long, short }) => name === long || name === short);
    const inner = line.argumentCount === 0 ? line.cmd.commands.find((cmd) => cmd.name() === word) : undefined;
    if (line.pending !== undefined) line = withValue(line.pending, word);
    else if (option?.required === true && value.length === 0) line = { ...line, pending: option };
    else if (option !== undefined) line = withValue(option, option.required ? value.join('=') : true);
    else if (inner !== undefined) line = { ...line, cmd: inner };
    else if (!/^-./.test(word)) line = { ...line, argumentCount: line.argumentCount + 1 };
  }
  return line;
}

function listOptions(cmd: Command): readonly Option[] {
  // A group such as `kv` passes the global options on to its commands.
  const inherited = cmd.parent !== null && cmd.commands.length > 0 ? listOptions(cmd.parent) : listGlobalOptions(cmd);
  return [...(findDefaultCommand(cmd) ?? cmd).options, ...inherited];
}

async function findCandidates(line: ParsedLine, current: string, terminal: Terminal): Promise<Candidates> {
  const { cmd, argumentCount, pending } = line;
  if (pending !== undefined) return listOptionValues(pending, terminal);
  const [, prefix, name] = /^(--?([^=]+)=)/.exec(current) ?? [];
  if (prefix !== undefined) {
    const option = listOptions(cmd).find((candidate) => candidate.name() === name);
    const values = option === undefined ? [] : listOptionValues(option, terminal);
    return values === files ? files : values.map((value) => `${prefix}${value}`);
  }
  if (current.startsWith('-')) {
    const dashes = /^-[^-]/.test(current) ? '-' : '--';
    return listOptions(cmd).map((option) => `${dashes}${option.name()}\t${option.description}`);
  }
  if (cmd.commands.length > 0 && argumentCount === 0) {
    const implied = findDefaultCommand(cmd);
    const others = implied === undefined ? [] : await findCandidates({ ...line, cmd: implied }, current, terminal);
    return [...cmd.commands.map((inner) => `${inner.name()}\t${inner.summary()}`), ...(others === files ? [] : others)];
  }
  const last = cmd.registeredArguments.at(-1);
  const argument = cmd.registeredArguments[argumentCount] ?? (last?.variadic === true ? last : undefined);
  const values = argument === undefined ? [] : await listArgumentValues(line, { argument, current }, terminal);
  // Other users choose the names. One such as `--address=HOST` would become an option, and redirect the token.
  return values === files ? files : values.filter((value) => !value.startsWith('-'));
}

function listOptionValues({ long, flags, argChoices }: Option, { homeDirectory }: Terminal): Candidates {
  if (long === '--context') return listContextNames(homeDirectory);
  const placeholder = /<(.+)>/.exec(flags)?.[1] ?? '';
  if (isFileName(placeholder)) return files;
  return argChoices ?? (placeholder.includes('|') ? placeholder.split('|') : []);
}

const isFileName = (placeholder: string): boolean => /file|folder|dir/.test(placeholder);

async function listArgumentValues(
  { cmd, options, argumentCount }: ParsedLine,
  { argument, current }: { readonly argument: Argument; readonly current: string },
  terminal: Terminal,
): Promise<Candidates> {
  if (argument.argChoices !== undefined) return argument.argChoices;
  if (argument.name() === 'context') return listContextNames(terminal.homeDirectory);
  if (isFileName(argument.name())) return files;
  if (argumentCount > 0) return [];
  const path = getCommandPath(cmd);
  const environment = { VAULT_CLIENT_TIMEOUT: timeoutDefault, ...terminal.environment };
  const api = createApiClient(resolveClientSettings(options, { ...terminal, environment })).forLookup();
  if (/^(read|write|patch|list|scan|delete|path-help)$/.test(path)) return await listApiPaths(api, current);
  if (path.startsWith('kv ') || path === 'access outdated') return await listKvPaths(api, current, options.mount);
  if (argument.name() === 'principal') return await listKeys(api, 'identity/entity/name');
  if (argument.name() === 'service') return await listKeys(api, 'sys/services');
  if (argument.name() === 'containment') return await listContainedNames(api);
  if (path === 'access show')
    return (await Promise.all([listKvPaths(api, current), listKeys(api, 'identity/entity/name')])).flat();
  if (/^(policy (read|write|delete)|access tighten)$/.test(path)) return await listKeys(api, 'sys/policies/acl');
  if (/^pki (issue|sign|role \w+)$/.test(path)) return await listKeys(api, `${options.mount ?? 'pki'}/roles`);
  if (!/^(secrets|auth) (tune|move|disable)$/.test(path)) return [];
  const mounts = (await listMounts(api)).filter((mount) => mount.path.startsWith('auth/') === path.startsWith('auth'));
  return mounts.map((mount) => mount.path.replace(/^auth\//, ''));
}
