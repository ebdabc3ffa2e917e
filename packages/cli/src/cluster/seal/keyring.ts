import type { Command } from 'commander';
import { command, type SessionFactory } from '../../program/command.ts';
import { parseKeyValues } from '../../program/key-values.ts';
import { printResponse } from '../../program/output.ts';

/** Builds the `rotate`, `key-status` and `step-down` commands. */
export function buildKeyringCommands(connect: SessionFactory): readonly Command[] {
  return [rotate(connect), keyStatus(connect), stepDown(connect)];
}

function rotate(connect: SessionFactory): Command {
  const cmd = command('rotate', 'rotate the encryption key; existing data stays readable', [
    'lockstep rotate',
    'lockstep rotate config',
    'lockstep rotate config interval=2160h',
  ])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('write', 'sys/rotate');
      printResponse(terminal, response, { format, done: 'Success! The keyring has a new key.' });
    });
  return cmd.addCommand(rotateConfig(connect));
}

function rotateConfig(connect: SessionFactory): Command {
  return command('config', 'show or change the automatic key rotation settings', [
    'lockstep rotate config',
    'lockstep rotate config interval=2160h max_operations=1000000000 enabled=true',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('[settings...]', 'name=value: enabled, interval (24h at least, or 0), max_operations')
    .action(async (settings: readonly string[], _options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response =
        settings.length === 0
          ? await api.call('read', 'sys/rotate/config')
          : await api.call('write', 'sys/rotate/config', await parseKeyValues(settings, terminal));
      printResponse(terminal, response, { format, done: 'Success! Updated the key rotation settings.' });
    });
}

function keyStatus(connect: SessionFactory): Command {
  return command('key-status', 'show the status of the active encryption key', ['lockstep key-status'])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      printResponse(terminal, await api.call('read', 'sys/key-status'), { format, done: '' });
    });
}

function stepDown(connect: SessionFactory): Command {
  return command('step-down', 'make the leader transfer leadership to another node', ['lockstep step-down'])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      printResponse(terminal, await api.call('write', 'sys/step-down'), {
        format,
        done: 'Success! The leader stepped down.',
      });
    });
}
