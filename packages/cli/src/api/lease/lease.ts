import type { Command } from 'commander';
import { getStringArrayField, isJsonObject } from '@lockstep/contract/json';
import type { JsonObject } from '@lockstep/client/client';
import { type ApiClient, listIfAny } from '../../connection/api.ts';
import type { NodeResponse } from '../../connection/node-response.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import { formatJson, formatPrintable, printResponse, printKeys } from '../../program/output.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';

interface RevokeOptions {
  readonly prefix?: boolean;
  readonly force?: boolean;
  readonly sync?: boolean;
}

/** A page of this many names has about a megabyte. */
const leasesPerPage = 20_000;

/** Builds the `lockstep lease` command, which inspects, renews and revokes leases. */
export function buildLeaseCommand(connect: SessionFactory): Command {
  return command('lease', 'manage leases', [
    'lockstep lease lookup database/creds/web/4pSj…',
    'lockstep lease renew --increment=1h database/creds/web/4pSj…',
    'lockstep lease revoke --prefix database/creds/web',
  ])
    .setProperties({ usesLastOptionValue: true })
    .addCommand(lookup(connect))
    .addCommand(list(connect))
    .addCommand(renew(connect))
    .addCommand(revoke(connect))
    .addCommand(stuck(connect))
    .addCommand(resume(connect));
}

function lookup(connect: SessionFactory): Command {
  return command('lookup', 'show a lease', ['lockstep lease lookup database/creds/web/4pSj…'])
    .setProperties({ isSingleRequest: true })
    .argument('<lease-id>')
    .action(async (id: string, _options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      printResponse(terminal, await api.call('write', 'sys/leases/lookup', { lease_id: id }), { format, done: '' });
    });
}

function list(connect: SessionFactory): Command {
  return command('list', 'list leases below a path', ['lockstep lease list database/creds/'])
    .setProperties({ isSingleRequest: true })
    .argument('[prefix]')
    .action(async (prefix: string | undefined, _options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const path = `sys/leases/lookup/${prefix ?? ''}`.replace(/\/+$/, '');
      printKeys(terminal, await listLeases(api, path), format);
    });
}

/** Lists in one request, or in pages if the node refuses so long a list. */
async function listLeases(api: ApiClient, path: string): Promise<NodeResponse | undefined> {
  try {
    return await listIfAny(api, path);
  } catch (error) {
    if (!(error instanceof CliError) || error.code !== 'failed-precondition') throw error;
  }
  const first = await listIfAny(api, path, { limit: leasesPerPage });
  const pages = [getStringArrayField(first?.data, 'keys')];
  while (pages.at(-1)?.length === leasesPerPage) {
    const next = await listIfAny(api, path, { after: pages.at(-1)?.at(-1), limit: leasesPerPage });
    pages.push(getStringArrayField(next?.data, 'keys'));
  }
  return first && { ...first, data: { keys: pages.flat() } };
}

function renew(connect: SessionFactory): Command {
  return command('renew', 'renew a lease', ['lockstep lease renew --increment=1h database/creds/web/4pSj…'])
    .setProperties({ isSingleRequest: true })
    .argument('<lease-id>')
    .option('--increment <duration>', 'the requested time to live')
    .action(async (id: string, options: { readonly increment?: string }, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('write', 'sys/leases/renew', {
        lease_id: id,
        ...(options.increment === undefined ? {} : { increment: options.increment }),
      });
      // A renewal returns no data, and the lease's rows are printed only with data.
      printResponse(terminal, { ...response, data: {} }, { format, done: '' });
    });
}

function revoke(connect: SessionFactory): Command {
  return command('revoke', 'revoke a lease', [
    'lockstep lease revoke database/creds/web/4pSj…',
    'lockstep lease revoke --prefix database/creds/web',
    'lockstep lease revoke --force --prefix database/creds/gone',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<lease-id>', 'the lease id, or a path with --prefix')
    .option('--prefix', 'all leases below a path')
    .option('-f, --force', 'with --prefix: delete the leases even if revocation fails')
    .option('--sync', 'wait until revocation completes')
    .action(async (id: string, options: RevokeOptions, self: Command) => {
      if (options.force === true && options.prefix !== true)
        throw createLocalError('--force requires --prefix: it deletes all leases below a path');
      const { api, format, terminal } = connect(self);
      const sync = { sync: options.sync === true };
      const kind = options.force === true ? 'force' : 'prefix';
      const response =
        options.prefix === true
          ? await api.call('write', `sys/leases/revoke-${kind}/${id}`, sync)
          : await revokeLease(api, id, sync);
      const target = options.prefix === true ? `any leases with prefix: ${id}` : `lease: ${id}`;
      printResponse(terminal, response, { format, done: `Success! Revoked ${target}` });
    });
}

/** A policy can allow the leases of one role only by their paths, as that of a team does. */
async function revokeLease(api: ApiClient, id: string, fields: JsonObject): Promise<NodeResponse> {
  try {
    return await api.call('write', 'sys/leases/revoke', { lease_id: id, ...fields });
  } catch (error) {
    if (!(error instanceof CliError) || error.status !== 403) throw error;
    return await api.call('write', `sys/leases/revoke/${id}`, fields);
  }
}

function stuck(connect: SessionFactory): Command {
  return command('stuck', 'list leases whose revocation is failing, in this namespace and below', [
    'lockstep lease stuck',
  ])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { data = {}, body, warnings } = await api.call('read', 'sys/leases', { include_child_namespaces: true });
      if (format === 'json') return terminal.print(formatJson(body));
      for (const warning of warnings) terminal.printError(`WARNING! ${warning}\n`);
      if (data['paused'] === true)
        terminal.printError(
          'WARNING! Revocations are paused after a restore or recovery: see lockstep lease resume.\n',
        );
      const leases = [data['leases']].flat().filter(isJsonObject);
      if (leases.length === 0) return terminal.print('No leases are stuck.\n');
      const rows = leases.map(({ namespace = '/', lease_id: id, attempts, first_failure: since, error }) =>
        [namespace, id, attempts, since, error].map(formatPrintable),
      );
      terminal.print(formatFittedTable(['Namespace', 'Lease', 'Attempts', 'Since', 'Error'], rows));
    });
}

function resume(connect: SessionFactory): Command {
  return command(
    'resume',
    'after a restore into a new cluster, or a recovery: allow changes to external systems, and rotate stale passwords',
    ['lockstep lease resume --dry-run', 'lockstep lease resume'],
  )
    .setProperties({ isSingleRequest: true })
    .option('--dry-run', 'only show which leases would be revoked, and which stored passwords no longer work')
    .action(async (options: { readonly dryRun?: boolean }, self: Command) => {
      const { api, format, terminal } = connect(self);
      const request = options.dryRun === true ? { dry_run: true } : {};
      printResponse(terminal, await api.call('write', 'sys/leases/resume', request), { format, done: '' });
    });
}
