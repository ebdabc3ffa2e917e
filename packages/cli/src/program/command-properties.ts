import { Command } from 'commander';

/** How the program treats a command. A command declares those that differ from the default, with `setProperties`. */
export interface CommandProperties {
  /**
   * True if the command consists of one request, and has no local effect before it. Only such a command accepts
   * `--output-curl-string` and `--output-policy`. For any other, the preview would describe a part of the work, or the
   * work would be done. Default: false.
   */
  readonly isSingleRequest: boolean;
  /**
   * False if the command connects to no node, or to the nodes in its own configuration. It then refuses `--context`.
   * Default: true.
   */
  readonly usesContext: boolean;
  /**
   * The format of a command whose output has only one. The command ignores the format variables, and refuses `--format`
   * unless its value is this format or `table`. Default: the user chooses the format.
   */
  readonly fixedFormat?: 'table' | 'json' | 'yaml';
  /**
   * True if the command changes or examines the node that receives it, so its requests never move to another node.
   * Default: false.
   */
  readonly isPinned: boolean;
  /**
   * True if the last value of a repeated option counts, as in the client commands of Vault's CLI. A caller can then
   * override the options of a shell alias or a wrapper script. Otherwise a second, different value is an error.
   * This is the only property that also applies to the command's subcommands. Default: false.
   */
  readonly usesLastOptionValue: boolean;
}

const defaultProperties: CommandProperties = {
  isSingleRequest: false,
  usesContext: true,
  isPinned: false,
  usesLastOptionValue: false,
};

/** A Commander command that has {@link CommandProperties}. Create one with `command` from `command.ts`. */
export class CliCommand extends Command {
  #properties = defaultProperties;

  get properties(): CommandProperties {
    return this.#properties;
  }

  /** Sets the given properties, and keeps the others. */
  setProperties(properties: Partial<CommandProperties>): this {
    this.#properties = { ...this.#properties, ...properties };
    return this;
  }
}

/** Returns a command's properties. The program itself and Commander's `help` command have the defaults. */
export function getCommandProperties(cmd: Command): CommandProperties {
  return cmd instanceof CliCommand ? cmd.properties : defaultProperties;
}
