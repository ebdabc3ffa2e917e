import { shell } from '@lockstep/contract/command-line';
import type { Command } from 'commander';
import { type ApiClient, createApiClient } from '../connection/api.ts';
import { CliCommand, getCommandProperties } from './command-properties.ts';
import { createLocalError } from './failure.ts';
import {
  type ClientSettings,
  type GlobalOptions,
  resolveOutputFormat,
  resolveClientSettings,
} from '../connection/settings.ts';
import type { OutputFormat } from './output.ts';
import type { Terminal } from './terminal.ts';

/** The API client and output settings available to a command's action. */
export interface CommandSession {
  readonly api: ApiClient;
  readonly settings: ClientSettings;
  readonly format: OutputFormat;
  readonly terminal: Terminal;
  /** Sets the exit code that the process uses when the command finishes. */
  readonly exitWith: (code: number) => void;
}

/** Creates a session from the running command's options, of which `overrides` replaces some. */
export type SessionFactory = (command: Command, overrides?: GlobalOptions) => CommandSession;

export function createSessionFactory(terminal: Terminal, exitWith: (code: number) => void): SessionFactory {
  return (command, overrides) => {
    const options: GlobalOptions = { ...command.optsWithGlobals(), ...overrides };
    const { isPinned } = getCommandProperties(command);
    const settings = { ...resolveClientSettings(options, terminal), isPinned };
    return {
      api: createApiClient(settings),
      settings,
      format: resolveOutputFormat(options, terminal),
      terminal,
      exitWith,
    };
  };
}

/**
 * Adapts `connect` for commands that act on a node or the whole cluster. Their requests go to the root namespace, so
 * that a namespace in the environment does not break them. The `--namespace` option is refused, because its user
 * expects a smaller effect.
 */
export function connectToRootNamespace(connect: SessionFactory): SessionFactory {
  return (cmd) => {
    const { namespace, ns }: GlobalOptions = cmd.optsWithGlobals();
    const session = connect(cmd);
    // Scripts pass the option to every command, and `status` changes nothing.
    if (session.api.namespace !== '' && (namespace ?? ns) !== undefined && cmd.name() !== 'status')
      throw createLocalError(`${cmd.name()} acts on the cluster, not on a namespace`, 'Remove --namespace.');
    return { ...session, api: session.api.inNamespace('/') };
  };
}

/** Creates a command whose help text ends with the given examples. */
export function command(name: string, summary: string, examples: readonly string[]): CliCommand {
  const cmd = new CliCommand(name).summary(summary).description(summary);
  return examples.length === 0
    ? cmd
    : cmd.addHelpText('after', `\nExamples:\n${examples.map((item) => `  ${item}`).join('\n')}`);
}

/** Returns a command's name with those of its parents, such as `kv get`. The program's path is empty. */
export function getCommandPath(cmd: Command): string {
  return cmd.parent === null ? '' : `${getCommandPath(cmd.parent)} ${cmd.name()}`.trimStart();
}

/** Adds a group's first subcommand, whose name may be omitted: `access PATH` means `access show PATH`. */
export function addDefaultCommand(group: Command, cmd: Command): Command {
  // The group declares the argument too, for the help text and for completion.
  for (const argument of cmd.registeredArguments) group.argument(`[${argument.name()}]`, argument.description);
  const note = `\nThe default command is ${cmd.name()}. For its options, see ${shell`lockstep ${group.name()} ${cmd.name()} --help`}.`;
  return group.addCommand(cmd, { isDefault: true }).addHelpText('after', note);
}

/** Returns the subcommand that {@link addDefaultCommand} added. */
export function findDefaultCommand(group: Command): Command | undefined {
  const [first] = group.commands;
  const [own, inner] = [group, first].map((cmd) => cmd?.registeredArguments[0]?.name());
  return own !== undefined && own === inner ? first : undefined;
}
