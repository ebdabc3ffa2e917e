// The subcommands of `lockstep plugin` that manage the cluster's catalog. They have the options of Vault's.
import { shell, type Words, words } from '@lockstep/contract/command-line';
import { getStringArrayField, isJsonObject } from '@lockstep/contract/json';
import { Argument, type Command, Option } from 'commander';
import { command, type SessionFactory } from '../../program/command.ts';
import type { CliCommand } from '../../program/command-properties.ts';
import { createLocalError } from '../../program/failure.ts';
import { collectRepeatedOption } from '../../program/option-values.ts';
import { formatJson, formatPrintable, printResponse } from '../../program/output.ts';
import { formatUnwrappedTable } from '../../program/terminal-width.ts';

const catalogPath = 'sys/plugins/catalog';

export function addCatalogCommands(plugin: Command, connect: SessionFactory): Command {
  for (const build of [register, deregister, list, info, reload]) plugin.addCommand(build(connect));
  return plugin;
}

function createTypeArgument(usage: string): Argument {
  return new Argument(usage, 'the kind of plugin').choices(['secret', 'auth', 'database']);
}

function createEntryCommand(name: string, summary: string, example: Words): CliCommand {
  return command(name, summary, [shell`lockstep plugin ${name} ${example}`])
    .addArgument(createTypeArgument('<type>'))
    .argument('<name>')
    .option('--version <version>', 'the version of the plugin, such as v1.2.3');
}

interface EntryOptions {
  readonly version?: string;
}

interface RegisterOptions extends EntryOptions {
  readonly sha256: string;
  readonly command?: string;
  readonly args?: readonly string[];
  readonly env?: readonly string[];
}

function register(connect: SessionFactory): Command {
  return command('register', 'add a file of the plugin directory to the catalog', [
    'lockstep plugin register --sha256=… secret ldap',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('[type]', 'auth, database or secret; without it, the node starts the plugin to detect its type')
    .argument('[name]')
    .option('--version <version>', 'the version of the plugin, such as v1.2.3')
    .requiredOption('--sha256 <hex>', "the file's SHA-256, which every node checks before it starts the plugin")
    .option('--command <file>', "the file's name in the plugin directory (default: the plugin's name)")
    .option('--args <arguments>', 'comma-separated arguments of the plugin (repeatable)', collectRepeatedOption)
    .option('--env <name=value>', "a variable of the plugin's environment (repeatable)", collectRepeatedOption)
    .action(async (first: string | undefined, second: string | undefined, options: RegisterOptions, self: Command) => {
      const name = second ?? first;
      if (name === undefined) throw createLocalError("give the plugin's name");
      const path = second === undefined ? name : `${first}/${name}`;
      const { api, format, terminal } = connect(self);
      const { sha256, version, env } = options;
      const args = options.args?.flatMap((item) => item.split(','));
      const body = { sha256, version, env, args, command: options.command ?? name };
      const response = await api.call('write', `${catalogPath}/${path}`, body);
      printResponse(terminal, response, { format, done: `Success! Registered plugin: ${name}` });
    });
}

function deregister(connect: SessionFactory): Command {
  return createEntryCommand('deregister', 'remove a plugin from the catalog', words`--version=v1.2.3 secret ldap`)
    .setProperties({ isSingleRequest: true })
    .action(async (type: string, name: string, { version }: EntryOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('delete', `${catalogPath}/${type}/${name}`, version ? { version } : {});
      // A warning means that no version matched, or that a mount still needs the plugin.
      const done = response.warnings.length > 0 ? '' : `Success! Deregistered plugin (if it was registered): ${name}`;
      printResponse(terminal, response, { format, done });
    });
}

function info(connect: SessionFactory): Command {
  return createEntryCommand('info', "show a plugin's entry in the catalog", words`secret ldap`)
    .setProperties({ isSingleRequest: true })
    .option('--field <name>', 'print only this field')
    .action(async (type: string, name: string, options: EntryOptions & { readonly field?: string }, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { version, field } = options;
      const response = await api.call('read', `${catalogPath}/${type}/${name}`, version ? { version } : {});
      printResponse(terminal, response, { format, field, done: '' });
    });
}

function list(connect: SessionFactory): Command {
  return command('list', 'list the registered and built-in plugins', ['lockstep plugin list --detailed secret'])
    .setProperties({ isSingleRequest: true })
    .addArgument(createTypeArgument('[type]'))
    .option('--detailed', 'include the SHA-256 of each file')
    .action(async (type: string | undefined, { detailed }: { readonly detailed?: boolean }, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { data = {} } = await api.call('read', catalogPath);
      const entries = [data['detailed']]
        .flat()
        .filter(isJsonObject)
        .filter((entry) => type === undefined || entry['type'] === type);
      const byType = type === undefined ? data : { [type]: getStringArrayField(data, type), detailed: entries };
      if (format === 'json') return terminal.print(formatJson(byType));
      const headings = ['Name', 'Type', 'Version', ...(detailed === true ? ['SHA256'] : [])];
      const rows = entries.map((entry) => headings.map((name) => formatPrintable(entry[name.toLowerCase()] || 'n/a')));
      terminal.print(formatUnwrappedTable(headings, rows));
    });
}

interface ReloadOptions {
  readonly plugin?: string;
  readonly mounts?: readonly string[];
}

function reload(connect: SessionFactory): Command {
  return command('reload', 'restart a plugin in the whole cluster', [
    'lockstep plugin reload --plugin=ldap',
    'lockstep plugin reload --mounts=ldap/,auth/radius/',
  ])
    .setProperties({ isSingleRequest: true })
    .option('--plugin <name>', 'restart this plugin for all its mounts')
    .option('--mounts <paths>', 'restart the plugins of these mounts (repeatable)', collectRepeatedOption)
    .addOption(new Option('--scope <scope>', 'accepted as in Vault; every reload is global').choices(['global']))
    .action(async ({ plugin, ...options }: ReloadOptions, self: Command) => {
      const mounts = options.mounts?.flatMap((item) => item.split(','));
      if ((plugin === undefined) === (mounts === undefined)) throw createLocalError('give either --plugin or --mounts');
      const { api, format, terminal } = connect(self);
      const response = await api.call('write', 'sys/plugins/reload/backend', { plugin, mounts });
      printResponse(terminal, response, { format, done: `Success! Reloaded: ${plugin ?? mounts?.join(', ')}` });
    });
}
