// Entry point of the CLI. `command-groups.ts` lists the commands, and names the file of each.
import { shell } from '@lockstep/contract/command-line';
import { describeOldLibraries } from '@lockstep/platform/operating-system';
import { ImportError } from '@lockstep/importer/import-error';
import { Command, CommanderError, Help, type Option } from 'commander';
import { normalizeBooleanOptions } from './boolean-options.ts';
import { connectToRootNamespace, createSessionFactory, getCommandPath } from './command.ts';
import { commandGroups, helpHeadings } from '../command-groups.ts';
import { getCommandProperties } from './command-properties.ts';
import {
  localErrorExitCode,
  CliError,
  createLocalError,
  remoteErrorExitCode,
  RequestPreviewedError,
} from './failure.ts';
import { addGlobalOptions, listGlobalOptions, requireSupportedOptions } from './global-options.ts';
import { createSafeTerminal } from './safe-terminal.ts';
import { findFormatSetting } from '../connection/settings.ts';
import { shortHelp } from './short-help.ts';
import { removeUnrelatedSuggestions } from './suggestions.ts';
import type { Terminal } from './terminal.ts';
import { withTerminalWidth } from './terminal-width.ts';
import { requireIntactText } from './text-input.ts';
import { learnNewMember } from '../connection/token-members.ts';
import { describeUnexpectedError } from './unexpected-error.ts';

/**
 * Runs one CLI command.
 *
 * @param args - The arguments after the program name.
 * @returns The exit code: 0 on success, 1 for a local error, 2 for a server error or a sealed node's status.
 */
export async function run(args: readonly string[], output: Terminal): Promise<number> {
  const terminal = createSafeTerminal(output);
  let exitCode = 0;
  try {
    // Handle `--version` here. As a global option, it would also be matched in `kv get --version 2`.
    if (/^--?version$/.test(args[0] ?? '')) return await run(['version'], terminal);
    if (args[0] === '__complete') return await printCandidates(args.slice(1), terminal);
    for (const [index, arg] of args.entries()) requireIntactText(arg, 'cmdline', `argument ${index + 1}`);
    const normalized = normalizeLongOptions(args);
    const program = await buildProgram(normalized, terminal, (code) => {
      exitCode = code;
    });
    await withTerminalWidth(terminal, () =>
      program.parseAsync(normalizeBooleanOptions(program, normalized), { from: 'user' }),
    );
    return exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : localErrorExitCode;
    if (error instanceof RequestPreviewedError) {
      terminal.print(error.message);
      return 0;
    }
    const requirement = describeOldLibraries(error);
    if (requirement !== undefined) {
      terminal.printError(`Error: ${requirement}\n`);
      return localErrorExitCode;
    }
    // A message can quote a server, a secret's field names or another team's file.
    const { replaceControlCharacters } = await import('./output.ts');
    if (!(error instanceof CliError || error instanceof ImportError)) {
      terminal.printError(replaceControlCharacters(`Error: ${describeUnexpectedError(error, terminal.environment)}\n`));
      return localErrorExitCode;
    }
    const hint = error.hint === undefined ? '' : `\n${error.hint}\n`;
    terminal.printError(replaceControlCharacters(`Error: ${hideDenialId(error.message, args)}\n${hint}`));
    if (error instanceof CliError) return error.exitCode;
    return error.origin === 'local' ? localErrorExitCode : remoteErrorExitCode;
  }
}

/** A denial ID is long, and only an administrator can use it, so it is shown on request. */
function hideDenialId(message: string, args: readonly string[]): string {
  return args.some((arg) => /^--?denial-id$/.test(arg))
    ? message
    : message.replaceAll(
        /to see why: lockstep policy explain [\w-]+/g,
        'for an ID that tells an administrator why, add --denial-id',
      );
}

/** Serves the completion scripts. The last argument is the word at the cursor. */
async function printCandidates(args: readonly string[], terminal: Terminal): Promise<number> {
  const words = normalizeLongOptions(args.slice(0, -1));
  const { formatCandidates } = await import('./completion/candidates.ts');
  const bare = addGlobalOptions(new Command('lockstep'));
  const hasCommand = findCommandName(bare, words) !== undefined;
  const program = hasCommand ? await buildProgram(words, terminal, () => undefined) : addCommandNames(bare);
  terminal.print(await formatCandidates(program, { words, current: args.at(-1) ?? '' }, terminal));
  return 0;
}

/** Adds the top-level commands with only their names and summaries, which needs none of their code. */
function addCommandNames(program: Command): Command {
  for (const section of Object.keys(helpHeadings))
    for (const { summaries } of commandGroups.filter((group) => group.section === section))
      for (const [name, summary] of Object.entries(summaries)) program.command(name).summary(summary);
  return program;
}

/** Converts Vault's single-dash long options to the double-dash form. Arguments after `--` are not options. */
function normalizeLongOptions(args: readonly string[]): readonly string[] {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  return args.map((arg, index) => (index < end && /^-[a-z][a-z-][a-z\d-]*(=|$)/.test(arg) ? `-${arg}` : arg));
}

