import type { Command } from 'commander';
import { getStringArrayField, isJsonObject } from '@lockstep/contract/json';
import { command, type SessionFactory, type CommandSession } from '../../program/command.ts';
import { createLocalError } from '../../program/failure.ts';
import { formatJson, printResponse, formatValue, formatTable } from '../../program/output.ts';
import { acceptNodeCertificate, createNodeCertificateOption, type NodeCertificateOptions } from './node-certificate.ts';
import { parseWholeNumber } from '../../program/option-values.ts';
import type { Terminal } from '../../program/terminal.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';
import { createWaitOption } from '../../program/wait.ts';
import { waitForCaFile } from '../../connection/wait-for-ca-file.ts';
import { statusRows } from '../status/seal-status.ts';

/** Builds `unseal` and `seal`. */
export function buildSealCommands(connect: SessionFactory, terminal: Terminal): readonly Command[] {
  return [unseal(connect, terminal), seal(connect)];
}

interface UnsealOptions extends NodeCertificateOptions {
  readonly reset?: boolean;
}

function unseal(connect: SessionFactory, terminal: Terminal): Command {
  return command('unseal', 'submit one key share to unseal the node', [
    'lockstep unseal',
    'lockstep unseal - < share.txt',
    'lockstep unseal --reset',
  ])
    .setProperties({ isSingleRequest: true, isPinned: true })
    .argument(
      '[key]',
      'a key share in hex or base64; - reads stdin; omit it to be prompted (arguments stay in the shell history)',
    )
    .option('--reset', 'discard the shares submitted so far')
    .addOption(createWaitOption('the node accepts key shares'))
    .addOption(createNodeCertificateOption())
    .action(async (input: string | undefined, options: UnsealOptions, self: Command) => {
      const wait = await waitForCaFile(self, terminal);
      const { api, format } = acceptNodeCertificate(connect(self), options);
      const fields = options.reset === true ? { reset: true } : { key: await readKeyShare(input, terminal) };
      const response = await wait.write(() => api.call('write', 'sys/unseal', fields));
      if (format === 'json') terminal.print(formatJson(response.body));
      else terminal.print(formatTable(statusRows(isJsonObject(response.data) ? response.data : {}, {})));
    });
}

/** Reads a key share from the argument, a hidden prompt or stdin. */
export async function readKeyShare(input: string | undefined, terminal: CommandSession['terminal']): Promise<string> {
  if (input !== undefined && input !== '-') return input.trim();
  if (input === undefined && terminal.promptHidden !== undefined)
    return (await terminal.promptHidden('Unseal Key (will be hidden): ')).trim();
  const share = (await terminal.readStdin()).trim();
  if (share === '')
    throw createLocalError('no key was given', 'Type it when asked for, or send it: lockstep unseal - < share.txt');
  return share;
}

function seal(connect: SessionFactory): Command {
  const cmd = command(
    'seal',
    "seal the node, discarding its keys from memory; subcommands manage the cluster's seals",
    ['lockstep seal', 'lockstep seal list', 'lockstep seal add awskms', 'lockstep seal remove awskms'],
  )
    .setProperties({ isSingleRequest: true, isPinned: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      printResponse(terminal, await api.call('write', 'sys/seal'), { format, done: 'Success! The node is sealed.' });
    });
  return cmd.addCommand(sealList(connect)).addCommand(sealAdd(connect)).addCommand(sealRemove(connect));
}

function sealList(connect: SessionFactory): Command {
  return command('list', 'list the seals; any one of them can unseal the cluster', ['lockstep seal list'])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { data = {}, body } = await api.call('read', 'sys/seals');
      if (format === 'json') return terminal.print(formatJson(body));
      const seals = Array.isArray(data['seals']) ? data['seals'].filter(isJsonObject) : [];
      const names = ['name', 'type', 'shares', 'threshold', 'on_this_node'];
      const rows = seals.map((item) => names.map((name) => formatValue(item[name])));
      terminal.print(formatFittedTable(['Name', 'Type', 'Shares', 'Threshold', 'On this node'], rows));
    });
}

interface SealAddOptions {
  readonly keyShares: number;
  readonly keyThreshold: number;
}

function sealAdd(connect: SessionFactory): Command {
  return command('add', "add a seal from the node's configuration, or switch an existing seal to a new key", [
    'lockstep seal add awskms',
    'lockstep seal add shamir --key-shares=5 --key-threshold=3',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<name>', "the seal's name in the node's configuration; shamir for key shares")
    .option('--key-shares <number>', 'the number of key shares to generate', parseWholeNumber, 5)
    .option('--key-threshold <number>', 'the number of shares required to unseal', parseWholeNumber, 3)
    .action(async (name: string, options: SealAddOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const shares = { secret_shares: options.keyShares, secret_threshold: options.keyThreshold };
      const response = await api.call('write', `sys/seals/${name}`, name === 'shamir' ? shares : {});
      const keys = getStringArrayField(response.data, 'keys_base64').map((key, at) => `Unseal Key ${at + 1}: ${key}\n`);
      if (format !== 'json' && keys.length > 0) terminal.print(keys.join(''));
      else printResponse(terminal, response, { format, done: `Success! ${name} can now unseal the cluster.` });
    });
}

function sealRemove(connect: SessionFactory): Command {
  return command('remove', 'remove a seal from the cluster', ['lockstep seal remove awskms'])
    .setProperties({ isSingleRequest: true })
    .argument('<name>', 'the name from lockstep seal list')
    .option('--force', 'remove the seal even if it is the last one of a region')
    .action(async (name: string, { force }: { readonly force?: boolean }, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('delete', `sys/seals/${name}`, force === true ? { force } : {});
      printResponse(terminal, response, { format, done: `Success! ${name} can no longer unseal the cluster.` });
    });
}
