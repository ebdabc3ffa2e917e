import type { JsonObject, Operation } from '@lockstep/client/client';
import type { Command } from 'commander';
import { listIfAny } from '../../connection/api.ts';
import { addImpactOptions, approveChange, type ImpactOptions } from '../../access/reports/approve-change.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import type { CliCommand } from '../../program/command-properties.ts';
import { getKeySource } from '../../config/cluster-file/kinds/certificate-authorities.ts';
import { parseKeyValues } from '../../program/key-values.ts';
import { printResponse, printKeys } from '../../program/output.ts';
import { buildPkiRotationCommand } from './ca-rotation.ts';
import { buildMisdatedCommand } from './pki-misdated.ts';

interface PkiOptions {
  readonly mount: string;
  readonly field?: string;
}

/** Builds the `lockstep pki` command, which manages certificates. Extra `key=value` arguments are passed to the API. */
export function buildPkiCommand(connect: SessionFactory): Command {
  return command('pki', 'issue and manage certificates', [
    'lockstep secrets enable --max-lease-ttl=87600h pki',
    'lockstep pki generate-root "Example CA" key_type=ec ttl=87600h',
    'lockstep pki role put web allowed_domains=example.com allow_subdomains=true key_type=ec',
    'lockstep pki issue web common_name=a.example.com ttl=24h',
  ])
    .addCommand(generateRoot(connect))
    .addCommand(role(connect))
    .addCommand(issue(connect))
    .addCommand(sign(connect))
    .addCommand(
      resourceCommand(connect, {
        name: 'get',
        summary: 'show a certificate',
        argument: 'serial',
        operation: 'read',
        path: (serial) => `cert/${serial}`,
      }),
    )
    .addCommand(listCommand(connect, { name: 'list', summary: 'list serial numbers', path: 'certs' }))
    .addCommand(revoke(connect))
    .addCommand(buildMisdatedCommand(connect))
    .addCommand(pemCommand(connect, { name: 'crl', summary: 'print the revocation list (PEM)', path: 'crl/pem' }))
    .addCommand(pemCommand(connect, { name: 'ca', summary: 'print the CA certificate (PEM)', path: 'ca/pem' }))
    .addCommand(
      pemCommand(connect, {
        name: 'trust-bundle',
        summary: 'print the roots to trust (PEM)',
        path: 'trust-bundle/pem',
        emptyWarning:
          'the trust bundle is empty; generate a root, or write one to issuers/import/cert with the sudo capability',
      }),
    )
    .addCommand(buildPkiRotationCommand(connect));
}

function pkiSubcommand(name: string, summary: string, examples: readonly string[] = []): CliCommand {
  return command(name, summary, examples).option('--mount <path>', 'where the engine is mounted', 'pki');
}

