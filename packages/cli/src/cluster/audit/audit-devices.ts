import type { Command } from 'commander';
import { isJsonObject } from '@lockstep/contract/json';
import { command, type SessionFactory } from '../../program/command.ts';
import { parseKeyValues } from '../../program/key-values.ts';
import { formatJson, printResponse, formatValue } from '../../program/output.ts';
import { formatUnwrappedTable } from '../../program/terminal-width.ts';

/** Builds the Vault-compatible `audit enable`, `audit disable` and `audit list` commands. */
export function buildAuditDeviceCommands(connect: SessionFactory): readonly Command[] {
  return [enableCommand(connect), disableCommand(connect), listCommand(connect)];
}

interface EnableOptions {
  readonly path?: string;
  readonly description?: string;
  readonly local?: boolean;
}

function enableCommand(connect: SessionFactory): Command {
  return command('enable', 'enable an audit device on every node, if their configuration allows it', [
    'lockstep audit enable file file_path=/var/log/lockstep/devices/second.log',
    'lockstep audit enable --path=siem socket address=siem.example.com:514',
  ])
    .setProperties({ isSingleRequest: true, usesLastOptionValue: true })
    .argument('<type>', 'file, http, socket, syslog')
    .argument('[key=value...]', "the device's options")
    .option('--path <name>', 'the device name (default: the type)')
    .option('--description <text>')
    .option('--local', 'accepted for compatibility with Vault')
    .action(async (type: string, pairs: readonly string[], options: EnableOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const path = (options.path ?? type).replace(/\/+$/, '');
      const response = await api.call('write', `sys/audit/${path}`, {
        type,
        options: await parseKeyValues(pairs, terminal),
        description: options.description ?? '',
        local: options.local === true,
      });
      printResponse(terminal, response, { format, done: `Success! Enabled the ${type} audit device at: ${path}/` });
    });
}

function disableCommand(connect: SessionFactory): Command {
  return command('disable', 'disable an audit device on every node', ['lockstep audit disable siem'])
    .setProperties({ isSingleRequest: true })
    .argument('<path>')
    .action(async (input: string, _options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const path = input.replace(/\/+$/, '');
      const response = await api.call('delete', `sys/audit/${path}`);
      const done = `Success! Disabled audit device (if it was enabled) at: ${path}/`;
      printResponse(terminal, response, { format, done });
    });
}

function listCommand(connect: SessionFactory): Command {
  return command('list', 'list audit devices', ['lockstep audit list'])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { data = {} } = await api.call('read', 'sys/audit');
      const rows = Object.entries(data).map(([path, device]) => {
        const { type, description, options } = isJsonObject(device) ? device : {};
        const destination = isJsonObject(options)
          ? (options['file_path'] ?? options['address'] ?? options['uri'])
          : undefined;
        return [path, formatValue(type), formatValue(destination), formatValue(description)];
      });
      terminal.print(
        format === 'json' ? formatJson(data) : formatUnwrappedTable(['Path', 'Type', 'Writes to', 'Description'], rows),
      );
    });
}