/** Builds the program with the commands that `args` can reach. Without arguments, it has every command. */
export async function buildProgram(
  args: readonly string[],
  output: Terminal,
  exitWith: (code: number) => void,
): Promise<Command> {
  let { print } = output;
  const terminal: Terminal = { ...output, print: (text) => print(text) };
  const connect = createSessionFactory(terminal, exitWith);
  const program = addGlobalOptions(new Command('lockstep'))
    .description('A secrets cluster: secrets, certificates and short-lived credentials.')
    .hook('preAction', async (_program, cmd) => {
      requireSupportedOptions(cmd);
      if (getCommandProperties(cmd).usesContext && cmd.name() !== 'login')
        await learnNewMember(cmd.optsWithGlobals(), terminal);
      if (printsYaml(cmd, terminal)) print = (await import('./yaml-output.ts')).createYamlPrinter(output.print);
    });
  const name = findCommandName(program, args);
  const named = commandGroups.filter(({ summaries }) => name !== undefined && Object.hasOwn(summaries, name));
  const context = { terminal, connect, connectToCluster: connectToRootNamespace(connect), exitWith };
  // The help text and the suggestions for an unknown command need every command.
  const groups = named.length > 0 ? named : commandGroups;
  for (const [section, heading] of Object.entries(helpHeadings)) {
    const loading = groups.filter((group) => group.section === section).map(({ load }) => load(context));
    for (const cmd of (await Promise.all(loading)).flat()) program.addCommand(cmd.helpGroup(heading));
  }
  configureCommand(program.commandsGroup(helpHeadings.shell).helpCommand(true), terminal);
  return args.includes('--all')
    ? program.configureHelp({ subcommandTerm: (cmd) => cmd.name() }).addHelpText('after', environmentHelp)
    : program.configureHelp({ formatHelp: () => shortHelp });
}

/** A field is printed as it is in every format, even if its value is JSON. */
function printsYaml(cmd: Command, terminal: Terminal): boolean {
  const isStructured = getCommandProperties(cmd).fixedFormat === undefined && cmd.getOptionValue('field') === undefined;
  return isStructured && findFormatSetting(cmd.optsWithGlobals(), terminal) === 'yaml';
}

/** Returns the first argument that is neither a global option nor the value of one. */
function findCommandName(program: Command, args: readonly string[]): string | undefined {
  const [first, ...rest] = args;
  const option = program.options.find(({ long }) => long === first?.split('=')[0]);
  if (option === undefined) return first;
  return findCommandName(program, option.required && first === option.long ? rest.slice(1) : rest);
}

const environmentHelp = `
The token is taken from LOCKSTEP_TOKEN, VAULT_TOKEN, or what login stored for this cluster, never from an option.

Examples:
  lockstep dev --nodes 3
  lockstep status
  lockstep kv put secret/app/db user=app password=@password.txt
  lockstep pki issue web common_name=a.example.com`;

/** Makes a command and its subcommands print through `terminal` and throw instead of exiting. */
function configureCommand(cmd: Command, terminal: Terminal): void {
  const path = cmd.parent === null ? [] : getCommandPath(cmd).split(' ');
  cmd
    .exitOverride()
    .configureOutput({
      writeOut: terminal.print,
      writeErr: terminal.printError,
      outputError: (text, write) => write(removeUnrelatedSuggestions(text)),
    })
    .showHelpAfterError(`(see ${shell`lockstep ${path} --help`})`)
    .configureHelp({
      showGlobalOptions: true,
      visibleGlobalOptions: () => listGlobalOptions(cmd).filter(({ hidden }) => !hidden),
      formatHelp,
    });
  // The program's own options are the global ones, of which the last value always counts.
  if (cmd.parent !== null && !usesLastOptionValue(cmd))
    for (const option of cmd.options) if (!isRepeatable(option)) rejectSecondValue(cmd, option);
  for (const inner of cmd.commands) configureCommand(inner, terminal);
}

/** Moves the global options behind a group's commands, which they would push off the screen. */
function formatHelp(cmd: Command, helper: Help): string {
  return new Help().formatHelp.call(helper, cmd, helper).replace(/(\nGlobal Options:\n(?:.+\n)+)([^]*)/, '$2$1');
}

/** Returns true if the command, or a group that contains it, declares `usesLastOptionValue`. */
function usesLastOptionValue(cmd: Command): boolean {
  if (getCommandProperties(cmd).usesLastOptionValue) return true;
  return cmd.parent !== null && usesLastOptionValue(cmd.parent);
}

/** An option collects its values if it is variadic, or if its parser takes the previous value. */
function isRepeatable({ variadic, parseArg, argChoices }: Option): boolean {
  return variadic || (argChoices === undefined && parseArg !== undefined && parseArg.length > 1);
}

/** Makes a second, different value of an option an error. Commander would silently discard the first one. */
function rejectSecondValue(cmd: Command, option: Option): void {
  const values = new Set<unknown>();
  cmd.on(`option:${option.name()}`, (value: unknown) => {
    if (values.add(value).size > 1) throw createLocalError(`--${option.name()} can be given only once`);
  });
}