function generateRoot(connect: SessionFactory): Command {
  return pkiSubcommand('generate-root', 'generate a self-signed root CA', [
    'lockstep secrets tune --max-lease-ttl=87600h pki',
    'lockstep pki generate-root "Example CA" key_type=ec ttl=87600h',
    'lockstep pki generate-root "Example CA" external_key_ref=hsm:root ttl=87600h',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<common-name>')
    .argument('[key=value...]', 'further fields')
    .option('--field <name>', 'print only this field')
    .action(async (name: string, args: string[], options: PkiOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const fields = { common_name: name, ...(await parseKeyValues(args, terminal)) };
      const response = await api.call('write', `${options.mount}/root/generate/${getKeySource(fields)}`, fields);
      printResponse(terminal, response, { format, field: options.field, done: '' });
    });
}

function role(connect: SessionFactory): Command {
  const put = pkiSubcommand('put', 'create or replace a role', [
    'lockstep pki role put web allow_any_name=true key_type=ec max_ttl=72h',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<name>')
    .argument('[key=value...]', "the role's fields")
    .action(async (name: string, args: string[], options: PkiOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('write', `${options.mount}/roles/${name}`, await parseKeyValues(args, terminal));
      if (format === 'table') terminal.print(`Success! Role written: ${name}\n`);
      printResponse(
        terminal,
        { ...response, ...(format === 'table' ? { data: undefined } : {}) },
        { format, done: '' },
      );
    });
  return command('role', 'manage roles, which restrict the certificates that can be issued', [])
    .setProperties({ isSingleRequest: true })
    .addCommand(put)
    .addCommand(
      resourceCommand(connect, {
        name: 'get',
        summary: 'show a role',
        argument: 'name',
        operation: 'read',
        path: (name) => `roles/${name}`,
      }),
    )
    .addCommand(listCommand(connect, { name: 'list', summary: 'list roles', path: 'roles' }))
    .addCommand(
      resourceCommand(connect, {
        name: 'delete',
        summary: 'delete a role',
        argument: 'name',
        operation: 'delete',
        path: (name) => `roles/${name}`,
      }),
    );
}

function issue(connect: SessionFactory): Command {
  return pkiSubcommand('issue', 'issue a certificate with a new private key', [
    'lockstep pki issue web common_name=a.example.com ttl=24h',
    'lockstep pki issue --format=json web common_name=a.example.com > a.json',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<role>')
    .argument('<key=value...>', 'common_name, alt_names, ip_sans, uri_sans, ttl, …')
    .option('--field <name>', 'print only this field')
    .action(async (name: string, args: string[], options: PkiOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('write', `${options.mount}/issue/${name}`, await parseKeyValues(args, terminal));
      printResponse(terminal, response, { format, field: options.field, done: '' });
    });
}

function sign(connect: SessionFactory): Command {
  return pkiSubcommand('sign', 'sign a certificate signing request (CSR)', [
    'lockstep pki sign web csr=@a.csr common_name=a.example.com',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<role>')
    .argument('<key=value...>', 'csr=@file, and the same fields as issue')
    .option('--field <name>', 'print only this field')
    .action(async (name: string, args: string[], options: PkiOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('write', `${options.mount}/sign/${name}`, await parseKeyValues(args, terminal));
      printResponse(terminal, response, { format, field: options.field, done: '' });
    });
}

function revoke(connect: SessionFactory): Command {
  return pkiSubcommand('revoke', 'revoke a certificate', ['lockstep pki revoke 3a:01:…'])
    .setProperties({ isSingleRequest: true })
    .argument('<serial>')
    .action(async (serial: string, options: PkiOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const fields: JsonObject = { serial_number: serial };
      printResponse(terminal, await api.call('write', `${options.mount}/revoke`, fields), {
        format,
        done: 'Success! Revoked.',
      });
    });
}

interface ResourceCommandSpec {
  readonly name: string;
  readonly summary: string;
  readonly argument: string;
  readonly operation: Operation;
  readonly path: (argument: string) => string;
}

function resourceCommand(
  connect: SessionFactory,
  { name, summary, argument, operation, path }: ResourceCommandSpec,
): Command {
  const cmd = pkiSubcommand(name, summary).setProperties({ isSingleRequest: true });
  return (operation === 'delete' ? addImpactOptions(cmd) : cmd)
    .argument(`<${argument}>`)
    .option('--field <name>', 'print only this field')
    .action(async (input: string, options: PkiOptions & ImpactOptions, self: Command) => {
      const session = connect(self);
      const { api, format, terminal } = session;
      const target = `${options.mount}/${path(input)}`;
      if (operation === 'delete' && !(await approveChange(session, { operation, path: target }, options))) return;
      const response = await api.call(operation, target);
      printResponse(terminal, response, { format, field: options.field, done: 'Success!' });
    });
}

interface FixedPathCommandSpec {
  readonly name: string;
  readonly summary: string;
  readonly path: string;
}

function listCommand(connect: SessionFactory, { name, summary, path }: FixedPathCommandSpec): Command {
  return pkiSubcommand(name, summary)
    .setProperties({ isSingleRequest: true })
    .action(async (options: PkiOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      printKeys(terminal, await listIfAny(api, `${options.mount}/${path}`), format);
    });
}

function pemCommand(
  connect: SessionFactory,
  { name, summary, path, emptyWarning }: FixedPathCommandSpec & { readonly emptyWarning?: string },
): Command {
  return pkiSubcommand(name, summary)
    .setProperties({ isSingleRequest: true })
    .action(async (options: PkiOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('read', `${options.mount}/${path}`);
      if (response.raw === undefined && emptyWarning !== undefined) api.warn(emptyWarning);
      printResponse(terminal, response, { format, done: '' });
    });
}
