import { resolve } from 'node:path';
import { parseAddress } from '@lockstep/client/addresses';
import type { Command } from 'commander';
import { command } from '../../program/command.ts';
import {
  deleteContext,
  findContext,
  listContextNames,
  readContext,
  readCurrentContextName,
  writeContext,
  writeCurrentContextName,
} from './contexts.ts';
import { createLocalError } from '../../program/failure.ts';
import { mergeHeaders, parseHeaderOptions } from '../gateway-headers.ts';
import { parseNamespacePath } from '../namespace-path.ts';
import { formatJson } from '../../program/output.ts';
import { type GlobalOptions, resolveOutputFormat } from '../settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { defaultPort, isSameAddress, splitAddresses } from '../token-source.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';

/** Builds the `lockstep context` command, which saves the settings of clusters under names. */
export function buildContextCommand(terminal: Terminal): Command {
  return command('context', 'save the settings of several clusters, each with its own login', [
    'lockstep context set prod --address=https://lockstep.example.com:8200 --ca-cert=ca.pem',
    'lockstep context use prod',
    'lockstep kv get --context=staging secret/app',
  ])
    .setProperties({ usesContext: false })
    .addCommand(set(terminal))
    .addCommand(use(terminal))
    .addCommand(list(terminal))
    .addCommand(remove(terminal));
}

function set({ homeDirectory: home, print, printError }: Terminal): Command {
  return command(
    'set',
    'save --address, --namespace, --header and the TLS files as a context; an empty value removes one',
    [
      'lockstep context set prod --address=https://lockstep.example.com:8200 --ca-cert=ca.pem',
      'lockstep context set prod --namespace=shop',
      'lockstep context set prod --header=CF-Access-Token=@proxy-token.txt',
    ],
  )
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .argument('<context>')
    .option('--tls-server-name <name>', "the name in the node's certificate, if it is not that of the address")
    .action((name: string, _options: object, self: Command) => {
      const options: GlobalOptions & { readonly tlsServerName?: string } = self.optsWithGlobals();
      if (options.tlsSkipVerify === true || options.wrapTtl !== undefined)
        throw createLocalError('a context cannot have --tls-skip-verify or --wrap-ttl');
      const before = findContext(home, name);
      const address = requireAddress(options.address ?? before?.address);
      const isMoved = before !== undefined && !isSameAddress(before.address, address);
      const updateFile = (key: 'caCert' | 'clientCert' | 'clientKey'): string | undefined =>
        options[key] === '' ? undefined : options[key] === undefined ? before?.[key] : resolve(options[key]);
      const isFirst = listContextNames(home).length === 0;
      writeContext(home, {
        ...before,
        name,
        address,
        upDirectory: isMoved ? undefined : before?.upDirectory,
        caCert: updateFile('caCert'),
        clientCert: updateFile('clientCert'),
        clientKey: updateFile('clientKey'),
        tlsServerName: (options.tlsServerName ?? before?.tlsServerName) || undefined,
        namespace: parseNamespacePath(options.ns ?? options.namespace ?? before?.namespace) || undefined,
        token: isMoved ? undefined : before?.token,
        tokenHash: isMoved ? undefined : before?.tokenHash,
        headers: mergeHeaders(isMoved ? undefined : before?.headers, parseHeaderOptions(options.header)),
      });
      if (isFirst) writeCurrentContextName(home, name);
      print(`Success! Saved ${isFirst ? 'and selected ' : ''}the context: ${name}\n`);
      if (isMoved && before.token !== undefined)
        printError(`WARNING! The token for ${before.address} was deleted, but not revoked. Log in again.\n`);
      if (isMoved && before.headers !== undefined && options.header === undefined)
        printError(`WARNING! The headers for ${before.address} were deleted. Set them again with --header.\n`);
    });
}

function requireAddress(address: string | undefined): string {
  if (address === undefined) throw createLocalError('a new context needs --address');
  try {
    return splitAddresses(address)
      .map((one) => parseAddress(one, defaultPort).text)
      .join(',');
  } catch (error) {
    throw error instanceof TypeError ? createLocalError(error.message) : error;
  }
}

function use({ homeDirectory: home, environment, print, printError }: Terminal): Command {
  return command('use', 'choose the context of later commands', [
    'lockstep context use prod',
    'lockstep context use --none',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .argument('[context]')
    .option('--none', 'use no context')
    .action((name: string | undefined, { none = false }: { readonly none?: boolean }) => {
      if (none === (name !== undefined)) throw createLocalError("give either a context's name or --none");
      const address = name === undefined ? undefined : readContext(home, name).address;
      writeCurrentContextName(home, name);
      print(name === undefined ? 'Success! No context is used.\n' : `Success! Using the context ${name}: ${address}\n`);
      const variable = ['LOCKSTEP_CONTEXT', 'LOCKSTEP_ADDR', 'VAULT_ADDR'].find((item) => Boolean(environment[item]));
      if (variable !== undefined && name !== undefined)
        printError(`WARNING! ${variable} is set: later commands use it instead of this context.\n`);
    });
}

function list(terminal: Terminal): Command {
  const { homeDirectory: home } = terminal;
  return command('list', 'list the contexts; * marks the one chosen with context use', [])
    .setProperties({ usesContext: false })
    .action((_options: object, self: Command) => {
      const contexts = listContextNames(home).map((name) => {
        const { address, namespace = '', token, tokenHash } = readContext(home, name);
        const current = name === readCurrentContextName(home);
        return { name, address, namespace, current, has_token: (token ?? tokenHash) !== undefined };
      });
      if (resolveOutputFormat(self.optsWithGlobals(), terminal) === 'json') return terminal.print(formatJson(contexts));
      if (contexts.length === 0)
        return terminal.print('There are no contexts. Create one with lockstep context set.\n');
      const rows = contexts.map(({ name, address, namespace, current, has_token: hasToken }) => [
        current ? '*' : '',
        name,
        address,
        namespace,
        hasToken ? 'yes' : 'no',
      ]);
      terminal.print(formatFittedTable(['', 'Name', 'Address', 'Namespace', 'Token'], rows));
    });
}

function remove({ homeDirectory: home, print }: Terminal): Command {
  return command('delete', 'delete a context and its stored token; run logout first to revoke the token', [
    'lockstep context delete staging',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .argument('<context>')
    .action((name: string) => {
      deleteContext(home, name);
      print(`Success! Deleted the context (if it existed): ${name}\n`);
    });
}
